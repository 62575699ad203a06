// The TaintNodesByCondition plugin taints new nodes, so that no pod is scheduled before they are ready. The node
// lifecycle controller removes the taint according to the node's condition.

import type { Node } from '../../../kinds/index.js'
import { isConditionTrue } from '../../../object/index.js'
import type { AdmissionPlugin } from '../plugin.js'

const key = 'node.kubernetes.io/not-ready'
const effect = 'NoSchedule'

export const taintNodesByCondition: AdmissionPlugin = {
  name: 'TaintNodesByCondition',
  handles: [{ operations: ['CREATE'], group: '', resources: ['nodes'] }],
  admit(_context, { call, object }) {
    const node = object as Node
    // The built-in kubelets are already ready when they register. A taint would make their pods wait for the controller
    // at every startup.
    if (call.isInternal && isConditionTrue(node.status?.conditions, 'Ready')) return
    const taints = node.spec?.taints ?? []
    if (taints.some(taint => taint.key === key && taint.effect === effect)) return
    node.spec = { ...node.spec, taints: [...taints, { key, effect }] }
  }
}
