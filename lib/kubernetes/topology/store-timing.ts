// Resolves etcd's --heartbeat-interval and --election-timeout.

import type { ClusterConfig } from './cluster-config.js'
import { timingOf } from './timing.js'

type TimingOptions = Partial<Pick<ClusterConfig, 'timing' | 'heartbeatIntervalMs' | 'electionTimeoutMs'>>

/** The upper limits and the defaults are etcd's. Timers of less than 10 ms would be too imprecise. */
export const heartbeatIntervalRangeMs = { min: 10, max: 10_000 }
export const electionTimeoutRangeMs = { min: 50, max: 50_000 }
const heartbeatIntervalMsDefault = 100
const electionTimeoutMsDefault = 1_000
const heartbeatsPerTimeoutMin = 5

export function storeTimingOf(options: TimingOptions) {
  const heartbeatIntervalMs = options.heartbeatIntervalMs || heartbeatIntervalMsDefault
  const { store } = timingOf({ timing: options.timing ?? 'kubernetes' })
  // Quick timing shortens the timeout only as far as the heartbeat interval allows.
  const shortestMs = Math.min(heartbeatsPerTimeoutMin * heartbeatIntervalMs, electionTimeoutMsDefault)
  const defaultMs = Math.max(store?.electionTimeoutMs ?? electionTimeoutMsDefault, shortestMs)
  return { heartbeatIntervalMs, electionTimeoutMs: options.electionTimeoutMs || defaultMs }
}

/** Returns why etcd would reject the timing, or undefined if it is valid. */
export function storeTimingError(options: TimingOptions): string | undefined {
  const { heartbeatIntervalMs, electionTimeoutMs } = storeTimingOf(options)
  if (electionTimeoutMs >= heartbeatsPerTimeoutMin * heartbeatIntervalMs) return undefined
  const rule = `must be at least ${heartbeatsPerTimeoutMin} times the heartbeat interval (${heartbeatIntervalMs} ms)`
  return `the election timeout (${electionTimeoutMs} ms) ${rule}: change one of them`
}
