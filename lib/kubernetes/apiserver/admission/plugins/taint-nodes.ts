// TaintNodesByCondition: no pod comes to a node before it is ready. Its taint goes as its condition says (node lifecycle controller).

import type { Node } from '../../../kinds/index.js'
import { isConditionTrue } from '../../../object/index.js'
import type { Plugin } from '../plugin.js'

const key = 'node.kubernetes.io/not-ready'
const effect = 'NoSchedule'

export const taintNodesByCondition: Plugin = {
  name: 'TaintNodesByCondition',
  handles: [{ operations: ['CREATE'], group: '', resources: ['nodes'] }],
  admit(_context, { call, object }) {
    const node = object as Node
    // The cluster's own kubelets register when they are ready: their pods would wait for a controller, at every start.
    if (call.inside && isConditionTrue(node.status?.conditions, 'Ready')) return
    const taints = node.spec?.taints ?? []
    if (taints.some(taint => taint.key === key && taint.effect === effect)) return
    node.spec = { ...node.spec, taints: [...taints, { key, effect }] }
  }
}
