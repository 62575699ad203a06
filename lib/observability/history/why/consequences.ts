// Follows recorded causes forwards. A change is a consequence of an origin exactly if its chain leads to that origin.

import { Heap } from '../../../runtime/std/index.js'
import { isVague } from './alike.js'
import { findDirectCauses, isFault, isWorthTelling } from './direct-causes.js'
import { type Change, type History, isWrite } from './history.js'
import { isImportant, isSameRequest } from './importance.js'
import type { CauseSource } from './lookup.js'
import type { ChainRecord } from './records.js'

export interface Consequence {
  readonly record: ChainRecord
  /** The latest of the consequences that led to this one. An origin has none, unless another origin led to it. */
  readonly parent: Consequence | undefined
  /** The IDs of the faults that are direct causes too, but are no origins. */
  readonly otherFaults: readonly string[]
}

export interface Consequences {
  /** The origins and the important changes that followed, each after its parent. */
  readonly important: readonly Consequence[]
  /** These include the writes that only passed a change on. */
  readonly reached: ReadonlySet<ChainRecord>
}

export function findConsequences(source: CauseSource, origins: readonly ChainRecord[]): Consequences {
  const { history } = source
  const { causesOf, effectsOf } = linkAllChanges(source)
  const starts = origins.flatMap(origin => [...earlierWritesOfRequest(history, origin), origin])
  const reached = new Set(starts)
  const queue = new Heap<{ readonly record: ChainRecord; heapIndex: number }>(
    (a, b) => a.record.position < b.record.position
  )
  for (const record of reached) queue.push({ record, heapIndex: -1 })
  const important: Consequence[] = []
  /** A record that is not shown stands for the nearest consequence before it. */
  const nearest = new Map<ChainRecord, Consequence | undefined>()
  for (let next = queue.pop(); next !== undefined; next = queue.pop()) {
    const { record } = next
    const causes = causesOf.get(record) ?? []
    const parent = latestOf(causes.flatMap(cause => nearest.get(cause) ?? []))
    const request = earlierWritesOfRequest(history, record).flatMap(write => nearest.get(write) ?? [])[0]
    if (request === undefined && (starts.includes(record) || isShown(history, record))) {
      const otherFaults = causes.flatMap(cause => (isFault(cause) && !reached.has(cause) ? cause.entry.id : []))
      important.push({ record, parent, otherFaults })
      nearest.set(record, important.at(-1))
    } else nearest.set(record, request ?? parent)
    for (const effect of effectsOf.get(record) ?? []) {
      if (!reached.has(effect)) queue.push({ record: effect, heapIndex: -1 })
      reached.add(effect)
    }
  }
  return { important, reached }
}

function linkAllChanges(source: CauseSource) {
  const causesOf = new Map<ChainRecord, ChainRecord[]>()
  const effectsOf = new Map<ChainRecord, Change[]>()
  for (const object of source.history.objects())
    for (const change of source.history.changesOf(object)) {
      const causes = findDirectCauses(source, change).causes.map(({ record }) => record)
      causesOf.set(change, causes)
      for (const cause of causes) effectsOf.getOrInsert(cause, []).push(change)
    }
  return { causesOf, effectsOf }
}

const latestOf = (consequences: readonly Consequence[]): Consequence | undefined =>
  consequences.toSorted((a, b) => b.record.position - a.record.position)[0]

/** A deletion without a grace period takes two writes, and others may have reacted to either. */
function earlierWritesOfRequest(history: History, record: ChainRecord): ChainRecord[] {
  if (!isWrite(record) || !record.entry.changes.includes('deleted')) return []
  const previous = history.previous(record)
  return previous !== undefined && isSameRequest(previous, record) ? [previous] : []
}

/** An Event only reports a change. A reason does not make a write worth a line, if the line cannot say what changed. */
function isShown(history: History, record: ChainRecord): boolean {
  if (!isWrite(record)) return true
  if (record.entry.resource === 'events') return false
  return isImportant(history, record) || (isWorthTelling(history, record) && !isVague(history, record))
}
