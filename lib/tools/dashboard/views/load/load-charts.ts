// Computes throughput and latency charts from a cluster's messages and from its threads' load reports.
//
// A simulated cluster has no threads, so it has only the charts that come from
// messages.

import type { ClusterHistory, EventRecord } from '../../../../observability/history/cluster/index.js'
import { actorNameOf, formatDurationUs } from '../../../../observability/history/story/index.js'
import type { GapRecord, LoadRecord, MessageRecord } from '../../../../runtime/trace/index.js'
import { eventsWithAdvances } from '../clock-advances.js'

export type ChartUnit = 'time' | 'rate' | 'share' | 'count' | 'bytes'

export interface ChartLine {
  readonly name: string
  /** One value per time bucket, or undefined if the bucket has no data. */
  readonly values: readonly (number | undefined)[]
}

export interface Chart {
  readonly title: string
  readonly unit: ChartUnit
  readonly lines: readonly ChartLine[]
  /** Describes the whole time range. */
  readonly summary: string
}

export interface ChartMarker {
  readonly atUs: number
  readonly text: string
  readonly isHarm: boolean
}

export interface LoadCharts {
  readonly fromUs: number
  readonly toUs: number
  readonly charts: readonly Chart[]
  readonly marks: readonly ChartMarker[]
}

const bucketCount = 120
const marksMax = 60
const reportTtlUs = 2_000_000 // How long a thread's last load report stays valid. Threads report every second.
const threadsMax = 8 // Only the busiest threads are charted.

export function buildLoadCharts(history: ClusterHistory, fromUs: number, toUs: number): LoadCharts {
  const buckets = new TimeBuckets(fromUs, toUs)
  const messages = history.messagesBetween(fromUs, toUs)
  const charts = [
    throughputChart(messages, history.gaps, buckets),
    ...latencyCharts(history, messages, buckets),
    ...threadCharts(history, buckets)
  ]
  return { fromUs, toUs, charts, marks: marksOf(eventsWithAdvances(history, fromUs, toUs)) }
}

class TimeBuckets {
  readonly fromUs: number
  readonly bucketUs: number

  constructor(fromUs: number, toUs: number) {
    this.fromUs = fromUs
    this.bucketUs = Math.max(1, (toUs - fromUs) / bucketCount)
  }

  /** Returns -1 if the time is outside the range. */
  bucketOf(us: number): number {
    const bucket = Math.floor((us - this.fromUs) / this.bucketUs)
    return bucket < 0 || bucket > bucketCount ? -1 : Math.min(bucket, bucketCount - 1)
  }

  perSecond(count: number): number {
    return (count * 1_000_000) / this.bucketUs
  }
}

const zeroCounts = (): number[] => new Array(bucketCount).fill(0)

// Messages ----------------------------------------------------------------------------------------------

function throughputChart(messages: readonly MessageRecord[], gaps: readonly GapRecord[], buckets: TimeBuckets): Chart {
  const all = unrecordedCounts(gaps, buckets)
  const unrecordedCount = Math.round(all.reduce((sum, count) => sum + count, 0))
  const lost = zeroCounts()
  let lostCount = 0
  for (const { atUs, isLost } of messages) {
    const bucket = buckets.bucketOf(atUs)
    if (bucket === -1) continue
    all[bucket] = (all[bucket] as number) + 1
    if (isLost !== true) continue
    lost[bucket] = (lost[bucket] as number) + 1
    lostCount++
  }
  const lines = [{ name: 'messages', values: all.map(count => buckets.perSecond(count)) }]
  if (lostCount > 0) lines.push({ name: 'lost', values: lost.map(count => buckets.perSecond(count)) })
  const formatCount = (count: number, label: string): string =>
    count > 0 ? `, ${formatThousands(count)} ${label}` : ''
  const summary = `${formatThousands(messages.length + unrecordedCount)} messages${formatCount(lostCount, 'lost')}${formatCount(unrecordedCount, 'not recorded')}`
  return { title: 'Messages', unit: 'rate', lines, summary }
}

