// Termination: how long a container may take to end, the hooks around its life, and the end of a pod's object.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Container, Handler, Pod } from '../../kinds/index.js'
import type { Stop } from '../plan.js'
import { type PodHost, subjectOf } from '../pod-host.js'
import { probeOf } from '../probes/probe.js'
import { type HandlerTarget, runHandler } from '../probes/prober.js'

const graceSecondsDefault = 30
/** As upstream: what every container gets after its signal, however much of its grace is left. */
export const graceSecondsMin = 2
const writtenMs = 10 // Real: between looks at whether the last status is written.
const retryMs = 1_000 // Real.

/** `endingSeconds`: what its pod's end leaves it in place of the pod's own. */
export function graceMs({ metadata, spec }: Pod, container: Container, why: Stop['why'], endingSeconds?: number): number {
  if (why === 'all') return graceSecondsMin * 1000
  const probe = why === 'liveness' || why === 'startup' ? probeOf(container, why) : undefined
  const own = spec.terminationGracePeriodSeconds ?? graceSecondsDefault
  const seconds =
    why === 'pod' ? (endingSeconds ?? metadata.deletionGracePeriodSeconds ?? own) : (probe?.terminationGracePeriodSeconds ?? own)
  return Math.max(seconds, graceSecondsMin) * 1000
}

/** How a pod ends whose deadline has passed. */
export const overdue = {
  why: 'failed',
  reason: 'DeadlineExceeded',
  message: 'Pod was active on the node longer than the specified deadline'
} as const

/** What the event of its end says. */
export function killingText({ name }: Container, why: Stop['why']): string {
  if (why === 'pod') return `Stopping container ${name}`
  if (why === 'all') return 'killing'
  if (why === 'hook') return 'FailedPostStartHook'
  if (why === 'resize') return `Container ${name} resize requires restart`
  return `Container ${name} ${why === 'image' ? 'definition changed' : `failed ${why} probe`}, will be restarted`
}

/** Runs a hook; a failure is told as an event. */
export function* runHook(
  host: PodHost,
  target: HandlerTarget & { readonly init: boolean },
  name: 'PostStart' | 'PreStop',
  hook: Handler,
  timeoutMs: number
): Flow<boolean> {
  const { result, output } = yield* runHandler(host, target, hook, timeoutMs, 'lifecycle')
  const ok = result === 'success' || result === 'warning'
  if (ok) return true
  // As upstream, the event does not say what the hook wrote: it may hold secrets. The kubelet's log does.
  host.recorder.event(subjectOf(target), 'Warning', `Failed${name}Hook`, `${name}Hook failed`)
  const { namespace, name: pod } = target.pod.metadata
  host.ctx.log('hook failed', { hook: name, pod: `${namespace}/${pod}`, container: target.container.name, output })
  return false
}

/** Removes a pod's object for good, once its last status is written. */
export function* removePod(host: PodHost, pod: Pod, written: () => boolean, gone: () => boolean): Flow<void> {
  for (;;) {
    while (!written()) yield* sleep('real', writtenMs)
    const { namespace, name, uid } = pod.metadata
    const deletion = { gracePeriodSeconds: 0, ...(uid === undefined ? {} : { preconditions: { uid } }) }
    const result = yield* host.client.delete(resources.pods, { namespace, name }, deletion)
    if (gone() || result.ok || !result.error.retryable) return
    yield* sleep('real', retryMs)
  }
}
