// Commands of the simulated shell that just-bash does not have, or has without the cluster's clock and signals.

import type { Command, ExecResult, ResolvedCommandContext } from 'just-bash'
import type { OwnerAsks } from './shell-asks.js'
import { factCommands, listed, ownPids } from './shell-facts.js'
import { searchCommands } from './shell-process-search.js'
import { commandNames, jobVariable, quote, trapVariable } from './shell-script.js'
import { tailCommands } from './shell-tail.js'

/** What commands need of the process they run in. */
export interface Process {
  readonly hostname: string
  readonly podIp: string | undefined
  readonly uid: number
  readonly gid: number
  readonly groups: readonly number[] // Beside its own.
  /** Variables of the container that no shell can name, such as `data-1`; programs inherit them all the same. */
  readonly unsayable: Readonly<Record<string, string>>
  /** What runs: process id and command line. */
  processes(): readonly (readonly [number, string])[]
  clusterMs(): number
  /** Waits on the cluster's clock, or until the signal aborts. */
  nap(delayMs: number, signal: AbortSignal | undefined): Promise<void>
  /** Lets others run; slows a script that does nothing but compute. */
  breathe(): Promise<void>
  log(text: string | Uint8Array): Promise<void>
  readonly traps: Map<string, string> // Signal name without SIG, or EXIT -> code; '' ignores it.
  /** The code of a trap whose signal has come. */
  trapped(): string | undefined
  startJob(source: string, ctx: ResolvedCommandContext): number
  /** The exit code of the last of them; undefined: a signal came. */
  waitJobs(pids: readonly number[]): Promise<number | undefined>
  kill(pid: number, signal: string): boolean
  /** A shell that a command starts, with these arguments: a process of its own. `shell` is what it was called by. */
  nested(shell: string, args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult>
}

export const shellNames: readonly string[] = ['sh', 'bash', 'ash', 'dash']

export const signalNumbers: Readonly<Record<string, number>> = { HUP: 1, INT: 2, QUIT: 3, KILL: 9, USR1: 10, USR2: 12, TERM: 15 }

/** With which code who was given up ends: killed by its time, or by the signal that was the reason. */
export const codeOf = ({ signal }: AbortController): number => 128 + (signalNumbers[String(signal.reason)] ?? 9)

/** `15`, `TERM` and `SIGTERM` are one; `0` is EXIT. */
export function signalName(text: string): string | undefined {
  if (text === '0' || text === 'EXIT') return 'EXIT'
  const name = text.toUpperCase().replace(/^SIG/, '')
  if (name in signalNumbers) return name
  return Object.keys(signalNumbers).find(known => signalNumbers[known] === Number(text))
}

const done = (stdout = '', exitCode = 0): ExecResult => ({ stdout, stderr: '', exitCode })
const failed = (stderr: string, exitCode = 1): ExecResult => ({ stdout: '', stderr: `${stderr}\n`, exitCode })
const naps: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }
export const longestNapMs = 2 ** 31 - 1

const sync = (ctx: ResolvedCommandContext): Promise<ExecResult> =>
  (ctx.fs as unknown as { sync(): Promise<void> }).sync().then(
    () => done(),
    (error: Error) => failed(`sync: ${error.message}`)
  )

export const processCommands = (process: Process, others: OwnerAsks): Command[] => [
  { name: 'sleep', execute: (args, ctx) => sleep(process, args, ctx) },
  { name: 'date', execute: (args, ctx) => date(process, args, ctx) },
  ...tailCommands(process),
  { name: 'trap', execute: async args => trap(process, args) },
  { name: 'kill', execute: async args => kill(process, others, args) },
  ...factCommands(process, others),
  ...searchCommands({ processes: async () => listed(process, await others.neighbours()), kill: args => kill(process, others, args) }),
  { name: 'sync', execute: (_, ctx) => sync(ctx) },
  { name: 'busybox', execute: busybox },
  // just-bash's own would run a script whose loops hold up the thread.
  ...shellNames.map(name => ({
    name,
    execute: (args: readonly string[], ctx: ResolvedCommandContext) => process.nested(name, args, ctx)
  })),
  {
    name: commandNames.yield,
    execute: async () => {
      await process.breathe()
      return done()
    }
  },
  { name: commandNames.trapped, execute: async (_, ctx) => trapped(process, ctx) },
  {
    name: commandNames.background,
    execute: async ([source = ''], ctx) => {
      ctx.env.set(jobVariable, String(process.startJob(Buffer.from(source, 'base64').toString(), ctx)))
      return done()
    }
  },
  { name: commandNames.wait, execute: async args => done('', (await process.waitJobs(args.map(Number))) ?? 143) }
]

