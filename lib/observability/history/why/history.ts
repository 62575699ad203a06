// Indexes the records of a cluster's history. Any record may be missing, because the history is bounded.

import type {
  DecisionEntry,
  HistoryEntry,
  HistoryRecord,
  HoldEntry,
  StallEntry,
  WriteEntry
} from '../../../runtime/trace/index.js'
import { ComponentLives } from './component-lives.js'
import { FaultSpans, type Period } from './fault-spans.js'
import { decisionOfRestore } from './restores.js'
import { type Restore, Timelines } from './timelines.js'

/** A record with an entry of a known type, and its position in the history. */
export interface Recorded<Entry extends HistoryEntry = HistoryEntry> extends Omit<HistoryRecord, 'what' | 'entry'> {
  readonly entry: Entry
  readonly position: number
}

export type Write = Recorded<WriteEntry>
export interface Decision extends Recorded<DecisionEntry> {
  /** Set if this stands for a restore that has removed the object. */
  readonly isRemoval?: true | undefined
  /** If this stands for a restore, the writes to the object that it has removed from the store, oldest first. */
  readonly undone?: readonly Write[] | undefined
}
export type ObjectState = Readonly<Record<string, string | undefined>>
export type Change = Write | Decision

export const isWrite = (recorded: Recorded): recorded is Write => recorded.entry.type === 'write'

export const isRemoval = (change: Change): boolean =>
  isWrite(change) ? change.entry.changes.includes('deleted') : change.isRemoval === true

/** One recorded drop stands for those that follow it within this time. */
const dropIntervalMs = 1_000

export class History {
  readonly faults = new FaultSpans()
  readonly timelines = new Timelines()
  readonly lives = new ComponentLives()
  /** The time of the oldest record, on the cluster's clock. */
  sinceMs: number | undefined
  readonly #records: HistoryRecord[] = []
  readonly #decisions = new Map<string, Decision>()
  /** What each restore has done to the objects, by the restore's position. */
  readonly #restoreDecisions = new Map<number, Decision[]>()
  readonly #changes = new Map<string, Change[]>()
  readonly #holds = new Map<string, Recorded<HoldEntry>[]>()
  readonly #stalls = new Map<string, Recorded<StallEntry>[]>()
  /** The times at which messages were dropped, by `from>to`. */
  readonly #drops = new Map<string, number[]>()
  /** For each holder, the position at which its current instance started. */
  readonly #holderStarts = new Map<string, number>()

  /** `records` must be in the order in which they were recorded. */
  constructor(records: readonly HistoryRecord[]) {
    for (const record of records) this.append(record)
  }

  get length(): number {
    return this.#records.length
  }

  append(record: HistoryRecord): void {
    const { atUs, clusterMs, address, entry } = record
    this.sinceMs ??= clusterMs
    this.#add({ atUs, clusterMs, address, entry, position: this.#records.length })
    this.#records.push(record)
  }

