// Runs generated Services under load in the simulator, and prints how each compares with upstream's recording.
//
// - `--only 3,5` selects cases, and also prints their time lines. `--only calibration` prints the recorded calibration.
// - `--sealed` selects the sealed third, which nothing else shows. `--seed` is the simulator's.
// - `--record` runs the calibration and all cases on upstream anew, `--jobs` at a time, and does not run kabuki.

import { parseArgs } from 'node:util'
import { SeedPool } from '../../../lib/runtime/threads/seed-pool.js'
import { formatShare } from '../../support/shares.js'
import { gateSeed } from '../faults/is-gate.js'
import { formatCalibration } from './calibration.js'
import { describeCase, type LoadCase, loadCases, sealedNames } from './cases.js'
import { recordUpstream } from './record-upstream.js'
import { calibrationName, readRecording, readTimeline } from './recordings.js'
import { formatTimelines, type Outcome, outcomeOf, type Sample } from './timeline.js'
import { findDifferences } from './verdicts.js'

const options = {
  only: { type: 'string' },
  sealed: { type: 'boolean', default: false },
  seed: { type: 'string', default: String(gateSeed) },
  record: { type: 'boolean', default: false },
  jobs: { type: 'string', default: '6' }
} as const

export async function compareLoad(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options })
  const only = values.only?.split(',')
  if (only?.some(name => name !== calibrationName && !loadCases.some(each => each.name === name)))
    throw new Error(`--only takes numbers from 1 to ${loadCases.length}, or ${calibrationName}`)
  const named = loadCases.filter(({ name }) => only?.includes(name) ?? true)
  if (values.record) return recordUpstream(named, only?.includes(calibrationName) ?? true, Number(values.jobs))
  const selected = named.filter(({ name }) => sealedNames.includes(name) === values.sealed)
  if (only !== undefined && selected.length < named.length)
    throw new Error(`the cases ${sealedNames.join(', ')} run only with --sealed, and the others only without it`)
  if (only?.includes(calibrationName)) console.log(formatCalibration(readRecording(calibrationName)))
  return selected.length === 0 || compare(selected, Number(values.seed), only !== undefined)
}

const formatOutcome = ({ failedPercent, peakReplicas, restarts }: Outcome): string =>
  `${failedPercent.toFixed(1)}% failed, at most ${peakReplicas} replicas, ${restarts} restarts`

async function compare(cases: readonly LoadCase[], seed: number, showsTimelines: boolean): Promise<boolean> {
  const module = new URL('./run-simulated.js', import.meta.url).href
  const pool = new SeedPool()
  const timelines = new Map<unknown, Sample[]>()
  const tasks = cases.map(({ name }) => ({ module, seed, order: name }))
  const failures = await pool.runAll<Sample[]>(tasks, (timeline, { order }) => void timelines.set(order, timeline))
  await pool.close()
  let matchCount = 0
  for (const loadCase of cases.filter(({ name }) => timelines.has(name))) {
    const [kabuki, upstream] = [timelines.get(loadCase.name), readTimeline(loadCase)]
    const differences = findDifferences(outcomeOf(kabuki), outcomeOf(upstream))
    if (differences.length === 0) matchCount++
    const verdict = differences.length === 0 ? 'matches' : `differs in ${differences.join(' and ')}`
    console.log(`case ${loadCase.name} ${verdict}: ${describeCase(loadCase)}`)
    console.log(`  upstream: ${formatOutcome(outcomeOf(upstream))}\n  kabuki:   ${formatOutcome(outcomeOf(kabuki))}`)
    if (showsTimelines) console.log(formatTimelines({ upstream, kabuki }))
  }
  for (const { task, error } of failures) console.log(`failed: case ${task.order}\n  ${error}`)
  console.log(formatShare(matchCount, cases.length, 'Services under load'))
  return failures.length === 0
}
