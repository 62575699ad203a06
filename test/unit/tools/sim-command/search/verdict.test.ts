// Tests how a search evaluates and reports its seeds, using made-up results.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { appendSearchRecord } from '../../../../../bin/commands/sim/append-results-to-markdown.js'
import { type FailureReport, formatSummary } from '../../../../../bin/commands/sim/summary.js'
import type { SeedTask } from '../../../../../lib/runtime/threads/seed-pool.js'
import { writeFailureFiles } from '../../../../../lib/tools/sim-command/search/failure-files.js'
import {
  hasSearchPassed,
  type SearchResult,
  type SeedBatch,
  type SeedRunner,
  searchWorkloads
} from '../../../../../lib/tools/sim-command/search/search.js'
import { type SeedResponse, workloads } from '../../../../../lib/tools/sim-command/workloads/index.js'

const { requiredEvents, faults } = workloads.kv
const counts = (names: readonly string[]): Record<string, number> => Object.fromEntries(names.map(name => [name, 1]))

const resultOf = (seed: number, overrides: Partial<SeedResponse> = {}): SeedResponse => ({
  seed,
  members: 3,
  violations: [],
  unknown: undefined,
  events: counts(requiredEvents),
  troubles: ['isolate'],
  inflicted: counts(faults),
  strikes: [],
  clients: 2,
  watchers: 1,
  operations: 100,
  acknowledged: 50,
  inDoubt: 1,
  revisionLast: 50,
  podsMax: 0,
  recoveredMs: 10,
  virtualMs: 3_600_000,
  envelopes: 1000,
  traceHash: `hash of ${seed}`,
  ...overrides
})

/** Returns a runner that gets each seed's result from the callback, and reports a throw as a crash. */
const fakeRunner = (runSeed: (seed: number, attempt: number) => SeedResponse): SeedRunner => ({
  async runAll<R>(tasks: Iterable<SeedTask>, onResult: (result: R, task: SeedTask) => void) {
    const attempts = new Map<number, number>()
    const failures: { task: SeedTask; error: string }[] = []
    for (const task of tasks) {
      const attempt = (attempts.get(task.seed) ?? 0) + 1
      attempts.set(task.seed, attempt)
      try {
        onResult(runSeed(task.seed, attempt) as R, task)
      } catch (error) {
        failures.push({ task, error: String(error) })
      }
    }
    return failures
  }
})

const batchOf = (count: number, overrides: Partial<SeedBatch> = {}): SeedBatch => ({
  workload: 'kv',
  seeds: Array.from({ length: count }, (_, at) => at + 1),
  twice: 0,
  options: {},
  ...overrides
})

const runSearch = (batch: SeedBatch, runSeed: (seed: number, attempt: number) => SeedResponse): Promise<SearchResult> =>
  searchWorkloads(
    fakeRunner(runSeed),
    () => 'nowhere',
    [batch],
    () => {}
  )

t.test('a seed search passes if all seeds cover the required events', async t => {
  const all = await runSearch(batchOf(200, { twice: 20 }), seed => resultOf(seed))
  t.ok(hasSearchPassed(all))
  t.equal(all.batches[0]?.results.length, 200, 'seeds that ran twice are counted once')
  t.equal(all.virtualMs, 220 * 3_600_000)
  t.match(formatSummary(all, []), /200 seeds, 9d4h of virtual time/)
  t.match(formatSummary(all, []), /No guarantee was violated in 200 seeds/)
})

t.test('a stopped search reports the seeds that it completed', async t => {
  let done = 0
  const batches = [batchOf(50)]
  const runner = fakeRunner(seed => resultOf(seed, { events: counts(requiredEvents) }))
  const outcome = await searchWorkloads(
    runner,
    () => 'nowhere',
    batches,
    report => {
      done = report.done
    },
    () => done >= 30
  )
  t.equal(outcome.batches[0]?.results.length, 30)
  t.match(formatSummary(outcome, []), /^30 seeds/)
})

t.test('a search of at least 20 seeds fails if fewer than a tenth of them reach a required event', async t => {
  const rows: [count: number, having: number, rare: string[]][] = [
    [19, 0, []],
    [20, 1, ['election']],
    [20, 2, []],
    [500, 49, ['election']],
    [500, 50, []]
  ]
  for (const [count, seedsWithEvent, rare] of rows) {
    const without = { ...counts(requiredEvents), election: 0 }
    const outcome = await runSearch(batchOf(count), seed =>
      resultOf(seed, seed <= seedsWithEvent ? {} : { events: without })
    )
    t.strictSame(outcome.batches[0]?.rare, rare, `${seedsWithEvent} of ${count}`)
    t.equal(hasSearchPassed(outcome), rare.length === 0)
    if (rare.length > 0)
      t.match(formatSummary(outcome, []), /too rare: election occurs in less than 10 % of seeds\n.*No verdict/s)
  }
  const none = await runSearch(batchOf(50, { options: { faults: [] } }), seed =>
    resultOf(seed, { events: {}, inflicted: {} })
  )
  t.ok(hasSearchPassed(none), 'no events are required if faults are disabled')
})

