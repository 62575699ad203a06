// `kabuki run` runs a user's system on real threads. It prints faults, crashes and the actors' logs, and then the verdict.

import { rosterUrl, shellWord } from '../../lib/cluster/index.js'
import { counted, formatDuration } from '../../lib/runtime/std/index.js'
import { faultsOf, type LoadedSystem, loadSystem, scheduleOf } from '../../lib/user-actors/index.js'
import { compile, importCompiled } from '../../lib/user-actors/node/index.js'
import { runOnThreads, type ThreadsRun } from '../../lib/user-actors/threads/index.js'
import { SightingLines } from '../format/sighting-lines.js'
import { brokenLines } from '../format/system-failure.js'
import { TraceFile } from '../format/trace-file.js'
import { Interruption } from '../interruption.js'
import { asStarted, write } from '../output.js'

export interface RunOptions {
  readonly for?: number
  readonly faults?: string
  readonly seed?: number
  readonly showChanges?: boolean
  readonly trace?: string
  readonly output: 'text' | 'json'
}

const seedDefault = 1

export async function run(file: string, options: RunOptions): Promise<void> {
  const { seed = seedDefault, faults = options.seed === undefined ? 'none' : 'all' } = options
  const compiled = compile(file)
  const system = loadSystem(await importCompiled(compiled))
  const forMs = options.for ?? system.forMs
  const schedule = scheduleOf(system, seed, { forMs, faults: faultsOf(faults) })
  const strikes = schedule.length - 1
  const settleMs = strikes > 0 || system.hasEventually ? system.settleMs : 0
  const say = (line: string): void => void (options.output === 'text' && write(`${line}\n`))
  const trace = options.trace === undefined ? undefined : new TraceFile(options.trace, `kabuki run ${system.name}`)
  const lines = new SightingLines(system.addresses, say, options)
  const under = strikes === 0 ? 'without faults' : `with ${counted(strikes, 'fault')} from seed ${seed}`
  const settling = settleMs === 0 ? '' : `, then ${formatDuration(settleMs)} to settle`
  say(`${castOf(system)}: ${formatDuration(forMs)} ${under}${settling}. Ctrl-C stops it early.`)
  const { signal } = new Interruption()
  const record = trace?.onlooker.record
  const done = await runOnThreads({ system, compiled, rosterUrl, seed, schedule, settleMs, signal, see: lines.see, record }).finally(() =>
    trace?.close()
  )
  lines.end()
  const { verdict, ...rest } = done
  if (options.output === 'json') write(`${JSON.stringify({ ...verdict, ...rest, seed, trace: options.trace }, null, 2)}\n`)
  say(['', ...verdictLines(done), ...nextLines(file, options, done)].join('\n'))
  // An interrupted run has not passed, so it keeps the signal's exit code.
  if (verdict.failure !== undefined || (verdict.unknown !== undefined && !signal.aborted)) process.exitCode = 1
}

const castOf = ({ name, addresses, machines }: LoadedSystem): string =>
  `${name}, ${counted(addresses.length, 'actor')} on ${counted(machines.length, 'thread')}`

function verdictLines({ verdict: { failure, unknown, operations }, endUs, faults, cutShort }: ThreadsRun): readonly string[] {
  if (failure !== undefined) return brokenLines(failure, faults > 0)
  const what = [faults === 0 ? 'without faults' : `under ${counted(faults, 'fault')}`]
  if (operations > 0) what.push(`with ${counted(operations, 'operation')}`)
  return [
    ...(cutShort === undefined ? [] : [`The run ended early: ${cutShort}.`]),
    `No invariant was violated in ${formatDuration(Math.round(endUs / 1000))}, ${what.join(', ')}.`,
    ...(unknown === undefined ? [] : [`Undecided: ${unknown}.`])
  ]
}

/** A run on threads is not reproducible, so after a failure this suggests the simulator. */
function nextLines(file: string, { trace }: RunOptions, { verdict, faults }: ThreadsRun): string[] {
  const next = faults === 0 && verdict.failure === undefined ? `run ${shellWord(file)} --faults all` : `sim ${shellWord(file)}`
  const lines = [...(trace === undefined ? [] : [`see it:   kabuki playground ${shellWord(trace)}`]), `try next: kabuki ${next}`]
  return lines.map(asStarted)
}
