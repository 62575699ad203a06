// Node ranges: gives nodes that come without one a range of addresses for their pods, as upstream's node-ipam-controller does. Kubelets of this
// cluster come with theirs: this is for nodes that somebody else makes.

import type { IpFamily } from '../../../runtime/std/index.js'
import { type Informer, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { realNodeRange } from '../../network/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { type ControllerScope, doneIf } from '../controller.js'

// As kubeadm's users have them: of 10.244.0.0/16 a /24 for each node, and of a /56 beside that of our own nodes a /64.
const rangeAt: Readonly<Record<IpFamily, (index: number) => string>> = {
  IPv4: realNodeRange,
  IPv6: index => (index === 0 ? 'fd00:10:245::/64' : `fd00:10:245:${index.toString(16)}::/64`)
}
const triesMax = 3 // As upstream.

/** The lowest that no node has. Undefined: all are taken. */
export function freeRange(nodes: Iterable<Node>, family: IpFamily, rangesMax = 256): string | undefined {
  const taken = new Set([...nodes].flatMap(({ spec }) => spec?.podCIDRs ?? spec?.podCIDR))
  for (let index = 0; index < rangesMax; index++) if (!taken.has(rangeAt[family](index))) return rangeAt[family](index)
  return undefined
}

export function keepRanges(scope: ControllerScope, nodes: Informer<Node>): void {
  const recorder = scope.recorder('cidrAllocator')
  const queue = scope.loop({
    workers: 1, // No two get the same.
    *reconcile(name) {
      const node = nodes.store.get(name)
      if (node === undefined || hasRange(node) || isBeingDeleted(node)) return 'done'
      const podCIDRs = scope.options.nodeRangeFamilies.map(family => freeRange(nodes.store.values(), family, scope.options.nodeRangesMax))
      if (!podCIDRs.every(range => range !== undefined)) {
        recorder.event(node, 'Normal', 'CIDRNotAvailable', `Node ${name} status is now: CIDRNotAvailable`)
        return 'retry'
      }
      const patch = { metadata: { uid: node.metadata.uid }, spec: { podCIDR: podCIDRs[0], podCIDRs } }
      // A patch that may have happened is sent again before another node can get the range.
      for (let tries = 1; ; tries++) {
        const result = yield* scope.client.patch(resources.nodes, node.metadata, patch, { type: 'strategic' })
        if (result.ok || result.error.definite || tries === triesMax) return doneIf(result, 'Invalid', 'Conflict')
      }
    }
  })
  const look = (node: Node): void => {
    if (!hasRange(node)) queue.add(node.metadata.name ?? '')
  }
  nodes.addHandler({ add: look, update: (_, node) => look(node) })
}

const hasRange = ({ spec }: Node): boolean => (spec?.podCIDR ?? '') !== ''
