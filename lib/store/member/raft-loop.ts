// The Raft loop takes a write from its proposal through the log and the disk to its response.
//
// A write gets its response only after a majority has it on disk and this member has applied it. With several members,
// that takes two runs on the leader: the first sends and saves the entry, and the second applies it once enough
// followers have acknowledged it. Followers run the same loop, without proposals.
//
// The loop never waits. It records effects, which the host performs in order, so a message or response that is recorded
// after a save leaves only when that save is durable.

import type { Raft } from '../raft/index.js'
import type { Applier } from './applier.js'
import type { LinearizableReads } from './consensus/linearizable-reads.js'
import type { Proposals } from './consensus/proposals.js'
import type { RaftOutbox } from './consensus/raft-outbox.js'
import type { MemberContext } from './context.js'
import type { BackendCommits } from './disk/backend-commits.js'
import type { DurableLog } from './disk/durable-log.js'
import type { ConfigChanges } from './membership/config-changes.js'

interface Dependencies {
  readonly raft: Pick<Raft, 'hasReady' | 'ready' | 'saved'>
  readonly proposals: Pick<Proposals, 'proposeBatch' | 'respond' | 'failIfDeposed'>
  readonly configChanges: Pick<ConfigChanges, 'promoteRejoined'>
  readonly reads: Pick<LinearizableReads, 'requestReadIndex' | 'handleReady' | 'serveApplied'>
  readonly outbox: Pick<RaftOutbox, 'send'>
  readonly log: Pick<DurableLog, 'saveReady' | 'endBatch'>
  readonly applier: Applier
  readonly backend: Pick<BackendCommits, 'handleApplied' | 'isCommitting'>
}

export class RaftLoop {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Runs once after each batch of messages. */
  run(ctx: MemberContext): void {
    const { raft, proposals, configChanges, reads, outbox, log, applier, backend } = this.#deps
    // 1. All queued writes become one log entry, and all queued reads share one request for a read index.
    proposals.proposeBatch(ctx)
    configChanges.promoteRejoined(ctx.self)
    reads.requestReadIndex(ctx)
    while (raft.hasReady()) {
      const ready = raft.ready()
      // 2. The leader sends new entries first, so that its followers write to their disks while it does.
      outbox.send(ctx, ready.messagesBeforeSave)
      // 3. Entries, term and vote are saved. Only then may a member acknowledge an entry or grant a vote.
      log.saveReady(ctx, ready)
      outbox.send(ctx, ready.messagesAfterSave)
      // 4. Committed entries are applied, and the result of each command goes to the client that waits for it.
      if (ready.snapshot !== null) applier.installSnapshot(ctx, ready.snapshot)
      for (const entry of ready.committed) applier.applyEntry(ctx, entry, proposals.respond)
      if (ready.committed.length > 0) backend.handleApplied(ctx)
      reads.handleReady(ctx, ready)
      raft.saved() // The save is only recorded so far, but every effect that follows from it waits for the sync.
    }
    log.endBatch()
    // 5. Reads are served once their index is applied. Writes that wait at a deposed leader fail as indeterminate.
    if (!backend.isCommitting) reads.serveApplied()
    proposals.failIfDeposed(ctx)
  }
}
