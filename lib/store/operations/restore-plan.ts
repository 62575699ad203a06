// Decides what the disks of a store's stopped members get when a backup is restored under a running cluster.

import type { RestoreEntry } from '../../runtime/trace/index.js'
import {
  bumpRevision,
  createRestoredMember,
  headerAfter,
  type RestoredMember,
  type SnapshotContent,
  type StoppedStore
} from '../member/index.js'

export interface RestoreInput {
  readonly clusterId: string
  /** The members that the host has stopped. */
  readonly members: readonly string[]
  readonly present: StoppedStore
  /** The plan changes this state. */
  readonly backup: SnapshotContent
  readonly bump: number
}

export interface RestorePlan {
  /** The history gets this before the members start again. */
  readonly entry: Omit<RestoreEntry, 'id'>
  /** The voters and the learners, and any stopped member that has yet to learn of its removal. */
  readonly members: readonly string[]
  filesOf(member: string): RestoredMember
}

export function planRestore({ clusterId, members, present, backup, bump }: RestoreInput): RestorePlan {
  const header = headerAfter(present, clusterId, members)
  const { voters, learners } = header.membership
  const backupRevision = backup.mvcc.revision
  const backupTerm = backup.header.clusterId === clusterId ? backup.header.term : undefined
  bumpRevision(backup.mvcc, bump)
  return {
    entry: { type: 'restore', backupRevision, backupTerm, revision: backup.mvcc.revision, term: header.term },
    members: [...new Set([...voters, ...learners, ...members])],
    filesOf: member => createRestoredMember(header, member, backup.mvcc)
  }
}
