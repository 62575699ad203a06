// Programs that list processes and send them signals: ps, kill, pgrep, pkill, killall and pidof.

import { getOwn } from '../../../../runtime/std/index.js'
import { baseName, joinLines, toByteString } from '../system/byte-strings.js'
import { ProgramError, unsupported } from '../system/errors.js'
import { type ParsedOptions, parseOptions } from '../system/getopt-parser.js'
import { readFile } from '../system/input-readers.js'
import type { Process, Program } from '../system/process.js'
import { Regex } from '../system/regex.js'
import { parseSendableSignal, signalName, signalNames, signalNumber } from '../system/signals.js'
import { readAccountNames, resolveAccountId } from './files/permissions.js'

export interface ProcessInfo {
  readonly pid: number
  readonly ppid: number
  readonly uid: number
  readonly command: string
}

/** Lists all processes that the container can see, starting with those of other containers. */
export async function listProcesses({ host, table }: Process): Promise<readonly ProcessInfo[]> {
  const others = (await host.owner.neighbours()).map(({ pid, uid, command }) => ({
    pid,
    ppid: 0,
    uid,
    command: toByteString(command)
  }))
  const local = table.all().map(({ pid, parent, argv }) => {
    const displayArgv = (pid === table.firstPid && host.run.standsFor?.map(toByteString)) || argv
    const ppid = parent?.pid ?? 0
    return { pid, ppid, uid: host.run.uid ?? 0, command: displayArgv.join(' ').replace(/\s/g, ' ') }
  })
  return [...others, ...local]
}

const nameOf = ({ command }: ProcessInfo): string => baseName(command.split(' ', 1)[0] ?? '').replace(/:$/, '')

/** Returns false if there is no such process. */
async function sendSignal(process: Process, pid: number, signal: string): Promise<boolean> {
  const { table, host } = process
  // The image's program runs outside the shell, and the first process is only a placeholder for it.
  if (pid === table.firstPid && host.run.standsFor !== undefined)
    return signal === 'EXIT' || process.wait(host.owner.signalProgram(signal))
  const local = table.get(pid)
  local?.kill(signal)
  process.throwIfKilled()
  if (local !== undefined) return true
  return signal === 'EXIT'
    ? (await listProcesses(process)).some(item => item.pid === pid)
    : process.host.owner.signal(pid, signal)
}

/** Rewrites a leading `-9` or `-TERM` as `--signal 9` or `--signal TERM`. */
const normalizeSignalOption = ([first = '', ...rest]: readonly string[]): readonly string[] =>
  /^-(\d+|[A-Za-z]{3,}\d?)$/.test(first) && (signalName(first.slice(1)) !== undefined || /^-(\d|SIG)/.test(first))
    ? ['--signal', first.slice(1), ...rest]
    : [first, ...rest].slice(first === '' ? 1 : 0)

/** `pidOfJob` resolves a job spec such as `%1` to a PID. */
export async function kill(
  process: Process,
  args: readonly string[],
  pidOfJob?: (name: string) => number | undefined
): Promise<number> {
  const options = parseOptions(normalizeSignalOption(args), '+ s|n|signal= l')
  if (options.has('l')) {
    const translated = options.operands.map(text =>
      /^\d+$/.test(text) ? parseSendableSignal(String(Number(text) & 127)) : signalNumber(parseSendableSignal(text))
    )
    return process.print(joinLines(translated.length > 0 ? translated : [signalNames.slice(1).join(' ')])).then(() => 0)
  }
  const signal = parseSendableSignal(options.value('s') ?? 'TERM')
  let code = 0
  for (const target of options.expectOperands(1)) {
    if (/^-\d+$/.test(target)) throw unsupported(`a group of processes (${target})`)
    if (target === '0') {
      // Without job control, a session is a single process group. The sender is signalled last, because the signal may
      // kill it.
      const group = process.table.all().filter(item => item.session === process.session && item !== process)
      for (const item of [...group.reverse(), process]) item.kill(signal)
      process.throwIfKilled()
    } else if (!(await sendSignal(process, Number(target.startsWith('%') ? pidOfJob?.(target) : target), signal))) {
      await process.warn(`kill: (${target}) - No such process\n`)
      code = 1
    }
  }
  return code
}

const columns: Readonly<Record<string, readonly [head: string, width: number]>> = {
  ...{ pid: ['PID', 5], ppid: ['PPID', 5], user: ['USER', -8], time: ['TIME', 5], stat: ['STAT', -4] },
  ...{ comm: ['COMMAND', -16], args: ['COMMAND', 0], cmd: ['CMD', 0], command: ['COMMAND', 0] }
}

