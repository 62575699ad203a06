// Tests how far each clock moves in the steps of an advance.

import t from 'tap'
import { type PendingWaits, type Step, StepSizer } from '../../../../lib/runtime/threads/clocks/step-size.js'

const never = Number.POSITIVE_INFINITY
const calm: PendingWaits = { exactInMs: never, briefInMs: never, waitInMs: never, timerInMs: never, isDisturbed: false }
const minuteMs = 60_000
const dayMs = 86_400_000

function stepsOf(
  byMs: number,
  stepMs: number,
  waitsAt: (doneMs: number) => Partial<PendingWaits> = () => ({})
): Step[] {
  const sizer = new StepSizer(stepMs, 0)
  const steps: Step[] = []
  for (let doneMs = 0; doneMs < byMs; doneMs += steps.at(-1).clusterMs)
    steps.push(sizer.next(byMs - doneMs, { ...calm, ...waitsAt(doneMs) }))
  return steps
}

const totalOf = (steps: Step[], clock: keyof Step): number => steps.reduce((sum, step) => sum + step[clock], 0)

t.test('a step ends where the first wait that it must not pass does', async t => {
  const cases: [string, number, Partial<PendingWaits>, Step][] = [
    ['a calm cluster', 1_000, {}, { clusterMs: 1_000, monotonicMs: 1_000 }],
    ['a slow link', 1_000, { exactInMs: 2, briefInMs: 40 }, { clusterMs: 2, monotonicMs: 2 }],
    ['a retry', 1_000, { briefInMs: 40 }, { clusterMs: 40, monotonicMs: 40 }],
    ['a timer', 1_000, { timerInMs: 700 }, { clusterMs: 700, monotonicMs: 700 }],
    ['a near timer', 1_000, { timerInMs: 3 }, { clusterMs: 250, monotonicMs: 250 }],
    ['a timer in a long step', minuteMs, { timerInMs: 700 }, { clusterMs: minuteMs, monotonicMs: minuteMs }],
    ['an overdue delivery', 1_000, { exactInMs: -1 }, { clusterMs: 0, monotonicMs: 0 }],
    ['a retry in a long step', minuteMs, { briefInMs: 40 }, { clusterMs: minuteMs, monotonicMs: 40 }],
    ['a renewal', 1_000, { waitInMs: 300 }, { clusterMs: 1_000, monotonicMs: 1_000 }],
    ['a timeout', 1_000, { waitInMs: 300, isDisturbed: true }, { clusterMs: 300, monotonicMs: 300 }],
    [
      'a request in a long step',
      minuteMs,
      { waitInMs: 300, isDisturbed: true },
      { clusterMs: minuteMs, monotonicMs: 1_000 }
    ]
  ]
  for (const [title, stepMs, waits, step] of cases)
    t.strictSame(new StepSizer(stepMs, 0).next(dayMs, { ...calm, ...waits }), step, title)
})

t.test('retries that never end take about four steps a second', async t => {
  const steps = stepsOf(minuteMs, 1_000, () => ({ briefInMs: 1 }))
  t.ok(steps.length > 240 && steps.length < 270, `${steps.length} steps`)
  t.equal(totalOf(steps, 'monotonicMs'), totalOf(steps, 'clusterMs'))
})

t.test('steps grow to a second while requests stay stuck', async t => {
  const steps = stepsOf(7 * minuteMs, 1_000, () => ({ waitInMs: 1, isDisturbed: true }))
  t.equal(steps[0].monotonicMs, 25)
  t.equal(steps.at(-2).monotonicMs, 1_000)
  t.ok(steps.length < 800, `${steps.length} steps`)
})

t.test('in a calm cluster the monotonic clock moves rarely, and catches up at the end', async t => {
  const steps = stepsOf(6 * minuteMs, 1_000)
  t.equal(totalOf(steps.slice(0, 20), 'monotonicMs'), 20_000, 'it follows every step at first')
  t.ok(steps.filter(({ monotonicMs }) => monotonicMs > 0).length < 40)
  t.ok(steps.every(({ monotonicMs }) => monotonicMs <= minuteMs))
  t.equal(totalOf(steps, 'monotonicMs'), 6 * minuteMs)
  t.equal(totalOf(stepsOf(dayMs, dayMs / 100), 'monotonicMs'), dayMs)
})

t.test('a request that gets stuck in a calm cluster has its whole timeout', async t => {
  const steps = stepsOf(200_000, 1_000, doneMs => ({ isDisturbed: doneMs >= 140_000 && doneMs < 150_000 }))
  t.ok(totalOf(steps.slice(0, 140), 'monotonicMs') < 140_000, 'the monotonic clock lagged')
  t.strictSame([...new Set(steps.slice(140, 170).map(({ monotonicMs }) => monotonicMs))], [1_000])
})
