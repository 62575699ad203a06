// Formats a probe's availability, latency and periods of failure as text. Its times are the cluster's.

import { formatCount, formatDuration } from '../../../runtime/std/index.js'
import type { FailurePeriod } from './failure-periods.js'
import type { ProbeReport } from './outage-tracker.js'

const listedPeriodsMax = 5
const listedNodesMax = 4

export function formatProbeReport(name: string, report: ProbeReport): string[] {
  const { calls, answered, share, outageCount, periods, skippedMs, latencyMs, nodes } = report
  // Round down, so that 100% is printed only if every call succeeded.
  const head = `${name} answered ${answered} of ${calls} calls (${Math.floor(share * 1000) / 10}%)`
  const longestOutage = formatOutage(report.clusterLongestOutageMs, skippedMs > 0)
  const lines = [outageCount > 0 ? `${head}; longest outage: ${longestOutage}` : head]
  if (skippedMs > 0) lines.push(`  no calls were made while the clock advanced by ${formatDuration(skippedMs)}`)
  if (nodes.length > 0)
    lines.push(`  called from ${nodes.length > listedNodesMax ? `${nodes.length} nodes` : nodes.join(', ')}`)
  if (latencyMs !== null)
    lines.push(
      `  latency: ${Object.entries(latencyMs)
        .map(([percentile, ms]) => `${percentile} ${formatDuration(ms)}`)
        .join(', ')}`
    )
  const noun = periods.every(period => period.outageCount === 1) ? 'outage' : 'period'
  const longest = new Set(periods.toSorted((a, b) => b.clusterLastedMs - a.clusterLastedMs).slice(0, listedPeriodsMax))
  const count = noun === 'outage' ? outageCount : periods.length
  const omittedCount = count - longest.size
  return [
    ...lines,
    ...summaryLines(report, formatCount(count, noun)),
    ...periods.filter(period => longest.has(period)).flatMap(periodLines),
    ...(omittedCount > 0 ? [`  and ${formatCount(omittedCount, `shorter ${noun}`)}`] : [])
  ]
}

/** An outage may have continued in skipped time, or have been hidden by it. */
export const formatOutage = (outageMs: number, hasSkippedTime = false): string =>
  `${hasSkippedTime ? 'at least ' : ''}${formatDuration(outageMs)}`

const formatFailedShare = (failedCalls: number, calls: number): string => `${Math.ceil((100 * failedCalls) / calls)}%`

function summaryLines({ calls, answered, degraded, periods }: ProbeReport, count: string): string[] {
  const first = periods[0]
  const last = periods.at(-1)
  if (degraded === null || first === undefined || last === undefined || first === last) return []
  const share = formatFailedShare(calls - answered, degraded.calls)
  const end = formatDuration(last.clusterAtMs + last.clusterLastedMs)
  return [`  ${share} of the calls between ${formatDuration(first.clusterAtMs)} and ${end} failed, in ${count}`]
}

/** Says when a period began, how long it lasted and what happened, such as `at 2.0s, for 50s: refused`. */
export function describeFailurePeriod(period: FailurePeriod): string {
  const { clusterAtMs, clusterLastedMs, uncertainMs, calls, failedCalls, outageCount, why, isOver } = period
  const lengths = [...new Set([clusterLastedMs, clusterLastedMs + uncertainMs].map(formatDuration))]
  const length = `${lengths.join(' to ')}${isOver ? '' : ' until the end'}`
  const effect = outageCount === 1 ? why : `${formatFailedShare(failedCalls, calls)} of ${calls} calls failed`
  return `at ${formatDuration(clusterAtMs)}, for ${length}: ${effect}`
}

const periodLines = (period: FailurePeriod): string[] => [
  `  ${describeFailurePeriod(period)}`,
  ...(period.outageCount === 1 ? [] : [`    first failure: ${period.why}`]),
  `    ${period.fault === null ? 'before any fault' : `after ${period.fault}`}`
]
