// Kills a pod or confirms that it is paused, by sending the same messages to its kubelet on every host.

import { ask, type Flow, type Ref, sleep } from '../runtime/actor/index.js'
import { FaultError } from './fault.js'
import type { PodAct } from './host.js'
import { podText } from './kinds/pod-options.js'

/** The part of a kubelet's protocol that is used here. */
interface Kubelet {
  killPod(pod: PodAct['pod']): readonly string[]
  isPodPaused(pod: PodAct['pod']): boolean
}

const answerTimeoutMs = 5_000
const pollMs = 20

/** Returns a description of what was done, or an error if the kubelet did not confirm it. */
export const performOnPod = (act: PodAct): Flow<string | FaultError> => (act.act === 'killPod' ? killPod(act) : confirmPause(act))

function* confirmPause({ node, pod }: PodAct): Flow<string | FaultError> {
  const whom = podText(pod.namespace, pod.name)
  for (let waitedMs = 0; waitedMs < answerTimeoutMs; waitedMs += pollMs) {
    const paused = yield* ask(`${node}/kubelet` as Ref<Kubelet>, answerTimeoutMs, 'isPodPaused', pod)
    if (!paused.ok) break
    if (paused.value) return `paused ${whom}`
    yield* sleep('real', pollMs)
  }
  return new FaultError(`${node} did not pause ${whom}: check its kubelet and runtime with \`kabuki status\``, ['targets', 0])
}

function* killPod({ node, pod }: PodAct): Flow<string | FaultError> {
  const whom = podText(pod.namespace, pod.name)
  const killed = yield* ask(`${node}/kubelet` as Ref<Kubelet>, answerTimeoutMs, 'killPod', pod)
  if (!killed.ok && killed.error.code !== 'not found')
    return new FaultError(`the kubelet of ${node} did not confirm that it killed ${whom}: ${killed.error.code}`, ['targets', 0])
  if (!killed.ok || killed.value.length === 0) return `${whom} has no running containers left`
  return `killed ${killed.value.join(', ')} in ${whom}; its restart policy now applies`
}
