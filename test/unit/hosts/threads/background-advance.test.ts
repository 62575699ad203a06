// Tests the advance of the clock that the dashboard starts, with a stand-in for the cluster.

import { setImmediate as nextTurn } from 'node:timers/promises'
import t from 'tap'
import { BackgroundAdvance } from '../../../../lib/hosts/threads/control/background-advance.js'

async function finalProgress(advance) {
  while (!advance.progress.isOver) await nextTurn()
  return advance.progress
}

/** Each call lets a minute pass. */
async function moveClock({ advanceMs, plan = { remainingMs: advanceMs } }) {
  const remainingMs = Math.max(0, plan.remainingMs - 60_000)
  return { plan: { remainingMs }, remainingMs, skippedMs: 60_000 }
}

t.test('an advance reports its progress, and a second one is rejected while it runs', async t => {
  const advance = new BackgroundAdvance(moveClock)
  advance.start(360_000)
  t.throws(() => advance.start(1000), /already being advanced/)
  t.strictSame(await finalProgress(advance), { advanceMs: 360_000, doneMs: 360_000, isOver: true })
})

t.test('a stopped advance ends early, and the next one runs in full', async t => {
  const advance = new BackgroundAdvance(moveClock)
  advance.start(3_600_000)
  advance.stop()
  t.ok((await finalProgress(advance)).doneMs < 3_600_000)
  advance.start(3_600_000)
  t.equal((await finalProgress(advance)).doneMs, 3_600_000)
})

t.test('an invalid duration is rejected, and a failure ends the advance', async t => {
  const advance = new BackgroundAdvance(() => Promise.reject(new Error('the cluster is being stopped')))
  for (const advanceMs of [undefined, '6m', 0, -1, 1e12]) t.throws(() => advance.start(advanceMs), /must be a number/)
  advance.start(1000)
  t.hasStrict(await finalProgress(advance), { doneMs: 0, error: 'the cluster is being stopped' })
})
