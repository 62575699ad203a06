// Implements the `killPod` act, which sends the kubelet the same message on every host.

import { ask, type Flow, type Ref } from '../runtime/actor/index.js'
import { FaultError } from './fault.js'
import type { Act } from './host.js'
import { podText } from './kinds/pod-options.js'

type KillPod = Extract<Act, { readonly act: 'killPod' }>

/** The part of a kubelet's protocol that is used here. */
interface Kubelet {
  killPod(pod: KillPod['pod']): readonly string[]
}

const answerTimeoutMs = 5_000

/** Answers what was done, in words, or why it may not have been. */
export function* killPod({ node, pod }: KillPod): Flow<string | FaultError> {
  const whom = podText(pod.namespace, pod.name)
  const killed = yield* ask(`${node}/kubelet` as Ref<Kubelet>, answerTimeoutMs, 'killPod', pod)
  if (!killed.ok && killed.error.code !== 'not found')
    return new FaultError(`the kubelet of ${node} did not confirm that it killed ${whom}: ${killed.error.code}`, ['targets', 0])
  if (!killed.ok || killed.value.length === 0) return `${whom} has no running containers left`
  return `killed ${killed.value.join(', ')} in ${whom}; its restart policy now applies`
}