/**
 * Estimates the number of unrecorded messages in each bucket. Their exact times are unknown, so each gap's count is
 * spread evenly.
 */
function unrecordedCounts(gaps: readonly GapRecord[], buckets: TimeBuckets): number[] {
  const counts = zeroCounts()
  for (const { sinceUs, atUs, messages } of gaps) {
    const lengthUs = Math.max(1, atUs - sinceUs)
    for (let bucket = Math.max(0, buckets.bucketOf(sinceUs)); bucket < bucketCount; bucket++) {
      const startUs = buckets.fromUs + bucket * buckets.bucketUs
      if (startUs > atUs) break
      const overlapUs = Math.min(atUs, startUs + buckets.bucketUs) - Math.max(sinceUs, startUs)
      counts[bucket] = (counts[bucket] as number) + (messages * Math.max(0, overlapUs)) / lengthUs
    }
  }
  return counts
}

/** Returns the title of the latency chart for a request, or undefined for internal requests that are not charted. */
function requestKind({ to, type, text }: MessageRecord): string | undefined {
  const actor = actorNameOf(to)
  if (actor === 'apiserver' && type === 'request') {
    if (text === '') return unrecordedTitle
    return text.startsWith('GET ') ? 'API reads' : 'API writes'
  }
  if (actor === 'store')
    return type === 'txn' ? 'Store transactions' : type === 'range' || type === 'revision' ? 'Store reads' : undefined
  return actor === 'store:disk' && type !== 'readSegment' ? 'Disk' : undefined
}

/** Message contents are not recorded while the dashboard is closed, so these requests may be reads or writes. */
const unrecordedTitle = 'API requests without recorded contents'
const unrecordedNote = '; counted as neither reads nor writes'
const kindsInOrder = ['API writes', 'API reads', unrecordedTitle, 'Store transactions', 'Store reads', 'Disk']

function latencyCharts(history: ClusterHistory, messages: readonly MessageRecord[], buckets: TimeBuckets): Chart[] {
  const kinds = new Map<string, number[][]>()
  for (const message of messages) {
    const bucket = message.kind === 'answer' && message.isLost !== true ? buckets.bucketOf(message.atUs) : -1
    if (bucket === -1) continue
    const request = history.message(message.cause)
    if (request?.kind !== 'ask' || request.to !== message.from || request.from !== message.to) continue
    const kind = requestKind(request)
    if (kind === undefined) continue
    let durations = kinds.get(kind)
    if (durations === undefined) {
      durations = Array.from({ length: bucketCount }, () => [])
      kinds.set(kind, durations)
    }
    durations[bucket]?.push(history.time.latencyUs(request.sentUs, message.atUs))
  }
  return kindsInOrder.flatMap(kind => {
    const durations = kinds.get(kind)
    return durations === undefined ? [] : [latencyChart(kind, durations)]
  })
}

function latencyChart(title: string, durations: readonly number[][]): Chart {
  for (const times of durations) times.sort((a, b) => a - b)
  const all = durations.flat().sort((a, b) => a - b)
  const lines = [
    { name: 'p99', values: durations.map(times => quantile(times, 0.99)) },
    { name: 'median', values: durations.map(times => quantile(times, 0.5)) }
  ]
  const summary = `${formatThousands(all.length)} responses: median ${formatDurationUs(quantile(all, 0.5) ?? 0)}, p99 ${formatDurationUs(quantile(all, 0.99) ?? 0)}`
  return { title, unit: 'time', lines, summary: title === unrecordedTitle ? summary + unrecordedNote : summary }
}

const quantile = (sorted: readonly number[], fraction: number): number | undefined =>
  sorted[Math.ceil(sorted.length * fraction) - 1]

// Threads -----------------------------------------------------------------------------------------------

