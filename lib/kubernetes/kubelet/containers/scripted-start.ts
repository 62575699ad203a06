// Reads from a pod's annotations whether its simulated containers start late, crash or never start. The functions are
// pure.

import { parseDuration } from '../../../runtime/std/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { crashLoopReason, startDelayAnnotation, stuckContainersAnnotation } from '../../names/index.js'
import { findCondition, parseTime } from '../../object/index.js'
import { containersOf } from '../container-state-snapshot.js'
import type { PullFailure } from './image-pull.js'

/** A container notices within this time that its annotation has changed. */
const recheckMs = 10_000

const stuckEntriesOf = ({ metadata }: Pod): string[][] =>
  (metadata.annotations?.[stuckContainersAnnotation]?.match(/[^,\s]+/g) ?? []).map(entry => entry.split('='))

const stuckReasonOf = (pod: Pod, container: Container): string | undefined =>
  stuckEntriesOf(pod).find(([name]) => name === container.name)?.[1]

export const scriptedCrashCode = (pod: Pod, container: Container): number | undefined =>
  stuckReasonOf(pod, container) === crashLoopReason ? 1 : undefined

/** Returns undefined if the container may start now. */
export function scriptedWait(pod: Pod, container: Container, nowMs: number): PullFailure | undefined {
  const retryAtMs = nowMs + recheckMs
  const mistake = findMistake(pod)
  if (mistake !== undefined)
    return { ok: false, waiting: { reason: 'CreateContainerConfigError', message: mistake }, retryAtMs }
  const startsAtMs = earliestStartMs(pod)
  if (startsAtMs > nowMs) return { ok: false, retryAtMs: startsAtMs }
  const reason = stuckReasonOf(pod, container)
  if (reason === undefined || reason === crashLoopReason) return undefined
  const message = `annotation ${stuckContainersAnnotation} keeps it from starting`
  return { ok: false, waiting: { reason, message }, retryAtMs }
}

function findMistake(pod: Pod): string | undefined {
  const delay = pod.metadata.annotations?.[startDelayAnnotation]
  if (delay !== undefined && parseDuration(delay) === undefined)
    return `${startDelayAnnotation} must be a duration, such as 30s`
  const isValid = ([name, reason]: string[]): boolean => !!reason && containersOf(pod).some(each => each.name === name)
  if (stuckEntriesOf(pod).every(isValid)) return undefined
  return `${stuckContainersAnnotation} must list containers of the pod with reasons, such as app=ImagePullBackOff`
}

function earliestStartMs({ metadata, status }: Pod): number {
  const delay = metadata.annotations?.[startDelayAnnotation]
  if (delay === undefined) return 0
  const scheduled = findCondition(status?.conditions, 'PodScheduled')?.lastTransitionTime ?? metadata.creationTimestamp
  return (parseTime(scheduled ?? '') ?? 0) + (parseDuration(delay) ?? 0)
}
