// Computes how long the kubelet waits before it restarts a failing container or retries an image pull. The functions
// are pure.
//
// This follows client-go's `flowcontrol.Backoff` as the kubelet uses it. The first restart is immediate. By default the
// next comes 10 s after the exit, and the delay doubles up to 5 min. The backoff is reset if more than 10 min
// pass between two failures.

export interface BackOffEntry {
  readonly delayMs: number
  readonly updatedAtMs: number
}

export interface BackOffConfig {
  readonly baseMs: number
  readonly maxMs: number
}

export const defaultBackOff: BackOffConfig = { baseMs: 10_000, maxMs: 300_000 }
/** The crash back-off under the feature gate ReduceDefaultCrashLoopBackOffDecay. */
export const reducedBackOff: BackOffConfig = { baseMs: 1_000, maxMs: 60_000 }

const resetAfterMs = 600_000

const hasExpired = (entry: BackOffEntry, atMs: number): boolean => atMs - entry.updatedAtMs > resetAfterMs

/** The earliest time for another try after a failure at `failedAtMs`. */
export function retryAtMs(entry: BackOffEntry | undefined, failedAtMs: number): number {
  return entry === undefined || hasExpired(entry, failedAtMs) ? failedAtMs : failedAtMs + entry.delayMs
}

/** Returns the updated entry after a retry of a failure at `failedAtMs`. */
export function nextBackOffEntry(
  entry: BackOffEntry | undefined,
  failedAtMs: number,
  config = defaultBackOff
): BackOffEntry {
  if (entry === undefined || hasExpired(entry, failedAtMs)) return { delayMs: config.baseMs, updatedAtMs: failedAtMs }
  return { delayMs: Math.min(2 * entry.delayMs, config.maxMs), updatedAtMs: failedAtMs }
}

/** Formats a duration as Go does, such as `10s`, `1m20s`, `5m0s`, `1h0m0s`, `250ms` or `1.5s`. */
export function formatGoDuration(ms: number): string {
  if (ms === 0) return '0s'
  if (ms < 1000) return `${ms}ms`
  const seconds = ms / 1000
  const hours = Math.floor(seconds / 3600)
  const minutes = Math.floor(seconds / 60) % 60
  const rest = Number((seconds % 60).toFixed(3))
  if (hours > 0) return `${hours}h${minutes}m${rest}s`
  return minutes > 0 ? `${minutes}m${rest}s` : `${rest}s`
}
