// A register history holds reads, writes and compare-and-swaps of single-value keys, as Jepsen-like tools record them.
// It has no revisions, so checking linearizability needs a search (linearization-search.ts).

/** The value is null if the register was never written. */
export type RegisterValue = string | null

export interface RegisterOperation {
  readonly client: string
  readonly key: string
  readonly invokedUs: number
  /** This is Infinity if the operation has not returned, in which case it may take effect at any later time. */
  readonly returnedUs: number
  readonly kind: 'read' | 'write' | 'cas'
  /** The value that a read returned, that a write stored, or that a compare-and-swap stored in place of `expected`. */
  readonly value: RegisterValue
  readonly expected: RegisterValue
  /**
   * The outcome of the operation:
   * - `ok`: it succeeded.
   * - `differed`: a compare-and-swap found a value other than `expected`.
   * - `failed`: it had no effect and never will.
   * - `unknown`: it may have taken effect.
   */
  readonly outcome: 'ok' | 'differed' | 'failed' | 'unknown'
}

export interface RegisterHistory {
  readonly kind: 'register'
  readonly initial: RegisterValue
  readonly operations: readonly RegisterOperation[]
}
