// Pure functions that compute how long a Job waits before it replaces a failed pod, following upstream's
// backoff_utils.go. The delay starts at 10 seconds and doubles with each failure, up to ten minutes. A successful pod
// resets it.

import type { ContainerStatus, Pod } from '../../kinds/index.js'
import { findCondition, parseTime } from '../../object/index.js'
import { createdMs, sidecarStatuses } from '../pods/pod-state.js'

export interface FailureRecord {
  readonly failures: number // The number of failures since the last success.
  readonly lastMs: number
}

const firstDelayMs = 10_000
const delayMaxMs = 600_000

/** Returns the Job's backoff record, updated with the newly finished pods. */
export function recordAfter(
  known: FailureRecord | undefined,
  succeeded: readonly Pod[],
  failed: readonly Pod[]
): FailureRecord | undefined {
  const successMs = Math.max(Number.NEGATIVE_INFINITY, ...succeeded.map(finishedMs))
  const times = failed.map(finishedMs).filter(atMs => atMs > successMs)
  const before = succeeded.length === 0 ? known : undefined
  if (times.length === 0) return before
  return { failures: (before?.failures ?? 0) + times.length, lastMs: Math.max(...times) }
}

export function remainingMs(record: FailureRecord | undefined, nowMs: number): number {
  if (record === undefined || record.failures === 0) return 0
  const delayMs = Math.min(delayMaxMs, firstDelayMs * 2 ** Math.min(record.failures - 1, 30))
  return Math.max(0, record.lastMs + delayMs - nowMs)
}

/**
 * Returns the time when the pod's last container terminated. If that is unknown, it falls back to when the pod became
 * unready, when its deletion was requested, or when it was created.
 */
export function finishedMs(pod: Pod): number {
  const { containerStatuses = [], conditions } = pod.status ?? {}
  const ended = [...containerStatuses, ...sidecarStatuses(pod)].map(endedMs)
  if (ended.length > 0 && !ended.includes(undefined)) return Math.max(...(ended as number[]))
  const ready = findCondition(conditions, 'Ready')
  const unreadyMs = ready?.status === 'False' ? parseTime(ready.lastTransitionTime ?? '') : undefined
  if (unreadyMs !== undefined) return unreadyMs
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata
  const deletedMs = parseTime(deletionTimestamp ?? '')
  return deletedMs === undefined ? createdMs(pod) : deletedMs - deletionGracePeriodSeconds * 1000
}

const endedMs = ({ state }: ContainerStatus): number | undefined => parseTime(state?.terminated?.finishedAt ?? '')