t.test('a search of at least 100 seeds fails if a fault kind is almost never injected', async t => {
  const without = { ...counts(faults), 'corrupt-disk': 0 }
  for (const [count, rare] of [
    [99, []],
    [100, ['corrupt-disk']]
  ] as const)
    t.strictSame(
      (await runSearch(batchOf(count), seed => resultOf(seed, { inflicted: without }))).batches[0]?.rare,
      rare
    )
})

t.test('the summary reports violations, undecided seeds, nondeterminism and crashes', async t => {
  const outcome = await runSearch(batchOf(4, { twice: 4 }), (seed, attempt) => {
    if (seed === 1)
      return resultOf(seed, {
        violations: [{ guarantee: 'all is well', excerpt: 'it was not' }],
        unknown: 'it gave up'
      })
    if (seed === 2) return resultOf(seed, { unknown: 'the search gave up' })
    if (seed === 3) return resultOf(seed, { traceHash: `run ${attempt}` })
    throw new Error('out of cheese')
  })
  t.notOk(hasSearchPassed(outcome))
  const text = formatSummary(outcome, [])
  t.match(text, /fails: kabuki sim --workload kv --seed 1\n {2}all is well\n {2}and 1 more/)
  t.match(text, /no verdict: kabuki sim --workload kv --seed 2\n {2}the search gave up/)
  t.match(text, /fails: kabuki sim --workload kv --seed 3\n {2}the same seed gives the same run/)
  t.match(text, /crashed: kabuki sim --workload kv --seed 4\n {4}Error: out of cheese/)
  t.match(text, /Failed: 2 of 4 seeds violated a guarantee/, 'undecided and crashed seeds do not count as violations')
})

t.test('the summary of a run without a successful write says what to change, within 80 columns', async t => {
  const text = formatSummary(await runSearch(batchOf(1), seed => resultOf(seed, { acknowledged: 0 })), [])
  t.match(text, /because no write succeeded\n.*longer --for/)
  t.notMatch(text, /.{81}/)
})

t.test('a failing seed is written to files, and each search is appended to the record file', async t => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kabuki-'))
  t.teardown(() => rmSync(directory, { recursive: true }))
  const strike = { number: 3, atMs: 2500, kind: 'cut', fault: { action: 'cut', targets: ['m0'], forMs: 40 } }
  const failing = resultOf(7, { violations: [{ guarantee: 'all is well', excerpt: 'it was not' }], strikes: [strike] })
  const outcome = await runSearch(batchOf(1, { seeds: [7] }), () => failing)
  const small = { workload: 'kv', seed: 7, options: { forMs: 1000, strikes: [3] } } as const
  const result = { ...failing, history: { operations: [], watches: [] } }
  const files = writeFailureFiles(path.join(directory, 'new'), small, result)
  const leases = writeFailureFiles(path.join(directory, 'leases'), small, {
    ...failing,
    leases: { operations: [], clocks: { rateMax: 1.2, jumps: [] } }
  })
  t.match(readFileSync(leases[1] as string, 'utf8'), /"kind":"lease".*"clockFasterPpm":200000/)
  for (const written of [files, leases]) t.equal(written.length, 3)
  for (const file of [...files, ...leases])
    t.match(readFileSync(file, 'utf8'), /kabuki sim --workload kv --seed 7 --for 1s --strikes 3/)
  const trial = { fails: true, strikes: [3], clients: 2, watchers: 1, operations: 100 }
  const report: FailureReport = {
    original: { workload: 'kv', seed: 7, options: {} },
    shrunk: { case: small, trial, finalResult: result, runs: 12, isDone: true },
    files
  }
  const text = formatSummary(outcome, [report])
  t.match(
    text,
    /shrunk in 12 runs to 1 fault, 2 clients, 1 watcher, 100 operations and 1h:\n {2}kabuki sim --workload kv --seed 7 --for 1s/
  )
  t.match(
    text,
    /violated: all is well\n {4}it was not\nfaults \(numbered for --strikes\):\n {4}3: at 2500 ms: cut m0 --for 40ms/
  )
  for (const file of files) t.match(text, `see ${file}`)
  const recordPath = path.join(directory, 'record.md')
  for (let attempt = 0; attempt < 2; attempt++)
    appendSearchRecord(recordPath, outcome, [report], Date.UTC(2026, 0, 2, 3, 4))
  const sections = readFileSync(recordPath, 'utf8').split('\n## ')
  t.equal(sections.length, 3, 'the record has a heading and one section per search')
  t.match(sections[2], /^2026-01-02 03:04 UTC, .*\n\n1 seeds, 1\.0 virtual hours/)
  t.match(sections[2], /Found:\n- `kabuki sim --workload kv --seed 7 --for 1s --strikes 3`: all is well/)
  t.match(sections[2], /election +100 % +1/)
})
