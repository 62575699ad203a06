// Tests when a thread's single wake-up timer is reset.

import t from 'tap'
import { ClusterClock, clockBytes } from '../../../../lib/runtime/threads/clocks/cluster-clock.js'
import { WakeupTimer } from '../../../../lib/runtime/threads/clocks/wakeup-timer.js'

const never = Number.POSITIVE_INFINITY

t.test('the wake-up timer is reset only if its deadline moves earlier or much later', async t => {
  const cases = [
    ['an earlier deadline', 5_000, 1_000, 2],
    ['a slightly later deadline', 5_000, 5_050, 1],
    ['a much later deadline', 5_000, 6_000, 2],
    ['no deadline', 5_000, never, 1]
  ] as const
  const timers = t.capture(globalThis, 'setTimeout')
  for (const [change, firstMs, thenMs, count] of cases) {
    const timer = new WakeupTimer(new ClusterClock(new SharedArrayBuffer(clockBytes)), () => undefined)
    const nowMs = performance.now()
    timer.set(nowMs + firstMs, never)
    timer.set(nowMs + thenMs, never)
    t.equal(timers().length, count, `${change}: setTimeout is called the expected number of times`)
  }
})
