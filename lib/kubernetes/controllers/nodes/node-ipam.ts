// Allocates pod CIDRs to nodes that have none, like upstream's node-ipam-controller. Only external nodes need this,
// because kabuki's own kubelets register with a pod CIDR.

import type { IpFamily } from '../../../runtime/std/index.js'
import { type Informer, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { realNodeRange } from '../../network/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { type ControllerScope, doneOrRetry } from '../controller-framework.js'

// As is common with kubeadm, each node gets a /24 from 10.244.0.0/16. For IPv6, each gets a /64 from a /56 that is
// separate from the range of kabuki's own nodes.
const podCidrAt: Readonly<Record<IpFamily, (index: number) => string>> = {
  IPv4: realNodeRange,
  IPv6: index => (index === 0 ? 'fd00:10:245::/64' : `fd00:10:245:${index.toString(16)}::/64`)
}
const attemptsMax = 3 // Upstream also tries the patch three times.

/** Returns the lowest pod CIDR that no node uses, or undefined if all are taken. */
export function findFreePodCidr(nodes: Iterable<Node>, family: IpFamily, rangesMax = 256): string | undefined {
  const taken = new Set([...nodes].flatMap(({ spec }) => spec?.podCIDRs ?? spec?.podCIDR))
  for (let index = 0; index < rangesMax; index++)
    if (!taken.has(podCidrAt[family](index))) return podCidrAt[family](index)
  return undefined
}

export function startNodeIpam(scope: ControllerScope, nodes: Informer<Node>): void {
  const client = scope.cachingClient.withOwnRateLimit()
  const recorder = scope.recorder('cidrAllocator', client)
  const queue = scope.loop({
    workers: 1, // A single worker ensures that no two nodes get the same CIDR.
    *reconcile(name) {
      const node = nodes.store.get(name)
      if (node === undefined || hasPodCidr(node) || isBeingDeleted(node)) return 'done'
      const podCIDRs = scope.options.nodeRangeFamilies.map(family =>
        findFreePodCidr(nodes.store.values(), family, scope.options.nodeRangesMax)
      )
      if (!podCIDRs.every(range => range !== undefined)) {
        recorder.event(node, 'Normal', 'CIDRNotAvailable', `Node ${name} status is now: CIDRNotAvailable`)
        return 'retry'
      }
      const patch = { metadata: { uid: node.metadata.uid }, spec: { podCIDR: podCIDRs[0], podCIDRs } }
      // If the outcome of the patch is indeterminate, retry it here, before the same CIDR can be given to another node.
      for (let attempts = 1; ; attempts++) {
        const result = yield* client.patch(resources.nodes, node.metadata, patch, { type: 'strategic' })
        if (result.ok || result.error.definite || attempts === attemptsMax)
          return doneOrRetry(result, 'Invalid', 'Conflict')
      }
    }
  })
  const enqueueIfUnallocated = (node: Node): void => {
    if (!hasPodCidr(node)) queue.add(node.metadata.name ?? '')
  }
  nodes.addHandler({ add: enqueueIfUnallocated, update: (_, node) => enqueueIfUnallocated(node) })
}

const hasPodCidr = ({ spec }: Node): boolean => (spec?.podCIDR ?? '') !== ''
