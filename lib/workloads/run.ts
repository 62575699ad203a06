// The options and the result of a run, as plain data that can cross threads.

import type { ApiHistory, AuthHistory, History, LeaseHistory } from '../checkers/index.js'
import type { AnyActor } from '../runtime/actor/index.js'
import type { Handover, Injection, LogRecord, Onlooker } from '../runtime/sim/index.js'

/** What may be chosen of a run. All but the length only take away: whatever is left is as it was in the whole run. */
export interface RunOptions {
  /** How long anything may fail; of a whole cluster from its start to its end. Default: the workload's. */
  readonly forMs?: number
  /** Only these kinds of fault, and all of them. Default: what the seed draws. */
  readonly faults?: readonly string[]
  /** Inject only the faults with these numbers. */
  readonly strikes?: readonly number[]
  /** Only for a user's system: faults that are aimed at its events, as in `--steps`. */
  readonly steps?: string
  /** So many of the clients, and of those who only watch. */
  readonly clients?: number
  readonly watchers?: number
  /** So many operations, of all clients together. */
  readonly operations?: number
  /** For tests: parts of the plan that are not the seed's. */
  readonly plan?: object
}

export interface RunViolation {
  readonly guarantee: string
  readonly excerpt: string
}

export interface RunResult {
  readonly seed: number
  /** The number of store members. */
  readonly members: number
  readonly violations: readonly RunViolation[]
  /** Why something could not be decided: not a pass. */
  readonly unknown: string | undefined
  /** What it exercised, how often. */
  readonly events: Readonly<Record<string, number>>
  /** Kinds of fault that could befall it, and how often each did. */
  readonly troubles: readonly string[]
  readonly inflicted: Readonly<Record<string, number>>
  /** What befell it; empty of a run in which nothing is wrong. */
  readonly strikes: readonly Injection[]
  readonly clients: number
  readonly watchers: number
  readonly operations: number
  readonly acknowledged: number
  readonly inDoubt: number
  readonly revisionLast: number
  /** At once; 0 without a cluster. */
  readonly podsMax: number
  /** From the end of the last fault until everything had converged. */
  readonly recoveredMs: number
  readonly virtualMs: number
  readonly envelopes: number
  readonly traceHash: string
}

/** A run, and what clients of its store saw, or of the API of a whole cluster. */
export interface Run {
  readonly result: RunResult
  readonly history: History | undefined
  readonly api?: ApiHistory
  readonly leases?: LeaseHistory
  readonly auth?: AuthHistory
  /** For API histories: the run ended without faults, so watches had time to catch up. */
  readonly isQuiet?: boolean
  /** The store forgets by itself, and not only when it is asked. */
  readonly compactsByItself: boolean
}

/** Who looks on while it runs; it is the same without. */
export interface RunListener {
  readonly logged?: (record: LogRecord) => void
  readonly onlooker?: Onlooker
}

/** The actors under test: passed in, since what thinks does not import the cast. */
export interface StoreCast extends Handover {
  readonly store: AnyActor
}

/** What a search needs to know of any run. */
export type Judged = Pick<RunResult, 'seed' | 'violations' | 'unknown' | 'virtualMs' | 'traceHash'>

export const isFailing = ({ violations, unknown }: Judged): boolean => violations.length > 0 || unknown !== undefined

export function kindsOf(strikes: readonly Injection[]): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const { kind } of strikes) counts[kind] = (counts[kind] ?? 0) + 1
  return counts
}
