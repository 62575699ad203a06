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

export type StoreOperation = MemberOperation

/** A replacement can take minutes, so its caller repeats the request until the result has no `remainder`. */
export interface Remainder {
  readonly operation: StoreOperation
  /** What the operation is waiting for. */
  readonly progress: string
  /** Tells a user who stops waiting how to finish the operation. */
  readonly advice: string
}

export type StoreOperationResult =
  | { readonly ok: true; readonly members: StoreMembers['members']; readonly remainder?: Remainder }
  | { readonly ok: false; readonly error: string }

/** etcd recommends no more than seven members. */
export const newMembersMax = 7

/** A member can be named by its machine. */
export const toMemberAddress = (name: string): string => (name.includes('/') ? name : `${name}/store`)

/** Returns the command that performs the operation, without `kabuki`. */
export function formatStoreOperation(operation: StoreOperation): string {
  return ['store', operation.action, ...argumentsOf(operation)].join(' ')
}

function argumentsOf(operation: StoreOperation): string[] {
  if (operation.action === 'replace') {
    const { add, remove } = operation
    const added = typeof add === 'object' ? add.join(',') || 0 : add
    return [...(added === undefined ? [] : [`--add ${added}`]), ...(remove.length === 0 ? [] : [`--remove ${remove}`])]
  }
  const flags = operation.action === 'add' && operation.isLearner ? ['--learner'] : []
  return operation.address === undefined ? flags : [operation.address, ...flags]
}
