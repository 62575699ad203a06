// Annotates each node with how long its kubelet may cache Secrets and ConfigMaps, like upstream's ttl-controller. The
// TTL grows with the number of nodes. The kubelets that kabuki runs watch these objects, so they do not need the
// annotation.

import { type Informer, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { type ControllerScope, doneOrRetry } from '../controller-framework.js'

export const ttlAnnotation = 'node.alpha.kubernetes.io/ttl'

interface TtlTier {
  /**
   * The previous tier applies again below this node count. The tiers overlap so that the TTL does not flap at a
   * boundary.
   */
  readonly nodesMin: number
  readonly nodesMax: number
  readonly seconds: number
}

const ttlTiers: readonly TtlTier[] = [
  { nodesMin: 0, nodesMax: 100, seconds: 0 },
  { nodesMin: 90, nodesMax: 500, seconds: 15 },
  { nodesMin: 450, nodesMax: 1000, seconds: 30 },
  { nodesMin: 900, nodesMax: 2000, seconds: 60 },
  { nodesMin: 1800, nodesMax: Number.POSITIVE_INFINITY, seconds: 300 }
]

/** Returns the TTL in seconds for the given node count, starting from the current TTL. */
export function nextTtl(seconds: number, nodeCount: number): number {
  let index = ttlTiers.findIndex(tier => tier.seconds === seconds)
  while (nodeCount > (ttlTiers[index]?.nodesMax ?? 0)) index++
  while (nodeCount < (ttlTiers[index]?.nodesMin ?? 0)) index--
  return ttlTiers[index]?.seconds ?? 0
}

export function startTtlController(scope: ControllerScope, nodes: Informer<Node>): void {
  const client = scope.client.withOwnRateLimit()
  let seconds = 0
  const queue = scope.loop({
    *reconcile(name) {
      const node = nodes.store.get(name)
      if (node === undefined || hasCurrentTtl(node)) return 'done'
      const patch = { metadata: { annotations: { [ttlAnnotation]: String(seconds) } } }
      return doneOrRetry(yield* client.patch(resources.nodes, { name }, patch))
    }
  })
  const hasCurrentTtl = ({ metadata }: Node): boolean => metadata.annotations?.[ttlAnnotation] === String(seconds)
  const enqueueIfOutdated = (node: Node): void => {
    if (!hasCurrentTtl(node)) queue.add(node.metadata.name ?? '')
  }
  const updateTtl = (): void => {
    const next = nextTtl(seconds, nodes.store.size)
    if (next === seconds) return
    seconds = next
    for (const node of nodes.store.values()) enqueueIfOutdated(node)
  }
  nodes.addHandler({
    add(node) {
      updateTtl()
      enqueueIfOutdated(node)
    },
    update: (_, node) => enqueueIfOutdated(node),
    delete: updateTtl
  })
}
