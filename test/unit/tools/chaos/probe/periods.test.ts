// Tests how outages are merged into periods, and what a probe reports about time in which it did not call.

import t from 'tap'
import { doubtsAboutBounds } from '../../../../../lib/tools/chaos/experiment/index.js'
import { formatProbeReport, OutageTracker, toClusterMs, toHostMs } from '../../../../../lib/tools/chaos/probe/index.js'

/** Each character takes 100 ms. An `x` is a failed call, a dot is a successful one, and `|` skips a minute. */
function reportOf(calls: string, scale = 1) {
  const stats = new OutageTracker()
  const advances = []
  for (const [index, call] of [...calls].entries()) {
    const atMs = index * 100
    if (call === '|') advances.push({ atMs: atMs - 10, untilMs: atMs + 90, byMs: 60_000, isSkipped: true })
    else
      stats.recordCall(atMs, { isAnswered: call === '.', why: call === '.' ? '' : 'refused' }, calls[index - 1] === '|')
  }
  return stats.report({ scale, advances })
}

const third = 'x..'.repeat(120)
const calm = '.'.repeat(60)

t.test('a period in which a third of the calls fail is reported once, and the released fields stay', async t => {
  const report = reportOf(`${calm}${third}${calm}`)
  t.hasStrict(report, { outageCount: 120, longestOutageMs: 100, skippedMs: 0 })
  t.equal(report.outages.length, 120)
  t.strictSame(formatProbeReport('web', report), [
    'web answered 360 of 480 calls (75%); longest outage: 100ms',
    '  at 6.0s, for 35s: 34% of 358 calls failed',
    '    first failure: refused',
    '    before any fault'
  ])
})

t.test('a period has the length that the cluster experienced, or a range if that is unknown', async t => {
  for (const [calls, ...expected] of [
    ['.xx.xx.', 'at 100ms, for 200ms: refused', 'at 400ms, for 200ms: refused'],
    [`${third}${calm}${third}`, 'at 0ms, for 35s: 34% of 358 calls failed', 'at 42s, for 35s: 34% of 358 calls failed'],
    ['.xx|xx.', 'at 100ms, for 1m: refused'],
    ['.xx|..', 'at 100ms, for 200ms to 1m: refused'],
    ['..|xx.', 'at 1m, for 200ms to 1m: refused'],
    ['.xx.|.', 'at 100ms, for 200ms: refused'],
    ['.|.xx', 'at 1m, for 200ms until the end: refused'],
    [`${third}|${calm}`, 'at 0ms, for 35s to 1m35s: 34% of 358 calls failed'],
    [`${third}|${third}`, 'at 0ms, for 2m11s: 34% of 718 calls failed'],
    [`${third}${calm}|.`, 'at 0ms, for 35s: 34% of 358 calls failed']
  ]) {
    const lines = formatProbeReport('web', reportOf(calls)).filter(line => line.startsWith('  at '))
    t.strictSame(
      lines.map(line => line.trim()),
      expected,
      calls.slice(-12)
    )
  }
})

t.test('after skipped time, the longest outage is only a lower bound, and the machine is not blamed', async t => {
  const report = reportOf('.xx|||xx.')
  t.hasStrict(report, { longestOutageMs: 700, clusterLongestOutageMs: 180_700, skippedMs: 180_000 })
  t.strictSame(report.warnings, [])
  t.strictSame(formatProbeReport('web', report).slice(0, 2), [
    'web answered 2 of 6 calls (33.3%); longest outage: at least 3m',
    '  no calls were made while the clock advanced by 3m'
  ])
  t.equal(reportOf(`${third}x|${third}`).clusterLongestOutageMs, 300, 'two random failures are not a long outage')
})

t.test('the pause in the calls does not prolong an outage that may have ended during it', async t => {
  t.hasStrict(reportOf('.xx|||.'), { longestOutageMs: 200, clusterLongestOutageMs: 200 })
})

t.test('a faster clock makes outages longer', async t => {
  t.hasStrict(reportOf('.xx.', 10).periods, [{ clusterAtMs: 1_000, clusterLastedMs: 2_000 }])
})

t.test('only skipped time is added to the time of the host', async t => {
  const advances = [
    { atMs: 100, untilMs: 200, byMs: 1_000, isSkipped: true },
    { atMs: 300, untilMs: 800, byMs: 500, isSkipped: false }
  ]
  t.strictSame(
    [100, 150, 200, 900].map(ms => toClusterMs({ scale: 1, advances }, ms)),
    [100, 650, 1_200, 1_900]
  )
})

t.test('a fault that lasts through skipped time is a doubt, although no call failed', async t => {
  const reportWith = faultEndMs => {
    const tracker = new OutageTracker(100)
    tracker.recordFault({ text: 'kill', atMs: 50 })(faultEndMs)
    for (const atMs of [0, 100, 200, 400]) tracker.recordCall(atMs, { isAnswered: true, why: '' }, atMs === 400)
    return tracker.report({ scale: 1, advances: [{ atMs: 250, untilMs: 350, byMs: 60_000, isSkipped: true }] })
  }
  const { doubts, warnings } = reportWith(500)
  t.match(doubts[0].text, /in the time that `clock` skipped/)
  t.strictSame(warnings, [])
  t.strictSame(reportWith(150).doubts, [])
})

t.test('a pod that stops without a preStop hook leaves open only the bounds that a second could break', async t => {
  const tracker = new OutageTracker(100)
  const backend = { uid: 'a', isReady: true, hasPreStop: false, skipsStartup: false }
  for (let call = 0; call < 200; call++)
    tracker.recordCall(call * 100, { isAnswered: true, why: '', backends: call < 50 ? [backend] : [] })
  const doubtCounts = (atLeast, atMost) => {
    const probe = { everyMs: 100, answered: { atLeast }, longestOutageMs: { atMost }, latencyMs: [] }
    return doubtsAboutBounds(probe, tracker.report()).map(reasons => reasons.length)
  }
  t.strictSame(doubtCounts(0.99, 500), [1, 1])
  t.strictSame(doubtCounts(0.9, 2_000), [0, 0])
})

t.test("a time on the cluster's clock is converted back, also within and after skipped time", async t => {
  const clock = {
    scale: 2,
    advances: [100, 500].map(atMs => ({ atMs, untilMs: atMs + 100, byMs: 60_000, isSkipped: true }))
  }
  for (const hostMs of [-10, 50, 150, 300, 550, 900]) t.equal(toHostMs(clock, toClusterMs(clock, hostMs)), hostMs)
})
