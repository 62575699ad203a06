// Alarm: for which deadline the one timer of a thread rings.

import t from 'tap'
import { Alarm } from '../../../lib/runtime/threads/clocks/alarm.js'
import { ClusterClock, clockBytes } from '../../../lib/runtime/threads/clocks/clock.js'

const never = Number.POSITIVE_INFINITY

t.test('a deadline that moves', async t => {
  const cases = [
    ['nearer', 5_000, 1_000, 2],
    ['a little later', 5_000, 5_050, 1],
    ['much later', 5_000, 6_000, 2],
    ['away', 5_000, never, 1]
  ] as const
  const timers = t.capture(globalThis, 'setTimeout')
  for (const [how, firstMs, thenMs, count] of cases) {
    const alarm = new Alarm(new ClusterClock(new SharedArrayBuffer(clockBytes)), () => undefined)
    const nowMs = performance.now()
    alarm.set(nowMs + firstMs, never)
    alarm.set(nowMs + thenMs, never)
    t.equal(timers().length, count, `${how}: so many timers are set`)
  }
})
