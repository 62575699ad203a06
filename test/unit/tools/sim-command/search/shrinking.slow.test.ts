// Tests that a bug planted in the store is found, and that its seed shrinks to a shorter run with fewer faults and
// clients.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { apiGuarantees, checkHistory, decodeHistory } from '../../../../../lib/tools/checkers/index.js'
import { writeFailureFiles } from '../../../../../lib/tools/sim-command/search/failure-files.js'
import { shrinkWorkloadFailure } from '../../../../../lib/tools/sim-command/search/shrink-runner.js'
import { isFailing, replayCommandOf, type SeedResponse } from '../../../../../lib/tools/sim-command/workloads/index.js'
import { testdir } from '../../../../support/testdir.js'
import { inlineRunner } from './inline-runner.js'

const module = new URL('./flawed-seed.js', import.meta.url).href
const workload = 'kv'
const seedFirst = 1
const seedsMax = 72
const forMs = 6_000
const runsMax = 40

/** The budget does not suffice for every seed, so this shrinks them in turn until one becomes small. */
async function shrinkFirst(failing: readonly SeedResponse[]) {
  for (const result of failing) {
    const original = { workload, seed: result.seed, options: { forMs } } as const
    const progress: number[] = []
    const minimized = await shrinkWorkloadFailure(
      inlineRunner,
      module,
      { case: original, result },
      runsMax,
      runs => void progress.push(runs)
    )
    const { strikes, operations } = minimized.finalResult
    if (strikes.length <= 3 && operations < result.operations / 2) return { result, minimized, progress }
  }
  throw new Error('no seed shrinks to three strikes and fewer than half of its operations')
}

t.test('stale reads from a restarted member are found, and the failing seed shrinks', async t => {
  const results: SeedResponse[] = []
  const tasks = Array.from({ length: seedsMax }, (_, at) => ({
    module,
    seed: seedFirst + at,
    order: { workload, options: { forMs } }
  }))
  t.strictSame(await inlineRunner.runAll<SeedResponse>(tasks, seedResult => void results.push(seedResult)), [])
  // Shrinking cannot remove the time before the failure, so begin with the run in which a member is killed earliest.
  const firstKillMs = ({ strikes }: SeedResponse) => strikes.find(({ kind }) => kind === 'kill')?.atMs ?? forMs
  const failing = results.filter(isFailing).sort((a, b) => firstKillMs(a) - firstKillMs(b))
  t.ok(
    failing.length > seedsMax / 4,
    `more than a quarter of the seeds find the bug (${failing.length} of ${seedsMax})`
  )
  const { result, minimized, progress } = await shrinkFirst(failing)
  const violated = result.violations[0]?.guarantee
  t.match(violated, /at least as new as every answer/)
  t.equal(minimized.finalResult.violations[0]?.guarantee, violated, 'the shrunk run violates the same guarantee')
  t.ok(
    minimized.runs <= runsMax + 2 && progress.at(-1) === minimized.runs,
    `shrinking stays within its budget and reports progress (${minimized.runs} runs)`
  )
  t.ok(minimized.finalResult.strikes.length >= 1, 'a strike remains, because the bug needs a restart')
  t.ok(minimized.finalResult.strikes.length < result.strikes.length)
  t.ok(minimized.finalResult.virtualMs <= result.virtualMs)
  t.ok((minimized.finalResult.history?.operations.length ?? 0) > 0, 'the result includes the client history')
  const { seed, options } = minimized.case
  const replay = await inlineRunner.run<SeedResponse>({ module, seed, order: { workload, options } })
  t.equal(replay.traceHash, minimized.finalResult.traceHash, 'the seed and options reproduce the shrunk run')
})

t.test(
  'a failing API history is saved as JSON Lines that violate the same guarantee, and as an HTML report',
  async t => {
    const flawed = new URL('./flawed-cluster-seed.js', import.meta.url).href
    const original = {
      workload: 'kubernetes',
      seed: 3,
      options: { faults: [], forMs: 8_000, plan: { calmMs: 2_000 } }
    } as const
    const result = await inlineRunner.run<SeedResponse>({
      module: flawed,
      seed: original.seed,
      order: { workload: original.workload, options: original.options }
    })
    t.equal(result.violations[0]?.guarantee, apiGuarantees.agreement, 'lists and watches disagree with the planted UID')
    t.equal(result.api, undefined, 'the history is returned only on request')
    const minimized = await shrinkWorkloadFailure(inlineRunner, flawed, { case: original, result }, 0, () => undefined)
    const files = writeFailureFiles(testdir(t), minimized.case, minimized.finalResult)
    t.strictSame(
      files.map(name => name.slice(name.lastIndexOf('.'))),
      ['.json', '.jsonl', '.html']
    )
    const [, lines, html] = files.map(name => readFileSync(name, 'utf8'))
    const history = decodeHistory(String(lines).split('\n'))
    if (typeof history === 'string') return t.fail(history)
    t.equal(history.kind, 'api')
    t.hasStrict(checkHistory(history).violations[0], { guarantee: apiGuarantees.agreement })
    t.equal(history.header.about, replayCommandOf(minimized.case))
    t.match(html, / marked/)
    t.notMatch(readFileSync(files[0] as string, 'utf8'), /"api"/)
  }
)
