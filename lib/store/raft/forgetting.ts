// Forgetting: which entries leave memory. The owner's disk keeps them until a snapshot covers them.
//
// An entry goes when a snapshot covers it, but for a tail for slow followers (Raft §7). It goes sooner when every member holds it, since then
// no leader will have to send it. A member that comes later, or lost its past, is sent a snapshot, which the owner writes when it is needed.
// Guarantee: only what was applied here is forgotten. Safety does not depend on `held` being true.

import { assert } from '../../runtime/std/index.js'
import type { Core } from './core.js'
import { membersOf } from './membership.js'
import type { SnapshotMeta } from './message.js'

/** To be called when a ready is done with. */
export function forgetHeld(core: Core): void {
  const { log } = core
  if (core.role === 'leader' && log.bytes > core.settings.logBytesMin) {
    let held = core.appliedIndex
    for (const { match } of core.progress.values()) held = Math.min(held, match)
    core.held = Math.max(core.held, held)
  }
  log.forget(Math.min(core.held, core.appliedIndex))
}

/** See Raft.compact. */
export function forgetSnapshotted(core: Core, meta: SnapshotMeta): void {
  const { log, membership, settings, snapshotMeta } = core
  core.needsSnapshot = false
  if (snapshotMeta !== null && meta.index <= snapshotMeta.index) return
  const isOfLog = meta.index < log.base.index || log.termAt(meta.index) === meta.term // The log may have gone on while it was written.
  assert(isOfLog && meta.index <= log.applied, 'a snapshot is of what was applied', { index: meta.index })
  core.snapshotMeta = meta
  log.compact(meta.index, membersOf(membership).length > 1 ? settings.tailEntriesMax : 0, settings.tailBytesMax)
}
