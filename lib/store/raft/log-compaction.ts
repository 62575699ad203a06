// Decides which log entries are dropped from memory. They stay on disk until a snapshot covers them.
//
// An entry is dropped once a snapshot covers it, except for a tail that is retained for slow followers (Raft §7). It is
// dropped sooner if every member has it, because no leader will need to send it again. A member that joins later or
// loses its data receives a snapshot, which the application writes on demand.
//
// Only entries that this member has applied are dropped, so safety does not depend on every member really having them.

import { assert } from '../../runtime/std/index.js'
import { membersOf } from './membership.js'
import type { SnapshotMeta } from './message.js'
import type { RaftCore } from './state-and-role-transitions.js'

/** Drops the entries that every member has. Call this after a `Ready` has been processed. */
export function compactFullyReplicated(core: RaftCore): void {
  const { log } = core
  if (core.role === 'leader' && log.bytes > core.settings.logBytesMin) {
    let replicatedIndex = core.appliedIndex
    for (const { match } of core.progress.values()) replicatedIndex = Math.min(replicatedIndex, match)
    core.fullyReplicatedIndex = Math.max(core.fullyReplicatedIndex, replicatedIndex)
  }
  log.dropThrough(Math.min(core.fullyReplicatedIndex, core.appliedIndex))
}

/** Drops the entries that a durable snapshot covers. See `Raft.compact`. */
export function compactToSnapshot(core: RaftCore, meta: SnapshotMeta): void {
  const { log, membership, settings, snapshotMeta } = core
  core.needsSnapshot = false
  if (snapshotMeta !== null && meta.index <= snapshotMeta.index) return
  // The log may have been compacted past the snapshot while the snapshot was being written.
  const matchesLog = meta.index < log.base.index || log.termAt(meta.index) === meta.term
  assert(matchesLog && meta.index <= log.applied, 'a snapshot is of what was applied', { index: meta.index })
  core.snapshotMeta = meta
  log.compact(meta.index, membersOf(membership).length > 1 ? settings.tailEntriesMax : 0, settings.tailBytesMax)
}
