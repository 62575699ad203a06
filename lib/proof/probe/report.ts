// Formats what the callers of a Service saw as text.

import { formatDuration } from '../../runtime/std/index.js'
import type { Outage, ProbeReport } from './tally.js'

const shownMax = 10

export function probeLines(name: string, { calls, answered, share, longestOutageMs, outageCount, outages }: ProbeReport): string[] {
  // The share is rounded down, so that only a Service that always answered has 100%.
  const head = `${name} answered ${answered} of ${calls} calls (${Math.floor(share * 1000) / 10}%)`
  if (outageCount === 0) return [head]
  const longest = new Set(outages.toSorted((a, b) => b.lastedMs - a.lastedMs).slice(0, shownMax))
  const more = outageCount - longest.size
  return [
    `${head}; longest outage: ${formatDuration(longestOutageMs)}`,
    ...outages.filter(outage => longest.has(outage)).flatMap(outageLines),
    ...(more > 0 ? [`  and ${more} shorter ${more === 1 ? 'outage' : 'outages'}`] : [])
  ]
}

const outageLines = ({ atMs, lastedMs, why, isOver, fault }: Outage): string[] => [
  `  at ${formatDuration(atMs)}, for ${formatDuration(lastedMs)}${isOver ? '' : ' until the end'}: ${why}`,
  `    ${fault === null ? 'before any fault' : `after ${fault}`}`
]
