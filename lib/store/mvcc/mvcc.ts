// The store's replicated state machine. The same commands in the same order produce the same state and results on every
// member.
//
// - A command is atomic. It takes effect at a single revision, or it fails and changes nothing.
// - The revision increases by one for each command that changes a key, and for no other command.
// - Results are plain data. The key-value pairs in them are shared and immutable.
// - An external command runs only if its caller has all the required permissions at the time when it is applied.
//
// Lease expiry (`LeaseClock`), tokens and requests that wait for consensus are handled elsewhere.

import { unreachable } from '../../runtime/std/index.js'
import { Auth, type Caller } from '../auth/index.js'
import { Alarms } from './alarm.js'
import { checkCommandAccess } from './authorization.js'
import type {
  Command,
  CommandResult,
  Delete,
  DeleteResult,
  Op,
  OpResult,
  Put,
  PutResult,
  RangeOp,
  Txn,
  TxnResult
} from './command.js'
import { CommandReader } from './command-codec.js'
import { type Failure, failed, type KeyValue } from './key-value.js'
import { Keyspace } from './keyspace.js'
import { Leases, leaseTtlSecondsMax } from './lease.js'
import type { RangeQuery, RangeResult } from './range-query.js'
import { evaluateCompare, txnOpsMaxDefault, validateTxnOps } from './validate-transactions-and-evaluate-compares.js'

export interface MvccOptions {
  /**
   * The maximum number of compares, and of operations in each branch of a transaction. It must be the same on every
   * member.
   */
  readonly txnOpsMax?: number
}
export type CommandResultListener = (
  incarnation: string,
  number: number,
  result: CommandResult,
  command: Command
) => void

/** The branch that a transaction takes, and the branches that its nested transactions take, in order. */
interface SelectedBranch {
  readonly succeeded: boolean
  readonly ops: readonly Op[]
  readonly nested: readonly SelectedBranch[]
}

export class Mvcc {
  readonly keyspace = new Keyspace()
  readonly leases = new Leases()
  readonly alarms = new Alarms()
  readonly auth = new Auth()
  readonly #txnOpsMax: number
  readonly #commands = new CommandReader()
  #revision = 1 // As in etcd, an empty store is at revision 1, so the first change has revision 2.
  #compactRevision = 0
  #changeCount = 0 // The number of keys that the current command has changed.
  /**
   * Called before a compaction, so that a reader of the change log can collect the changes that it has not seen. It
   * must not modify the store.
   */
  beforeCompaction: (() => void) | undefined

  constructor(options: MvccOptions = {}) {
    this.#txnOpsMax = options.txnOpsMax ?? txnOpsMaxDefault
  }

  get revision(): number {
    return this.#revision
  }
  get compactRevision(): number {
    return this.#compactRevision
  }

  /** Sets the revisions of a store that is being restored from a snapshot. */
  restoreRevisions(revision: number, compactRevision: number): void {
    this.#revision = revision
    this.#compactRevision = compactRevision
  }

  /**
   * Applies the commands of one Raft entry and passes each result to `onResult`, in order. The callback must not apply
   * commands itself.
   */
  applyEntry(bytes: Uint8Array, onResult?: CommandResultListener): void {
    const commands = this.#commands
    commands.reset(bytes)
    for (let command = commands.next(); command !== undefined; command = commands.next()) {
      const result = this.apply(command, commands.caller)
      if (onResult !== undefined) onResult(commands.incarnation, commands.number, result, command)
    }
  }

  /** A command without a caller comes from the store or another kabuki component, and skips the permission checks. */
  apply(command: Command, caller?: Caller): CommandResult {
    this.#changeCount = 0
    const result = this.#checkAccessAndAlarms(command, caller) ?? this.#execute(command)
    if (this.#changeCount > 0) this.#revision++
    return result
  }

  /** As in etcd, a permission error takes precedence over an alarm. */
  #checkAccessAndAlarms(command: Command, caller: Caller | undefined): Failure | undefined {
    const error = caller === undefined || !this.auth.isEnabled ? undefined : checkCommandAccess(this, caller, command)
    return error ?? (this.alarms.size === 0 ? undefined : this.alarms.checkCommand(command))
  }

