// The member's write-ahead log on disk. Every save of a running member goes through this class, which charges it to the
// disk reserve and tracks the segment files, so that they can be deleted after a snapshot.

import { disk } from '../../../io/disk/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { Ready } from '../../raft/index.js'
import { removableSegments, type WalBatch, type WalWriter } from '../../wal/index.js'
import { diskTimeoutMs } from '../config.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { MemberContext } from '../context.js'
import { snapshotFileName } from '../snapshots/file-io.js'
import type { DiskReserve } from './disk-reserve.js'

export interface LogSegment {
  readonly sequence: number
  readonly firstIndex: number
}

interface Dependencies {
  readonly raft: RaftView
  readonly wal: WalWriter
  readonly reserve: Pick<DiskReserve, 'spend' | 'clearClaims'>
}

export class DurableLog {
  readonly #deps: Dependencies
  #segments: LogSegment[]

  constructor(deps: Dependencies, segments: readonly LogSegment[]) {
    this.#deps = deps
    this.#segments = [...segments]
  }

  /** Saves the entries, the hard state and the snapshot marker that Raft needs to be durable. */
  saveReady(ctx: MemberContext, { mustSync, snapshot, entries, hardState }: Ready): void {
    if (!mustSync) return // At most the commit index has changed, and the next save includes it.
    const marker = snapshot === null ? undefined : { ...snapshot.meta, fileName: snapshotFileName(snapshot.meta.index) }
    this.save(ctx, { entries, hardState: hardState ?? undefined, snapshot: marker })
  }

  /** Appends the batch and syncs it. Effects that are recorded after this call wait until the batch is durable. */
  save(ctx: MemberContext, batch: WalBatch): void {
    const { raft, wal, reserve } = this.#deps
    const { sequence, offset, bytes } = wal.encode(batch)
    if (offset === 0)
      this.#segments.push({ sequence, firstIndex: batch.entries?.[0]?.index ?? raft.status().lastIndex + 1 })
    reserve.spend(bytes.length)
    ctx.save(bytes, sequence)
  }

  /** Call this when Raft has nothing more to save. It ends the claims that its entries had on the disk reserve. */
  endBatch(): void {
    this.#deps.reserve.clearClaims()
  }

  /** Deletes the segments whose entries are all covered by the snapshot at this index. */
  *releaseUpTo(ctx: MemberContext, snapshotIndex: number): Flow<void> {
    const removable = new Set(removableSegments(this.#segments, snapshotIndex))
    this.#segments = this.#segments.filter(({ sequence }) => !removable.has(sequence))
    const before = this.#segments[0]?.sequence
    if (before !== undefined && removable.size > 0) yield* ask(ctx.port(disk), diskTimeoutMs, 'release', { before })
  }
}
