// A mutation is a deliberately planted bug, defined as a small text replacement, together with the workload and the
// guarantees that must detect it.
//
// Guarantee: the mutated code is never written to the repository or its build output. `mutated-bundle.ts` builds a
// separate bundle for each mutation in a temporary directory. The text to replace must occur exactly once, so an
// outdated mutation fails.

import type { MutationWorkloadName } from './workloads.js'

export interface Mutation {
  /** Describes what the mutated code does wrong. */
  readonly name: string
  /**
   * The bug that this mutation imitates, or the statement in a paper or in documentation that it violates, with a URL.
   */
  readonly modelledOn: string
  readonly file: string
  /** The text replacements. Each applies to the mutation's `file` unless it names another. */
  readonly replace: readonly (readonly [from: string, to: string, file?: string])[]
  readonly workload: MutationWorkloadName
  /** The detection rate that `detection-rates.ts` measured: the mutation was caught in `seeds` out of `of` seeds. */
  readonly caught: { readonly seeds: number; readonly of: number }
  /**
   * The mutation must be caught within this many seeds, starting at 0. This is at least five times the average number
   * needed.
   */
  readonly seedsMax: number
  /**
   * One of these guarantees is expected to be violated. A violation of another guarantee is reported, but also counts
   * as a catch.
   */
  readonly caughtBy: readonly string[]
}
