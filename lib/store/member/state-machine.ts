// The replicated state of a member, together with the index of the last log entry that it contains.

import type { Command, CommandResult, Mvcc } from '../mvcc/index.js'
import type { Entry } from '../raft/index.js'

/** The state machine as seen by components that only read it. */
export interface StateMachineView {
  /** The keys, leases, alarms and users. Installing a snapshot replaces this object, so do not cache it. */
  readonly mvcc: Mvcc
  readonly appliedIndex: number
}

export class StateMachine implements StateMachineView {
  #mvcc: Mvcc
  #appliedIndex: number

  constructor(mvcc: Mvcc, appliedIndex: number) {
    this.#mvcc = mvcc
    this.#appliedIndex = appliedIndex
  }

  get mvcc(): Mvcc {
    return this.#mvcc
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** Applies the entry's commands. A membership change or a new leader's empty entry only advances the index. */
  apply(
    entry: Entry,
    onResult: (proposerId: string, commandId: number, result: CommandResult, command: Command) => void
  ): void {
    this.#appliedIndex = entry.index
    if (entry.kind !== 'config' && entry.data.length > 0) this.#mvcc.applyEntry(entry.data, onResult)
  }

  restore(mvcc: Mvcc, appliedIndex: number): void {
    this.#mvcc = mvcc
    this.#appliedIndex = appliedIndex
  }

  /** Converts some recent values to deltas, which use less memory. Returns true if more work remains. */
  shrink(): boolean {
    return this.#mvcc.keyspace.shrink()
  }
}
