// Runs the probes on upstream and on kabuki, and prints those that differ. `is-gate.ts` says when that fails.
//
// - `--only REGEXP` selects experiments by name, and `--jobs` says how many clusters run at a time.
// - `--recorded` uses upstream's recorded results instead of its programs.
// - `--sim` runs kabuki in the simulator, with `--seed`.
// - `--record` runs upstream instead of kabuki, until each experiment has three recorded runs. With `--replace` it
//   first discards the older runs, and with `--varying` it adds one run to the experiments whose runs disagree.
// - `--verbose` also prints the probes that match.

import { parseArgs } from 'node:util'
import { formatShare } from '../../support/shares.js'
import { ceilingRunsMin, judgeHeldOut, referencesOf } from './ceiling.js'
import { type Experiment, Probes } from './experiment.js'
import { experiments } from './experiments/index.js'
import { gateSeed, isGate } from './is-gate.js'
import { knownDifferences } from './known-differences.js'
import { SimulatedPlane } from './planes/simulator.js'
import { ThreadsPlane } from './planes/threads.js'
import { requireUpstream, runOnUpstream } from './record-upstream.js'
import {
  isVarying,
  matchesSomeRun,
  probesOf,
  type Recording,
  type Results,
  readRecording,
  writeRecording
} from './results.js'
import { type Runner, runAll } from './run-all.js'
import { runSimulated } from './run-simulated.js'

const options = {
  only: { type: 'string', default: '' },
  jobs: { type: 'string', default: '4' },
  seed: { type: 'string' },
  recorded: { type: 'boolean' },
  sim: { type: 'boolean' },
  record: { type: 'boolean' },
  replace: { type: 'boolean' },
  varying: { type: 'boolean' },
  verbose: { type: 'boolean' }
} as const

function addRun(recording: Recording, experiment: Experiment, results: Results): void {
  for (const [name] of probesOf(recording, experiment.name)) if (!(name in results)) delete recording.probes[name]
  for (const [name, result] of Object.entries(results))
    recording.probes[name] = [...(recording.probes[name] ?? []), result]
}

export async function compareFaults(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options })
  const jobs = Number(values.jobs)
  if (!(jobs >= 1)) throw new Error('--jobs takes a positive number')
  if (values.seed !== undefined && !values.sim) throw new Error('--seed needs --sim')
  if (values.replace && !values.record) throw new Error('--replace needs --record')
  const recording = readRecording()
  const selected = experiments
    .filter(({ name }) => new RegExp(values.only).test(name))
    .filter(({ name }) => !values.varying || probesOf(recording, name).some(([, runs]) => isVarying(runs)))
    .filter(experiment => !values.sim || SimulatedPlane.canRun(experiment))
  if (selected.length === 0) throw new Error('no experiment is selected')
  const onUpstream: Runner = ({ name }, onStarted) => runOnUpstream(name, onStarted)
  if (values.record) {
    const programs = requireUpstream()
    if (values.replace) for (const experiment of selected) addRun(recording, experiment, {})
    const missingCountOf = ({ name }: Experiment): number =>
      values.varying ? 1 : ceilingRunsMin - (probesOf(recording, name)[0]?.[1].length ?? 0)
    const missing = selected.flatMap(each => Array.from({ length: missingCountOf(each) }, () => each))
    return runAll(missing, jobs, onUpstream, (experiment, results) => {
      addRun(recording, experiment, results)
      writeRecording({ ...recording, programs })
    })
  }
  // A new run joins the recorded ones, because one run does not show every result of a probe that varies.
  if (!values.recorded) requireUpstream()
  const hasUpstreamRun =
    values.recorded || (await runAll(selected, jobs, onUpstream, (...run) => addRun(recording, ...run)))

  const counts = { matches: 0, known: 0, differs: 0 }
  const ceiling: boolean[] = []
  const onKabuki: Runner = (experiment, onStarted) =>
    values.sim
      ? runSimulated(experiment, Number(values.seed ?? gateSeed))
      : Probes.run(experiment, new ThreadsPlane(experiment), onStarted)
  const hasKabukiRun = await runAll(selected, jobs, onKabuki, (experiment, results) => {
    for (const name of new Set([
      ...probesOf(recording, experiment.name).map(([name]) => name),
      ...Object.keys(results)
    ])) {
      const recorded = recording.probes[name] ?? []
      const runs = referencesOf(recorded)
      ceiling.push(...judgeHeldOut(recorded, matchesSomeRun))
      const verdict = matchesSomeRun(results[name], runs)
        ? 'matches'
        : knownDifferences.includes(name)
          ? 'known'
          : 'differs'
      counts[verdict]++
      if (verdict === 'matches' && !values.verbose) continue
      console.log(`${verdict}: ${name}`)
      for (const run of new Set(runs.map(run => JSON.stringify(run)))) console.log(`  upstream  ${run}`)
      console.log(`  kabuki    ${JSON.stringify(results[name])}`)
    }
  })
  const total = counts.matches + counts.known + counts.differs
  console.log(`${counts.known} known differences, ${counts.differs} others`)
  console.log(formatShare(counts.matches, total, `probes ${values.sim ? 'in the simulator' : 'on threads'}`, ceiling))
  return hasUpstreamRun && hasKabukiRun && (counts.differs === 0 || !isGate(values))
}
