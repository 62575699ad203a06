// Chooses the pod in which a probe's command runs, and decides whether the command succeeded.

import type { Pod } from '../../../kubernetes/kinds/index.js'
import type { ExecResult } from '../../../kubernetes/kubelet/index.js'
import type { Outcome } from '../../../runtime/actor/index.js'
import { markPrivate } from '../../../runtime/trace/index.js'
import { failedCall, type Probe, type ProbeCallResult, probeTimeoutMs, timedOutCall } from './availability-probe.js'
import { chooseClientPod } from './client-pod.js'
import { couldBeBetter, type ProbeDoubt } from './doubts.js'

const reasonLengthMax = 120

interface CommandTarget {
  readonly node: string
  readonly pod: string
  readonly container: string
  readonly doubts: readonly ProbeDoubt[]
}

/** Returns an error message if no pod matches. Pods on the nodes in `withoutKubelet` are chosen last. */
export function chooseCommandTarget(
  probe: Probe,
  pods: readonly Pod[],
  withoutKubelet: readonly string[]
): CommandTarget | string {
  const pod = chooseClientPod(probe, pods, withoutKubelet)
  if (typeof pod === 'string') return pod
  const node = pod.spec.nodeName ?? ''
  const doubt =
    `calls failed because the kubelet of ${node} could not run the command, even if the server was available: ` +
    'run a matching pod on another node'
  const doubts = withoutKubelet.includes(node) ? [couldBeBetter(doubt)] : []
  return {
    node,
    pod: pod.metadata.name ?? '',
    container: probe.container ?? pod.spec.containers[0]?.name ?? '',
    doubts
  }
}

export function evaluateCommandResult(
  { body, timeoutMs = probeTimeoutMs }: Probe,
  outcome: Outcome<ExecResult>
): ProbeCallResult {
  if (!outcome.ok)
    return failedCall(`the kubelet cannot run the command: ${outcome.error.detail || outcome.error.code}`)
  const { code, stdout, stderr } = outcome.value
  if (outcome.value.timedOut) return timedOutCall(timeoutMs)
  const reason = new TextDecoder()
    .decode(stderr)
    .trim()
    .split('\n')
    .at(-1)
    ?.replace(/\p{Cc}/gu, ' ')
    .slice(0, reasonLengthMax)
  if (code !== 0) return failedCall(`it exited with ${code}${reason ? `: ${markPrivate(reason)}` : ''}`)
  if (body !== undefined && !new TextDecoder().decode(stdout).includes(body))
    return failedCall(`its output does not contain ${JSON.stringify(body)}`)
  return { isAnswered: true, why: '' }
}