  range(query: RangeQuery): RangeResult | Failure {
    return this.validateRange(query) ?? this.keyspace.range(query, query.revision || this.#revision)
  }

  validateRange(query: RangeQuery): Failure | undefined {
    if (query.key === '') return failed('emptyKey')
    const revision = query.revision ?? 0
    if (revision > this.#revision) return failed('future')
    return revision !== 0 && revision < this.#compactRevision ? failed('compacted') : undefined
  }

  validatePut(put: Put): Failure | undefined {
    if (put.key === '') return failed('emptyKey')
    if (put.ignoreValue === true && put.value.length > 0) return failed('valueProvided')
    const lease = put.lease ?? 0
    if (put.ignoreLease === true && lease !== 0) return failed('leaseProvided')
    if ((put.ignoreValue === true || put.ignoreLease === true) && this.keyspace.current(put.key) === undefined)
      return failed('keyNotFound')
    return lease !== 0 && !this.leases.has(lease) ? failed('leaseNotFound') : undefined
  }

  #execute(command: Command): CommandResult {
    switch (command.type) {
      case 'put':
        return this.validatePut(command) ?? this.#put(command)
      case 'delete':
        return command.key === '' ? failed('emptyKey') : this.#delete(command)
      case 'txn':
        return this.#txn(command)
      case 'compact':
        return this.#compact(command.revision)
      case 'leaseGrant':
        return this.#grant(command.id, command.ttlSeconds)
      case 'leaseRevoke':
        return this.#revoke(command.id)
      case 'leaseCheckpoint':
        this.leases.checkpoint(command.id, command.remainingTtlSeconds)
        return command
      case 'alarm':
        if (command.action === 'activate')
          return { type: 'alarm', alarms: [this.alarms.raise(command.member, command.alarm)] }
        return { type: 'alarm', alarms: this.alarms.clear(command.member, command.alarm) }
      case 'auth': {
        const failure = this.auth.apply(command.change)
        return failure === undefined ? command : failed(failure)
      }
      default:
        return unreachable(command)
    }
  }

  #put(put: Put): PutResult {
    const before = this.keyspace.current(put.key)
    const leaseBefore = before === undefined ? 0 : before.lease
    const lease = put.ignoreLease === true ? leaseBefore : (put.lease ?? 0)
    const value = put.ignoreValue === true && before !== undefined ? before.value : put.value
    const kv = this.keyspace.put(put.key, value, lease, this.#revision + 1)
    if (lease !== leaseBefore) this.leases.moveKey(kv.key, leaseBefore, lease)
    this.#changeCount++
    return { type: 'put', prev: put.prevKv === true ? before : undefined }
  }

  #delete({ key, end, prevKv }: Delete): DeleteResult {
    const prevs: KeyValue[] = []
    this.keyspace.visit({ key, end }, ({ versions }) => {
      const kv = versions.at(-1)
      if (kv !== undefined && kv.version > 0) prevs.push(kv)
    })
    for (const kv of prevs) this.#deleteKey(kv)
    return { type: 'delete', deleted: prevs.length, prevs: prevKv === true ? prevs : [] }
  }

  #deleteKey(kv: KeyValue): void {
    this.keyspace.delete(kv.key, this.#revision + 1)
    if (kv.lease !== 0) this.leases.moveKey(kv.key, kv.lease, 0)
    this.#changeCount++
  }

  /** All validation happens before the first change, which makes the transaction atomic. */
  #txn(txn: Txn): TxnResult | Failure {
    const error = validateTxnOps(txn, this.#txnOpsMax)
    if (error !== undefined) return error
    const branch = this.#selectBranch(txn)
    return this.#validateBranch(branch, 'put') ?? this.#validateBranch(branch, 'range') ?? this.#executeBranch(branch)
  }

  #selectBranch({ compares, success, failure }: Txn): SelectedBranch {
    const succeeded = compares.every(compare => evaluateCompare(this.keyspace, compare))
    const ops = succeeded ? success : failure
    const nested: SelectedBranch[] = []
    for (const op of ops) if (op.type === 'txn') nested.push(this.#selectBranch(op))
    return { succeeded, ops, nested }
  }

  /** Validates the operations of one type. As in etcd, all puts are validated before any range. */
  #validateBranch({ ops, nested }: SelectedBranch, type: 'put' | 'range'): Failure | undefined {
    let nestedIndex = 0
    for (const op of ops) {
      let error: Failure | undefined
      if (op.type === 'txn') error = this.#validateBranch(nested[nestedIndex++] as SelectedBranch, type)
      else if (op.type === type) error = op.type === 'put' ? this.validatePut(op) : this.validateRange(op)
      if (error !== undefined) return error
    }
    return undefined
  }

  #executeBranch({ succeeded, ops, nested }: SelectedBranch): TxnResult {
    let nestedIndex = 0
    const results: OpResult[] = []
    // This avoids `map`, which V8 recompiles for each array elements kind. An empty array has a different kind.
    for (const op of ops)
      results.push(
        op.type === 'txn' ? this.#executeBranch(nested[nestedIndex++] as SelectedBranch) : this.#executeOp(op)
      )
    return { type: 'txn', succeeded, results }
  }

  #executeOp(op: Exclude<Op, Txn>): OpResult {
    if (op.type === 'put') return this.#put(op)
    if (op.type === 'delete') return this.#delete(op)
    return this.#rangeOp(op)
  }

  /** A range inside a transaction sees the transaction's earlier writes. */
  #rangeOp(op: RangeOp): OpResult {
    const current = this.#revision + (this.#changeCount > 0 ? 1 : 0)
    return { type: 'range', ...this.keyspace.range(op, op.revision || current) }
  }

  #compact(revision: number): CommandResult {
    if (revision <= this.#compactRevision) return failed('compacted')
    if (revision > this.#revision) return failed('future')
    this.beforeCompaction?.()
    this.keyspace.compact(revision)
    this.#compactRevision = revision
    return { type: 'compact' }
  }

  #grant(id: number, ttlSeconds: number): CommandResult {
    if (id === 0 || this.leases.has(id)) return failed('leaseExists')
    if (ttlSeconds > leaseTtlSecondsMax) return failed('leaseTtlTooLarge')
    this.leases.grant(id, ttlSeconds)
    return { type: 'leaseGrant', id, ttlSeconds }
  }

  /** As in etcd, all keys of the lease are deleted in one revision, in key order. */
  #revoke(id: number): CommandResult {
    const lease = this.leases.get(id)
    if (lease === undefined) return failed('leaseNotFound')
    for (const key of [...lease.keys].sort()) {
      const kv = this.keyspace.current(key)
      if (kv !== undefined) this.#deleteKey(kv)
    }
    this.leases.revoke(id)
    return { type: 'leaseRevoke', id }
  }
}