  /** Returns the history as it was at a time on the cluster's clock. */
  until(timeMs: number): History {
    return new History(this.#records.filter(({ clusterMs }) => clusterMs <= timeMs))
  }

  /** Returns copies of the records from a position on, oldest first. */
  *records(from = 0): Generator<Recorded> {
    for (let position = from; position < this.#records.length; position++)
      yield { ...(this.#records[position] as HistoryRecord), position }
  }

  /** Returns the record of an entry. Its position changes when older records are evicted. */
  recordOf(entry: HistoryEntry): Recorded | undefined {
    const position = this.#records.findLastIndex(record => record.entry === entry)
    return position < 0 ? undefined : { ...(this.#records[position] as HistoryRecord), position }
  }

  /** Returns the write that had this revision in the store at a time of the trace. The default is the end. */
  write(revision: number, atUs = Number.POSITIVE_INFINITY): Write | undefined {
    return this.timelines.findAt(revision, atUs)
  }

  /** Returns the write that this one replaced. */
  previous({ entry, position }: Pick<Write, 'entry' | 'position'>): Write | undefined {
    return entry.previous < entry.revision ? this.timelines.find(entry.previous, position) : undefined
  }

  decision(id: string): Decision | undefined {
    return this.#decisions.get(id)
  }

  decisionsOf(restore: Pick<Restore, 'position'>): readonly Decision[] {
    return this.#restoreDecisions.get(restore.position) ?? []
  }

  /**
   * Returns the names of all objects that have changed or been held. One from before the record began may only have a
   * hold.
   */
  *objects(): Generator<string> {
    yield* this.#changes.keys()
    for (const object of this.#holds.keys()) if (!this.#changes.has(object)) yield object
  }

  /** Returns the writes to all objects with this name, and the decisions about them, oldest first. */
  changesOf(object: string): readonly Change[] {
    return this.#changes.get(object) ?? []
  }

  /** Two API servers may record their writes out of order, so the revision decides. Lost writes do not count. */
  lastWriteOf(object: string): Write | undefined {
    let last: Write | undefined
    for (const change of this.changesOf(object))
      if (isWrite(change) && change.entry.revision > (last?.entry.revision ?? 0) && !this.timelines.isLost(change))
        last = change
    return last
  }

  /** Returns the writes that led to this one, newest first, back to the object's creation or to a gap. */
  *lineage(write: Write | undefined): Generator<Write> {
    for (let current = write; current !== undefined; current = this.previous(current)) yield current
  }

  /** Returns the holds on an object that have not ended. Those on an earlier object with the same name do not count. */
  holdsOn(object: string): Recorded<HoldEntry>[] {
    const removal = this.changesOf(object).findLast(isRemoval)
    const latest = new Map(
      (this.#holds.get(object) ?? []).map(hold => [`${hold.entry.holder} ${hold.entry.line}`, hold])
    )
    return [...latest.values()].filter(
      ({ entry, position }) =>
        entry.text !== '' && position > Math.max(this.#holderStarts.get(entry.holder) ?? -1, removal?.position ?? -1)
    )
  }

  /** Returns the holds of the objects that wait in one of a component's lines. */
  linesOf(holder: string): Recorded<HoldEntry>[] {
    const isInLine = ({ entry }: Recorded<HoldEntry>): boolean => entry.holder === holder && entry.line !== undefined
    const objects = [...this.#holds].filter(([, holds]) => holds.some(isInLine))
    return objects.flatMap(([object]) => this.holdsOn(object).filter(isInLine))
  }

  stallsOf(client: string): readonly Recorded<StallEntry>[] {
    return this.#stalls.get(client) ?? []
  }

  /** Returns whether a lossy link dropped a message between two actors, in either direction. */
  hasDrop(a: string, b: string, { fromMs, toMs }: Period): boolean {
    const times = [`${a}>${b}`, `${b}>${a}`].flatMap(pair => this.#drops.get(pair) ?? [])
    return times.some(atMs => atMs >= fromMs - dropIntervalMs && atMs <= toMs)
  }

  #addRestore(restore: Restore): void {
    const { timelines } = this
    const objects = [...this.#changes].map(([object, changes]) => ({
      writes: changes.filter(isWrite),
      before: this.lastWriteOf(object)
    }))
    timelines.branch(restore)
    for (const { writes, before } of objects) {
      const [first] = writes
      if (first === undefined) continue
      const after = this.lastWriteOf(first.entry.object)
      const undone = writes.filter(write => timelines.isLost(write) && !timelines.isLost(write, restore.position))
      const decision = decisionOfRestore(restore, { first, before, after, undone }, timelines.lostRevision)
      if (decision === undefined) continue
      this.#add(decision)
      this.#restoreDecisions.getOrInsert(restore.position, []).push(decision)
    }
  }

  #add(recorded: Recorded): void {
    const { entry } = recorded
    switch (entry.type) {
      case 'write':
        this.timelines.add(recorded as Write)
        return void this.#changes.getOrInsert(entry.object, []).push(recorded as Write)
      case 'decision':
        this.#decisions.set(entry.id, recorded as Decision)
        return void this.#changes.getOrInsert(entry.object, []).push(recorded as Decision)
      case 'hold':
        if (entry.object === '') return void this.#holderStarts.set(entry.holder, recorded.position)
        return void this.#holds.getOrInsert(entry.object, []).push(recorded as Recorded<HoldEntry>)
      case 'fault':
        return this.faults.add({ ...recorded, entry })
      case 'restore':
        return this.#addRestore({ ...recorded, entry })
      case 'component':
        return this.lives.add({ ...recorded, entry })
      case 'hit':
        return this.faults.addHit(entry.id, entry.client, recorded.position)
      case 'stall':
        return void this.#stalls.getOrInsert(entry.client, []).push({ ...recorded, entry })
      case 'drop':
        return void this.#drops.getOrInsert(`${recorded.address}>${entry.to}`, []).push(recorded.clusterMs)
    }
  }
}
