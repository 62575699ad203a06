// Reports the pods that get more calls than they can serve, from the facts that their shims publish.

import type { Problem } from './cluster-status.js'
import type { ComponentState } from './component-problems.js'

const advice = 'Add replicas, raise its CPU limit or request, or send fewer calls.'

/** The text stays the same while an overload lasts, and the detail has its latest numbers. */
export function overloadedPodProblems(components: readonly ComponentState[]): Problem[] {
  return components.flatMap(({ state, facts: { overloadedPods, overloadReasons } }) => {
    if (state !== 'running' || overloadedPods === undefined) return []
    const reasons = String(overloadReasons).split('\n')
    return String(overloadedPods)
      .split('\n')
      .map((pod, index): Problem => {
        const detail = `${reasons[index]?.replace(/^it/, 'It')}. ${advice}`
        return {
          kind: 'overloaded-pod',
          subject: `pods/${pod}`,
          level: 'bad',
          text: `Pod ${pod} is overloaded`,
          detail
        }
      })
  })
}
