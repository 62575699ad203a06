// Decides whether a container that has exited is restarted. The API server and the kubelet share these pure functions
// because they must agree.

import type { Container, PodSpec, RestartRule } from './pod-spec-interfaces.js'

/**
 * As in upstream's `ContainerShouldRestart` (pkg/api/v1/pod/util.go), the container's rules take precedence, then its
 * policy, then the pod's policy. The caller must handle init containers that have succeeded.
 */
export function shouldRestart(
  { restartPolicy: podPolicy }: Pick<PodSpec, 'restartPolicy'>,
  { restartPolicy, restartPolicyRules = [] }: Pick<Container, 'restartPolicy' | 'restartPolicyRules'>,
  exitCode: number
): boolean {
  if (restartPolicy !== undefined && restartPolicyRules.some(rule => matches(rule, exitCode))) return true
  const policy = restartPolicy ?? podPolicy
  if (policy === 'Never') return false
  return policy === 'OnFailure' ? exitCode !== 0 : true
}

const isRestartAllRule = (rule: RestartRule | undefined): boolean => rule?.action === 'RestartAllContainers'

/** Whether that exit restarts all containers of the pod. The first rule that matches decides. */
export const restartsAll = ({ restartPolicyRules }: Container, exitCode: number): boolean =>
  isRestartAllRule(restartPolicyRules?.find(rule => matches(rule, exitCode)))

const hasRestartAllRule = ({ restartPolicyRules }: Container): boolean =>
  restartPolicyRules?.some(isRestartAllRule) === true

export const mayRestartAll = ({ containers, initContainers }: PodSpec): boolean =>
  containers.some(hasRestartAllRule) || initContainers?.some(hasRestartAllRule) === true

function matches({ exitCodes }: RestartRule, exitCode: number): boolean {
  if (exitCodes === undefined) return false
  const isListed = exitCodes.values?.includes(exitCode) === true
  return exitCodes.operator === 'NotIn' ? !isListed : isListed
}
