// The request for one run that is sent to a thread pool, and its response. Both are plain data.

import type { ApiHistory, AuthHistory, History, LeaseHistory } from '../checkers/index.js'
import type { ClusterCast } from './cluster/cast.js'
import type { RunListener, RunOptions, RunResult, StoreCast } from './run.js'
import { type WorkloadName, workloads } from './workloads.js'

export interface SeedOrder {
  readonly workload: WorkloadName
  readonly options: RunOptions
  /** If true, the response includes the clients' history. */
  readonly history?: boolean
}

export interface SeedAnswer extends RunResult {
  readonly history?: History
  /** Present for a whole-cluster workload, whose clients use the Kubernetes API instead of the store. */
  readonly api?: ApiHistory
  /** Present for the lease workload. */
  readonly leases?: LeaseHistory
  /** Present for the auth workload. */
  readonly auth?: AuthHistory
  /** True if the run ended with a fault-free period, so that watches had time to catch up. */
  readonly isQuiet?: boolean
  readonly compactsByItself?: boolean
}

export interface Casts {
  readonly store?: StoreCast
  readonly cluster?: ClusterCast
}

export function perform(casts: Casts, seed: number, order: SeedOrder, listener?: RunListener): SeedAnswer {
  const workload = workloads[order.workload]
  const { result, history, api, leases, auth, isQuiet, compactsByItself } = run(casts, workload, seed, order.options, listener)
  if (order.history === true && api !== undefined) return { ...result, isQuiet: isQuiet === true, api: plain(api) }
  if (order.history === true && leases !== undefined) return { ...result, leases }
  const seen = auth === undefined ? {} : { auth }
  if (order.history !== true || history === undefined) return result
  return { ...result, ...seen, compactsByItself, history: { operations: history.operations, watches: history.watches } }
}

/** Copies the history into a plain object that can be sent to another thread. */
const plain = ({ operations, sessions, written, lived, store }: ApiHistory): ApiHistory => ({ operations, sessions, written, lived, store })

function run(casts: Casts, workload: (typeof workloads)[WorkloadName], seed: number, options: RunOptions, listener?: RunListener) {
  if (workload.cast === 'store' && casts.store !== undefined) return workload.run(seed, casts.store, options, listener)
  if (workload.cast === 'cluster' && casts.cluster !== undefined) return workload.run(seed, casts.cluster, options, listener)
  throw new Error(`workload ${workload.name} needs the ${workload.cast}, which is not here`)
}
