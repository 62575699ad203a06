// Computes termination grace periods, runs container lifecycle hooks, and deletes the Pod object after termination.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { Container, LifecycleHandler, Pod } from '../../kinds/index.js'
import type { ContainerStop } from '../pod-sync-plan.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { probeOf } from '../probes/probe-state.js'
import { type HandlerTarget, runHandler } from '../probes/prober.js'
import { passPeriodMs } from '../status/writer.js'

const graceSecondsDefault = 30
/**
 * As in upstream, every container gets at least this long after its stop signal, however little of its grace period
 * remains.
 */
export const graceSecondsMin = 2
const statusPollMs = 10 // The time between checks of whether the pod's final status has been written.
const retryMs = 1_000

/**
 * Returns a container's grace period. When the whole pod terminates, `overrideSeconds` overrides the pod's own grace
 * period.
 */
export function graceMs(
  { metadata, spec }: Pod,
  container: Container,
  cause: ContainerStop['stopReason'],
  overrideSeconds?: number
): number {
  if (cause === 'all') return graceSecondsMin * 1000
  const probe = cause === 'liveness' || cause === 'startup' ? probeOf(container, cause) : undefined
  const specSeconds = spec.terminationGracePeriodSeconds ?? graceSecondsDefault
  const seconds =
    cause === 'pod'
      ? (overrideSeconds ?? metadata.deletionGracePeriodSeconds ?? specSeconds)
      : (probe?.terminationGracePeriodSeconds ?? specSeconds)
  return Math.max(seconds, graceSecondsMin) * 1000
}

/** Returns the message of the Killing event for a container. */
export function killingEventMessage({ name }: Container, cause: ContainerStop['stopReason']): string {
  if (cause === 'pod') return `Stopping container ${name}`
  if (cause === 'all') return 'killing'
  if (cause === 'hook') return 'FailedPostStartHook'
  if (cause === 'resize') return `Container ${name} resize requires restart`
  return `Container ${name} ${cause === 'image' ? 'definition changed' : `failed ${cause} probe`}, will be restarted`
}

/** Runs a lifecycle hook and returns whether it succeeded. A failure is reported as an event. */
export function* runHook(
  host: PodHost,
  target: HandlerTarget & { readonly init: boolean },
  name: 'PostStart' | 'PreStop',
  hook: LifecycleHandler,
  timeoutMs: number
): Flow<boolean> {
  const { result, output } = yield* runHandler(host, target, hook, timeoutMs, 'lifecycle')
  const ok = result === 'success' || result === 'warning'
  if (ok) return true
  // As in upstream, the event omits the hook's output, which may contain secrets. The output goes to the kubelet's log.
  host.recorder.event(eventReferenceOf(target), 'Warning', `Failed${name}Hook`, `${name}Hook failed`)
  const { namespace, name: pod } = target.pod.metadata
  host.ctx.log('hook failed', { hook: name, pod: `${namespace}/${pod}`, container: target.container.name, output })
  return false
}

/** Deletes the Pod object permanently, once a relist has confirmed its end and its final status has been written. */
export function* removePod(host: PodHost, pod: Pod, isStatusWritten: () => boolean, isGone: () => boolean): Flow<void> {
  yield* host.relist.next()
  for (;;) {
    while (!isStatusWritten()) yield* sleep('monotonic', statusPollMs)
    const { namespace, name, uid } = pod.metadata
    const deletion = { gracePeriodSeconds: 0, ...(uid === undefined ? {} : { preconditions: { uid } }) }
    const result = yield* host.client.delete(resources.pods, { namespace, name }, deletion)
    if (isGone() || result.ok || result.error.reason === 'NotFound' || result.error.reason === 'Conflict') return
    yield* result.error.retryable ? sleep('monotonic', retryMs) : sleep('cluster', passPeriodMs)
  }
}
