// The snapshotter writes the whole state to a file, so that the log before it can be deleted and a member that is far
// behind can catch up.
//
// First the file is made durable, then a marker in the log names it, and only then is the older log deleted. A crash
// between any two of these steps loses nothing.

import { disk } from '../../../io/disk/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Raft } from '../../raft/index.js'
import { diskTimeoutMs, type MemberConfig, type SnapshotLimits } from '../config.js'
import type { MemberContext } from '../context.js'
import type { DurableLog } from '../disk/durable-log.js'
import type { StateMachineView } from '../state-machine.js'
import { encodeSnapshot } from './file-format.js'
import { removeSnapshotsBefore, snapshotFileName, snapshotIndexOf, writeInChunks } from './file-io.js'

interface Dependencies {
  readonly config: MemberConfig
  readonly raft: Pick<Raft, 'needsSnapshot' | 'snapshotMeta' | 'compact'>
  readonly stateMachine: StateMachineView
  readonly log: Pick<DurableLog, 'save' | 'releaseUpTo'>
}

export const snapshotLimitsDefault: SnapshotLimits = { entriesMax: 10_000, bytesMax: 32 << 20 }
/**
 * Above this size, the limits grow with the state. A snapshot is worth writing once it is half the size of the log that
 * it replaces.
 */
const smallStateBytes = 16 << 20
/**
 * The limits grow by at most this factor, because the log after a snapshot takes disk space and is read at every start.
 */
const limitFactorMax = 8
const writeRetryMs = 1000
const pollMs = 10
/** An old snapshot file is retained for this long after a chunk of it was requested. */
const retentionMs = 15_000
/**
 * The maximum number of files that are retained for downloads. A client whose file is deleted starts again with a newer
 * one.
 */
const retainedFilesMax = 3

/** `entries` and `logBytes` measure the log that was applied since the last snapshot. */
export function isSnapshotDue(limits: SnapshotLimits, stateBytes: number, entries: number, logBytes: number): boolean {
  const factor = Math.min(limitFactorMax, Math.max(1, stateBytes / smallStateBytes))
  return entries >= factor * limits.entriesMax || logBytes >= factor * limits.bytesMax
}

export class Snapshotter {
  readonly #deps: Dependencies
  readonly #limits: SnapshotLimits
  /**
   * The time of the last request for each file that is being downloaded, by snapshot index. The oldest request is
   * first.
   */
  readonly #downloads = new Map<number, number>()
  #latestIndex: number
  #bytesSinceLatest = 0
  #isWriting = false

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#limits = { ...snapshotLimitsDefault, ...deps.config.snapshots }
    this.#latestIndex = deps.stateMachine.appliedIndex // After recovery, the state is exactly the latest snapshot.
  }

  /** The log index of the latest snapshot, or 0 if there is none. */
  get latestIndex(): number {
    return this.#latestIndex
  }

  countAppliedBytes(bytes: number): void {
    this.#bytesSinceLatest += bytes
  }

  /** Records that a snapshot was written or installed at this index. The limits for the next one count from there. */
  recordSnapshot(index: number): void {
    this.#latestIndex = index
    this.#bytesSinceLatest = 0
  }

  takeIfDue(ctx: MemberContext): void {
    const { raft, stateMachine } = this.#deps
    const entries = stateMachine.appliedIndex - this.#latestIndex
    const isDue = isSnapshotDue(this.#limits, stateMachine.mvcc.keyspace.bytes, entries, this.#bytesSinceLatest)
    if (isDue || raft.needsSnapshot) this.takeIfIdle(ctx)
  }

  takeIfIdle(ctx: MemberContext): void {
    if (!this.#isWriting) ctx.run(this.#take(ctx))
  }

  replaceDamaged(ctx: MemberContext, index: number): void {
    if (this.#isWriting || index < this.#latestIndex) return
    ctx.log('snapshot damaged', { index, next: 'writes another' })
    ctx.run(this.#take(ctx))
  }

  /**
   * Takes a snapshot unless the latest one contains all that is applied. If the write fails, `latestIndex` stays
   * behind.
   */
  *bringUpToDate(ctx: MemberContext): Flow<void> {
    const { appliedIndex } = this.#deps.stateMachine
    while (this.#isWriting) yield* sleep('monotonic', pollMs)
    if (this.#latestIndex < appliedIndex) yield* this.#take(ctx)
  }

  /** Protects a snapshot file from deletion for a while, because it is being downloaded. */
  retain(index: number, nowMs: number): void {
    const downloads = this.#downloads
    downloads.delete(index)
    downloads.set(index, nowMs)
    for (const oldest of downloads.keys()) if (downloads.size > retainedFilesMax) downloads.delete(oldest)
  }

  /**
   * Saves the state as of this call. A large state is written over several turns, in which the member keeps serving.
   */
  *#take(ctx: MemberContext): Flow<void> {
    const { config, raft, stateMachine, log } = this.#deps
    this.#isWriting = true
    const meta = raft.snapshotMeta(stateMachine.appliedIndex)
    const { index, term } = meta
    const fileName = snapshotFileName(index)
    const { revision } = stateMachine.mvcc
    const failure = yield* writeInChunks(
      ctx,
      fileName,
      encodeSnapshot({ clusterId: config.clusterId, ...meta }, stateMachine.mvcc)
    )
    if (failure !== undefined) {
      ctx.log('snapshot not written', { ...failure })
      yield* sleep('monotonic', writeRetryMs) // The disk may be full, so an immediate retry would fail too.
    }
    this.#isWriting = false
    if (failure !== undefined) return
    if (index <= this.#latestIndex) return // The log already names this snapshot, or a newer one from the leader.
    log.save(ctx, { snapshot: { index, term, fileName } })
    raft.compact(meta)
    this.recordSnapshot(index)
    yield* log.releaseUpTo(ctx, index)
    yield* this.#removeOldFiles(ctx, index)
    ctx.log('snapshot taken', { index, revision })
  }

  *#removeOldFiles(ctx: MemberContext, latestIndex: number): Flow<void> {
    const listing = yield* ask(ctx.port(disk), diskTimeoutMs, 'files')
    if (!listing.ok) return
    const isRetained = (name: string): boolean =>
      ctx.nowMs - (this.#downloads.get(snapshotIndexOf(name)) ?? -retentionMs) < retentionMs
    const unused = listing.value.files.filter(({ name }) => !isRetained(name))
    yield* removeSnapshotsBefore(ctx, unused, latestIndex)
  }
}
