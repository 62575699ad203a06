// Programs that run other programs: env, timeout, xargs, flock, nohup, chroot, nsenter and busybox. This file also has
// `printenv`, `sleep` and `which`.
//
// After chroot or nsenter, the programs, /dev and the network are still those of the simulated shell, regardless of
// what the new root contains.

import { mountNamespaceOf } from '../../../filesystem/index.js'
import { expandEscapes, joinLines } from '../system/byte-strings.js'
import { exec, findExecutable, spawn } from '../system/command-lookup.js'
import { ProgramError, withErrorContext } from '../system/errors.js'
import { type ParsedOptions, parseDurationMs, parseOptions } from '../system/getopt-parser.js'
import { iterateLines } from '../system/input-readers.js'
import { FileStream } from '../system/open-files.js'
import { type Process, type Program, stringOverheadBytes } from '../system/process.js'
import { parseSendableSignal } from '../system/signals.js'
import { ConditionVariable, nullStream, type Stream, unlessAborted } from '../system/streams.js'

const capSysAdmin = 21 // The bit number of CAP_SYS_ADMIN.
const commandBytesMax = 128 << 10 // xargs starts a command as soon as the collected arguments reach this size.

const env: Program = async (process, args) => {
  const options = parseOptions(
    args[0] === '-' ? ['-i', ...args.slice(1)] : args,
    '+ i|ignore-environment u|unset= 0|null'
  )
  const argv = [...options.operands]
  if (options.has('i')) process.env.clear()
  for (const name of options.values('u')) process.env.delete(name)
  while (argv[0]?.includes('=')) process.env.set(...((argv.shift() as string).split(/=(.*)/s, 2) as [string, string]))
  if (argv.length > 0) return exec(process, argv)
  await process.print(
    [...process.env].map(([name, value]) => `${name}=${value}${options.has('0') ? '\0' : '\n'}`).join('')
  )
}

const printenv: Program = async (process, args) => {
  const { operands } = parseOptions(args, '')
  if (operands.length === 0) return env(process, [])
  const found = operands.flatMap(name => process.env.get(name) ?? [])
  await process.print(joinLines(found))
  return found.length === operands.length ? 0 : 1
}

const timeout: Program = async (process, args) => {
  const options = parseOptions(args, '+ s|signal= k|kill-after= preserve-status foreground')
  const [duration, ...argv] = options.expectOperands(2)
  const signal = parseSendableSignal(options.value('s') ?? 'TERM')
  const child = spawn(process, argv)
  // GNU timeout also signals the command's children, but BusyBox timeout does not.
  const send = (name: string): void => {
    for (const target of process.isBusyBox || options.has('foreground')
      ? [child]
      : process.table.all().filter(other => other.isSelfOrDescendantOf(child)))
      target.kill(name)
  }
  for (const name of ['TERM', 'INT', 'HUP', 'QUIT'])
    if (!process.handlers.has(name)) process.handlers.set(name, () => send(name))
  const exitsWithin = async (text: string): Promise<boolean> =>
    (await process.withTimeout(parseDurationMs(text, 125) || Number.POSITIVE_INFINITY, until =>
      unlessAborted(child.exited, until)
    )) !== undefined
  if (await exitsWithin(duration)) return child.exited
  send(signal)
  if (!(await exitsWithin(options.value('k') ?? '0'))) send('KILL')
  const code = await process.wait(child.exited)
  return process.isBusyBox || options.has('preserve-status') || child.killedBy === 'KILL' ? code : 124
}

