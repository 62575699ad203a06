// Tests that advancing the clock on threads is the same as waiting. Each pair of a fault and a target runs three times:
// two runs wait, and judge the one that advances. docs/contributing/testing.md lists the variables.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'
import { compare } from './advance-equals-waiting/compare.js'
import { faultKinds, noFault, type Pair, pairs } from './advance-equals-waiting/pairs.js'
import {
  clusterCountMax,
  describeRun,
  type Mode,
  type Prepared,
  prepare,
  run,
  type TimedResult
} from './advance-equals-waiting/run.js'
import { sealed } from './advance-equals-waiting/sealed.js'
import { createPool } from './pool.js'

const { ONLY = '', SEALED, CACHE, CLUSTERS = '12', JUDGED = 'advance', VERBOSE } = process.env
const skip = skipUnlessLong
/** Starting a cluster takes seconds of CPU time, which the running clusters must not feel. */
const startCountMax = 2
const startAttemptsMax = 2
const timeoutMs = 3_500_000

t.setTimeout(timeoutMs)

const withCluster = createPool(Math.min(Number(CLUSTERS), clusterCountMax))
const withStart = createPool(startCountMax)

/** Only the preparation is repeated, and never a run. */
async function prepareWithRetries(slot: number): Promise<Prepared> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await prepare(slot)
    } catch (error) {
      if (attempt === startAttemptsMax) throw error
      t.comment(`starting another cluster, because ${(error as Error).message}`)
    }
  }
}

const runOnce = (pair: Pair, mode: Mode): Promise<TimedResult> =>
  withCluster(async slot => {
    const prepared = await withStart(() => prepareWithRetries(slot))
    return run(prepared, pair, mode).finally(() => prepared.cluster.stop())
  })

async function waitedRun(pair: Pair, number: number): Promise<TimedResult> {
  if (CACHE === undefined) return runOnce(pair, 'wait')
  const hash = createHash('sha256').update(describeRun(pair)).digest('hex').slice(0, 8)
  const file = join(CACHE, `${pair.name.replace(/\W+/g, '-')}-${hash}-${number}.json`)
  if (existsSync(file)) return JSON.parse(readFileSync(file, 'utf8'))
  const result = await runOnce(pair, 'wait')
  mkdirSync(CACHE, { recursive: true })
  writeFileSync(file, JSON.stringify(result, undefined, 2))
  return result
}

/** Returns the differences, and the lines that describe the pair. */
async function judge(pair: Pair): Promise<{ summary: string; differences: string[]; notes: string[] }> {
  const runs = [
    waitedRun(pair, 1),
    waitedRun(pair, 2),
    JUDGED === 'wait' ? waitedRun(pair, 3) : runOnce(pair, 'advance')
  ]
  await Promise.allSettled(runs)
  const [first, second, judged] = await Promise.all(runs)
  const { judgedCount, differences, varies } = compare(first, second, judged)
  const unprovoked = pair === noFault ? judged.changes.map(({ what }) => `without a fault: ${what}`) : []
  const timeline = judged.changes.map(({ what, atMs, causes }) => `${atMs} ms: ${what} [${causes.join('; ')}]`)
  return {
    summary: `${judgedCount} changes compared, ${varies.length} details vary, ${judged.realMs} ms of real time`,
    differences: [...differences, ...unprovoked],
    notes: [...varies.map(text => `varies: ${text}`), ...(VERBOSE === undefined ? [] : timeline)]
  }
}

function isSelected({ name }: Pair): boolean {
  if (SEALED !== undefined && sealed.includes(name) !== (SEALED === 'only')) return false
  return new RegExp(ONLY).test(name)
}

t.test('every kind of fault has a pair, and every sealed pair exists', { skip }, async t => {
  const names = pairs.map(({ name }) => name)
  const unpaired = faultKinds.filter(kind => !names.some(name => name.startsWith(`${kind.name} `)))
  t.strictSame(unpaired, [])
  t.strictSame(
    sealed.filter(name => !names.includes(name)),
    []
  )
})

t.test('advancing the clock has the same result as waiting', { skip, timeout: timeoutMs }, async t => {
  if (![undefined, 'skip', 'only'].includes(SEALED)) throw new Error('SEALED must be "skip" or "only"')
  if (!(Number(CLUSTERS) >= 1)) throw new Error('CLUSTERS must be a positive number')
  const selected = pairs.filter(isSelected)
  const failed: string[] = []
  async function report(pair: Pair): Promise<void> {
    const { summary, differences, notes } = await judge(pair).catch((error: Error) => ({
      summary: 'a run failed',
      differences: [error.message],
      notes: []
    }))
    const isSame = differences.length === 0
    t.ok(isSame, `${pair.name}: ${summary}`, { diagnostic: false })
    if (!isSame) failed.push(pair.name)
    for (const line of [...differences, ...notes]) t.comment(`  ${line}`)
  }
  await Promise.all(selected.map(report))
  t.ok(selected.length > 0, 'at least one pair is selected')
  t.comment(`${selected.length - failed.length} of ${selected.length} pairs pass`)
  if (failed.length > 0) t.comment(`failed: ${failed.join(', ')}`)
})
