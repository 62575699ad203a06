// Programs that list processes and send them signals: ps, kill, pgrep, pkill, killall and pidof.

import { getOwn } from '../../../../runtime/std/index.js'
import { asLines, baseName, encoded } from '../system/bytes.js'
import { Failure, unsupported } from '../system/failures.js'
import { type Options, parseOptions } from '../system/options.js'
import type { Process, Program } from '../system/process.js'
import { readFile } from '../system/readers.js'
import { Regex } from '../system/regex.js'
import { signalName, signalNames, signalNumber, signalToSend } from '../system/signals.js'
import { idOf, namesOf } from './files/modes.js'

export interface Listed {
  readonly pid: number
  readonly ppid: number
  readonly uid: number
  readonly command: string
}

/** Lists all processes that the container can see, starting with those of other containers. */
export async function listProcesses({ host, table }: Process): Promise<readonly Listed[]> {
  const others = (await host.owner.neighbours()).map(({ pid, uid, command }) => ({ pid, ppid: 0, uid, command: encoded(command) }))
  const own = table.all().map(({ pid, parent, argv }) => {
    const shown = (pid === table.firstPid && host.run.standsFor?.map(encoded)) || argv
    const ppid = parent?.pid ?? 0
    return { pid, ppid, uid: host.run.uid ?? 0, command: shown.join(' ').replace(/\s/g, ' ') }
  })
  return [...others, ...own]
}

const nameOf = ({ command }: Listed): string => baseName(command.split(' ', 1)[0] ?? '').replace(/:$/, '')

/** Returns false if there is no such process. */
async function send(process: Process, pid: number, signal: string): Promise<boolean> {
  const { table, host } = process
  // The image's program runs outside the shell, and the first process is only a placeholder for it.
  if (pid === table.firstPid && host.run.standsFor !== undefined) return signal === 'EXIT' || process.wait(host.owner.signalProgram(signal))
  const own = table.get(pid)
  own?.kill(signal)
  process.check()
  if (own !== undefined) return true
  return signal === 'EXIT' ? (await listProcesses(process)).some(one => one.pid === pid) : process.host.owner.signal(pid, signal)
}

/** Rewrites a leading `-9` or `-TERM` as `--signal 9` or `--signal TERM`. */
const withSignal = ([first = '', ...rest]: readonly string[]): readonly string[] =>
  /^-(\d+|[A-Za-z]{3,}\d?)$/.test(first) && (signalName(first.slice(1)) !== undefined || /^-(\d|SIG)/.test(first))
    ? ['--signal', first.slice(1), ...rest]
    : [first, ...rest].slice(first === '' ? 1 : 0)

