// Implements trap, wait, jobs and disown. There is no `fg` or `bg`, because a script cannot suspend a simulated
// process.

import { joinLines, shellQuote } from '../system/byte-strings.js'
import { ProgramError, unsupported } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import { signalName, signalNumber } from '../system/signals.js'
import type { Interpreter } from './interpreter.js'
import type { Job } from './jobs.js'

export async function trap(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ p')
  const { operands } = options
  if (operands.length === 0 || options.has('p')) {
    const requested = operands.map(parseTrapCondition)
    const displayName = (name: string): string =>
      shell.dialect === 'bash' && signalNumber(name) > 0 ? `SIG${name}` : name
    const traps = [...shell.traps].filter(([name]) => requested.length === 0 || requested.includes(name))
    traps.sort(([a], [b]) => (signalNumber(a) >>> 0) - (signalNumber(b) >>> 0))
    return shell.process.print(
      joinLines(traps.map(([name, code]) => `trap -- ${shellQuote(code)} ${displayName(name)}`))
    )
  }
  const isReset = operands.length === 1 || /^\d+$/.test(operands[0] as string)
  const code = isReset || operands[0] === '-' ? undefined : operands[0]
  for (const name of operands.slice(isReset ? 0 : 1)) shell.setTrap(parseTrapCondition(name), code)
}

function parseTrapCondition(text: string): string {
  const name = text.toUpperCase() === 'ERR' ? 'ERR' : signalName(text)
  if (/^(DEBUG|RETURN)$/i.test(text) || name === 'CHLD') throw unsupported(`a trap of ${text}`)
  if (name === undefined) throw new ProgramError(`${text}: invalid signal specification`)
  return name
}

/** A trapped signal interrupts the wait, which then returns 128 plus the signal number. */
export async function wait(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, '+ n')
  const { jobs, process } = shell
  const isChild = (job: Job | undefined): job is Job => job?.owner === process
  const hasEnded = (job: Job): boolean => job.process.exitCode !== undefined
  const requestedJobs = options.operands.map(name => jobs.find(name))
  const awaited = (requestedJobs.length > 0 ? requestedJobs : jobs.list()).filter(isChild)
  if (requestedJobs.length > awaited.length && shell.dialect === 'bash')
    await shell.printError('wait: no such child of this shell')
  if (awaited.length === 0) return requestedJobs.length > 0 || options.has('n') ? 127 : 0
  while (!(options.has('n') ? awaited.some(hasEnded) : awaited.every(hasEnded))) {
    const [signal] = shell.isInTrap ? [] : shell.pendingSignals
    if (signal !== undefined) return 128 + signalNumber(signal)
    await jobs.changed.wait(process.signal)
    process.throwIfKilled()
  }
  const ended = options.has('n') ? [awaited.find(hasEnded) as Job] : awaited
  for (const job of ended) job.isReported = true
  if (options.has('n')) return ended[0]?.process.exitCode ?? 0
  const last = requestedJobs.at(-1)
  return requestedJobs.length === 0 ? 0 : isChild(last) ? (last.process.exitCode ?? 0) : 127
}

export async function jobs(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, 'p r l')
  options.expectOperands(0, 0)
  const all = shell.jobs.list()
  for (const job of all) {
    const { pid, exitCode } = job.process
    if (exitCode !== undefined && options.has('r', 'p')) continue
    const mark = job === all.at(-1) ? '+' : job === all.at(-2) ? '-' : ' '
    const state = exitCode === undefined ? 'Running' : exitCode === 0 ? 'Done' : `Exit ${exitCode}`
    const line = `[${job.number}]${mark} ${options.has('l') ? pid : ''} ${state.padEnd(24)}${job.source}${exitCode === undefined ? ' &' : ''}`
    await shell.process.print(`${options.has('p') ? pid : line}\n`)
    if (exitCode !== undefined) job.isReported = true
  }
}

export async function disown({ jobs }: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, 'a h')
  const names = options.operands.length > 0 ? options.operands : ['%%']
  for (const job of options.has('a') ? jobs.list() : names.map(name => jobs.find(name))) {
    if (job === undefined) throw new ProgramError('no such job')
    if (!options.has('h')) job.isReported = true
  }
}
