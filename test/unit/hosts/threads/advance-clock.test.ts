// Tests the calls that make up an advance, and its warnings.

import t from 'tap'
import { advanceClockInSteps, describeStalls } from '../../../../lib/hosts/threads/control/advance-clock.js'

const hourMs = 3_600_000

/** Returns the total time that was requested in each size of step. */
async function timeByStep(advanceMs: number, response: object): Promise<Record<number, number>> {
  const totals = {}
  await advanceClockInSteps(async ({ advanceMs: byMs, stepMs }) => {
    if (stepMs !== undefined) totals[stepMs] = (totals[stepMs] ?? 0) + byMs
    return response
  }, advanceMs)
  return totals
}

t.test('a long advance takes fine steps only while a fault takes effect', async t => {
  t.strictSame(await timeByStep(hourMs, { unsettledMs: 5_000 }), { 1000: hourMs })
  t.strictSame(await timeByStep(10 * hourMs, {}), { 360000: 10 * hourMs })
  t.strictSame(await timeByStep(10 * hourMs, { unsettledMs: 900_000 }), {
    1000: 900_000,
    360000: 10 * hourMs - 900_000
  })
})

t.test('the warning names the longest obstacle, unless little time was missed', async t => {
  const stall = (name: string, ms: number) => ({ reason: 'io', name, ms }) as const
  t.strictSame(describeStalls([stall('a', 1_000), stall('b', 1_000)]), [])
  const warnings = describeStalls([stall('a', 3_000), stall('b', 2_000), stall('b', 2_000)])
  t.equal(warnings.length, 1)
  t.match(warnings[0], /^timeouts and elections missed 7(\.0)?s of the advance, because b was waiting for a program/)
})
