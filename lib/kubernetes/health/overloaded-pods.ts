// Reports the pods that get more calls than they can serve, from the facts that their shims publish.

import { podOverloadsIn } from '../names/index.js'
import type { Problem } from './cluster-status.js'
import type { ComponentState } from './component-problems.js'

const advice = 'Add replicas, raise its CPU limit or request, or send fewer calls.'

/** The text stays the same while an overload lasts, and the detail has its latest numbers. */
export function overloadedPodProblems(components: readonly ComponentState[]): Problem[] {
  return components
    .flatMap(({ state, facts }) => (state === 'running' ? podOverloadsIn(facts) : []))
    .map(({ pod, reason }) => ({
      kind: 'overloaded-pod',
      subject: `pods/${pod}`,
      level: 'bad',
      text: `Pod ${pod} is overloaded`,
      detail: `${reason.replace(/^it/, 'It')}. ${advice}`
    }))
}

/** Replaces the problems of overloaded pods whose names differ only in their last part, as replicas' do, by one. */
export function foldOverloadedPods(problems: readonly Problem[]): Problem[] {
  const keyOf = (problem: Problem): Problem | string =>
    problem.kind === 'overloaded-pod' ? problem.subject.replace(/-\w+$/, '') : problem
  return [...Map.groupBy(problems, keyOf).values()].map(alike => {
    const first = alike[0] as Problem
    const others = alike.length - 1
    if (others === 0) return first
    return { ...first, text: `${first.text}, and so ${others === 1 ? 'is' : 'are'} ${others} more like it` }
  })
}
