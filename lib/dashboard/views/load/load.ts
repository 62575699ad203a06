// Computes throughput and latency charts from a cluster's messages and from its threads' load reports.
//
// A simulated cluster has no threads and its computation takes no time, so it has only the charts that come from messages.

import type { GapRecord, LoadRecord, MessageRecord } from '../../../runtime/trace/index.js'
import type { Chronicle, EventRecord } from '../../cluster-history/index.js'
import { actorIn, duration } from '../naming.js'

export type Unit = 'time' | 'rate' | 'share' | 'count' | 'bytes'

export interface Line {
  readonly name: string
  /** One value per time bucket, or undefined if the bucket has no data. */
  readonly values: readonly (number | undefined)[]
}

export interface Chart {
  readonly title: string
  readonly unit: Unit
  readonly lines: readonly Line[]
  /** Describes the whole time range. */
  readonly summary: string
}

export interface Mark {
  readonly atUs: number
  readonly text: string
  readonly isHarm: boolean
}

export interface Load {
  readonly fromUs: number
  readonly toUs: number
  readonly charts: readonly Chart[]
  readonly marks: readonly Mark[]
}

const pieces = 120
const marksMax = 60
const tellsUs = 2_000_000 // How long a thread's last load report stays valid. Threads report every second.
const threadsMax = 8 // Only the busiest threads are charted.

export function loadOf(chronicle: Chronicle, fromUs: number, toUs: number): Load {
  const time = new Time(fromUs, toUs)
  const messages = chronicle.messagesBetween(fromUs, toUs)
  const charts = [throughput(messages, chronicle.gaps, time), ...latencies(chronicle, messages, time), ...threads(chronicle, time)]
  return { fromUs, toUs, charts, marks: marksOf(chronicle.eventsBetween(fromUs, toUs)) }
}

class Time {
  readonly fromUs: number
  readonly pieceUs: number

  constructor(fromUs: number, toUs: number) {
    this.fromUs = fromUs
    this.pieceUs = Math.max(1, (toUs - fromUs) / pieces)
  }

  /** Returns -1 if the time is outside the range. */
  pieceOf(us: number): number {
    const piece = Math.floor((us - this.fromUs) / this.pieceUs)
    return piece < 0 || piece > pieces ? -1 : Math.min(piece, pieces - 1)
  }

  perSecond(count: number): number {
    return (count * 1_000_000) / this.pieceUs
  }
}

const empty = (): number[] => new Array(pieces).fill(0)

// Messages ----------------------------------------------------------------------------------------------

function throughput(messages: readonly MessageRecord[], gaps: readonly GapRecord[], time: Time): Chart {
  const all = unkept(gaps, time)
  const unkeptCount = Math.round(all.reduce((sum, count) => sum + count, 0))
  const lost = empty()
  let lostCount = 0
  for (const { atUs, isLost } of messages) {
    const piece = time.pieceOf(atUs)
    if (piece === -1) continue
    all[piece] = (all[piece] as number) + 1
    if (isLost !== true) continue
    lost[piece] = (lost[piece] as number) + 1
    lostCount++
  }
  const lines = [{ name: 'messages', values: all.map(count => time.perSecond(count)) }]
  if (lostCount > 0) lines.push({ name: 'lost', values: lost.map(count => time.perSecond(count)) })
  const some = (count: number, what: string): string => (count > 0 ? `, ${thousands(count)} ${what}` : '')
  const summary = `${thousands(messages.length + unkeptCount)} messages${some(lostCount, 'lost')}${some(unkeptCount, 'not recorded')}`
  return { title: 'Messages', unit: 'rate', lines, summary }
}

/** Estimates the number of unrecorded messages in each bucket. Their exact times are unknown, so each gap's count is spread evenly. */
function unkept(gaps: readonly GapRecord[], time: Time): number[] {
  const counts = empty()
  for (const { sinceUs, atUs, messages } of gaps) {
    const lengthUs = Math.max(1, atUs - sinceUs)
    for (let piece = Math.max(0, time.pieceOf(sinceUs)); piece < pieces; piece++) {
      const beganUs = time.fromUs + piece * time.pieceUs
      if (beganUs > atUs) break
      const sharedUs = Math.min(atUs, beganUs + time.pieceUs) - Math.max(sinceUs, beganUs)
      counts[piece] = (counts[piece] as number) + (messages * Math.max(0, sharedUs)) / lengthUs
    }
  }
  return counts
}

/** Returns the title of the latency chart for a request, or undefined for internal requests that are not charted. */
function requestKind({ to, type, text }: MessageRecord): string | undefined {
  const actor = actorIn(to)
  if (actor === 'apiserver' && type === 'request') {
    if (text === '') return unreadTitle
    return text.startsWith('GET ') ? 'API reads' : 'API writes'
  }
  if (actor === 'store') return type === 'txn' ? 'Store transactions' : type === 'range' || type === 'revision' ? 'Store reads' : undefined
  return actor === 'store:disk' && type !== 'readSegment' ? 'Disk' : undefined
}

/** Message contents are not recorded while the dashboard is closed, so these requests may be reads or writes. */
const unreadTitle = 'API requests without recorded contents'
const unreadNote = '; counted as neither reads nor writes'
const kindsInOrder = ['API writes', 'API reads', unreadTitle, 'Store transactions', 'Store reads', 'Disk']

