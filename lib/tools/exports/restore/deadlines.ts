// Moves the times from which deadlines and schedules count, so that they go on from the moment of the export, however
// old it is. All other times stay, and so do the objects' ages.

import { findCondition, formatTime, parseTime } from '../../../kubernetes/object/index.js'
import type { ObjectSet } from '../object-set.js'

export function postponeDeadlines(objects: ObjectSet, byMs: number): void {
  const postpone = <K extends string>(holder: { [name in K]?: string } | undefined, name: K): void => {
    const ms = parseTime(holder?.[name] ?? '')
    if (holder !== undefined && ms !== undefined) holder[name] = formatTime(ms + byMs)
  }
  for (const { spec, status } of objects.list('Pod'))
    if (spec.activeDeadlineSeconds !== undefined) postpone(status, 'startTime')
  for (const { status } of objects.list('Deployment'))
    postpone(findCondition(status?.conditions, 'Progressing'), 'lastUpdateTime')
  for (const { status } of objects.list('Job')) {
    postpone(status, 'startTime')
    postpone(status, 'completionTime')
    for (const condition of status?.conditions ?? []) postpone(condition, 'lastTransitionTime')
  }
}

/** A schedule that lies between the export and now has not been missed. */
export function skipMissedSchedules(objects: ObjectSet, nowMs: number): void {
  for (const cronJob of objects.list('CronJob'))
    cronJob.status = { ...cronJob.status, lastScheduleTime: formatTime(nowMs) }
}
