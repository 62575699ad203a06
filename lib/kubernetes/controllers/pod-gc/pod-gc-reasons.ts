// Says why the pod garbage collector deletes a pod.

import { deletionOf, lastChangeOf, resources } from '../../client/index.js'
import type { Node } from '../../kinds/index.js'
import { objectOf, type Why } from '../reasons.js'
import type { PodToCollect } from './pod-gc-plan.js'

/** `node` is the pod's node, if that exists. */
export function explainCollection({ pod, why }: PodToCollect, node: Node | undefined, terminatedMax: number): Why {
  const name = pod.spec.nodeName ?? ''
  const deletion = lastChangeOf(pod, 'terminating')
  switch (why) {
    case 'terminated':
      return {
        reason: `it had ended, and the cluster keeps at most ${terminatedMax} such pods`,
        causes: [lastChangeOf(pod, 'phase')]
      }
    case 'orphaned':
      return { reason: `its node ${name} no longer existed`, causes: [deletionOf(objectOf(resources.nodes, { name }))] }
    case 'unscheduled':
      return { reason: 'it was Terminating and had no node', causes: [deletion] }
    case 'out of service': {
      const nodeChanges = node === undefined ? [] : [lastChangeOf(node, 'Ready'), lastChangeOf(node, 'outOfService')]
      return { reason: `it was Terminating, and ${name} was out of service`, causes: [deletion, ...nodeChanges] }
    }
  }
}
