// Reduces a history to its outline: the times at which each kind of important change occurred.
//
// What the user did is the input of a run, so it is left out. A hold counts once it has lasted for some time, because
// brief ones depend on the order of messages.

import type { HoldEntry } from '../../../runtime/trace/index.js'
import {
  authorOf,
  type Change,
  type History,
  importantAspects,
  isImportant,
  isWrite,
  machineOf,
  parseObjectName,
  type Recorded
} from '../why/index.js'
import { type Grouping, ObjectGroups, withoutGeneratedNames } from './object-groups.js'

export type Hold = Recorded<HoldEntry>

export interface Occurrence {
  readonly record: Change | Hold
  readonly object: string
  /** The time since the start of the period. */
  readonly atMs: number
}

export interface Period {
  readonly fromMs: number
  readonly untilMs: number
  /** Reads the clock of this period. The default is the cluster's clock. */
  readonly timeOf?: (record: Recorded) => number
}

/** Maps each kind of change to its occurrences, oldest first. */
export type Outline = ReadonlyMap<string, readonly Occurrence[]>

export const holdMsMin = 5_000

/** Other changes have the meaning of these: a Service's decisions say when it loses or gains its endpoints. */
const derivedKinds = new Set(['Event', 'Endpoints', 'EndpointSlice'])
/** The values of these aspects are names or counters, so only their presence is compared. */
const aspectsWithoutValue = new Set(['node', 'holder', 'owner', 'spec', 'edits', 'restarts'])

/** Replaces the numbers and the names of replicas in a component's words. */
const generalize = (text: string): string => withoutGeneratedNames(text).replace(/[\w*]*\d[\w.:]*/g, '#')

export function outlineOf(history: History, period: Period, grouping: Grouping = {}): Outline {
  const { fromMs, untilMs, timeOf = ({ clusterMs }) => clusterMs } = period
  const groups = new ObjectGroups(history, grouping)
  const outline = new Map<string, Occurrence[]>()
  const add = (record: Change | Hold, author: string, what: string, atMs: number): void => {
    if (atMs < fromMs || atMs > untilMs) return
    const { object } = record.entry
    const key = [groups.of(object), generalize(author), what].join('\n')
    outline.getOrInsert(key, []).push({ record, object, atMs: atMs - fromMs })
  }
  for (const object of history.objects()) {
    if (derivedKinds.has(parseObjectName(object).kind)) continue
    for (const change of history.changesOf(object))
      for (const what of whatChanged(history, change)) add(change, authorOf(change), what, timeOf(change))
  }
  for (const hold of lastingHolds(history, timeOf))
    add(hold, hold.entry.author ?? hold.entry.holder, generalize(hold.entry.text), timeOf(hold) + holdMsMin)
  for (const occurrences of outline.values()) occurrences.sort((a, b) => a.atMs - b.atMs)
  return outline
}

function whatChanged(history: History, change: Change): string[] {
  if (!isWrite(change)) return [generalize(change.entry.action)]
  const { from, state = {} } = change.entry
  if (from === undefined || machineOf(from) === 'root' || !isImportant(history, change)) return []
  const aspects = importantAspects(history, change)
  if (aspects.length === 0) return ['changed']
  return aspects.map(aspect => `${aspect}=${aspectsWithoutValue.has(aspect) ? aspect in state : state[aspect]}`)
}

/** A hold that waits for other objects only repeats their state. */
function lastingHolds(history: History, timeOf: (record: Recorded) => number): Hold[] {
  const lasting: Hold[] = []
  /** The holds that have not ended, by their holder and their object. */
  const open = new Map<string, Map<string, Hold>>()
  const end = (holds: Map<string, Hold> | undefined, object: string, record: Recorded): void => {
    const hold = holds?.get(object)
    holds?.delete(object)
    if (hold !== undefined && timeOf(record) - timeOf(hold) >= holdMsMin) lasting.push(hold)
  }
  for (const record of history.records()) {
    const { entry } = record
    if (entry.type === 'write' && entry.changes.includes('deleted'))
      for (const holds of open.values()) end(holds, entry.object, record)
    if (entry.type !== 'hold' || entry.line !== undefined) continue
    const holds = open.getOrInsertComputed(entry.holder, () => new Map())
    if (generalize(holds.get(entry.object)?.entry.text ?? '') === generalize(entry.text) && entry.text !== '') continue
    for (const object of entry.object === '' ? [...holds.keys()] : [entry.object]) end(holds, object, record)
    if (entry.text !== '' && (entry.waitsFor ?? []).length === 0) holds.set(entry.object, { ...record, entry })
  }
  return [...lasting, ...[...open.values()].flatMap(holds => [...holds.values()])]
}