const xargs: Program = async (process, args) => {
  const options = parseOptions(
    args,
    '+ 0|null d|delimiter= I= i|replace? L= n|max-args= P|max-procs= r|no-run-if-empty t|verbose'
  )
  const command = options.operands.length > 0 ? options.operands : ['echo']
  const placeholder = options.value('I') ?? (options.has('i') ? options.value('i') || '{}' : undefined)
  const running = new Set<Promise<unknown>>()
  let [code, hasRun] = [0, false]
  for await (const batch of batchesOf(process, options, placeholder !== undefined)) {
    if (batch.length === 0 && (hasRun || options.has('r') || placeholder !== undefined)) break
    hasRun = true
    const argv =
      placeholder === undefined ? [...command, ...batch] : command.map(word => word.split(placeholder).join(batch[0]))
    if (options.has('t')) await process.warn(`${argv.join(' ')}\n`)
    const child = spawn(process, argv, child => child.setFile(0, nullStream()))
    const ended: Promise<unknown> = child.exited.then(exit => {
      code = Math.max(
        code,
        child.killedBy !== undefined ? 125 : exit === 255 ? 124 : exit === 126 || exit === 127 ? exit : exit && 123
      )
      running.delete(ended)
    })
    running.add(ended)
    if (running.size >= ((options.number('P') ?? 1) || 64)) await process.wait(Promise.race(running))
    if (code > 123) break
  }
  await process.wait(Promise.all(running))
  return code
}

/** The arguments for each command. The last batch may be empty. */
async function* batchesOf(process: Process, options: ParsedOptions, isByLines: boolean): AsyncGenerator<string[]> {
  const end = options.has('0') ? '\0' : options.has('d') ? expandEscapes(options.value('d') ?? '', 'format') : undefined
  const argsMax = isByLines ? 1 : (options.number('n') ?? Number.POSITIVE_INFINITY)
  let [batch, bytes, lineCount] = [[] as string[], 0, 0]
  for await (const line of iterateLines(process, process.file(0), end)) {
    for (const word of end === undefined ? splitXargsLine(line, isByLines) : [line]) {
      bytes += word.length + stringOverheadBytes
      if (batch.push(word) < argsMax && bytes < commandBytesMax) continue
      yield batch
      ;[batch, bytes] = [[], 0]
    }
    if (batch.length === 0 || line.trim() === '' || ++lineCount !== options.number('L')) continue
    yield batch
    ;[batch, bytes, lineCount] = [[], 0, 0]
  }
  yield batch
}

function splitXargsLine(line: string, isWholeLine: boolean): string[] {
  const words = line.match(isWholeLine ? /[^ \t].*/g : /(?:"[^"]*"|'[^']*'|\\.|\S)+/g) ?? []
  return words.map(word =>
    word.replace(/"([^"]*)"|'([^']*)'|\\(.)|['"]/g, (all, ...parts: (string | undefined)[]) => {
      if (all.length === 1) throw new ProgramError(`unmatched ${all === '"' ? 'double' : 'single'} quote`)
      return parts[0] ?? parts[1] ?? parts[2] ?? ''
    })
  )
}

/**
 * The lock holders of each inode, and whether each holds it exclusively. All containers on this thread share these
 * locks.
 */
const locks = new Map<number, Map<Stream, boolean>>()
const unlocked = new ConditionVariable()

const flock: Program = async (process, args) => {
  const options = parseOptions(
    args,
    '+ s|shared x|e|exclusive u|unlock n|nb|nonblock w|wait|timeout= E|conflict-exit-code='
  )
  const [name, ...rest] = options.expectOperands(1)
  const isFolder = (await process.stat(name))?.isDirectory === true
  if (isFolder) throw new ProgramError(`${name}: kabuki's simulated shell locks files, not directories`, 2)
  const open = async (): Promise<Stream> =>
    process.adoptStream(await process.open(name, (await process.stat(name)) ? 'read' : 'append'))
  const stream =
    rest.length === 0 ? process.file(Number(name)) : await withErrorContext(`cannot open lock file ${name}`, open())
  if (!(stream instanceof FileStream)) throw new ProgramError(`${name}: Bad file descriptor`)
  const { id } = stream.node
  const unlock = (): void => {
    locks.get(id)?.delete(stream)
    if (locks.get(id)?.size === 0) locks.delete(id)
    unlocked.notify()
  }
  if (options.has('u')) return unlock()
  const isExclusive = !options.has('s')
  const isFree = (): boolean =>
    [...(locks.get(id) ?? [])].every(
      ([other, isOtherExclusive]) => other === stream || !(isExclusive || isOtherExclusive)
    )
  const isLocked = await process.withTimeout((options.number('w') ?? Number.POSITIVE_INFINITY) * 1000, async signal => {
    while (!isFree() && !options.has('n') && !signal.aborted) await unlocked.wait(signal)
    if (!isFree() || process.signal.aborted) return false
    locks.getOrInsertComputed(id, () => new Map()).set(stream, isExclusive)
    stream.onClose = unlock
    return true
  })
  if (!isLocked) return options.number('E') ?? 1
  return rest.length === 0
    ? 0
    : process.wait(
        spawn(process, /^(-c|--command)$/.test(rest[0] as string) ? ['/bin/sh', '-c', ...rest.slice(1)] : rest).exited
      )
}

