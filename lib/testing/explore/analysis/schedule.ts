// Finds the objects that an operator creates with time alone, such as the Jobs of a schedule.
//
// Their number depends on how long a run has waited. So runs compare only how many one tick creates, and ignore the
// fields that every tick changes.

import { type ApiObject, parseTime } from '../../../kubernetes/object/index.js'
import { NameNormalizer, noNamePatterns } from './name-normalizer.js'
import { changedFieldsOf, wholeListOf } from './normalized-state.js'
import type { RecordedRun, RunPhase, StoreChange } from './recorded-run.js'

export interface Schedule {
  /**
   * The objects of each tick, such as `Job default/backup-*`. The operator creates the first, and others may follow
   * from it.
   */
  readonly keys: readonly [string, ...string[]]
  /** The fields of other objects that the ticks change, as `key path`. Each includes what is below it. */
  readonly fields: readonly string[]
  readonly periodMs: number
  /** The time of one tick, if they follow the time of day. */
  readonly anchorMs?: number
  /** Otherwise, the time from the step's first change to the first tick. */
  readonly delayMs: number
}

/**
 * By default, a `rest` plan lasts this many ticks, because those of a whole day would take longer than all other plans.
 */
export const restTicks = 20
/** Only the latest ticks must be even, so that one late tick does not hide a schedule for good. */
const recentTicks = 6
const minuteMs = 60_000
/** Timestamps have whole seconds, and a busy operator is late. */
const jitterMs = 3_000

const createdMs = ({ metadata }: ApiObject): number => parseTime(metadata.creationTimestamp ?? '') ?? 0

/** A long number in a name may count minutes, which no pattern for times recognizes. */
const scheduleKeyOf = (key: string): string => key.replace(/\b\d{5,}\b/g, '*')

function groupByTick(objects: readonly ApiObject[]): ApiObject[][] {
  const ticks: ApiObject[][] = []
  for (const object of objects.toSorted((a, b) => createdMs(a) - createdMs(b))) {
    const tick = ticks.at(-1)
    if (tick !== undefined && createdMs(object) - createdMs(tick[0] as ApiObject) <= jitterMs) tick.push(object)
    else ticks.push([object])
  }
  return ticks
}

/** Returns the objects of the tick that created the most, so that a real duplicate still shows. */
export const largestTickOf = (objects: readonly ApiObject[]): ApiObject[] =>
  groupByTick(objects).reduce((a, b) => (b.length >= a.length ? b : a))

/** Looks for that many evenly spaced creations in the last step of a run without a fault. */
export function findSchedule({ steps }: RecordedRun, ticksMin: number): Schedule | undefined {
  const { changes = [], requests = [] } = steps.at(-1) ?? {}
  const names = new NameNormalizer(
    steps.flatMap(step => step.changes.map(({ object }) => object)),
    noNamePatterns
  )
  const created = new Map<string, StoreChange[]>()
  for (const change of changes)
    if (change.type === 'created') created.getOrInsert(scheduleKeyOf(names.key(change.object)), []).push(change)
  const ticksOf = (group: readonly StoreChange[]): ApiObject[][] => groupByTick(group.map(({ object }) => object))
  // An object that is recreated under the same name is more likely a bug.
  const recurring = [...created].filter(([key, group]) => key.includes('*') && ticksOf(group).length >= ticksMin - 1)
  for (const [key, group] of recurring) {
    const times = ticksOf(group)
      .slice(-recentTicks)
      .map(([first]) => createdMs(first as ApiObject))
    // The first object may make up for a tick that has passed.
    const gaps = times.slice(2).map((ms, index) => ms - (times[index + 1] as number))
    const [firstMs = 0, secondMs = 0, lastMs = 0] = [times[0], times[1], times.at(-1)]
    const periodMs = (lastMs - secondMs) / gaps.length
    const isOwn = requests.some(({ revision }) => revision === group.at(-1)?.revision)
    if (
      !isOwn ||
      times.length < ticksMin ||
      secondMs - firstMs > periodMs + jitterMs ||
      gaps.some(gap => Math.abs(gap - periodMs) > jitterMs)
    )
      continue
    const keys = [key, ...recurring.map(([other]) => other).filter(other => other !== key)] as const
    const since = group.find(({ object }) => createdMs(object) === secondMs)?.revision ?? 0
    const later = changes.filter(
      ({ revision, object }) => revision > since && !keys.includes(scheduleKeyOf(names.key(object)))
    )
    const fields = [...new Set(later.flatMap(change => fieldsChangedBy(change, names)))].sort()
    if (times.slice(1).every(ms => ms % minuteMs <= jitterMs))
      return {
        keys,
        fields,
        periodMs: minuteMs * Math.round(periodMs / minuteMs),
        anchorMs: lastMs - (lastMs % minuteMs),
        delayMs: 0
      }
    return {
      keys,
      fields,
      periodMs,
      delayMs: Math.min(
        periodMs,
        createdMs((group[0] as StoreChange).object) - createdMs((changes[0] as StoreChange).object)
      )
    }
  }
  return undefined
}

const fieldsChangedBy = (change: StoreChange, names: NameNormalizer): string[] =>
  changedFieldsOf(change, text => names.normalizeText(text, new Set())).map(
    ({ path }) => `${names.key(change.object)} ${wholeListOf(path)}`
  )

/**
 * A step that begins this long before a tick has stored its objects by then, and sees the tick before it counts as
 * idle.
 */
export const tickLeadMs = 2_000

/** Returns how long to wait so that every run meets the schedule in the same phase. */
export const msUntilLead = ({ anchorMs, periodMs }: Schedule, nowMs: number): number =>
  anchorMs === undefined ? 0 : (((anchorMs - tickLeadMs - nowMs) % periodMs) + periodMs) % periodMs

export function hasScheduledObjects({ steps, schedule }: RecordedRun): boolean {
  const objects = steps.at(-1)?.objects ?? []
  const names = new NameNormalizer(objects, noNamePatterns)
  return objects.some(object => scheduleKeyOf(names.key(object)) === schedule?.keys[0])
}

/** Whether the operator created an object with a varying name in the step. */
export const mayHaveTicked = ({ requests }: RunPhase): boolean =>
  requests.some(
    ({ changes, name, generateName }) =>
      changes.some(({ type }) => type === 'created') && (generateName !== undefined || /\d{5}/.test(name))
  )