function threadCharts(history: ClusterHistory, buckets: TimeBuckets): Chart[] {
  const untilUs = buckets.fromUs + buckets.bucketUs * bucketCount
  const threadReports = history.loadsAt(untilUs).map(({ thread }) => ({ thread, reports: history.loadsOf(thread) }))
  if (threadReports.length === 0) return []
  const busy = threadReports.map(({ thread, reports }) => ({ name: thread, values: busyFractions(reports, buckets) }))
  const weight = ({ values }: ChartLine): number => values.reduce<number>((sum, value) => sum + (value ?? 0), 0)
  const busiest = busy.sort((a, b) => weight(b) - weight(a)).slice(0, threadsMax)
  const reports = threadReports.map(thread => thread.reports)
  return [
    {
      title: 'Busy threads',
      unit: 'share',
      lines: busiest,
      summary: `${threadReports.length} threads, busiest: ${busiest[0]?.name}`
    },
    totalChart('Queued messages', 'count', reports, buckets, ({ waiting }) => waiting),
    totalChart('Memory', 'bytes', reports, buckets, ({ heapBytes }) => heapBytes)
  ]
}

/** Returns the fraction of each bucket during which the thread was busy. */
function busyFractions(reports: readonly LoadRecord[], buckets: TimeBuckets): (number | undefined)[] {
  const values: (number | undefined)[] = new Array(bucketCount).fill(undefined)
  for (let i = 1; i < reports.length; i++) {
    const before = reports[i - 1] as LoadRecord
    const { atUs, busyMs } = reports[i] as LoadRecord
    // The counter resets when a thread restarts.
    const fraction =
      busyMs < before.busyMs || atUs === before.atUs
        ? undefined
        : ((busyMs - before.busyMs) * 1000) / (atUs - before.atUs)
    fill(values, buckets, before.atUs, atUs, fraction)
  }
  return values
}

function fill(
  values: (number | undefined)[],
  buckets: TimeBuckets,
  sinceUs: number,
  untilUs: number,
  value: number | undefined
): void {
  const first = Math.max(0, Math.floor((sinceUs - buckets.fromUs) / buckets.bucketUs))
  const last = Math.min(bucketCount - 1, Math.floor((untilUs - buckets.fromUs) / buckets.bucketUs))
  for (let bucket = first; bucket <= last; bucket++) values[bucket] = value
}

function totalChart(
  title: string,
  unit: ChartUnit,
  reportsByThread: readonly (readonly LoadRecord[])[],
  buckets: TimeBuckets,
  amountOf: (record: LoadRecord) => number
): Chart {
  const sums: (number | undefined)[] = new Array(bucketCount).fill(undefined)
  for (const reports of reportsByThread) {
    const values: (number | undefined)[] = new Array(bucketCount).fill(undefined)
    for (const [i, record] of reports.entries())
      fill(values, buckets, record.atUs, reports[i + 1]?.atUs ?? record.atUs + reportTtlUs, amountOf(record))
    values.forEach((value, bucket) => {
      if (value !== undefined) sums[bucket] = (sums[bucket] ?? 0) + value
    })
  }
  const peak = sums.reduce<number>((max, value) => Math.max(max, value ?? 0), 0)
  return {
    title,
    unit,
    lines: [{ name: 'all threads', values: sums }],
    summary: `peak ${formatChartValue(peak, unit)}`
  }
}

// Markers and formatting

function marksOf(events: readonly EventRecord[]): ChartMarker[] {
  const marks = events.flatMap((event): ChartMarker[] => {
    if (event.what === 'deed') return [{ atUs: event.atUs, text: event.text, isHarm: event.isHarm }]
    if (event.what === 'verdict') return [{ atUs: event.atUs, text: event.guarantee, isHarm: true }]
    return []
  })
  return marks.slice(-marksMax)
}

const mebibyte = 2 ** 20
/** Formats a number with thousands separators, such as `12,345`. */
const formatThousands = (value: number): string => String(Math.round(value)).replace(/\B(?=(?:\d{3})+$)/g, ',')

export function formatChartValue(value: number, unit: ChartUnit): string {
  switch (unit) {
    case 'time':
      return formatDurationUs(value)
    case 'rate':
      return `${formatThousands(Math.round(value))} per second`
    case 'share':
      return `${Math.round(value * 100)} %`
    case 'bytes':
      return `${formatThousands(Math.round(value / mebibyte))} MiB`
    case 'count':
      return formatThousands(Math.round(value))
  }
}
