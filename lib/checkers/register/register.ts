// A register history holds reads, writes and compare-and-swaps of single-value keys, as Jepsen-like tools record them. It has no revisions,
// so checking linearizability needs a search (search.ts).

/** Null: nothing was ever written. */
export type RegisterValue = string | null

export interface RegisterOperation {
  readonly client: string
  readonly key: string
  readonly invokedUs: number
  /** Infinity: it has not returned, and may take effect at any time to come. */
  readonly returnedUs: number
  readonly kind: 'read' | 'write' | 'cas'
  /** Read: what was seen. Write: what was written. Cas: what was put in the place of `expected`. */
  readonly value: RegisterValue
  readonly expected: RegisterValue
  /**
   * `ok`: it was done. `differed`: a cas that found something else than `expected`. `failed`: it took no effect, ever.
   * `unknown`: it may have.
   */
  readonly outcome: 'ok' | 'differed' | 'failed' | 'unknown'
}

export interface RegisterHistory {
  readonly kind: 'register'
  readonly initial: RegisterValue
  readonly operations: readonly RegisterOperation[]
}
