// Finds writes by their revision. A restore starts a new timeline, which branches off at the backup's revision. From
// there on, a revision may name a write in each timeline.

import type { RestoreEntry } from '../../../runtime/trace/index.js'
import type { Recorded, Write } from './history.js'

export type Restore = Recorded<RestoreEntry>

interface Timeline {
  /** The first timeline begins without a restore. */
  readonly restore?: Restore
  /** The timeline in which the backup was taken. It is absent if that belongs to another cluster. */
  readonly parent?: Timeline | undefined
  readonly writes: Map<number, Write>
  lastRevision: number
}

export class Timelines {
  #present: Timeline = { writes: new Map(), lastRevision: 0 }
  readonly #all = [this.#present]

  get lastRestore(): Restore | undefined {
    return this.#present.restore
  }

  /** The highest revision that a cache may have from before the last restore. */
  get lostRevision(): number {
    return this.#all.at(-2)?.lastRevision ?? 0
  }

  add(write: Write): void {
    this.#present.writes.set(write.entry.revision, write)
    this.#present.lastRevision = Math.max(this.#present.lastRevision, write.entry.revision)
  }

  branch(restore: Restore): void {
    const { backupTerm = -1, revision } = restore.entry
    const parent = this.#all.findLast(timeline => (timeline.restore?.entry.term ?? 0) <= backupTerm)
    this.#present = { restore, parent, writes: new Map(), lastRevision: revision }
    this.#all.push(this.#present)
  }

  /** Returns the write that had this revision in the store at a position in the history. The default is the end. */
  find(revision: number, position = Number.POSITIVE_INFINITY): Write | undefined {
    let timeline = this.#all.findLast(({ restore }) => (restore?.position ?? -1) < position)
    while (timeline?.restore !== undefined && revision <= timeline.restore.entry.backupRevision)
      timeline = timeline.parent
    return timeline?.writes.get(revision)
  }

  /** Returns the writes with this revision in all timelines, oldest first. */
  findAll(revision: number): Write[] {
    return this.#all.flatMap(({ writes }) => writes.get(revision) ?? [])
  }

  /** Whether a restore has removed this write from the store. */
  isLost(write: Write): boolean {
    return this.#all.length > 1 && this.find(write.entry.revision)?.position !== write.position
  }

  /**
   * Returns the write that a record names as its cause. Its author may still have had a lost write in its cache. If the
   * revision fits two writes, the one whose object is named more like the record's is taken.
   */
  findCited(revision: number, effect: Recorded): Write | undefined {
    const stored = this.find(revision, effect.position)
    const earlier = this.findAll(revision).filter(({ position }) => position < effect.position)
    const lost = earlier.findLast(write => write !== stored)
    const hasReused = lost !== undefined && stored !== undefined && stored.position > lost.position
    if (!hasReused) return stored ?? lost
    if (stored.clusterMs > effect.clusterMs + recordLagMs) return lost
    return likeness(lost, effect) > likeness(stored, effect) ? lost : stored
  }
}

/** An API server may record a write after a client has reacted to it, but not by more than this. */
const recordLagMs = 1_000

/** Counts the letters that the names have in common at their start. A write that changes nothing ranks lower. */
function likeness({ entry }: Write, effect: Recorded): number {
  const nameOf = (object: string): string => object.slice(object.indexOf('/'))
  const name = nameOf(entry.object)
  const other = 'object' in effect.entry ? nameOf(effect.entry.object) : ''
  let length = 0
  while (length < name.length && name[length] === other[length]) length++
  return length + (entry.changes.length > 0 ? 0.5 : 0)
}