/** Like BusyBox's ps, this lists all processes regardless of options such as `a` and `x`. CPU time is not tracked. */
const ps: Program = async (process, args) => {
  const normalizedArgs = args.map((arg, at) => (at === 0 && /^[auxwef]+o?$/.test(arg) ? `-${arg}` : arg))
  const options = parseOptions(normalizedArgs, 'a u x w e A f o|format= p|pid= no-headers')
  options.expectOperands(0, 0)
  const users = await readAccountNames(process, 'user')
  const pids = options.value('p')?.split(',').map(Number)
  const selected = (await listProcesses(process)).filter(({ pid }) => pids?.includes(pid) !== false)
  const selectedColumns = (options.values('o').join(',') || 'pid,user,time,args').split(',').map(text => {
    const [name = '', title] = text.split('=')
    const [head, width = 0] = getOwn(columns, name) ?? []
    if (head === undefined) throw unsupported(`the column ${name}`)
    return { name, head: title ?? head, width }
  })
  const line = (cellOf: (column: (typeof selectedColumns)[number]) => string | number): string =>
    selectedColumns
      .map(item =>
        item.width < 0 ? String(cellOf(item)).padEnd(-item.width) : String(cellOf(item)).padStart(item.width)
      )
      .join(' ')
      .trimEnd()
  const head = options.has('o') ? line(({ head }) => head) : 'PID   USER     TIME  COMMAND'
  const rows = selected.map(item => {
    const cells = {
      pid: item.pid,
      ppid: item.ppid,
      user: users.get(item.uid) ?? item.uid,
      time: '0:00',
      stat: 'S',
      comm: nameOf(item)
    }
    return line(({ name }) => cells[name as keyof typeof cells] ?? item.command)
  })
  await process.print(joinLines(head === '' || options.has('no-headers') ? rows : [head, ...rows]))
  return selected.length > 0 ? 0 : 1
}

const searchOptions = 'f|full x|exact i|ignore-case n|newest o|oldest v|inverse P|parent= u|U|euid|uid='

async function findProcesses(process: Process, options: ParsedOptions): Promise<readonly ProcessInfo[]> {
  const [source] = options.expectOperands(0, 1) as readonly string[]
  if (source === undefined && !options.has('P', 'u')) throw new ProgramError('no matching criteria specified', 2)
  const regex = new Regex(source ?? '', 'extended', options.has('i'), inner =>
    options.has('x') ? `^(?:${inner})$` : inner
  )
  const [ppid, user] = [options.number('P'), options.value('u')]
  const uid = user === undefined ? undefined : await resolveAccountId(process, 'user', user)
  const isMatch = (item: ProcessInfo): boolean =>
    regex.test(options.has('f') ? item.command : nameOf(item)) &&
    (ppid ?? item.ppid) === item.ppid &&
    (uid ?? item.uid) === item.uid
  const all = (await listProcesses(process)).filter(
    item => item.pid !== process.pid && isMatch(item) !== options.has('v')
  )
  return options.has('n') ? all.slice(-1) : options.has('o') ? all.slice(0, 1) : all
}

const pgrep: Program = async (process, args) => {
  const options = parseOptions(args, `${searchOptions} c|count l|list-name a|list-full`)
  const found = await findProcesses(process, options)
  const line = (item: ProcessInfo): string =>
    `${item.pid}${options.has('a') ? ` ${item.command}` : options.has('l') ? ` ${nameOf(item)}` : ''}`
  await process.print(joinLines(options.has('c') ? [found.length] : found.map(line)))
  return found.length > 0 ? 0 : 1
}

const pkill: Program = async (process, args) => {
  const options = parseOptions(normalizeSignalOption(args), `${searchOptions} signal=`)
  const found = await findProcesses(process, options)
  for (const { pid } of found) await sendSignal(process, pid, parseSendableSignal(options.value('signal') ?? 'TERM'))
  return found.length > 0 ? 0 : 1
}

const killall: Program = async (process, args) => {
  const options = parseOptions(normalizeSignalOption(args), 's|signal= q|quiet')
  let code = 0
  for (const name of options.expectOperands(1)) {
    const found = (await listProcesses(process)).filter(item => item.pid !== process.pid && nameOf(item) === name)
    for (const { pid } of found) await sendSignal(process, pid, parseSendableSignal(options.value('s') ?? 'TERM'))
    if (found.length === 0 && !options.has('q')) await process.printError(`${name}: no process killed`)
    if (found.length === 0) code = 1
  }
  return code
}

/** pidof also scans /proc, which lists the node's processes after nsenter. */
const pidof: Program = async (process, args) => {
  const options = parseOptions(args, 's')
  const all = new Map((await listProcesses(process)).map(item => [item.pid, item]))
  for (const entry of await process.list('/proc').catch(() => [])) {
    const line = /^\d+$/.test(entry) ? await readFile(process, `/proc/${entry}/cmdline`).catch(() => '') : ''
    const isContainerInit =
      line.slice(0, -1) === (process.host.run.standsFor ?? process.host.run.argv).map(toByteString).join('\0')
    if (line !== '' && !isContainerInit)
      all.set(Number(entry), { pid: Number(entry), ppid: 0, uid: 0, command: line.replaceAll('\0', ' ') })
  }
  const pids = [...all.values()].filter(item => options.operands.includes(nameOf(item))).map(({ pid }) => pid)
  if (pids.length > 0)
    await process.print(
      `${pids
        .reverse()
        .slice(0, options.has('s') ? 1 : undefined)
        .join(' ')}\n`
    )
  return pids.length > 0 ? 0 : 1
}

export const processPrograms: Readonly<Record<string, Program>> = { ps, kill, pgrep, pkill, killall, pidof }
