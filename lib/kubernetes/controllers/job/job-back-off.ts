// Pure functions that compute how long a Job waits before it replaces a failed pod, following upstream's
// backoff_utils.go. The delay starts at 10 seconds and doubles with each failure, up to ten minutes. A successful pod
// resets it.

import type { ContainerStatus, Pod } from '../../kinds/index.js'
import { findCondition, parseTime } from '../../object/index.js'
import { createdMs, sidecarStatuses } from '../pods/pod-status-predicates.js'

export interface BackoffRecord {
  readonly failures: number // The number of failures since the last success.
  readonly lastFailureMs: number
}

const firstDelayMs = 10_000
const delayMaxMs = 600_000

/** Returns the Job's backoff record, updated with the newly finished pods. */
export function updateBackoffRecord(
  previous: BackoffRecord | undefined,
  succeeded: readonly Pod[],
  failed: readonly Pod[]
): BackoffRecord | undefined {
  const successMs = Math.max(Number.NEGATIVE_INFINITY, ...succeeded.map(podFinishTimeMs))
  const failureTimes = failed.map(podFinishTimeMs).filter(atMs => atMs > successMs)
  const carriedOver = succeeded.length === 0 ? previous : undefined
  if (failureTimes.length === 0) return carriedOver
  return { failures: (carriedOver?.failures ?? 0) + failureTimes.length, lastFailureMs: Math.max(...failureTimes) }
}

export function remainingBackoffMs(record: BackoffRecord | undefined, nowMs: number): number {
  if (record === undefined || record.failures === 0) return 0
  const delayMs = Math.min(delayMaxMs, firstDelayMs * 2 ** Math.min(record.failures - 1, 30))
  return Math.max(0, record.lastFailureMs + delayMs - nowMs)
}

/**
 * Returns the time when the pod's last container terminated. If that is unknown, it falls back to when the pod became
 * unready, when its deletion was requested, or when it was created.
 */
export function podFinishTimeMs(pod: Pod): number {
  const { containerStatuses = [], conditions } = pod.status ?? {}
  const finishTimes = [...containerStatuses, ...sidecarStatuses(pod)].map(containerFinishTimeMs)
  if (finishTimes.length > 0 && !finishTimes.includes(undefined)) return Math.max(...(finishTimes as number[]))
  const ready = findCondition(conditions, 'Ready')
  const unreadyMs = ready?.status === 'False' ? parseTime(ready.lastTransitionTime ?? '') : undefined
  if (unreadyMs !== undefined) return unreadyMs
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata
  const deletedMs = parseTime(deletionTimestamp ?? '')
  return deletedMs === undefined ? createdMs(pod) : deletedMs - deletionGracePeriodSeconds * 1000
}

const containerFinishTimeMs = ({ state }: ContainerStatus): number | undefined =>
  parseTime(state?.terminated?.finishedAt ?? '')
