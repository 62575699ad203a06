// Times ordinary operations on kabuki, and prints them beside upstream's recorded times.
//
// - `--only REGEXP` selects batches by name, and `--jobs` says how many clusters run at a time.
// - `--sim` runs kabuki in the simulator, with `--seed`.
// - `--record` replaces upstream's times, and does not run kabuki.

import { parseArgs } from 'node:util'
import { Probes } from '../faults/experiment.js'
import { SimulatedPlane } from '../faults/planes/simulator.js'
import { ThreadsPlane } from '../faults/planes/threads.js'
import { upstreamPrograms } from '../faults/planes/upstream-commands.js'
import { requireUpstream, runOnUpstream } from '../faults/record-upstream.js'
import { type Runner, runAll } from '../faults/run-all.js'
import { batches } from './operations.js'
import { closeShareMin, isClose, readTimes, writeTimes } from './recording.js'

const options = {
  only: { type: 'string', default: '' },
  jobs: { type: 'string', default: '1' },
  seed: { type: 'string', default: '1' },
  sim: { type: 'boolean' },
  record: { type: 'boolean' }
} as const

const secondsOf = results => Object.entries(results).map(([name, { seconds }]) => [name, seconds ?? Number.NaN])

function record(selected, jobs: number): Promise<boolean> {
  const programs = requireUpstream(upstreamPrograms.filter(name => name !== 'etcdutl'))
  const onUpstream: Runner = ({ name }, onStarted) => runOnUpstream(name, onStarted)
  return runAll(selected, jobs, onUpstream, ({ name }, results) => {
    writeTimes({ programs, seconds: { ...readTimes().seconds, ...Object.fromEntries(secondsOf(results)) } })
    console.log(`ran on upstream: ${name}`)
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
  const verdicts: boolean[] = []
  const planeFor = batch => (values.sim ? new SimulatedPlane(batch, Number(values.seed)) : new ThreadsPlane(batch))
  const onKabuki: Runner = (batch, onStarted) => Probes.run(batch, planeFor(batch), onStarted)
  console.log('upstream   kabuki')
  const hasRun = await runAll(selected, jobs, onKabuki, (_, results) => {
    for (const [name, seconds] of secondsOf(results)) {
      verdicts.push(isClose(seconds, upstream[name]))
      const times = [upstream[name], seconds].map(time => `${time?.toFixed(1)} s`.padStart(8))
      console.log(`${times.join(' ')}  ${verdicts.at(-1) ? ' ' : '✗'} ${name}`)
    }
  })
  const closeCount = verdicts.filter(Boolean).length
  console.log(`${closeCount} of ${verdicts.length} operations are within 15% or 2 s of upstream`)
  return hasRun && closeCount >= closeShareMin * verdicts.length
}
