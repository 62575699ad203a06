// Pure functions that evaluate a Job's pod failure policy and success policy. They follow upstream's
// pod_failure_policy.go and success_policy.go.

import type { ContainerStatus, Job, Pod, PodFailurePolicyRule } from '../../kinds/index.js'
import { type IndexSet, indexCount, intersectionSize, parseIndexSet } from './index-set.js'

export interface FailureVerdict {
  readonly action?: string // The matching rule's action.
  readonly countsAsFailure: boolean // Whether the failure counts towards the backoff limit.
  readonly jobFailureMessage?: string // If the whole Job must fail, this message explains why.
}

/**
 * Applies the first rule that matches the failed pod. If no rule matches, the failure counts towards the backoff limit.
 */
export function matchPodFailurePolicy({ spec }: Job, pod: Pod): FailureVerdict {
  for (const [index, rule] of (spec.podFailurePolicy?.rules ?? []).entries()) {
    const match = describeRuleMatch(rule, pod)
    if (match === undefined) continue
    const { action = '' } = rule
    if (action !== 'FailJob') return { action, countsAsFailure: action !== 'Ignore' }
    return { action, countsAsFailure: true, jobFailureMessage: `${match} matching FailJob rule at index ${index}` }
  }
  return { countsAsFailure: true }
}

function describeRuleMatch({ onExitCodes, onPodConditions }: PodFailurePolicyRule, pod: Pod): string | undefined {
  const { namespace, name } = pod.metadata
  if (onExitCodes !== undefined) {
    const { containerName, operator, values = [] } = onExitCodes
    const matches = ({ name: container, state }: ContainerStatus): boolean => {
      const code = state?.terminated?.exitCode ?? 0
      return (
        code !== 0 &&
        (containerName === undefined || containerName === container) &&
        values.includes(code) === (operator === 'In')
      )
    }
    const found = [...(pod.status?.containerStatuses ?? []), ...(pod.status?.initContainerStatuses ?? [])].find(matches)
    if (found === undefined) return undefined
    return `Container ${found.name} for pod ${namespace}/${name} failed with exit code ${found.state?.terminated?.exitCode}`
  }
  const patterns = (onPodConditions ?? []).map(({ type, status }) => `${type}=${status}`)
  const condition = pod.status?.conditions?.find(({ type, status }) => patterns.includes(`${type}=${status}`))
  return condition === undefined ? undefined : `Pod ${namespace}/${name} has condition ${condition.type}`
}

/** Returns a message that names the success rule that these indexes satisfy, or undefined if they satisfy none. */
export function matchSuccessPolicy({ spec }: Job, succeeded: IndexSet): string | undefined {
  if (succeeded.length === 0) return undefined
  for (const [index, { succeededIndexes, succeededCount }] of (spec.successPolicy?.rules ?? []).entries()) {
    const required = succeededIndexes === undefined ? undefined : parseIndexSet(succeededIndexes, spec.completions ?? 0)
    if (required?.length === 0) continue
    const count = required === undefined ? indexCount(succeeded) : intersectionSize(required, succeeded)
    const hasAllRequired = required !== undefined && count === indexCount(required)
    if (hasAllRequired || (succeededCount !== undefined && count >= succeededCount))
      return `Matched rules at index ${index}`
  }
  return undefined
}
