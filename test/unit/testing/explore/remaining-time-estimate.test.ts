import t from 'tap'
import { estimateTimeLeftMs, type Plan } from '../../../../lib/testing/explore/analysis/index.js'

const steps = ['start', 'create', 'grow', 'delete']
const plan = (step: string, ms = 0) => ({ plan: { step } as Plan, ms, outcome: ms === 0 ? 'not-played' : 'passed' })
const remainingMs = (step: string, waitsMs: number[] = []) =>
  estimateTimeLeftMs({
    steps,
    plans: [plan('create', 2_000), ...Array.from({ length: 21 }, () => plan(step))],
    waitsMs,
    jobs: 2
  })

t.test('the estimated remaining time accounts for the remaining steps and waits', async t => {
  t.equal(remainingMs('create'), 20_000)
  t.equal(remainingMs('delete'), 40_000, 'later plans run more steps')
  t.equal(remainingMs('create', [10_000, -5_000]), 25_000, 'a wait occupies a job')
  t.equal(remainingMs('create', [65_000]), 65_000, 'a wait cannot be split across jobs')
})
