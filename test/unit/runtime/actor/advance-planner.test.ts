// Tests which clocks an advance moves in each step, and how far.

import t from 'tap'
import { nextStep, planAdvance, timerLengthsMs } from '../../../../lib/runtime/actor/index.js'

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs
const never = Number.POSITIVE_INFINITY
const noFaults = { isAnyActive: false, changedAtMs: -never }
const idleThread = {
  monotonicDueMs: never,
  clusterDueMs: timerLengthsMs.map(() => never),
  requestSinceMs: never,
  briefSinceMs: -never,
  hasLongRetry: false,
  awaitsIo: false,
  incarnations: 0,
  portTurns: 0
}

const timerOf = (atMs: number, lengthMs: number) => ({
  clusterDueMs: timerLengthsMs.map(minMs => (lengthMs >= minMs ? atMs : never))
})

/** `stateAt` describes how the cluster differs from an idle one. Returns the steps, with the times of their ends. */
function stepsOf(byMs: number, stateAt: (clusterMs: number, monotonicMs: number) => any = () => ({})) {
  const steps = []
  let plan = planAdvance(0, byMs)
  for (let clusterMs = 0, monotonicMs = 0; clusterMs < byMs;) {
    const { writes = 0, faults = noFaults, ...waits } = stateAt(clusterMs, monotonicMs)
    const next = nextStep(plan, { clusterMs, monotonicMs, writes, faults, threads: [{ ...idleThread, ...waits }] })
    plan = next.plan
    clusterMs += next.step.byMs
    if (next.step.moves === 'allClocks') monotonicMs += next.step.byMs
    steps.push({ ...next.step, endMs: clusterMs })
  }
  return steps
}

const secondsTogether = (steps): number =>
  steps.reduce((sum, { moves, byMs }) => (moves === 'allClocks' ? sum + byMs : sum), 0) / 1000

t.test('a step of all clocks ends at the next timer, and is no longer than a heartbeat', async t => {
  const steps = stepsOf(300, nowMs => ({
    monotonicDueMs: nowMs < 7 ? 7 : never,
    ...(nowMs < 150 && timerOf(150, minuteMs))
  }))
  t.strictSame(
    steps.map(({ endMs }) => endMs),
    [7, 107, 150, 250, 300]
  )
})

t.test('only the time of day moves once a cluster is healthy and idle', async t => {
  const fault = { isAnyActive: true, changedAtMs: 0 }
  for (const [description, byMs, stateAt, expected] of [
    ['a short advance', 6 * minuteMs, undefined, 360],
    ['an idle day', dayMs, undefined, 65],
    ['a fault', dayMs, () => ({ faults: fault }), 905],
    ['a healed fault', dayMs, () => ({ faults: { ...fault, isAnyActive: false } }), 65],
    ['a stuck request', hourMs, () => ({ requestSinceMs: 0 }), 3600],
    ['a write every half minute', hourMs, nowMs => ({ writes: Math.floor(nowMs / 30_000) }), 3600],
    ['one write', dayMs, nowMs => ({ writes: Number(nowMs > hourMs) }), 125],
    ['one restart', dayMs, nowMs => ({ incarnations: Number(nowMs > hourMs) }), 125],
    ['a retry that succeeds', dayMs, nowMs => ({ hasLongRetry: nowMs <= 200_000 }), 265],
    ['a retry that fails for ever', dayMs, () => ({ hasLongRetry: true }), 1066]
  ] as const)
    t.equal(Math.round(secondsTogether(stepsOf(byMs, stateAt))), expected, description)
})

t.test(
  'all clocks move for the short waits that follow a jump, but an endless poll does not stop the jumps',
  async t => {
    const steps = stepsOf(dayMs, (_, monotonicMs) => ({ briefSinceMs: monotonicMs }))
    const jumps = steps.filter(({ moves }) => moves === 'timeOfDay')
    t.ok(Math.abs(secondsTogether(steps) - 65 - 2 * jumps.length) <= 2)
  }
)

t.test('a jump ends at a long timer, and at every timer in an advance of up to an hour', async t => {
  const endsAt = (byMs: number, atMs: number, lengthMs: number): boolean =>
    stepsOf(byMs, nowMs => (nowMs < atMs ? timerOf(atMs, lengthMs) : {})).some(({ endMs }) => endMs === atMs)
  t.ok(endsAt(dayMs, 5 * hourMs + 123, hourMs))
  t.notOk(endsAt(dayMs, 5 * hourMs + 123, 10_000))
  t.ok(endsAt(hourMs, 30 * minuteMs + 123, 10_000))
})
