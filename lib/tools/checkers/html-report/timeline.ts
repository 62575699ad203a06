// Lays out a history as a timeline, with a lane for each client and watch, and a bar from each invocation to its
// return. Times are spaced by order rather than duration, because order is what matters and even the shortest interval
// must stay visible. For a huge history, only the items nearest to the violation are kept.

import type { ApiHistory } from '../api/history.js'
import { apiTimelineItems } from '../api/history-to-timeline.js'
import { describeAuthOperation, describeAuthRequest } from '../auth/format.js'
import type { AuthHistory, AuthOperation } from '../auth/history.js'
import {
  describeEvents,
  describeOperation,
  describeRegister,
  describeRequest,
  describeWatch,
  formatTimeUs
} from '../format-store-operations.js'
import { describeLeaseOperation, type LeaseHistory, type LeaseOperation } from '../lease/check-leases.js'
import type { RegisterHistory, RegisterOperation } from '../register/history.js'
import type { StoreHistory, StoreOperation, WatchRecord } from '../store/history.js'

export type AnyHistory = StoreHistory | RegisterHistory | ApiHistory | LeaseHistory | AuthHistory
export interface AnyViolation {
  readonly guarantee: string
  readonly excerpt: string
}
export type TimelineItemStatus = 'ok' | 'refused' | 'in doubt' | 'seen' | 'ended'

export interface TimelineBar {
  readonly id: number
  readonly label: string
  readonly text: string
  readonly status: TimelineItemStatus
  /** Whether a violation refers to this bar. */
  readonly isMarked: boolean
  readonly fromUs: number
  /** This is Infinity if the operation never returned, in which case the bar extends to the right edge. */
  readonly untilUs: number
  /** `start` and `end` are zero-based column indexes. */
  readonly start: number
  readonly end: number
  readonly row: number
}

export interface TimelineLane {
  readonly name: string
  readonly rows: number
  readonly bars: readonly TimelineBar[]
}

export interface Timeline {
  readonly lanes: readonly TimelineLane[]
  readonly columns: readonly number[] // The time of each column.
  readonly shown: number
  readonly total: number
}

export const barsMax = 1_500

export interface TimelineItem {
  readonly lane: string
  readonly label: string
  readonly text: string
  readonly status: TimelineItemStatus
  readonly isMarked: boolean
  readonly fromUs: number
  readonly untilUs: number
}

export const isRegisterHistory = (history: AnyHistory): history is RegisterHistory => 'initial' in history
export const isApiHistory = (history: AnyHistory): history is ApiHistory => 'sessions' in history
export const isLeaseHistory = (history: AnyHistory): history is LeaseHistory => 'clocks' in history
export const isAuthHistory = (history: AnyHistory): history is AuthHistory =>
  'kind' in history && history.kind === 'auth'

export function layOutTimeline(history: AnyHistory, violations: readonly AnyViolation[], max = barsMax): Timeline {
  const excerpts = violations.map(({ excerpt }) => excerpt).join('\n')
  const all = timelineItemsOf(history, excerpts)
  const items = nearestToViolations(all, max).sort((a, b) => a.fromUs - b.fromUs)
  const times = items.flatMap(({ fromUs, untilUs }) =>
    untilUs === Number.POSITIVE_INFINITY ? [fromUs] : [fromUs, untilUs]
  )
  const columns = [...new Set(times)].sort((a, b) => a - b)
  const columnOf = new Map(columns.map((us, column) => [us, column]))
  const lanes = new Map<string, TimelineBar[]>()
  const ends = new Map<string, number[]>() // By lane, the column at which each row becomes free.
  for (const [id, { lane, ...item }] of items.entries()) {
    const start = columnOf.get(item.fromUs) as number
    const end = Math.max(start + 1, columnOf.get(item.untilUs) ?? columns.length)
    const rows = ends.getOrInsert(lane, [])
    const free = rows.findIndex(until => until <= start)
    const row = free < 0 ? rows.length : free
    rows[row] = end
    lanes.getOrInsert(lane, []).push({ ...item, id, start, end, row })
  }
  const sorted = [...lanes].sort(([a], [b]) => (a < b ? -1 : 1))
  return {
    lanes: sorted.map(([name, bars]) => ({ name, bars, rows: ends.get(name)?.length ?? 1 })),
    columns,
    shown: items.length,
    total: all.length
  }
}

/** Converts a history to timeline items. An item is marked if it appears in `excerpts`, the text of the violations. */
export function timelineItemsOf(history: AnyHistory, excerpts: string): TimelineItem[] {
  if (isApiHistory(history)) return [...apiTimelineItems(history, excerpts)]
  if (isRegisterHistory(history)) return history.operations.map(operation => registerItem(operation, excerpts))
  if (isLeaseHistory(history)) return history.operations.map(operation => leaseItem(operation, excerpts))
  if (isAuthHistory(history)) return history.operations.map(operation => authItem(operation, excerpts))
  const { operations, watches } = history
  return [
    ...operations.map(operation => operationItem(operation, excerpts)),
    ...watches.flatMap(watch => watchItems(watch, excerpts))
  ]
}

