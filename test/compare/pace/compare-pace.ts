// Times ordinary operations on kabuki, and prints them beside upstream's recorded times. `../faults/is-gate.ts` says
// when a difference fails.
//
// - `--only REGEXP` selects batches by name, and `--jobs` says how many clusters run at a time.
// - `--sim` runs kabuki in the simulator, with `--seed`.
// - `--record` runs upstream instead of kabuki, until each batch has three recorded runs.

import { parseArgs } from 'node:util'
import { formatShare } from '../../support/shares.js'
import { ceilingRunsMin, judgeHeldOut, referencesOf } from '../faults/ceiling.js'
import { Probes } from '../faults/experiment.js'
import { gateSeed, isGate } from '../faults/is-gate.js'
import { SimulatedPlane } from '../faults/planes/simulator.js'
import { ThreadsPlane } from '../faults/planes/threads.js'
import { upstreamPrograms } from '../faults/planes/upstream-commands.js'
import { requireUpstream, runOnUpstream } from '../faults/record-upstream.js'
import { type Runner, runAll } from '../faults/run-all.js'
import { knownDifferences } from './known-differences.js'
import { batches } from './operations.js'
import { isClose, readTimes, writeTimes } from './recording.js'

const options = {
  only: { type: 'string', default: '' },
  jobs: { type: 'string', default: '1' },
  seed: { type: 'string', default: String(gateSeed) },
  sim: { type: 'boolean' },
  record: { type: 'boolean' }
} as const

const secondsOf = results => Object.entries(results).map(([name, { seconds }]) => [name, seconds ?? Number.NaN])

function record(selected, jobs: number): Promise<boolean> {
  const programs = requireUpstream(upstreamPrograms.filter(name => name !== 'etcdutl'))
  const onUpstream: Runner = ({ name }, onStarted) => runOnUpstream(name, onStarted)
  const { seconds } = readTimes()
  const runCountOf = batch =>
    Object.entries(seconds).find(([name]) => name.startsWith(`${batch.name}: `))?.[1].length ?? 0
  const missing = selected.flatMap(batch => Array.from({ length: ceilingRunsMin - runCountOf(batch) }, () => batch))
  return runAll(missing, jobs, onUpstream, (_, results) => {
    for (const [name, time] of secondsOf(results)) seconds[name] = [...(seconds[name] ?? []), time]
    writeTimes({ programs, seconds })
  })
}

export async function comparePace(args: string[]): Promise<boolean> {
  const { values } = parseArgs({ args, options })
  const jobs = Number(values.jobs)
  if (!(jobs >= 1)) throw new Error('--jobs takes a positive number')
  const selected = batches.filter(({ name }) => new RegExp(values.only).test(name))
  if (selected.length === 0) throw new Error('no batch is selected')
  if (values.record) return record(selected, jobs)
  const upstream = readTimes().seconds
  const differing: string[] = []
  const ceiling: boolean[] = []
  let total = 0
  const planeFor = batch => (values.sim ? new SimulatedPlane(batch, Number(values.seed)) : new ThreadsPlane(batch))
  const onKabuki: Runner = (batch, onStarted) => Probes.run(batch, planeFor(batch), onStarted)
  console.log('The last time of each line is kabuki’s, and the others are upstream’s.')
  const hasRun = await runAll(selected, jobs, onKabuki, (_, results) => {
    for (const [name, seconds] of secondsOf(results)) {
      const isMatch = isClose(seconds, referencesOf(upstream[name]))
      ceiling.push(...judgeHeldOut(upstream[name], isClose))
      total++
      if (!isMatch) differing.push(name)
      const times = [...referencesOf(upstream[name]), seconds].map(time => `${time?.toFixed(1)} s`.padStart(8))
      console.log(`${times.join(' ')}  ${isMatch ? ' ' : '✗'} ${name}`)
    }
  })
  const unknown = isGate(values) ? differing.filter(name => !knownDifferences.includes(name)) : []
  for (const name of unknown) console.log(`differs, and is not in known-differences.ts: ${name}`)
  const subject = `times of operations ${values.sim ? 'in the simulator' : 'on threads'}`
  console.log(formatShare(total - differing.length, total, subject, ceiling))
  return hasRun && unknown.length === 0
}
