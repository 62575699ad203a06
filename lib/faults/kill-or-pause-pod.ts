// Kills a pod or confirms that it is paused, by sending the same messages to its kubelet on every host.

import { ask, type Flow, type Ref, sleep } from '../runtime/actor/index.js'
import { FaultError } from './fault.js'
import type { PodAction } from './injector-backend-interface.js'
import { formatPodTarget } from './kinds/pod-faults.js'

/** The part of a kubelet's protocol that is used here. */
interface Kubelet {
  killPod(pod: PodAction['pod']): readonly string[]
  isPodPaused(pod: PodAction['pod']): boolean
}

const replyTimeoutMs = 5_000
const pollMs = 20

/** Returns a description of what was done, or an error if the kubelet did not confirm it. */
export const performOnPod = (action: PodAction): Flow<string | FaultError> =>
  action.act === 'killPod' ? killPod(action) : confirmPause(action)

function* confirmPause({ node, pod }: PodAction): Flow<string | FaultError> {
  const podName = formatPodTarget(pod.namespace, pod.name)
  for (let waitedMs = 0; waitedMs < replyTimeoutMs; waitedMs += pollMs) {
    const paused = yield* ask(`${node}/kubelet` as Ref<Kubelet>, replyTimeoutMs, 'isPodPaused', pod)
    if (!paused.ok) break
    if (paused.value) return `paused ${podName}`
    yield* sleep('monotonic', pollMs)
  }
  return new FaultError(`${node} did not pause ${podName}: check its kubelet and runtime with \`kabuki status\``, [
    'targets',
    0
  ])
}

function* killPod({ node, pod }: PodAction): Flow<string | FaultError> {
  const podName = formatPodTarget(pod.namespace, pod.name)
  const killed = yield* ask(`${node}/kubelet` as Ref<Kubelet>, replyTimeoutMs, 'killPod', pod)
  if (!killed.ok && killed.error.code !== 'not found')
    return new FaultError(`the kubelet of ${node} did not confirm that it killed ${podName}: ${killed.error.code}`, [
      'targets',
      0
    ])
  if (!killed.ok || killed.value.length === 0) return `${podName} has no running containers left`
  return `killed ${killed.value.join(', ')} in ${podName}; its restart policy now applies`
}
