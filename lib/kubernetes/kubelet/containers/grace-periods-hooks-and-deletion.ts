// Computes termination grace periods, and runs container lifecycle hooks.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Container, LifecycleHandler, Pod } from '../../kinds/index.js'
import type { ContainerStop } from '../pod-sync-plan.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { probeOf } from '../probes/probe-state.js'
import { type HandlerTarget, runHandler } from '../probes/prober.js'

const graceSecondsDefault = 30
/**
 * As in upstream, every container gets at least this long after its stop signal, however little of its grace period
 * remains.
 */
export const graceSecondsMin = 2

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
