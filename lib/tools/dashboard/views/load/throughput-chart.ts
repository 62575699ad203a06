// Charts the number of messages. A gap tells how many messages it lacks, but not when, so its rate is an average.

import type { GapRecord, MessageRecord } from '../../../../runtime/trace/index.js'
import { formatRecordedCount, formatThousands } from '../formatting.js'
import { type Chart, type ChartLine, perBucket, type TimeBuckets } from './chart.js'

/** `gaps` are those that overlap the range. */
export function throughputChart(
  messages: readonly MessageRecord[],
  gaps: readonly GapRecord[],
  buckets: TimeBuckets
): Chart {
  const tallies = perBucket(() => ({ recorded: 0, lost: 0, unrecorded: 0, isGap: false }))
  for (const { atUs, isLost } of messages) {
    const tally = tallies[buckets.bucketOf(atUs)]
    if (tally === undefined) continue
    tally.recorded++
    if (isLost === true) tally.lost++
  }
  for (const { sinceUs, atUs, messages: count } of gaps) {
    for (const { bucket, overlapUs } of buckets.overlaps(sinceUs, atUs)) {
      const tally = tallies[bucket] as Tally
      tally.unrecorded += atUs === sinceUs ? count : (count * overlapUs) / (atUs - sinceUs)
      tally.isGap = true
    }
  }
  const lineOf = (name: string, isGap: boolean, countOf: (tally: Tally) => number): ChartLine => ({
    name,
    values: tallies.map(tally => (tally.isGap === isGap ? buckets.perSecond(countOf(tally)) : undefined))
  })
  const lines = [lineOf('messages', false, ({ recorded }) => recorded)]
  if (tallies.some(({ lost }) => lost > 0)) lines.push(lineOf('lost', false, ({ lost }) => lost))
  const chart = { title: 'Messages', unit: 'rate', lines, summary: summarize(tallies, gaps, buckets) } as const
  if (gaps.length === 0) return chart
  const line = lineOf('about', true, ({ recorded, unrecorded }) => recorded + unrecorded)
  return { ...chart, gaps: { isGap: tallies.map(({ isGap }) => isGap), line } }
}

interface Tally {
  recorded: number
  lost: number
  unrecorded: number
  isGap: boolean
}

/** The messages of a gap that reaches beyond the range may all be outside it, so they are not counted. */
function summarize(tallies: readonly Tally[], gaps: readonly GapRecord[], { fromUs, toUs }: TimeBuckets): string {
  const inside = gaps.filter(({ sinceUs, atUs }) => sinceUs >= fromUs && atUs <= toUs)
  const unrecorded = inside.reduce((sum, { messages }) => sum + messages, 0)
  const recorded = tallies.reduce((sum, tally) => sum + tally.recorded, 0)
  const lost = tallies.reduce((sum, tally) => sum + tally.lost, 0)
  const parts = [formatRecordedCount(recorded + unrecorded, 'message', inside.length === gaps.length)]
  if (lost > 0) parts.push(`${gaps.length > 0 ? 'at least ' : ''}${formatThousands(lost)} lost`)
  if (unrecorded > 0) parts.push(`${formatThousands(unrecorded)} not recorded`)
  return parts.join(', ')
}
