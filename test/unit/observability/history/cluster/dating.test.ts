// Tests how object versions get their time in a trace: from their recorded writes, or else from an estimate.

import t from 'tap'
import { RevisionTimes } from '../../../../../lib/observability/history/cluster/index.js'
import { TraceClock } from '../../../../../lib/tools/dashboard/live/trace-clock.js'

const second = 1_000_000
const write = (revision: number, atUs: number): any => ({ what: 'history', atUs, entry: { type: 'write', revision } })
const clock = (atSeconds: number, clusterSeconds: number, scale: number): any => ({
  what: 'clock',
  atUs: atSeconds * second,
  clusterMs: clusterSeconds * 1000,
  scale
})

t.test('a revision has the time of its recorded write, and is never later than a higher revision', async t => {
  const times = new RevisionTimes()
  times.add([write(10, 100), write(12, 300), write(11, 310), write(13, 420), write(14, 400)])
  const dated = [10, 11, 12, 13, 14].map(revision => times.usOf(revision, () => 0))
  t.strictSame(dated, [100, 300, 300, 400, 400])
})

t.test('the estimate for an unrecorded write stays between the recorded writes around it', async t => {
  const times = new RevisionTimes()
  times.add([write(10, 100), write(20, 200)])
  const dated = [0, 150, 900].map(estimateUs => times.usOf(15, () => estimateUs))
  t.strictSame(dated, [100, 150, 200])
  const outside = [5, 25].map(revision => times.usOf(revision, () => 900))
  t.strictSame(outside, [100, 900])
})

t.test('a time on the cluster clock is converted by the jumps and speeds that applied to it', async t => {
  const traceClock = new TraceClock({ nowMs: 0, clusterMs: 1_495_000 })
  traceClock.synchronize(40 * second)
  traceClock.update([clock(0, 1_000, 1), clock(10, 1_190, 1), clock(20, 1_200, 20), clock(35, 1_500, 1)])
  const secondsAt = (clusterSeconds: number): number => traceClock.usAt(clusterSeconds * 1000) / second
  t.equal(secondsAt(900), 0, 'a time before the trace is its start')
  t.equal(secondsAt(1_005), 5)
  t.equal(secondsAt(1_050), 10, 'a skipped time is the moment of the jump')
  t.equal(secondsAt(1_195), 15)
  t.equal(secondsAt(1_300), 25)
  t.equal(secondsAt(9_000), 40, 'a time in the future is the present')
})