function latencies(chronicle: Chronicle, messages: readonly MessageRecord[], time: Time): Chart[] {
  const kinds = new Map<string, number[][]>()
  for (const message of messages) {
    const piece = message.kind === 'answer' && message.isLost !== true ? time.pieceOf(message.atUs) : -1
    if (piece === -1) continue
    const request = chronicle.message(message.cause)
    if (request?.kind !== 'ask' || request.to !== message.from || request.from !== message.to) continue
    const kind = requestKind(request)
    if (kind === undefined) continue
    let taken = kinds.get(kind)
    if (taken === undefined) {
      taken = Array.from({ length: pieces }, () => [])
      kinds.set(kind, taken)
    }
    taken[piece]?.push(message.atUs - request.sentUs)
  }
  return kindsInOrder.flatMap(kind => {
    const taken = kinds.get(kind)
    return taken === undefined ? [] : [latency(kind, taken)]
  })
}

function latency(title: string, taken: readonly number[][]): Chart {
  for (const times of taken) times.sort((a, b) => a - b)
  const all = taken.flat().sort((a, b) => a - b)
  const lines = [
    { name: 'p99', values: taken.map(times => quantile(times, 0.99)) },
    { name: 'median', values: taken.map(times => quantile(times, 0.5)) }
  ]
  const summary = `${thousands(all.length)} responses: median ${duration(quantile(all, 0.5) ?? 0)}, p99 ${duration(quantile(all, 0.99) ?? 0)}`
  return { title, unit: 'time', lines, summary: title === unreadTitle ? summary + unreadNote : summary }
}

const quantile = (sorted: readonly number[], share: number): number | undefined => sorted[Math.ceil(sorted.length * share) - 1]

// Threads -----------------------------------------------------------------------------------------------

function threads(chronicle: Chronicle, time: Time): Chart[] {
  const untilUs = time.fromUs + time.pieceUs * pieces
  const known = chronicle.loadsAt(untilUs).map(({ thread }) => ({ thread, told: chronicle.loadsOf(thread) }))
  if (known.length === 0) return []
  const busy = known.map(({ thread, told }) => ({ name: thread, values: shares(told, time) }))
  const weight = ({ values }: Line): number => values.reduce<number>((sum, value) => sum + (value ?? 0), 0)
  const busiest = busy.sort((a, b) => weight(b) - weight(a)).slice(0, threadsMax)
  const told = known.map(thread => thread.told)
  return [
    { title: 'Busy threads', unit: 'share', lines: busiest, summary: `${known.length} threads, busiest: ${busiest[0]?.name}` },
    total('Queued messages', 'count', told, time, ({ waiting }) => waiting),
    total('Memory', 'bytes', told, time, ({ heapBytes }) => heapBytes)
  ]
}

/** Returns the fraction of each bucket during which the thread was busy. */
function shares(told: readonly LoadRecord[], time: Time): (number | undefined)[] {
  const values: (number | undefined)[] = new Array(pieces).fill(undefined)
  for (let i = 1; i < told.length; i++) {
    const before = told[i - 1] as LoadRecord
    const { atUs, busyMs } = told[i] as LoadRecord
    // The counter resets when a thread restarts.
    const share = busyMs < before.busyMs || atUs === before.atUs ? undefined : ((busyMs - before.busyMs) * 1000) / (atUs - before.atUs)
    fill(values, time, before.atUs, atUs, share)
  }
  return values
}

function fill(values: (number | undefined)[], time: Time, sinceUs: number, untilUs: number, value: number | undefined): void {
  const first = Math.max(0, Math.floor((sinceUs - time.fromUs) / time.pieceUs))
  const last = Math.min(pieces - 1, Math.floor((untilUs - time.fromUs) / time.pieceUs))
  for (let piece = first; piece <= last; piece++) values[piece] = value
}

function total(
  title: string,
  unit: Unit,
  threadsTold: readonly (readonly LoadRecord[])[],
  time: Time,
  amountOf: (record: LoadRecord) => number
): Chart {
  const sums: (number | undefined)[] = new Array(pieces).fill(undefined)
  for (const told of threadsTold) {
    const values: (number | undefined)[] = new Array(pieces).fill(undefined)
    for (const [i, record] of told.entries()) fill(values, time, record.atUs, told[i + 1]?.atUs ?? record.atUs + tellsUs, amountOf(record))
    values.forEach((value, piece) => {
      if (value !== undefined) sums[piece] = (sums[piece] ?? 0) + value
    })
  }
  const most = sums.reduce<number>((max, value) => Math.max(max, value ?? 0), 0)
  return { title, unit, lines: [{ name: 'all threads', values: sums }], summary: `peak ${amount(most, unit)}` }
}

// Markers and formatting

function marksOf(events: readonly EventRecord[]): Mark[] {
  const marks = events.flatMap((event): Mark[] => {
    if (event.what === 'deed') return [{ atUs: event.atUs, text: event.text, isHarm: event.isHarm }]
    if (event.what === 'verdict') return [{ atUs: event.atUs, text: event.guarantee, isHarm: true }]
    return []
  })
  return marks.slice(-marksMax)
}

const mebibyte = 2 ** 20
/** Formats a number with thousands separators, such as `12,345`. */
const thousands = (value: number): string => String(Math.round(value)).replace(/\B(?=(?:\d{3})+$)/g, ',')

export function amount(value: number, unit: Unit): string {
  switch (unit) {
    case 'time':
      return duration(value)
    case 'rate':
      return `${thousands(Math.round(value))} per second`
    case 'share':
      return `${Math.round(value * 100)} %`
    case 'bytes':
      return `${thousands(Math.round(value / mebibyte))} MiB`
    case 'count':
      return thousands(Math.round(value))
  }
}
