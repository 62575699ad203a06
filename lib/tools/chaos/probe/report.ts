// Formats a probe's availability, latency and outages as text.

import { formatDuration } from '../../../runtime/std/index.js'
import type { Outage, ProbeReport } from './outage-tracker.js'

const listedOutagesMax = 5
const listedNodesMax = 4

export function formatProbeReport(name: string, report: ProbeReport): string[] {
  const { calls, answered, share, longestOutageMs, outageCount, outages, degraded, latencyMs, nodes } = report
  // Round down, so that 100% is printed only if every call succeeded.
  const head = `${name} answered ${answered} of ${calls} calls (${Math.floor(share * 1000) / 10}%)`
  const lines = [outageCount === 0 ? head : `${head}; longest outage: ${formatDuration(longestOutageMs)}`]
  if (nodes.length > 0)
    lines.push(`  called from ${nodes.length > listedNodesMax ? `${nodes.length} nodes` : nodes.join(', ')}`)
  if (latencyMs !== null)
    lines.push(
      `  latency: ${Object.entries(latencyMs)
        .map(([percentile, ms]) => `${percentile} ${formatDuration(ms)}`)
        .join(', ')}`
    )
  if (degraded !== null && outageCount > 1) {
    const period = `between ${formatDuration(degraded.atMs)} and ${formatDuration(degraded.atMs + degraded.lastedMs)}`
    lines.push(
      `  ${Math.ceil((100 * (calls - answered)) / degraded.calls)}% of the calls ${period} failed, in ${outageCount} outages`
    )
  }
  const longest = new Set(outages.toSorted((a, b) => b.lastedMs - a.lastedMs).slice(0, listedOutagesMax))
  const omittedCount = outageCount - longest.size
  return [
    ...lines,
    ...outages.filter(outage => longest.has(outage)).flatMap(outageLines),
    ...(omittedCount > 0 ? [`  and ${omittedCount} shorter ${omittedCount === 1 ? 'outage' : 'outages'}`] : [])
  ]
}

const outageLines = ({ atMs, lastedMs, why, isOver, fault }: Outage): string[] => [
  `  at ${formatDuration(atMs)}, for ${formatDuration(lastedMs)}${isOver ? '' : ' until the end'}: ${why}`,
  `    ${fault === null ? 'before any fault' : `after ${fault}`}`
]
