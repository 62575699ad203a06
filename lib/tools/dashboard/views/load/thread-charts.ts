// Charts the load reports that each thread of a running cluster writes every second. A simulation has no threads.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { LoadRecord } from '../../../../runtime/trace/index.js'
import { type Chart, type ChartLine, type ChartUnit, formatChartValue, perBucket, type TimeBuckets } from './chart.js'

const reportTtlUs = 2_000_000 // How long a thread's last report stays valid.
const threadsMax = 8 // Only the busiest threads are charted.

export function threadCharts(history: ClusterHistory, buckets: TimeBuckets): Chart[] {
  const threadReports = history
    .loadsAt(buckets.toUs)
    .map(({ thread }) => ({ thread, reports: history.loadsOf(thread) }))
  if (threadReports.length === 0) return []
  const busy = threadReports.map(({ thread, reports }) => ({ name: thread, values: busyFractions(reports, buckets) }))
  const weight = ({ values }: ChartLine): number => values.reduce<number>((sum, value) => sum + (value ?? 0), 0)
  const busiest = busy.sort((a, b) => weight(b) - weight(a)).slice(0, threadsMax)
  const reports = threadReports.map(thread => thread.reports)
  return [
    {
      title: 'Busy threads',
      unit: 'share',
      lines: busiest,
      summary: `${threadReports.length} threads, busiest: ${busiest[0]?.name}`
    },
    totalChart('Queued messages', 'count', reports, buckets, ({ waiting }) => waiting),
    totalChart('Memory', 'bytes', reports, buckets, ({ heapBytes }) => heapBytes)
  ]
}

/** Returns the fraction of each bucket during which the thread was busy. */
function busyFractions(reports: readonly LoadRecord[], buckets: TimeBuckets): (number | undefined)[] {
  const times = perBucket(() => ({ busyUs: 0, reportedUs: 0 }))
  for (const [index, { atUs, busyMs }] of reports.entries()) {
    const before = reports[index - 1]
    // The counter resets when a thread restarts.
    if (before === undefined || busyMs < before.busyMs || atUs === before.atUs) continue
    const fraction = ((busyMs - before.busyMs) * 1000) / (atUs - before.atUs)
    for (const { bucket, overlapUs } of buckets.overlaps(before.atUs, atUs)) {
      const time = times[bucket] as (typeof times)[number]
      time.busyUs += fraction * overlapUs
      time.reportedUs += overlapUs
    }
  }
  return times.map(({ busyUs, reportedUs }) => (reportedUs === 0 ? undefined : busyUs / reportedUs))
}

/** A bucket can have several reports of a thread, and shows the highest total, so that a long range hides no peak. */
function totalChart(
  title: string,
  unit: ChartUnit,
  reportsByThread: readonly (readonly LoadRecord[])[],
  buckets: TimeBuckets,
  amountOf: (record: LoadRecord) => number
): Chart {
  const steps = reportsByThread.flatMap(reports => stepsOf(reports, amountOf)).sort((a, b) => a.atUs - b.atUs)
  const values = perBucket<number | undefined>(() => undefined)
  let total = 0
  for (const [index, { atUs, change }] of steps.entries()) {
    total += change
    const untilUs = steps[index + 1]?.atUs ?? atUs
    if (untilUs === atUs) continue
    for (const { bucket } of buckets.overlaps(atUs, untilUs - 1)) values[bucket] = Math.max(values[bucket] ?? 0, total)
  }
  const peak = Math.max(...values.map(value => value ?? 0))
  return {
    title,
    unit,
    lines: [{ name: 'all threads', values }],
    summary: `peak ${formatChartValue(peak, unit)}, measured once a second`
  }
}

/** Returns the changes of one thread's amount, the last of which ends it. */
function stepsOf(reports: readonly LoadRecord[], amountOf: (record: LoadRecord) => number) {
  let amount = 0
  const steps = reports.map(report => {
    const change = amountOf(report) - amount
    amount += change
    return { atUs: report.atUs, change }
  })
  const last = reports.at(-1)
  return last === undefined ? steps : [...steps, { atUs: last.atUs + reportTtlUs, change: -amount }]
}