/** `busybox COMMAND [ARGUMENT]…` */
async function busybox(args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  if (args.length === 0) return done('BusyBox (simulated by kabuki)\nUsage: busybox [function [arguments]...]\n')
  if (ctx.exec === undefined) return failed('busybox: not available')
  const options = { cwd: ctx.cwd, stdin: ctx.stdin as unknown as string, stdinKind: 'bytes' as const }
  return ctx.exec(args.map(quote).join(' '), { ...options, ...(ctx.signal && { signal: ctx.signal }) })
}

async function sleep(process: Process, args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  if (args.length === 0) return failed('sleep: missing operand')
  let delayMs = 0
  for (const arg of args) {
    const [, number, unit = 's'] = /^(\d*\.?\d+|infinity|inf)([smhd]?)$/.exec(arg) ?? []
    if (number === undefined) return failed(`sleep: invalid number '${arg}'`)
    delayMs += (number.startsWith('inf') ? Number.POSITIVE_INFINITY : Number(number)) * (naps[unit || 's'] ?? 1000)
  }
  while (delayMs > 0 && ctx.signal?.aborted !== true) {
    await process.nap(Math.min(delayMs, longestNapMs), ctx.signal)
    delayMs -= longestNapMs
  }
  return done()
}

// just-bash's, told what time it is in the cluster.
async function date(process: Process, args: readonly string[], ctx: ResolvedCommandContext): Promise<ExecResult> {
  const original = ctx.origCommand
  if (original === undefined) return failed('date: not available')
  if (args.some(arg => /^(-d|--date|-r|-f|-s)/.test(arg))) return original([...args])
  const nowMs = process.clusterMs()
  const format = args.find(arg => arg.startsWith('+'))
  // Below a second its parser knows nothing.
  const exact = format?.replace(/%(\d?)N/g, (_, digits) =>
    String(Math.floor(nowMs % 1000))
      .padStart(3, '0')
      .padEnd(9, '0')
      .slice(0, Number(digits || 9))
  )
  return original(['-d', `@${Math.floor(nowMs / 1000)}`, ...args.map(arg => (arg === format ? (exact as string) : arg))])
}

function trap({ traps }: Process, args: readonly string[]): ExecResult {
  if (args.length === 0) return done([...traps].map(([name, code]) => `trap -- '${code.replaceAll("'", `'\\''`)}' ${name}\n`).join(''))
  const words = args[0] === '--' ? args.slice(1) : args
  const [code = '', ...signals] = words
  if (signals.length === 0) signals.push(code)
  for (const text of signals) {
    const name = signalName(text)
    if (name === undefined) return failed(`trap: ${text}: invalid signal specification`)
    if (code === '-' || words.length === 1) traps.delete(name)
    else traps.set(name, code)
  }
  return done()
}

function trapped(process: Process, ctx: ResolvedCommandContext): ExecResult {
  const code = process.trapped()
  const last = ctx.env.get('?') ?? '0'
  // What the statement before it returned is still there for the one after: `cmd; if [ $? -eq 0 ]`.
  const keeps = last !== '0' && !(ctx.env.get('SHELLOPTS') ?? '').includes('errexit')
  if (code === undefined && !keeps) return done()
  ctx.env.set(trapVariable, code ?? `(exit ${last})`)
  return done('', 1)
}

async function kill(process: Process, others: OwnerAsks, args: readonly string[]): Promise<ExecResult> {
  let signal = 'TERM'
  const pids: string[] = []
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] as string
    if (arg === '-l') return done(`${Object.keys(signalNumbers).join(' ')}\n`)
    if (arg === '-0') return done()
    if (arg === '-s') signal = args[++i] ?? signal
    else if (arg.startsWith('-')) signal = arg.slice(1)
    else pids.push(arg)
  }
  const name = signalName(signal)
  if (name === undefined) return failed(`kill: ${signal}: invalid signal specification`)
  const sees = (await others.neighbours()).length > 0
  for (const pid of pids.map(Number)) {
    const isOwn = sees && pid > ownPids
    if (!(isOwn || !sees ? process.kill(isOwn ? pid - ownPids : pid, name) : await others.signal(pid, name)))
      return failed(`kill: (${pid}) - No such process`)
  }
  return done()
}
