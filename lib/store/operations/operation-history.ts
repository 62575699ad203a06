// Records operations in the cluster's history. An operation is recorded before it has any effect, as a fault that is
// over at once. A restore lasts while the members are stopped.

import type { ActionEntry, FaultEntry, RestoreEntry } from '../../runtime/trace/index.js'
import type { RestoreOperation } from './operation.js'

export type OperationEntry = FaultEntry | ActionEntry | RestoreEntry

export interface OperationSummary {
  /** The subcommand of `kabuki store`. */
  readonly action: string
  /** A sentence such as `You remove control-1/store from the store`. */
  readonly text: string
  /** The addresses of the members that it concerns. */
  readonly targets: readonly string[]
}

export class OperationHistory {
  readonly #record: (entry: OperationEntry) => void
  readonly #restores = new Map<string, FaultEntry>()
  #count = 0

  constructor(record: (entry: OperationEntry) => void) {
    this.#record = record
  }

  /** Returns the operation's ID, such as `store-remove-1`. */
  begin({ action: subcommand, text, targets }: OperationSummary): string {
    const action = `store-${subcommand}`
    const id = `${action}-${++this.#count}`
    const entry = { type: 'fault', id, action, text, effect: 'other', isInstant: true, isOperation: true } as const
    this.#record({ ...entry, phase: 'began', targets })
    this.#record({ ...entry, phase: 'ended', targets: [] })
    return id
  }

  fail(id: string, { action, text, targets }: OperationSummary, failure: string): void {
    this.#record({ type: 'action', id, action: `store-${action}`, text, targets, failure })
  }

  beginRestore(operation: RestoreOperation, members: readonly string[]): string {
    const action = 'store-restore'
    const id = `${action}-${++this.#count}`
    const text = describeRestore(operation)
    const entry: FaultEntry = {
      type: 'fault',
      phase: 'began',
      id,
      action,
      text,
      effect: 'down',
      targets: members,
      isInstant: true,
      isOperation: true
    }
    this.#restores.set(id, entry)
    this.#record(entry)
    return id
  }

  recordRestore(entry: RestoreEntry): void {
    this.#record(entry)
  }

  failRestore(id: string, failure: string): void {
    const { action, text, targets } = this.#restores.get(id) as FaultEntry
    this.#record({ type: 'action', id, action, text, targets, failure })
  }

  endRestore(id: string): void {
    this.#record({ ...(this.#restores.get(id) as FaultEntry), phase: 'ended', targets: [] })
    this.#restores.delete(id)
  }
}

function describeRestore({ backup, isFile, bumpRevision }: RestoreOperation): string {
  const name = isFile === true ? backup.replace(/^.*[\\/]/, '') : `the backup ${backup}`
  return `You restore the store from ${name}${bumpRevision === 0 ? '' : ', with a revision bump'}`
}
