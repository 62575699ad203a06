// Resolves etcd's --heartbeat-interval and --election-timeout. A cluster that sets neither keeps the store's own,
// faster timing.

import type { ClusterConfig } from './cluster-config.js'

type TimingOptions = Partial<Pick<ClusterConfig, 'heartbeatIntervalMs' | 'electionTimeoutMs'>>

/** The upper limit and the defaults are etcd's. Timers of less than 10 ms would be too imprecise. */
export const heartbeatIntervalRangeMs = { min: 10, max: 10_000 }
export const electionTimeoutRangeMs = { min: 50, max: 50_000 }
const heartbeatIntervalMsDefault = 100
const electionTimeoutMsDefault = 1_000
const heartbeatsPerTimeoutMin = 5

export function storeTimingOf({ heartbeatIntervalMs, electionTimeoutMs }: TimingOptions) {
  if (!heartbeatIntervalMs && !electionTimeoutMs) return undefined
  return {
    heartbeatIntervalMs: heartbeatIntervalMs || heartbeatIntervalMsDefault,
    electionTimeoutMs: electionTimeoutMs || electionTimeoutMsDefault
  }
}

/** Returns why etcd would reject the timing, or undefined if it is valid. */
export function storeTimingError(options: TimingOptions): string | undefined {
  const timing = storeTimingOf(options)
  if (timing === undefined) return undefined
  const { heartbeatIntervalMs, electionTimeoutMs } = timing
  if (electionTimeoutMs >= heartbeatsPerTimeoutMin * heartbeatIntervalMs) return undefined
  const rule = `must be at least ${heartbeatsPerTimeoutMin} times the heartbeat interval (${heartbeatIntervalMs} ms)`
  return `the election timeout (${electionTimeoutMs} ms) ${rule}: change one of them`
}
