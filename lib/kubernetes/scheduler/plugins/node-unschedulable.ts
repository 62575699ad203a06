// The NodeUnschedulable plugin rejects cordoned nodes, unless the pod tolerates the `node.kubernetes.io/unschedulable`
// taint.

import { becameFit, type Plugin, rejection } from '../framework/plugin.js'
import type { PodInfo } from '../framework/pod-info.js'
import { toleratesTaint } from '../framework/tolerations.js'

const unschedulableTaint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }
const unschedulable = rejection('node(s) were unschedulable', false)
const toleratesUnschedulable = (pod: PodInfo): boolean => toleratesTaint(pod.tolerations, unschedulableTaint)

export const nodeUnschedulable: Plugin = {
  name: 'NodeUnschedulable',
  isLocal: true,
  filter: pod =>
    toleratesUnschedulable(pod)
      ? undefined
      : { filter: node => (node.facts.unschedulable ? unschedulable : undefined) },
  helpedBy: event => becameFit(event, facts => !facts.unschedulable)
}