/** `jobOf` resolves a job spec such as `%1` to a PID. */
export async function kill(process: Process, args: readonly string[], jobOf?: (name: string) => number | undefined): Promise<number> {
  const options = parseOptions(withSignal(args), '+ s|n|signal= l')
  if (options.has('l')) {
    const named = options.operands.map(text =>
      /^\d+$/.test(text) ? signalToSend(String(Number(text) & 127)) : signalNumber(signalToSend(text))
    )
    return process.print(asLines(named.length > 0 ? named : [signalNames.slice(1).join(' ')])).then(() => 0)
  }
  const signal = signalToSend(options.value('s') ?? 'TERM')
  let code = 0
  for (const target of options.expect(1)) {
    if (/^-\d+$/.test(target)) throw unsupported(`a group of processes (${target})`)
    if (target === '0') {
      // Without job control, a session is a single process group. The sender is signalled last, because the signal may kill it.
      const group = process.table.all().filter(one => one.session === process.session && one !== process)
      for (const one of [...group.reverse(), process]) one.kill(signal)
      process.check()
    } else if (!(await send(process, Number(target.startsWith('%') ? jobOf?.(target) : target), signal))) {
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
  const given = args.map((arg, at) => (at === 0 && /^[auxwef]+o?$/.test(arg) ? `-${arg}` : arg))
  const options = parseOptions(given, 'a u x w e A f o|format= p|pid= no-headers')
  options.expect(0, 0)
  const users = await namesOf(process, 'user')
  const pids = options.value('p')?.split(',').map(Number)
  const shown = (await listProcesses(process)).filter(({ pid }) => pids?.includes(pid) !== false)
  const wanted = (options.values('o').join(',') || 'pid,user,time,args').split(',').map(text => {
    const [name = '', title] = text.split('=')
    const [head, width = 0] = getOwn(columns, name) ?? []
    if (head === undefined) throw unsupported(`the column ${name}`)
    return { name, head: title ?? head, width }
  })
  const line = (cellOf: (column: (typeof wanted)[number]) => string | number): string =>
    wanted
      .map(one => (one.width < 0 ? String(cellOf(one)).padEnd(-one.width) : String(cellOf(one)).padStart(one.width)))
      .join(' ')
      .trimEnd()
  const head = options.has('o') ? line(({ head }) => head) : 'PID   USER     TIME  COMMAND'
  const rows = shown.map(one => {
    const cells = { pid: one.pid, ppid: one.ppid, user: users.get(one.uid) ?? one.uid, time: '0:00', stat: 'S', comm: nameOf(one) }
    return line(({ name }) => cells[name as keyof typeof cells] ?? one.command)
  })
  await process.print(asLines(head === '' || options.has('no-headers') ? rows : [head, ...rows]))
  return shown.length > 0 ? 0 : 1
}

const searchOptions = 'f|full x|exact i|ignore-case n|newest o|oldest v|inverse P|parent= u|U|euid|uid='

async function search(process: Process, options: Options): Promise<readonly Listed[]> {
  const [source] = options.expect(0, 1) as readonly string[]
  if (source === undefined && !options.has('P', 'u')) throw new Failure('no matching criteria specified', 2)
  const regex = new Regex(source ?? '', 'extended', options.has('i'), inner => (options.has('x') ? `^(?:${inner})$` : inner))
  const [ppid, user] = [options.number('P'), options.value('u')]
  const uid = user === undefined ? undefined : await idOf(process, 'user', user)
  const isMeant = (one: Listed): boolean =>
    regex.test(options.has('f') ? one.command : nameOf(one)) && (ppid ?? one.ppid) === one.ppid && (uid ?? one.uid) === one.uid
  const all = (await listProcesses(process)).filter(one => one.pid !== process.pid && isMeant(one) !== options.has('v'))
  return options.has('n') ? all.slice(-1) : options.has('o') ? all.slice(0, 1) : all
}

const pgrep: Program = async (process, args) => {
  const options = parseOptions(args, `${searchOptions} c|count l|list-name a|list-full`)
  const found = await search(process, options)
  const line = (one: Listed): string => `${one.pid}${options.has('a') ? ` ${one.command}` : options.has('l') ? ` ${nameOf(one)}` : ''}`
  await process.print(asLines(options.has('c') ? [found.length] : found.map(line)))
  return found.length > 0 ? 0 : 1
}

const pkill: Program = async (process, args) => {
  const options = parseOptions(withSignal(args), `${searchOptions} signal=`)
  const found = await search(process, options)
  for (const { pid } of found) await send(process, pid, signalToSend(options.value('signal') ?? 'TERM'))
  return found.length > 0 ? 0 : 1
}

const killall: Program = async (process, args) => {
  const options = parseOptions(withSignal(args), 's|signal= q|quiet')
  let code = 0
  for (const name of options.expect(1)) {
    const found = (await listProcesses(process)).filter(one => one.pid !== process.pid && nameOf(one) === name)
    for (const { pid } of found) await send(process, pid, signalToSend(options.value('s') ?? 'TERM'))
    if (found.length === 0 && !options.has('q')) await process.complain(`${name}: no process killed`)
    if (found.length === 0) code = 1
  }
  return code
}

/** pidof also scans /proc, which lists the node's processes after nsenter. */
const pidof: Program = async (process, args) => {
  const options = parseOptions(args, 's')
  const all = new Map((await listProcesses(process)).map(one => [one.pid, one]))
  for (const entry of await process.list('/proc').catch(() => [])) {
    const line = /^\d+$/.test(entry) ? await readFile(process, `/proc/${entry}/cmdline`).catch(() => '') : ''
    const isOwnFirst = line.slice(0, -1) === (process.host.run.standsFor ?? process.host.run.argv).map(encoded).join('\0')
    if (line !== '' && !isOwnFirst) all.set(Number(entry), { pid: Number(entry), ppid: 0, uid: 0, command: line.replaceAll('\0', ' ') })
  }
  const pids = [...all.values()].filter(one => options.operands.includes(nameOf(one))).map(({ pid }) => pid)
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
