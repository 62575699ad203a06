// The options and the result of a run, as plain data that can cross threads.

import type { Strike } from '../../../faults/sim/index.js'
import type { AnyActor } from '../../../runtime/actor/index.js'
import type { LogRecord, MessagePassingOptions, WorldObserver } from '../../../runtime/sim/index.js'
import type { ApiHistory, AuthHistory, LeaseHistory, StoreHistory } from '../../checkers/index.js'

/**
 * The options of a run. The limits `strikes`, `clients`, `watchers` and `operations` only remove faults, clients or
 * operations, and leave the rest as in the full run.
 */
export interface RunOptions {
  /**
   * How long faults are injected. For a whole cluster, it is the length of the entire run. The default depends on the
   * workload.
   */
  readonly forMs?: number
  /** Enables exactly these kinds of fault. By default, they are chosen at random from the seed. */
  readonly faults?: readonly string[]
  /** Inject only the faults with these numbers. */
  readonly strikes?: readonly number[]
  /**
   * The faults that target specific events of a user's system, in the syntax of `--steps`. Built-in workloads do not
   * use it.
   */
  readonly steps?: string
  /** The maximum number of clients. `watchers` likewise limits the clients that only watch. */
  readonly clients?: number
  readonly watchers?: number
  /** The maximum number of operations, over all clients. */
  readonly operations?: number
  /** Lets tests override parts of the configuration that is generated from the seed. */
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
  /** If set, the reason why a check could not be decided. Such a run does not pass. */
  readonly unknown: string | undefined
  /** How often each coverage event occurred. */
  readonly events: Readonly<Record<string, number>>
  /** The kinds of fault that were enabled in this run. `inflicted` counts how often each was injected. */
  readonly troubles: readonly string[]
  readonly inflicted: Readonly<Record<string, number>>
  /** The injected faults. The list is left empty if the run passed. */
  readonly strikes: readonly Strike[]
  readonly clients: number
  readonly watchers: number
  readonly operations: number
  readonly acknowledged: number
  readonly inDoubt: number
  readonly revisionLast: number
  /** The peak number of pods. It is 0 for workloads that run only the store. */
  readonly podsMax: number
  /** The time from the end of the last fault until everything had converged. */
  readonly recoveredMs: number
  readonly virtualMs: number
  readonly envelopes: number
  readonly traceHash: string
}

/** The result of a run, with the histories that the clients of the store or of the Kubernetes API recorded. */
export interface WorkloadRun {
  readonly result: RunResult
  readonly history: StoreHistory | undefined
  readonly api?: ApiHistory
  readonly leases?: LeaseHistory
  readonly auth?: AuthHistory
  /** True if the run ended with a fault-free period, so that API watches had time to catch up. */
  readonly isQuiet?: boolean
  /** True if the store compacts old revisions automatically, and not only on request. */
  readonly compactsByItself: boolean
}

/** Callbacks that observe a run. They do not affect its result. */
export interface RunListener {
  readonly logged?: (record: LogRecord) => void
  readonly observer?: WorldObserver
}

/**
 * The actors under test. They are passed in, because pure modules such as this one must not import the actor catalog.
 */
export interface StoreActors extends MessagePassingOptions {
  readonly store: AnyActor
}

/** The fields of a result that a seed search needs. */
export type RunVerdict = Pick<RunResult, 'seed' | 'violations' | 'unknown' | 'virtualMs' | 'traceHash'>

export const isFailing = ({ violations, unknown }: RunVerdict): boolean =>
  violations.length > 0 || unknown !== undefined

export function countFaultsByKind(strikes: readonly Strike[]): Record<string, number> {
  const counts: Record<string, number> = {}
  for (const { kind } of strikes) counts[kind] = (counts[kind] ?? 0) + 1
  return counts
}
