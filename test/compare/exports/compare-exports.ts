// Plays the faults of generated clusters from their exports, and prints what differs from upstream's recordings.
//
// - `--only 3,5` selects clusters, `--sealed` selects the sealed third, and `--seed` is the simulator's.
// - `--record` builds the clusters on upstream anew, `--jobs` at a time, and does not run kabuki.

import { parseArgs } from 'node:util'
import { hasKwok } from '../../../bench/kwok-cluster.js'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { formatShare } from '../../support/shares.js'
import { gateSeed } from '../faults/is-gate.js'
import { runAll } from '../faults/run-all.js'
import type { Outcome } from './pod-observer.js'
import { recordCluster } from './record-upstream.js'
import { clusterNumbers, readRecording, sealedNumbers, writeRecording } from './recordings.js'
import { judgeOutcome, lastChange, type Verdict } from './verdicts.js'

const options = {
  only: { type: 'string' },
  sealed: { type: 'boolean', default: false },
  seed: { type: 'string', default: String(gateSeed) },
  record: { type: 'boolean' },
  jobs: { type: 'string', default: '10' }
} as const

export function compareExports(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options })
  const only = values.only?.split(',').map(Number)
  const isSelected = (number: number): boolean =>
    only?.includes(number) ?? (values.record || sealedNumbers.includes(number) === values.sealed)
  const selected = clusterNumbers.filter(isSelected)
  if (selected.length === 0) throw new Error(`--only takes numbers from 1 to ${clusterNumbers.length}`)
  return values.record ? record(selected, Number(values.jobs)) : compare(selected, Number(values.seed))
}

function record(numbers: readonly number[], jobs: number): Promise<boolean> {
  if (!(jobs >= 1)) throw new Error('--jobs takes a positive number')
  if (!hasKwok()) throw new Error("--record needs kwok and upstream's control plane on the PATH")
  // Each control plane has an exit handler.
  process.setMaxListeners(0)
  const clusters = numbers.map(number => ({ name: `cluster ${number}`, number }))
  const run = ({ number }, onStarted) => recordCluster(number, onStarted)
  return runAll(clusters, jobs, run, ({ name, number }, recording) => {
    writeRecording(number, recording)
    console.log(`ran on upstream: ${name}`)
  })
}

async function compare(numbers: readonly number[], seed: number): Promise<boolean> {
  const module = new URL('./run-simulated.js', import.meta.url).href
  const pool = new SeedPool()
  const verdicts: Verdict[] = []
  const tasks = numbers.map(order => ({ module, seed, order }))
  const failures = await pool.runAll<Outcome>(tasks, (outcome, { order }) => {
    const { fault, runs } = readRecording(order as number)
    const own = judgeOutcome(outcome, runs)
    verdicts.push(...own)
    console.log(`cluster ${order}: ${fault.action} ${fault.nodes.join(', ')}`)
    for (const { subject, result, text } of own)
      if (result !== 'matches' || subject === lastChange) console.log(`  ${subject} ${result}: ${text}`)
  })
  await pool.close()
  for (const { task, error } of failures) console.log(`failed: cluster ${task.order}\n  ${error}`)
  printShare(verdicts, 'counts of workloads that changed', ({ subject }) => subject !== lastChange)
  printShare(verdicts, 'counts that changed for good', ({ isLasting }) => isLasting === true)
  printShare(verdicts, 'times of the last change', ({ subject }) => subject === lastChange)
  return failures.length === 0
}

function printShare(all: readonly Verdict[], subject: string, isIncluded: (verdict: Verdict) => boolean): void {
  const { matches = [], differs = [], varies = [] } = Object.groupBy(all.filter(isIncluded), ({ result }) => result)
  console.log(formatShare(matches.length, matches.length + differs.length, subject))
  if (varies.length > 0) console.log(`  Upstream's runs disagree on ${varies.length} more.`)
}
