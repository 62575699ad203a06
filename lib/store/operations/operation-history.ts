// Records operations in the cluster's history. An operation is recorded before it has any effect, as a fault that is
// over at once.

import type { ActionEntry, FaultEntry } from '../../runtime/trace/index.js'

export interface OperationSummary {
  /** The subcommand of `kabuki store`. */
  readonly action: string
  /** A sentence such as `You remove control-1/store from the store`. */
  readonly text: string
  /** The addresses of the members that it concerns. */
  readonly targets: readonly string[]
}

export class OperationHistory {
  readonly #record: (entry: FaultEntry | ActionEntry) => void
  #count = 0

  constructor(record: (entry: FaultEntry | ActionEntry) => void) {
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
}
