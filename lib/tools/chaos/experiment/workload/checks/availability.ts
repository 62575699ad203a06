// Finds when no write succeeded, and whether the application failed over during each lasting fault.

import { formatDuration } from '../../../../../runtime/std/index.js'
import { formatBounds, isWithin } from '../../value-parsers.js'
import { isAcknowledgedWrite } from '../history.js'
import type { Anomaly, RecordedRun } from './anomalies.js'

export interface WriteOutages {
  readonly count: number
  readonly totalMs: number
  readonly longestMs: number
}

/** What the clients outside a fault's target saw while it lasted. */
export interface Failover {
  readonly fault: string
  /** Writes `resumed` after an outage, `continued` all the time, or had `stopped` when the fault ended. */
  readonly writes: 'resumed' | 'continued' | 'stopped'
  readonly outageMs: number
}

/** A pause is an outage if it is this much longer than the clients' interval. */
const outageMsMin = 1_000
const failoverFaultMsMin = 5_000

/** Returns the pauses before, between and after the times. */
function pausesOf(times: readonly number[], fromMs: number, untilMs: number): number[] {
  const sorted = Float64Array.from([fromMs, ...times.filter(ms => ms > fromMs && ms < untilMs), untilMs]).sort()
  return Array.from(sorted.subarray(1), (ms, index) => Math.round(ms - (sorted[index] as number)))
}

const longest = (pauses: readonly number[]): number => pauses.reduce((a, b) => Math.max(a, b), 0)

export function findOutages({ history, workload }: RecordedRun): WriteOutages {
  // After the last start, the clients only wait for their pending operations.
  const endMs = longest(history.map(({ invokedMs, isFinal }) => (isFinal ? 0 : invokedMs)))
  const times = history.filter(isAcknowledgedWrite).map(({ returnedMs }) => returnedMs)
  const thresholdMs = writeEveryMs(workload) + Math.min(outageMsMin, workload.longestOutageMs.atMost ?? outageMsMin)
  const outages = pausesOf(times, 0, endMs).filter(ms => ms > thresholdMs)
  return { count: outages.length, totalMs: outages.reduce((a, b) => a + b, 0), longestMs: longest(outages) }
}

const writeEveryMs = ({ everyMs, check }: RecordedRun['workload']): number => (check === 'set' ? everyMs : 2 * everyMs)

export function checkOutages(
  { workload: { longestOutageMs: bounds } }: RecordedRun,
  { longestMs, count }: WriteOutages
): Anomaly[] {
  const description = `the longest time without a successful write was ${formatDuration(longestMs)}, and must be ${formatBounds(bounds, formatDuration)}`
  return isWithin(longestMs, bounds) ? [] : [{ name: 'outage', count, description, operations: [] }]
}

export function findFailovers({ history, faults, workload }: RecordedRun): Failover[] {
  return faults.flatMap(({ description: fault, lost, atMs, untilMs }): Failover | [] => {
    if (lost === undefined || untilMs - atMs < failoverFaultMsMin) return []
    const outside = history.filter(
      ({ node, invokedMs, returnedMs }) => returnedMs > atMs && invokedMs < untilMs && !lost.includes(node)
    )
    if (outside.length === 0) return []
    const pauses = pausesOf(
      outside.filter(isAcknowledgedWrite).map(({ returnedMs }) => returnedMs),
      atMs,
      untilMs
    )
    const outageMs = longest(pauses)
    // A busy machine also causes pauses, but no failures.
    const hasOutage =
      outageMs > writeEveryMs(workload) + outageMsMin &&
      (outageMs > failoverFaultMsMin || outside.some(({ outcome }) => outcome !== 'ok'))
    return hasOutage
      ? { fault, writes: pauses.at(-1) === outageMs ? 'stopped' : 'resumed', outageMs }
      : { fault, writes: 'continued', outageMs: 0 }
  })
}