/**
 * Returns whether a capability bit is in the container's effective set. It reads /proc through the first process,
 * because other processes may have changed their root.
 */
export async function hasCapability({ table }: Process, bit: number): Promise<boolean> {
  const status = await table
    .get(table.firstPid)
    ?.view.readFile('/proc/1/status')
    .catch(() => '')
  const [, bits = '0'] = /^CapEff:\s*([0-9a-f]+)$/m.exec(status ?? '') ?? []
  return ((BigInt(`0x${bits}`) >> BigInt(bit)) & 1n) === 1n
}

export const canMount = async (process: Process): Promise<boolean> =>
  (process.host.run.uid ?? 0) === 0 && hasCapability(process, capSysAdmin)

/** The command is a child, so that the container's first process keeps its root. */
function runWithRoot(process: Process, view: Process['view'], argv: readonly string[]): Promise<number> {
  return process.wait(
    spawn(process, argv.length > 0 ? argv : ['sh'], child => Object.assign(child, { view, cwd: '/' })).exited
  )
}

const chroot: Program = async (process, args) => {
  const [folder, ...argv] = parseOptions(args, '+').expectOperands(1)
  const location = process.fs.locate(process.path(folder))
  const reason = (process.host.run.uid ?? 0) !== 0 ? 'Operation not permitted' : 'No such file or directory'
  if ((process.host.run.uid ?? 0) !== 0 || location?.node.kind !== 'directory')
    throw new ProgramError(`cannot change root directory to '${folder}': ${reason}`, 125)
  return runWithRoot(process, process.fs.chroot(location), argv)
}

/** Only the mount namespace has an effect here. With `hostPID`, Linux shows the node's root at /proc/1/root. */
const nsenter: Program = async (process, args) => {
  const options = parseOptions(args, '+ t|target= m mount? a|all u uts? i ipc? n net? p pid?')
  if (!options.has('t') && !options.value('mount')) throw new ProgramError('no target PID specified for --target')
  const path = options.value('mount') || `/proc/${options.value('t')}/ns/mnt`
  if (!(await hasCapability(process, capSysAdmin))) throw new ProgramError(`cannot open ${path}: Permission denied`)
  if (!options.has('m', 'mount', 'a')) return runWithRoot(process, process.view, options.operands)
  const entered = [`/proc/1/root${path}`, path]
    .map(at => mountNamespaceOf(process.fs.locate(at)?.node))
    .find(found => found !== undefined)
  if (entered === undefined) throw new ProgramError(`cannot open ${path}: No such file or directory`)
  return runWithRoot(process, process.fs.chroot(entered.rootLocation), options.operands)
}

const which: Program = async (process, args) => {
  let code = 0
  for (const name of parseOptions(args, '').expectOperands(1)) {
    const path = await findExecutable(process, name)
    if (path === undefined) code = 1
    else await process.print(`${path}\n`)
  }
  return code
}

export const launcherPrograms: Readonly<Record<string, Program>> = {
  ...{ env, printenv, timeout, xargs, flock, chroot, nsenter, which },
  sleep: (process, args) =>
    process.sleep(
      parseOptions(args, '')
        .expectOperands(1)
        .reduce((sum, text) => sum + parseDurationMs(text), 0)
    ),
  nohup: (process, args) => {
    process.handlers.set('HUP', 'ignore')
    return exec(process, parseOptions(args, '+').expectOperands(1))
  },
  busybox: async (process, [name, ...args]) => {
    if (name === undefined)
      return process.print('BusyBox (simulated by kabuki)\nUsage: busybox [function [arguments]...]\n')
    parseOptions([name], '')
    return exec(process, [name, ...args])
  }
}
