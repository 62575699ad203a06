// Creates the files of a member that is restored from a backup. The backup's state counts as one log entry, which every
// member treats as committed. The backup's membership is ignored.

import type { Mvcc } from '../../mvcc/index.js'
import { initialMembership, type Membership } from '../../raft/index.js'
import { type WalSave, WalWriter } from '../../wal/index.js'
import { encodeSnapshot, type SnapshotHeader } from '../snapshots/file-format.js'
import { snapshotFileName } from '../snapshots/file-io.js'
import type { StoppedStore } from './backup.js'

export interface RestoredMember {
  readonly fileName: string
  readonly pieces: Iterable<Uint8Array>
  readonly log: WalSave
}

export const headerOfNewCluster = (clusterId: string, members: readonly string[]): SnapshotHeader => ({
  clusterId,
  index: 1,
  term: 1,
  membership: initialMembership(members)
})

/**
 * Returns the header with which an existing cluster goes on. Its term and index keep rising, so that the members ignore
 * messages from before the restore. `members` is used if no disk is readable.
 */
export function headerAfter(present: StoppedStore, clusterId: string, members: readonly string[]): SnapshotHeader {
  const { index, membership } = present.content?.header ?? headerOfNewCluster(clusterId, members)
  return { clusterId, index: index + 1, term: present.term + 1, membership: settle(membership) }
}

/** Completes a joint change. A member that had lost its data has it all again, so it votes. */
function settle(membership: Membership): Membership {
  const { outgoing = [], learnersNext = [], returning = [] } = membership
  const voters = [...membership.voters, ...returning]
  const learners = [...membership.learners, ...learnersNext].filter(member => !voters.includes(member))
  const left = outgoing.filter(member => !voters.includes(member) && !learners.includes(member))
  return { voters, learners, removed: [...membership.removed, ...left] }
}

/** Does what etcdutl does with `--bump-revision` and `--mark-compacted`, so that every earlier watch expires. */
export function bumpRevision(mvcc: Mvcc, amount: number): void {
  if (amount === 0) return
  mvcc.restoreRevisions(mvcc.revision + amount, mvcc.compactRevision)
  mvcc.apply({ type: 'compact', revision: mvcc.revision })
}

export function createRestoredMember(header: SnapshotHeader, memberId: string, mvcc: Mvcc): RestoredMember {
  const { clusterId, index, term } = header
  const fileName = snapshotFileName(index)
  const log = new WalWriter({ clusterId, memberId }).encode({
    snapshot: { index, term, fileName },
    hardState: { term, vote: null, commit: index }
  })
  return { fileName, pieces: encodeSnapshot(header, mvcc), log }
}
