// Serves snapshot files in chunks to followers that are far behind, to members that rejoin, and to backups.
//
// Each chunk names the snapshot that it belongs to, and a lost chunk can be requested again. A download costs one chunk
// of memory at a time, and may keep one old file on disk. The sender does not verify the file: the client must check
// its checksums.

import { disk } from '../../../io/disk/index.js'
import {
  ask,
  type DeferredReply,
  type Flow,
  propagateFailure,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { diskTimeoutMs } from '../config.js'
import type { LinearizableReads } from '../consensus/linearizable-reads.js'
import type { BodyOf, ContextFor, MemberContext, ResponseTo, ResultFor } from '../context.js'
import type { SnapshotChunk } from '../protocol.js'
import type { StateMachineView } from '../state-machine.js'
import { fileChunkBytes, snapshotFileName } from './file-io.js'
import type { Snapshotter } from './snapshotter.js'

interface Dependencies {
  readonly stateMachine: StateMachineView
  readonly reads: Pick<LinearizableReads, 'confirm'>
  readonly snapshotter: Pick<Snapshotter, 'latestIndex' | 'takeIfIdle' | 'bringUpToDate' | 'retain'>
}

export class SnapshotSender {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  sendChunk(ctx: MemberContext, { index, offset }: BodyOf<'snapshotPart'>): Flow<SnapshotChunk | Rejection> {
    const { stateMachine, snapshotter } = this.#deps
    // The client may wait for a snapshot that was never written, because this member restarted or its disk was full.
    if (offset === 0 && index > snapshotter.latestIndex && index <= stateMachine.appliedIndex)
      snapshotter.takeIfIdle(ctx)
    return this.#readChunk(ctx, index, offset)
  }

  /** Responds with the index of a snapshot that contains every write that was acknowledged before the request. */
  prepareFresh(ctx: ContextFor<'freshSnapshot'>): ResultFor<'freshSnapshot'> {
    return this.#deps.reads.confirm(
      ctx,
      reply => ctx.run(this.#respondWhenWritten(ctx, reply)),
      'no leader is known, or it leads no more'
    )
  }

  *#respondWhenWritten(ctx: MemberContext, reply: DeferredReply<ResponseTo<'freshSnapshot'>>): Flow<void> {
    const { stateMachine, snapshotter } = this.#deps
    const { appliedIndex } = stateMachine
    yield* snapshotter.bringUpToDate(ctx)
    const index = snapshotter.latestIndex
    ctx.reply(reply, index >= appliedIndex ? { index } : reject('no snapshot', 'the snapshot could not be written'))
  }

  *#readChunk(ctx: MemberContext, requestedIndex: number, offset: number): Flow<SnapshotChunk | Rejection> {
    const { snapshotter } = this.#deps
    const index = offset === 0 ? Math.max(requestedIndex, snapshotter.latestIndex) : requestedIndex
    if (index === 0) return reject('no snapshot', 'this member has taken none yet')
    snapshotter.retain(index, ctx.nowMs)
    const read = yield* ask(ctx.port(disk), diskTimeoutMs, 'readPart', {
      name: snapshotFileName(index),
      offset,
      length: fileChunkBytes
    })
    if (!read.ok) return propagateFailure(read.error)
    if (read.value === null) return reject('no snapshot', `the snapshot at ${index} is gone`)
    return { index, ...read.value }
  }
}
