// Restarts: whether a container that has ended is to run again. Pure; the API server and the kubelet must agree on it.

import type { Container, PodSpec, RestartRule } from './pod-spec.js'

/**
 * As upstream's ContainerShouldRestart (pkg/api/v1/pod/util.go): the container's own rules count first, then its own policy, then the pod's.
 * Init containers that succeeded are the caller's to know of.
 */
export function isToRestart(
  { restartPolicy: ofPod }: Pick<PodSpec, 'restartPolicy'>,
  { restartPolicy, restartPolicyRules = [] }: Pick<Container, 'restartPolicy' | 'restartPolicyRules'>,
  exitCode: number
): boolean {
  if (restartPolicy !== undefined && restartPolicyRules.some(rule => matches(rule, exitCode))) return true
  const policy = restartPolicy ?? ofPod
  if (policy === 'Never') return false
  return policy === 'OnFailure' ? exitCode !== 0 : true
}

const isOfAll = (rule: RestartRule | undefined): boolean => rule?.action === 'RestartAllContainers'

/** Whether that exit restarts all containers of the pod. The first rule that matches decides. */
export const restartsAll = ({ restartPolicyRules }: Container, exitCode: number): boolean =>
  isOfAll(restartPolicyRules?.find(rule => matches(rule, exitCode)))

const hasRuleOfAll = ({ restartPolicyRules }: Container): boolean => restartPolicyRules?.some(isOfAll) === true

export const mayRestartAll = ({ containers, initContainers }: PodSpec): boolean =>
  containers.some(hasRuleOfAll) || initContainers?.some(hasRuleOfAll) === true

function matches({ exitCodes }: RestartRule, exitCode: number): boolean {
  if (exitCodes === undefined) return false
  const isNamed = exitCodes.values?.includes(exitCode) === true
  return exitCodes.operator === 'NotIn' ? !isNamed : isNamed
}
