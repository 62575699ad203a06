// `kabuki run` runs a user's system on real threads. It prints faults, crashes and the actors' logs, and then the
// verdict.

import { catalogUrl, quoteShellArg } from '../../lib/hosts/threads/index.js'
import { formatCount, formatDuration } from '../../lib/runtime/std/index.js'
import { exitCodeOf } from '../../lib/tools/findings/index.js'
import { asksForFaults, noFaultMessage } from '../../lib/tools/sim-command/search/index.js'
import {
  generateFaultSchedule,
  type LoadedSystem,
  loadSystem,
  parseFaultsFlag
} from '../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../lib/tools/user-actors/node/index.js'
import { runOnThreads, type ThreadsRunResult } from '../../lib/tools/user-actors/threads/index.js'
import { RunEventPrinter } from '../format/actor-event-printer.js'
import { TraceFile } from '../format/trace-file.js'
import { violationLines } from '../format/user-actors-failure.js'
import { Interruption } from '../interrupt-signals.js'
import { wrapHints } from '../npx-prefix.js'
import { write, writeData, writeJson } from '../output.js'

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
  const faultNames = parseFaultsFlag(faults)
  const schedule = generateFaultSchedule(system, seed, { forMs, faults: faultNames })
  const strikes = schedule.length - 1
  const settleMs = strikes > 0 || system.hasEventually ? system.settleMs : 0
  const printLine = (line: string): void => void (options.output === 'text' && write(`${line}\n`))
  const trace = options.trace === undefined ? undefined : new TraceFile(options.trace, `kabuki run ${system.name}`)
  // The actors' logs are the user's text, so commands in them get no prefix.
  const printLog = (line: string): void => void (options.output === 'text' && writeData(`${line}\n`))
  const lines = new RunEventPrinter(system.addresses, printLog, options)
  const faultsText = strikes === 0 ? 'without faults' : `with ${formatCount(strikes, 'fault')} from seed ${seed}`
  const settleText = settleMs === 0 ? '' : `, then ${formatDuration(settleMs)} to settle`
  printLine(`${describeSystem(system)}: ${formatDuration(forMs)} ${faultsText}${settleText}. Ctrl-C stops it early.`)
  const { signal } = new Interruption()
  const record = trace?.observer.record
  const outcome = await runOnThreads({
    system,
    compiled,
    catalogUrl,
    seed,
    schedule,
    settleMs,
    signal,
    onEvent: lines.printEvent,
    record
  }).finally(() => trace?.close())
  lines.end()
  const result = requireEvidence(outcome, asksForFaults({ faults: faultNames ?? system.faults }))
  const { verdict, ...rest } = result
  if (options.output === 'json') writeJson({ ...verdict, ...rest, seed, trace: options.trace })
  printLine(['', ...verdictLines(result), ...nextStepLines(file, options, result)].join('\n'))
  // An interrupted run has not passed, so it keeps the signal's exit code.
  if (verdict.failure !== undefined) process.exitCode = exitCodeOf('failed')
  else if (verdict.unknown !== undefined && !signal.aborted) process.exitCode = exitCodeOf('error')
}

/** Withholds a pass from a run that ended early, or that injected none of the faults that the user asked for. */
function requireEvidence(result: ThreadsRunResult, needsFault: boolean): ThreadsRunResult {
  const { verdict, cutShort, faults } = result
  if (verdict.failure !== undefined || verdict.unknown !== undefined) return result
  if (cutShort !== undefined) return { ...result, verdict: { ...verdict, unknown: 'the run did not finish' } }
  if (needsFault && faults === 0) return { ...result, verdict: { ...verdict, unknown: noFaultMessage } }
  return result
}

const describeSystem = ({ name, addresses, machines }: LoadedSystem): string =>
  `${name}, ${formatCount(addresses.length, 'actor')} on ${formatCount(machines.length, 'thread')}`

function verdictLines({
  verdict: { failure, unknown, operations },
  endUs,
  faults,
  cutShort
}: ThreadsRunResult): readonly string[] {
  if (failure !== undefined) return violationLines(failure, faults > 0)
  const clauses = [faults === 0 ? 'without faults' : `under ${formatCount(faults, 'fault')}`]
  if (operations > 0) clauses.push(`with ${formatCount(operations, 'operation')}`)
  return [
    ...(cutShort === undefined ? [] : [`The run ended early: ${cutShort}.`]),
    `No invariant was violated in ${formatDuration(Math.round(endUs / 1000))}, ${clauses.join(', ')}.`,
    ...(unknown === undefined ? [] : [wrapHints(`Undecided: ${unknown}.`, 80)])
  ]
}

/** A run on threads is not reproducible, so after a failure this suggests the simulator. */
function nextStepLines(file: string, { trace }: RunOptions, { verdict, faults }: ThreadsRunResult): string[] {
  const next =
    faults === 0 && verdict.failure === undefined
      ? `run ${quoteShellArg(file)} --faults all`
      : `sim ${quoteShellArg(file)}`
  return [
    ...(trace === undefined ? [] : [`see it:   kabuki playground ${quoteShellArg(trace)}`]),
    `try next: kabuki ${next}`
  ]
}
