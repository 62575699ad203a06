// Describes what became of a flood's requests.

import type { FloodResults } from '../kubernetes/flood/index.js'

/** Returns text such as `600 sent: 28 succeeded, 572 timed out; median 10s, p99 10s`. */
export function formatFloodResults(results: FloodResults): string {
  const { sent, succeeded, retries, watching, skipped, latencyMs, lastError, limit } = results
  const others = {
    rejected: results.rejected,
    'timed out': results.timedOut,
    failed: results.failed,
    open: results.open
  }
  const counts = Object.entries(others).flatMap(([name, count]) => (count === 0 ? [] : `${count} ${name}`))
  return [
    `${sent} sent: ${[`${succeeded} succeeded`, ...counts].join(', ')}`,
    latencyMs !== null && `median ${formatLatency(latencyMs.p50)}, p99 ${formatLatency(latencyMs.p99)}`,
    retries > 0 && `${retries} ${retries === 1 ? 'retry' : 'retries'}`,
    watching > 0 && `${watching} watching`,
    skipped > 0 && `${skipped} not sent, at the limit of ${limit}`,
    lastError !== undefined && `last failure: ${lastError}`
  ]
    .filter(Boolean)
    .join('; ')
}

const formatLatency = (ms: number): string => (ms < 1000 ? `${ms}ms` : `${ms / 1000}s`)
