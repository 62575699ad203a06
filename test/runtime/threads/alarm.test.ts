// Tests when a thread's single wake-up timer is reset.

import t from 'tap'
import { Alarm } from '../../../lib/runtime/threads/clocks/alarm.js'
import { ClusterClock, clockBytes } from '../../../lib/runtime/threads/clocks/clock.js'

const never = Number.POSITIVE_INFINITY

t.test('the wake-up timer is reset only if its deadline moves earlier or much later', async t => {
  const cases = [
    ['an earlier deadline', 5_000, 1_000, 2],
    ['a slightly later deadline', 5_000, 5_050, 1],
    ['a much later deadline', 5_000, 6_000, 2],
    ['no deadline', 5_000, never, 1]
  ] as const
  const timers = t.capture(globalThis, 'setTimeout')
  for (const [how, firstMs, thenMs, count] of cases) {
    const alarm = new Alarm(new ClusterClock(new SharedArrayBuffer(clockBytes)), () => undefined)
    const nowMs = performance.now()
    alarm.set(nowMs + firstMs, never)
    alarm.set(nowMs + thenMs, never)
    t.equal(timers().length, count, `${how}: setTimeout is called the expected number of times`)
  }
})
