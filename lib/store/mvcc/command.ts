// Defines the commands that change the store, and their results. Every member applies the same commands in the order of
// the Raft log.

import type { AuthChange } from '../auth/index.js'
import type { Alarm, AlarmType } from './alarm.js'
import type { Failure, KeyValue } from './key-value.js'
import type { RangeQuery, RangeResult } from './range-query.js'

export interface Put {
  readonly type: 'put'
  readonly key: string
  /** The value in packed form, which is how it is stored. */
  readonly value: Uint8Array
  /** The lease ID. If it is 0 or absent, the key has no lease. */
  readonly lease?: number
  readonly prevKv?: boolean
  /** These two flags keep the key's current value or lease. The key must exist. */
  readonly ignoreValue?: boolean
  readonly ignoreLease?: boolean
}
export interface Delete {
  readonly type: 'delete'
  readonly key: string
  readonly end?: string | undefined
  readonly prevKv?: boolean
}
export interface RangeOp extends RangeQuery {
  readonly type: 'range'
}
/** An operation in a transaction. The compares of a nested transaction see the state from before the outermost one. */
export type Op = Put | Delete | RangeOp | Txn

export const compareResults = ['equal', 'greater', 'less', 'notEqual'] as const
export type CompareResult = (typeof compareResults)[number]
/** A compare on a range must hold for every key in the range. */
export type Compare = { readonly key: string; readonly end?: string | undefined; readonly result: CompareResult } & (
  | { readonly target: 'version' | 'create' | 'mod' | 'lease'; readonly number: number }
  | { readonly target: 'value'; readonly value: Uint8Array } // This value is not packed.
)
export interface Txn {
  readonly type: 'txn'
  readonly compares: readonly Compare[]
  readonly success: readonly Op[]
  readonly failure: readonly Op[]
}

export type Command =
  | Put
  | Delete
  | Txn
  | { readonly type: 'compact'; readonly revision: number }
  | { readonly type: 'leaseGrant'; readonly id: number; readonly ttlSeconds: number }
  | { readonly type: 'leaseRevoke'; readonly id: number }
  | { readonly type: 'leaseCheckpoint'; readonly id: number; readonly remainingTtlSeconds: number }
  | RaiseAlarm
  | ClearAlarm
  | AuthCommand

export interface RaiseAlarm extends Alarm {
  readonly type: 'alarm'
  readonly action: 'activate'
}
export interface ClearAlarm {
  readonly type: 'alarm'
  readonly action: 'deactivate'
  /** If this is absent, the alarms of all members are cleared. */
  readonly member?: string | undefined
  readonly alarm?: AlarmType | undefined
}

/**
 * An auth command changes no keys. It is also returned as its own result, so that each member can update local state
 * such as tokens.
 */
export interface AuthCommand {
  readonly type: 'auth'
  readonly change: AuthChange
}

export interface PutResult {
  readonly type: 'put'
  readonly prev: KeyValue | undefined
}
export interface DeleteResult {
  readonly type: 'delete'
  readonly deleted: number
  readonly prevs: readonly KeyValue[]
}
export type OpResult = PutResult | DeleteResult | ({ readonly type: 'range' } & RangeResult) | TxnResult
export interface TxnResult {
  readonly type: 'txn'
  readonly succeeded: boolean
  readonly results: readonly OpResult[]
}
export type CommandResult =
  | PutResult
  | DeleteResult
  | TxnResult
  | { readonly type: 'compact' }
  | { readonly type: 'leaseGrant'; readonly id: number; readonly ttlSeconds: number }
  | { readonly type: 'leaseRevoke'; readonly id: number }
  | { readonly type: 'leaseCheckpoint'; readonly id: number; readonly remainingTtlSeconds: number }
  | { readonly type: 'alarm'; readonly alarms: readonly Alarm[] }
  | AuthCommand
  | Failure
