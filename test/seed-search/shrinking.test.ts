// Tests that a bug planted in the store is found, and that its seed shrinks to a shorter run with fewer faults and clients.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { apiGuarantees, checkHistory, decodeHistory } from '../../lib/checkers/index.js'
import { writeFailure } from '../../lib/seed-search/failure-files.js'
import { shrunk } from '../../lib/seed-search/shrinking.js'
import { commandOf, isFailing, type SeedAnswer } from '../../lib/workloads/index.js'
import { here } from './here.js'

const module = new URL('./flawed-seed.js', import.meta.url).href
const workload = 'kv'
const seedFirst = 1 // The first failing seed must fail early in its run, because shrinking cannot remove the time before the failure.
const seedsMax = 8
const forMs = 6_000
const runsMax = 40 // Further runs would only remove operations one at a time.

t.test('stale reads from a restarted member are found, and the failing seed shrinks', { timeout: 600_000 }, async t => {
  const answers: SeedAnswer[] = []
  const tasks = Array.from({ length: seedsMax }, (_, at) => ({ module, seed: seedFirst + at, order: { workload, options: { forMs } } }))
  t.strictSame(await here.runAll<SeedAnswer>(tasks, answer => void answers.push(answer)), [])
  const failing = answers.filter(isFailing).sort((a, b) => a.seed - b.seed)
  t.ok(failing.length > seedsMax / 4, `more than a quarter of the seeds find the bug (${failing.length} of ${seedsMax})`)
  const [result] = failing
  if (result === undefined) return
  const broken = result.violations[0]?.guarantee
  t.match(broken, /at least as new as every answer/)
  const whole = { workload, seed: result.seed, options: { forMs } } as const
  const told: number[] = []
  const small = await shrunk(here, module, { case: whole, result }, runsMax, runs => void told.push(runs))
  t.equal(small.answer.violations[0]?.guarantee, broken, 'the shrunk run violates the same guarantee')
  t.ok(
    small.runs <= runsMax + 2 && told.at(-1) === small.runs,
    `shrinking stays within its budget and reports progress (${small.runs} runs)`
  )
  t.ok(
    small.answer.strikes.length >= 1 && small.answer.strikes.length <= 3,
    `1 to 3 strikes remain, because the bug needs a restart (got ${small.answer.strikes.length})`
  )
  t.ok(small.answer.strikes.length < result.strikes.length)
  t.ok(
    small.answer.operations < result.operations / 2,
    `fewer than half of the operations remain (${small.answer.operations} of ${result.operations})`
  )
  t.ok(small.answer.virtualMs <= result.virtualMs)
  t.ok((small.answer.history?.operations.length ?? 0) > 0, 'the result includes the client history')
  const { seed, options } = small.case
  const again = await here.run<SeedAnswer>({ module, seed, order: { workload, options } })
  t.equal(again.traceHash, small.answer.traceHash, 'the seed and options reproduce the shrunk run')
})

t.test('a failing API history is saved as JSON Lines that violate the same guarantee, and as an HTML report', async t => {
  const flawed = new URL('./flawed-cluster-seed.js', import.meta.url).href
  const whole = { workload: 'kubernetes', seed: 3, options: { faults: [], forMs: 8_000, plan: { calmMs: 2_000 } } } as const
  const result = await here.run<SeedAnswer>({
    module: flawed,
    seed: whole.seed,
    order: { workload: whole.workload, options: whole.options }
  })
  t.equal(result.violations[0]?.guarantee, apiGuarantees.agreement, 'lists and watches disagree with the planted UID')
  t.equal(result.api, undefined, 'the history is returned only on request')
  const small = await shrunk(here, flawed, { case: whole, result }, 0, () => undefined)
  const files = writeFailure(t.testdir(), small.case, small.answer)
  t.strictSame(
    files.map(name => name.slice(name.lastIndexOf('.'))),
    ['.json', '.jsonl', '.html']
  )
  const [, lines, page] = files.map(name => readFileSync(name, 'utf8'))
  const history = decodeHistory(String(lines).split('\n'))
  if (typeof history === 'string') return t.fail(history)
  t.equal(history.kind, 'api')
  t.hasStrict(checkHistory(history).violations[0], { guarantee: apiGuarantees.agreement })
  t.equal(history.header.about, commandOf(small.case))
  t.match(page, / marked/)
  t.notMatch(readFileSync(files[0] as string, 'utf8'), /"api"/)
})
