import t from 'tap'
import { type Plan, timeLeftMs } from '../../lib/explore/analysis/index.js'

const steps = ['start', 'create', 'grow', 'delete']
const plan = (step: string, ms = 0) => ({ plan: { step } as Plan, ms, outcome: ms === 0 ? 'not-played' : 'passed' })
const left = (step: string, waitsMs: number[] = []) =>
  timeLeftMs({ steps, plans: [plan('create', 2_000), ...Array.from({ length: 21 }, () => plan(step))], waitsMs, jobs: 2 })

t.test('the estimated remaining time accounts for the remaining steps and waits', async t => {
  t.equal(left('create'), 20_000)
  t.equal(left('delete'), 40_000, 'later plans run more steps')
  t.equal(left('create', [10_000, -5_000]), 25_000, 'a wait occupies a job')
  t.equal(left('create', [65_000]), 65_000, 'a wait cannot be split across jobs')
})
