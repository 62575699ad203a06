// Annotates each node with how long its kubelet may cache Secrets and ConfigMaps, like upstream's ttl-controller. The
// TTL grows with the number of nodes. The kubelets that kabuki runs watch these objects, so they do not need the
// annotation.

import { type Informer, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { type ControllerScope, doneIf } from '../controller.js'

export const ttlAnnotation = 'node.alpha.kubernetes.io/ttl'

interface Step {
  /** The previous tier applies again below this node count. The tiers overlap so that the TTL does not flap at a boundary. */
  readonly least: number
  readonly most: number
  readonly seconds: number
}

const steps: readonly Step[] = [
  { least: 0, most: 100, seconds: 0 },
  { least: 90, most: 500, seconds: 15 },
  { least: 450, most: 1000, seconds: 30 },
  { least: 900, most: 2000, seconds: 60 },
  { least: 1800, most: Number.POSITIVE_INFINITY, seconds: 300 }
]

/** Returns the TTL in seconds for the given node count, starting from the current TTL. */
export function nextTtl(seconds: number, nodes: number): number {
  let at = steps.findIndex(step => step.seconds === seconds)
  while (nodes > (steps[at]?.most ?? 0)) at++
  while (nodes < (steps[at]?.least ?? 0)) at--
  return steps[at]?.seconds ?? 0
}

export function keepTtl(scope: ControllerScope, nodes: Informer<Node>): void {
  let seconds = 0
  const queue = scope.loop({
    *reconcile(name) {
      const node = nodes.store.get(name)
      if (node === undefined || isRight(node)) return 'done'
      const patch = { metadata: { annotations: { [ttlAnnotation]: String(seconds) } } }
      return doneIf(yield* scope.client.patch(resources.nodes, { name }, patch))
    }
  })
  const isRight = ({ metadata }: Node): boolean => metadata.annotations?.[ttlAnnotation] === String(seconds)
  const look = (node: Node): void => {
    if (!isRight(node)) queue.add(node.metadata.name ?? '')
  }
  const counted = (): void => {
    const next = nextTtl(seconds, nodes.store.size)
    if (next === seconds) return
    seconds = next
    for (const node of nodes.store.values()) look(node)
  }
  nodes.addHandler({
    add(node) {
      counted()
      look(node)
    },
    update: (_, node) => look(node),
    delete: counted
  })
}
