// The request for one run that is sent to a thread pool, and its response. Both are plain data.

import type { ApiHistory, AuthHistory, LeaseHistory, StoreHistory } from '../../checkers/index.js'
import type { ClusterActors } from './cluster/cluster-actors.js'
import type { RunListener, RunOptions, RunResult, StoreActors } from './run-options-and-result.js'
import { type WorkloadName, workloads } from './workloads.js'

export interface SeedRequest {
  readonly workload: WorkloadName
  readonly options: RunOptions
  /** If true, the response includes the clients' history. */
  readonly history?: boolean
}

export interface SeedResponse extends RunResult {
  readonly history?: StoreHistory
  /**
   * Present if the history was requested for a whole-cluster workload, whose clients use the Kubernetes API instead of
   * the store.
   */
  readonly api?: ApiHistory
  /** Present if the history was requested for the lease workload. */
  readonly leases?: LeaseHistory
  /** Present if the history was requested for the auth workload. */
  readonly auth?: AuthHistory
  /** True if the run ended with a fault-free period, so that watches had time to catch up. */
  readonly isQuiet?: boolean
  readonly compactsByItself?: boolean
}

export interface WorkloadActors {
  readonly store?: StoreActors
  readonly cluster?: ClusterActors
}

export function runSeedRequest(
  actors: WorkloadActors,
  seed: number,
  request: SeedRequest,
  listener?: RunListener
): SeedResponse {
  const workload = workloads[request.workload]
  const { result, history, api, leases, auth, isQuiet, compactsByItself } = runWorkload(
    actors,
    workload,
    seed,
    request.options,
    listener
  )
  if (request.history === true && api !== undefined)
    return { ...result, isQuiet: isQuiet === true, api: toPlainHistory(api) }
  if (request.history === true && leases !== undefined) return { ...result, leases }
  const authFields = auth === undefined ? {} : { auth }
  if (request.history !== true || history === undefined) return result
  return {
    ...result,
    ...authFields,
    compactsByItself,
    history: { operations: history.operations, watches: history.watches }
  }
}

/** Copies the history into a plain object that can be sent to another thread. */
const toPlainHistory = ({ operations, sessions, written, lived, store }: ApiHistory): ApiHistory => ({
  operations,
  sessions,
  written,
  lived,
  store
})

function runWorkload(
  actors: WorkloadActors,
  workload: (typeof workloads)[WorkloadName],
  seed: number,
  options: RunOptions,
  listener?: RunListener
) {
  if (workload.scope === 'store' && actors.store !== undefined)
    return workload.run(seed, actors.store, options, listener)
  if (workload.scope === 'cluster' && actors.cluster !== undefined)
    return workload.run(seed, actors.cluster, options, listener)
  throw new Error(`workload ${workload.name} needs the ${workload.scope}, which is not here`)
}
