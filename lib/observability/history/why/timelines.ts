// Finds writes by their revision. A restore starts a new timeline, which branches off at the backup's revision. From
// there on, a revision may name a write in each timeline.

import type { RestoreEntry, WriteId } from '../../../runtime/trace/index.js'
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

  /** Returns the write that had this revision in the store at a time of the trace. */
  findAt(revision: number, atUs: number): Write | undefined {
    const next = this.#all.find(({ restore }) => restore !== undefined && restore.atUs > atUs)
    return this.find(revision, next?.restore?.position)
  }

  /** Returns the last restore up to a time of the trace. */
  restoreAt(atUs: number): Restore | undefined {
    return this.#all.findLast(({ restore }) => restore !== undefined && restore.atUs <= atUs)?.restore
  }

  /** Whether a restore has removed this write from the store at a position in the history. The default is the end. */
  isLost(write: Write, position?: number): boolean {
    return this.#all.length > 1 && this.find(write.entry.revision, position)?.position !== write.position
  }

  /**
   * Returns the writes with this ID in all timelines up to a position, oldest first. There are several only if an
   * object has reached the same generation at the same revision twice, or if the ID has no stamp.
   */
  findAll({ revision, stamp }: WriteId, position: number): Write[] {
    const timelines = this.#all.filter(({ restore }) => (restore?.position ?? -1) < position)
    const writes = timelines.flatMap(({ writes }) => writes.get(revision) ?? [])
    const mayRepeat = timelines.some(({ restore }) => restore !== undefined && restore.entry.revision < revision)
    // A transaction can also write other objects than the recorded one, such as a quota.
    return mayRepeat ? writes.filter(write => hasStamp(write, stamp)) : writes
  }

  /** Returns the restore that ended the timeline of a write. */
  restoreAfter({ position }: Write): Restore | undefined {
    return this.#all.find(({ restore }) => (restore?.position ?? -1) > position)?.restore
  }
}

const uidOf = (stamp: string): string => stamp.slice(0, stamp.lastIndexOf('.'))

/** A watcher gets a removal with the object's last stored state, which may have an earlier generation. */
function hasStamp({ entry }: Write, stamp: string | undefined): boolean {
  if (stamp === undefined || entry.stamp === undefined) return true
  return entry.changes.includes('deleted') ? uidOf(entry.stamp) === uidOf(stamp) : entry.stamp === stamp
}
