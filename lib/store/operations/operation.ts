// The operations on a running store and their results, as plain data.

import type { StoreMembers } from '../member/index.js'

export interface ReplaceOperation {
  readonly action: 'replace'
  /**
   * The new members, or their number. With a number, existing learners are used first. The default is the number of
   * voters in `remove`.
   */
  readonly add?: readonly string[] | number | undefined
  readonly remove: readonly string[]
  /** The ID under which the history has this replacement, once it has begun. */
  readonly id?: string | undefined
}

export type MemberOperation =
  /** Without an address, the member gets the next unused machine. */
  | { readonly action: 'add'; readonly address?: string | undefined; readonly isLearner: boolean }
  | { readonly action: 'promote' | 'remove' | 'move-leader'; readonly address: string }
  | ReplaceOperation

export interface RestoreOperation {
  readonly action: 'restore'
  /** The name under which the backup was saved, or the path of its file. */
  readonly backup: string
  readonly isFile?: boolean | undefined
  /** If this is not 0, the backup's revision is raised by it and marked as compacted. */
  readonly bumpRevision: number
  /** Set in a request that asks about a restore that has begun. */
  readonly hasBegun?: boolean | undefined
}

export type StoreOperation = MemberOperation | RestoreOperation | { readonly action: 'save'; readonly backup: string }

export interface RestoreSummary {
  readonly backupRevision: number
  readonly revision: number
  /** The revision that the store had, and the file with that state. They are absent if no member was readable. */
  readonly previousRevision?: number | undefined
  readonly previousFile?: string | undefined
  /** The folder with the members' old files, which are kept if some were lost or damaged. */
  readonly previousDisks?: string | undefined
  /** The directories of the volumes that the backup lacks. A restore deletes none. */
  readonly keptVolumes?: readonly string[]
  /** The members that have not started again, because a fault keeps them down. */
  readonly heldMembers?: readonly string[]
}

/** An operation can take minutes, so its caller repeats the request until the result has no `remainder`. */
export interface Remainder {
  readonly operation: StoreOperation
  /** What the operation is waiting for. */
  readonly progress: string
  /** Tells a user who stops waiting how to finish the operation. */
  readonly advice: string
}

export type StoreOperationResult =
  | {
      readonly ok: true
      /** A backup and a restore do not list the members. */
      readonly members?: StoreMembers['members']
      readonly restored?: RestoreSummary
      readonly remainder?: Remainder
    }
  | { readonly ok: false; readonly error: string }

/** etcd recommends no more than seven members. */
export const newMembersMax = 7
/** etcd's documentation suggests a thousandth of this. A resource version has room for 15 digits. */
export const bumpRevisionMax = 1_000_000_000_000

/** As with etcdutl, a bump needs the mark and the mark needs a bump. Returns the problem, if there is one. */
export function checkBump(
  amount: number,
  isMarked: boolean,
  [bump, mark]: readonly [string, string]
): string | undefined {
  if (amount > 0 && !isMarked) return `${bump} needs ${mark}, which makes the clients list again`
  return amount === 0 && isMarked ? `${mark} needs ${bump}, such as 1000000000` : undefined
}

/** A member can be named by its machine. */
export const toMemberAddress = (name: string): string => (name.includes('/') ? name : `${name}/store`)

/** Returns the command that performs the operation, without `kabuki`. */
export function formatStoreOperation(operation: StoreOperation): string {
  return ['store', operation.action, ...argumentsOf(operation)].join(' ')
}

function argumentsOf(operation: StoreOperation): string[] {
  if (operation.action === 'save') return [operation.backup]
  if (operation.action === 'restore') {
    const { backup, bumpRevision } = operation
    return [backup, '--live', ...(bumpRevision === 0 ? [] : [`--bump-revision ${bumpRevision} --mark-compacted`])]
  }
  if (operation.action === 'replace') {
    const { add, remove } = operation
    const added = typeof add === 'object' ? add.join(',') || 0 : add
    return [...(added === undefined ? [] : [`--add ${added}`]), ...(remove.length === 0 ? [] : [`--remove ${remove}`])]
  }
  const flags = operation.action === 'add' && operation.isLearner ? ['--learner'] : []
  return operation.address === undefined ? flags : [operation.address, ...flags]
}