/** Selects up to `max` items: first the marked ones, and then those closest in time to a marked one. */
function nearestToViolations(items: readonly TimelineItem[], max: number): TimelineItem[] {
  if (items.length <= max) return [...items]
  const marks = items.filter(({ isMarked }) => isMarked).map(({ fromUs }) => fromUs)
  const last = items.reduce((us, { fromUs }) => Math.max(us, fromUs), 0)
  const distance = ({ isMarked, fromUs }: TimelineItem): number => {
    if (isMarked) return -1
    return marks.length === 0
      ? last - fromUs
      : marks.reduce((least, us) => Math.min(least, Math.abs(us - fromUs)), Number.POSITIVE_INFINITY)
  }
  return items
    .map(item => ({ item, distance: distance(item) }))
    .sort((a, b) => a.distance - b.distance)
    .slice(0, max)
    .map(({ item }) => item)
}

/**
 * Whether the excerpts contain an item's whole line. The time is checked first, because that rules out most items
 * cheaply.
 */
function isInExcerpts(excerpts: string, fromUs: number, text: () => string): boolean {
  return excerpts.includes(formatTimeUs(fromUs)) && excerpts.includes(text())
}

function operationItem(operation: StoreOperation, excerpts: string): TimelineItem {
  const { client, invokedUs, returnedUs, outcome } = operation
  const text = describeOperation(operation)
  const status =
    outcome === undefined ? 'in doubt' : outcome.ok ? 'ok' : outcome.error.definite ? 'refused' : 'in doubt'
  const revision = outcome?.ok === true ? ` @${outcome.value.revision}` : ''
  const isMarked = isInExcerpts(excerpts, invokedUs, () => text)
  return {
    lane: client,
    label: describeRequest(operation) + revision,
    text,
    status,
    isMarked,
    fromUs: invokedUs,
    untilUs: returnedUs
  }
}

function registerItem(operation: RegisterOperation, excerpts: string): TimelineItem {
  const { client, key, invokedUs, returnedUs, outcome } = operation
  const text = describeRegister(operation)
  const status = outcome === 'ok' || outcome === 'differed' ? 'ok' : outcome === 'failed' ? 'refused' : 'in doubt'
  const label = text.slice(text.indexOf('] ') + 2)
  const isMarked = isInExcerpts(excerpts, invokedUs, () => text)
  return { lane: `${key} ${client}`.trim(), label, text, status, isMarked, fromUs: invokedUs, untilUs: returnedUs }
}

function leaseItem(operation: LeaseOperation, excerpts: string): TimelineItem {
  const { client, id, kind, invokedUs, returnedUs, outcome } = operation
  const text = describeLeaseOperation(operation)
  const status = outcome?.ok === true ? 'ok' : outcome?.error.definite === true ? 'refused' : 'in doubt'
  const isMarked = isInExcerpts(excerpts, invokedUs, () => text)
  return { lane: `lease ${id} ${client}`, label: kind, text, status, isMarked, fromUs: invokedUs, untilUs: returnedUs }
}

function authItem(operation: AuthOperation, excerpts: string): TimelineItem {
  const { client, caller, invokedUs, returnedUs, outcome } = operation
  const text = describeAuthOperation(operation)
  const status = outcome?.ok === true ? 'ok' : outcome?.error.definite === true ? 'refused' : 'in doubt'
  const isMarked = isInExcerpts(excerpts, invokedUs, () => text)
  const lane = `${client} ${caller?.user ?? ''}`.trim()
  return { lane, label: describeAuthRequest(operation), text, status, isMarked, fromUs: invokedUs, untilUs: returnedUs }
}

function watchItems(watch: WatchRecord, excerpts: string): TimelineItem[] {
  const { client, to, openedUs, batches, ended } = watch
  const lane = `${client} watch ${to}`
  const text = describeWatch(watch)
  const isMarked = isInExcerpts(excerpts, openedUs, () => text)
  const items: TimelineItem[] = [
    {
      lane,
      label: `watch ${watch.request.startRevision}`,
      text,
      status: 'ok',
      isMarked,
      fromUs: openedUs,
      untilUs: openedUs
    }
  ]
  for (const { atUs, revision, events } of batches) {
    const label = `${events.length} to ${revision}`
    const batchText = `${client} > ${to} at ${formatTimeUs(atUs)}, up to revision ${revision}: ${describeEvents(events)}`
    // An excerpt identifies the violating batch of a watch by its arrival time.
    const isViolating = isMarked && excerpts.includes(`at ${formatTimeUs(atUs)}`)
    items.push({ lane, label, text: batchText, status: 'seen', isMarked: isViolating, fromUs: atUs, untilUs: atUs })
  }
  if (ended !== undefined) {
    const atUs = batches.at(-1)?.atUs ?? openedUs
    const reason = ended === 'closed' ? 'closed' : `${ended.code}: ${ended.detail}`
    items.push({
      lane,
      label: 'ended',
      text: `${client} > ${to} ended: ${reason}`,
      status: 'ended',
      isMarked: false,
      fromUs: atUs,
      untilUs: atUs
    })
  }
  return items
}
