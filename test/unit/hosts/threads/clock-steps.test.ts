// Tests the size of the steps in which the cluster's clock advances while external programs follow it.

import t from 'tap'
import { chooseStepMs, TimerHistory } from '../../../../lib/hosts/threads/control/clock-step-size.js'

const dayMs = 86_400_000

/**
 * Simulates a day of timers with these periods. Returns the number of clock steps, and the times at which each timer
 * fired.
 */
function simulateDay(periodsMs: number[], { isBusy = false } = {}) {
  const timers = periodsMs.map(periodMs => ({ periodMs, dueMs: periodMs, fired: [] as number[] }))
  const history = new TimerHistory()
  let steps = 0
  for (let nowMs = 0; nowMs < dayMs; steps++) {
    const dueTimes = timers.map(({ dueMs }) => dueMs)
    history.observe(nowMs, dueTimes)
    nowMs += chooseStepMs({ quietMs: isBusy ? 0 : nowMs, steps, stepMsMax: dayMs / 100 }, [history.latest])
    history.recordStep()
    for (const timer of timers.filter(({ dueMs }) => dueMs <= nowMs)) {
      timer.fired.push(nowMs)
      timer.dueMs = nowMs + timer.periodMs
    }
  }
  return { steps, fired: timers.map(({ fired }) => fired) }
}

const every = (periodMs: number): number[] => Array.from({ length: dayMs / periodMs }, (_, at) => (at + 1) * periodMs)

t.test('advancing the clock by a day takes fewer than 400 jumps, and long timers still fire on time', async t => {
  for (const isBusy of [false, true]) {
    const { steps, fired } = simulateDay([500, 2_000, 30_000, 3_600_000], { isBusy })
    t.ok(steps < 400, `a day takes fewer than 400 steps (${steps})`)
    t.strictSame(fired[3], every(3_600_000))
  }
  t.strictSame(simulateDay([2_000, 300_000]).fired[1], every(300_000))
})

t.test('advancing the clock fires several timers in one jump', async t => {
  const { steps } = simulateDay(Array.from({ length: 100 }, (_, at) => 300_000 + at * 7_001))
  t.ok(steps < 3_200, `a day takes fewer than 3200 steps (${steps})`)
})

t.test("the clock advances in short jumps after a request, and never jumps past a pod's next deadline", async t => {
  t.equal(chooseStepMs({ quietMs: 0, steps: 0, stepMsMax: 60_000 }, []), 250)
  t.equal(chooseStepMs({ quietMs: dayMs, steps: 0, stepMsMax: 60_000 }, []), 60_000)
  t.equal(chooseStepMs({ quietMs: dayMs, steps: 0, stepMsMax: 60_000 }, [], 2_000), 2_000)
})

for (const [periodMs, sleepMs, sleeps, timeoutMs] of [
  [3_600_000, 50, 2, 30_000],
  [3_600_000, 500, 40, 30_000],
  [3_600_000, 50, 2, undefined],
  [10_000, 50, 2, 30_000],
  [600_000, 5_000, 3, 300_000]
])
  t.test(
    `${sleeps} sleeps of ${sleepMs} ms end on time, every ${periodMs} ms and with the timeout ${timeoutMs}`,
    async t => {
      const history = new TimerHistory()
      let [steps, tickMs, wakeMs, beganMs, sleepsLeft, longestMs] = [0, 500, periodMs, 0, 0, 0]
      for (let nowMs = 0; nowMs < dayMs; steps++) {
        history.observe(nowMs, [tickMs, wakeMs, ...(sleepsLeft > 0 && timeoutMs ? [beganMs + timeoutMs] : [])])
        nowMs += chooseStepMs({ quietMs: nowMs, steps, stepMsMax: dayMs / 100 }, [history.latest])
        history.recordStep()
        if (tickMs <= nowMs) tickMs = nowMs + 500
        if (wakeMs > nowMs) continue
        if (sleepsLeft-- === 0) [beganMs, sleepsLeft] = [nowMs, sleeps]
        longestMs = Math.max(longestMs, nowMs - beganMs)
        wakeMs = nowMs + (sleepsLeft > 0 ? sleepMs : periodMs)
      }
      t.ok(longestMs >= sleeps * sleepMs && longestMs <= sleeps * (sleepMs + 5), `the longest took ${longestMs} ms`)
      t.ok(steps < 6_000, `a day takes ${steps} steps`)
    }
  )

t.test('a long timer fires on time although it was nearly due when the steps grew again', async t => {
  for (let periodMs = 100; periodMs <= 1_000; periodMs += 50) {
    const history = new TimerHistory()
    history.observe(0, [periodMs])
    history.recordStep()
    let nowMs = 0
    for (let steps = 0; nowMs < 60_000; steps++) {
      history.observe(nowMs, [nowMs + periodMs, 60_000])
      nowMs += chooseStepMs({ quietMs: nowMs, steps, stepMsMax: 120_000 }, [history.latest])
      history.recordStep()
    }
    t.ok(nowMs <= 60_000 + periodMs, `beside a timer of ${periodMs} ms, it fires at ${nowMs} ms`)
  }
})
