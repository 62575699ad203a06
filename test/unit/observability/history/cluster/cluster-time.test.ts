// Tests the conversion from trace time to the cluster's time, and the list of advances.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { clockRecordsMax, thinClockRecords } from '../../../../../lib/runtime/trace/clock-records.js'

const startMs = Date.UTC(2030, 0, 1, 12)
const clock = (atUs, aheadMs, scale = 1) => ({ what: 'clock', atUs, clusterMs: startMs + atUs / 1000 + aheadMs, scale })
/** Returns steps of one second, 2 ms apart. */
const steps = (sinceUs, count, aheadMs = 0) =>
  Array.from({ length: count }, (_, index) => clock(sinceUs + 2000 * index, aheadMs + 1000 * (index + 1)))

function historyOf(records) {
  const history = new ClusterHistory()
  history.add(records)
  return history
}

t.test('without clock records, the cluster’s time is the trace’s', async t => {
  const { time } = historyOf([])
  t.equal(time.isKnown, false)
  t.equal(time.elapsedUs(5, 105), 100)
  t.strictSame(time.advances, [])
})

t.test('a duration includes exactly the steps that it spans, in whatever order they arrive', async t => {
  const { time } = historyOf([clock(0, 0), ...steps(1e6, 360)].reverse())
  t.equal(time.msAt(5e5), startMs + 500)
  t.equal(time.msAt(3e6), startMs + 363_000)
  t.equal(time.elapsedUs(0, 3e6), 363e6)
  t.equal(time.latencyUs(1_002_000, 1_003_500), 1500)
  t.equal(time.latencyUs(1_001_900, 1_002_100), 1_000_200)
})

t.test('steps that follow each other closely are one advance', async t => {
  const history = historyOf([clock(0, 0), ...steps(1e6, 360), ...steps(9e6, 2, 360_000)])
  const first = { sinceUs: 1e6, untilUs: 1_718_000, byUs: 360_718_000 }
  t.strictSame(history.time.advances, [first, { sinceUs: 9e6, untilUs: 9_002_000, byUs: 2_002_000 }])
  history.truncate(5e6)
  t.strictSame(history.time.advances, [first])
})

t.test('an advance includes the real time in which a busy cluster allowed no step', async t => {
  const advancing = records => records.map(record => ({ ...record, isAdvancing: true }))
  const during = advancing([clock(1e6, 0), ...steps(6e6, 5000), ...steps(80e6, 5000, 5e6)])
  const records = [clock(0, 0), ...during, clock(91e6, 1e7)]
  t.ok(records.length > clockRecordsMax)
  t.strictSame(historyOf(records).time.advances, [{ sinceUs: 1e6, untilUs: 91e6, byUs: 1e10 + 90e6 }])
  const withoutSteps = [clock(0, 0), ...advancing([clock(1e6, 0)]), clock(2e6, 0)]
  t.strictSame(historyOf(withoutSteps).time.advances, [])
})

t.test('a faster clock lengthens durations but not latencies, and is no advance', async t => {
  const { time } = historyOf([clock(0, 0), clock(1e6, 0.01, 10)])
  t.equal(time.elapsedUs(0, 2e6), 11e6)
  t.equal(time.latencyUs(1e6, 1_001_000), 1000)
  t.strictSame(time.advances, [])
})

t.test('setting the clock back changes the time of day, but no duration', async t => {
  const { time } = historyOf([clock(0, 0), clock(1e6, -60_000)])
  t.equal(time.msAt(2e6), startMs - 58_000)
  t.equal(time.elapsedUs(0, 2e6), 2e6)
})

t.test('too many records are thinned out, and the times between advances stay exact', async t => {
  const records = [clock(0, 0), ...steps(1e6, 10_000), ...steps(60e6, 10_000, 1e7)]
  t.ok(thinClockRecords(records).length <= clockRecordsMax)
  const { time } = historyOf(records)
  t.equal(time.msAt(40e6), startMs + 40_000 + 1e7)
  t.equal(time.elapsedUs(0, 100e6), 100e6 + 2e10)
  t.equal(time.advances.length, 2)
})
