// Finds out when an export was taken. kubectl does not record that, so it is just after the latest time in any object.

import { isMap, parseTime } from '../../kubernetes/object/index.js'
import type { ManifestObject } from '../manifests/index.js'

/** An export that was written by hand has no times. This is 2026-01-01, when simulated clusters start. */
const takenAtMsDefault = 1_767_225_600_000

export function exportTimeMs(objects: readonly ManifestObject[]): number {
  const latestMs = objects
    .flatMap(timesOf)
    .reduce<number>((latest, time) => Math.max(latest, parseTime(String(time)) ?? 0), 0)
  return latestMs === 0 ? takenAtMsDefault : Math.floor(latestMs / 1000) * 1000 + 1000
}

/** Other fields may name a time that has not come yet, such as the end of a deletion or of a certificate. */
function timesOf({ metadata, spec, status, lastTimestamp }: ManifestObject): unknown[] {
  const conditions: unknown[] = Array.isArray(status?.conditions) ? status.conditions : []
  return [
    metadata.creationTimestamp,
    spec?.renewTime,
    lastTimestamp,
    ...conditions.filter(isMap).flatMap(each => [each.lastTransitionTime, each.lastHeartbeatTime, each.lastUpdateTime])
  ].filter(Boolean)
}
