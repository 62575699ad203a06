// Puts messages, state changes and faults into one order, with a row for each.
//
// A message's row is placed at the time it was sent. If it was delayed, or its receiver restarted or resumed meanwhile,
// a second row shows its arrival. If the receiver only did something else first, and the message then changed its
// state, a short note marks the arrival.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import type { ActorRow, FaultRow, MessageRow, SequenceRow } from './rows.js'
import { batchUsMax, turnUsMax } from './violation-causes.js'

/** The order of things that happen in the same microsecond. */
const ranks = { healing: 0, start: 1, arrival: 2, change: 3, send: 4, fault: 5, stop: 6 }

interface TimedRow {
  readonly us: number
  readonly rank: number
  readonly row: SequenceRow
  readonly message?: MessageRecord
}

/**
 * A state change is attributed to a message that arrived at most this long before. This allows for the time that a save
 * takes.
 */
const effectUsMax = 50_000
/** A message is delayed if it takes this many times as long as the median message, and at least `delayUsMin`. */
const delayFactor = 10
const delayUsMin = 10_000

export function orderedRows(
  history: ClusterHistory,
  messages: readonly MessageRecord[],
  others: readonly (ActorRow | FaultRow)[]
) {
  const entries = positionRows(messages, others)
  for (const message of messages) {
    const row = messageRow(history, message)
    entries.push({ us: message.sentUs, rank: ranks.send, row, message })
    // A message's arrival must never sort before its sending.
    if (message.isLost !== true)
      entries.push({ us: message.atUs, rank: message.atUs > message.sentUs ? ranks.arrival : ranks.send, row, message })
  }
  entries.sort((a, b) => a.us - b.us || a.rank - b.rank || (a.message?.id ?? 0) - (b.message?.id ?? 0))
  const flightTimesUs = Float64Array.from(
    messages.flatMap(({ atUs, sentUs, isLost }) => (isLost === true ? [] : [atUs - sentUs]))
  ).sort()
  return rowsOf(entries, Math.max(delayUsMin, delayFactor * (flightTimesUs[(flightTimesUs.length - 1) >> 1] ?? 0)))
}

function messageRow(
  history: ClusterHistory,
  { id, cause, from, to, kind, type, text, sentUs, isLost }: MessageRecord
): MessageRow {
  const role = kind === 'answer' ? 'response' : kind === 'failure' ? 'error' : 'request'
  return {
    what: 'message',
    key: String(id),
    atUs: sentUs,
    from,
    to: [{ address: to, isLost: isLost === true }],
    type: type || history.message(cause)?.type || 'unknown',
    role,
    text: role === 'error' ? (/^code (.*?), definite /.exec(text)?.[1] ?? text) : text,
    hasEffect: false
  }
}

/**
 * Positions each actor row after the messages of the same batch of turns (see `turnUsMax`), and each fault next to the
 * crash that it causes.
 */
function positionRows(messages: readonly MessageRecord[], rows: readonly (ActorRow | FaultRow)[]): TimedRow[] {
  const arrivals = new Map<string, number[]>()
  const sends = new Map<string, number[]>()
  for (const { from, to, sentUs, atUs, isLost } of messages) {
    sends.getOrInsert(from, []).push(sentUs)
    if (isLost !== true) arrivals.getOrInsert(to, []).push(atUs)
  }
  const [arrivedUs, sentUs] = [arrivals, sends].map(
    all => new Map([...all].map(([address, times]) => [address, new Set(times)]))
  )
  const latest = new Map<string, TimedRow>()
  const crashes = new Map<number, number>()
  const entries = rows.flatMap((row): TimedRow[] => {
    if (row.what === 'fault') return []
    const { address, atUs, event } = row
    const isTurn = event === 'changes' || event === 'logs'
    const isStop = event === 'down' || event === 'paused'
    // After a save, the change and the messages of a turn have exactly the same time.
    const isExact = isTurn ? sentUs?.get(address)?.has(atUs) === true : !isStop
    const us = isExact ? atUs : batchEndUs(arrivedUs?.get(address), atUs)
    const ownEntry = { us, rank: isTurn ? ranks.change : isStop ? ranks.stop : ranks.start, row }
    const before = latest.get(address)
    const entry =
      before !== undefined && (before.us - us || before.rank - ownEntry.rank) > 0 ? { ...before, row } : ownEntry
    latest.set(address, entry)
    if (isStop) crashes.set(atUs, Math.min(entry.us, crashes.get(atUs) ?? entry.us))
    return [entry]
  })
  for (const row of rows)
    if (row.what === 'fault')
      entries.push({ us: crashes.get(row.atUs) ?? row.atUs, rank: row.isHarm ? ranks.fault : ranks.healing, row })
  return entries
}

function batchEndUs(arrivals: ReadonlySet<number> | undefined, startUs: number): number {
  let endUs = startUs
  for (let us = startUs; us <= Math.min(endUs + turnUsMax, startUs + batchUsMax); us++)
    if (arrivals?.has(us) === true) endUs = us
  return endUs
}

function rowsOf(entries: readonly TimedRow[], delayedUs: number): SequenceRow[] {
  const rows: (SequenceRow | undefined)[] = []
  const sentAt = new Map<MessageRecord, number>()
  const actedAt = new Map<string, number>() // The last row in which each actor sent a message or changed.
  const startedAt = new Map<string, number>()
  const arrived = new Map<
    string,
    { readonly us: number; readonly sent: number; readonly at: number; readonly note?: ActorRow }
  >()
  for (const [at, { us, row, message }] of entries.entries()) {
    const sent = message && sentAt.get(message)
    rows.push(sent === undefined ? row : undefined)
    if (message !== undefined && row.what === 'message') {
      if (sent === undefined) {
        sentAt.set(message, at)
        actedAt.set(message.from, at)
      } else if (us - message.sentUs >= delayedUs || (startedAt.get(message.to) ?? -1) > sent) {
        rows[sent] = { ...row, delay: { us: us - message.sentUs, end: 'leaves' } }
        rows[at] = { ...row, key: `${row.key} arrives`, atUs: us, delay: { us: us - message.sentUs, end: 'arrives' } }
        arrived.set(message.to, { us, sent: at, at })
      } else {
        const isOvertaken = (actedAt.get(message.to) ?? -1) > sent && message.to !== message.from
        arrived.set(message.to, { us, sent, at, ...(isOvertaken && { note: arrivalNote(row, message) }) })
      }
    } else if (row.what === 'actor') {
      const cause = arrived.get(row.address)
      if (cause !== undefined && row.event === 'changes' && us - cause.us <= effectUsMax) {
        rows[cause.sent] = { ...(rows[cause.sent] as MessageRow), hasEffect: true }
        rows[cause.at] ??= cause.note
      }
      if (row.event !== 'logs') arrived.delete(row.address)
      if (row.event === 'restarts' || row.event === 'resumes') startedAt.set(row.address, at)
      actedAt.set(row.address, at)
    }
  }
  return rows.filter(row => row !== undefined)
}

function arrivalNote({ key, type, role }: MessageRow, { from, to, atUs }: MessageRecord): ActorRow {
  const text = `${type}${role === 'request' ? '' : ` ${role}`} from ${from}`
  return { what: 'actor', key: `${key} arrives`, atUs, address: to, event: 'receives', text, changes: [] }
}
