// Tests how much of `--for` the runs without faults may take, and which steps they then leave out.

import t from 'tap'
import { learningBudgetMs, StepLimit } from '../../../lib/testing/explore/runner/learning-budget.js'

const idle = { role: 'user', requests: [], commands: [] }
const active = { ...idle, requests: [{ changed: true }] }

t.test('learning gets 40% of the time but at least a minute, unless plans are selected or listed', async t => {
  const rows: [options: object, ms: number][] = [
    [{ forMs: 300_000 }, 120_000],
    [{ forMs: 90_000 }, 60_000],
    [{}, Number.POSITIVE_INFINITY],
    [{ forMs: 300_000, plans: ['kill:*'] }, Number.POSITIVE_INFINITY],
    [{ forMs: 300_000, isListOnly: true }, Number.POSITIVE_INFINITY]
  ]
  for (const [options, ms] of rows) t.equal(learningBudgetMs(options), ms, JSON.stringify(options))
})

t.test('all runs leave out the same steps once the time is spent', async t => {
  let isSpent = false
  const limit = new StepLimit(() => isSpent)
  t.ok(limit.mayBegin('grow', [active]))
  isSpent = true
  t.strictSame(
    ['shrink', 'grow', 'delete'].map(name => limit.mayBegin(name, [active])),
    [false, true, false]
  )
  t.notOk(limit.mayBegin('shrink', [idle]))
  t.equal(limit.firstOmitted, 'shrink')
})

t.test('a run goes on until the operator has acted on a step, and finishes deleting', async t => {
  const limit = new StepLimit(() => true)
  t.ok(limit.mayBegin('create', [{ ...active, role: 'start' }, idle]))
  t.ok(limit.mayBegin('delete-rest', [active]))
  t.equal(limit.firstOmitted, undefined)
})
