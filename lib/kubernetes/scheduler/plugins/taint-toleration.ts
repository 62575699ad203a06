// The TaintToleration plugin rejects nodes with taints that the pod does not tolerate. `PreferNoSchedule` taints only
// lower a node's score.

import type { Taint } from '../../kinds/index.js'
import { becameFit, normalizeByMax, type Plugin, type Rejection, rejection } from '../framework/plugin.js'
import { findUntoleratedTaint, toleratesTaint } from '../framework/tolerations.js'

const isPreferNoSchedule = (taint: Taint): boolean => taint.effect === 'PreferNoSchedule'

export const taintToleration: Plugin = {
  name: 'TaintToleration',
  isLocal: true,
  weight: 3,
  filter: ({ tolerations }) => ({
    filter: ({ facts }): Rejection | undefined => {
      if (facts.taints.length === 0) return undefined
      const taint = findUntoleratedTaint(facts.taints, tolerations)
      // The message omits the taint, because a user who can read the pod may not be allowed to read nodes.
      return taint === undefined ? undefined : rejection('node(s) had untolerated taint(s)', false)
    }
  }),
  score: (pod, cluster, nodes) => {
    if (!cluster.hasSoftTaints || !nodes.some(({ facts }) => facts.taints.some(isPreferNoSchedule))) return undefined
    const tolerations = pod.tolerations.filter(({ effect = '' }) => effect === '' || effect === 'PreferNoSchedule')
    return {
      score: ({ facts }) => {
        let count = 0
        for (const taint of facts.taints) if (isPreferNoSchedule(taint) && !toleratesTaint(tolerations, taint)) count++
        return count
      },
      normalize: scores => normalizeByMax(scores, true)
    }
  },
  helpedBy: (event, pod) => becameFit(event, facts => findUntoleratedTaint(facts.taints, pod.tolerations) === undefined)
}
