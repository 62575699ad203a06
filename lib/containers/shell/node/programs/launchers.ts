// Programs that run other programs: env, timeout, xargs, flock, nohup, chroot, nsenter and busybox. This file also has
// sleep and which.
//
// After chroot or nsenter, the programs, /dev and the network are still those of the simulated shell, regardless of
// what the new root contains.

import { namespaceOf } from '../../../filesystem/index.js'
import { asLines, unescaped } from '../system/bytes.js'
import { exec, findExecutable, spawn } from '../system/executables.js'
import { Failure, trying } from '../system/failures.js'
import { FileStream } from '../system/open-files.js'
import { type Options, parseDurationMs, parseOptions } from '../system/options.js'
import { type Process, type Program, stringBytes } from '../system/process.js'
import { lines } from '../system/readers.js'
import { signalToSend } from '../system/signals.js'
import { Condition, nullStream, type Stream, unlessAborted } from '../system/streams.js'

const sysAdmin = 21 // The bit number of CAP_SYS_ADMIN.
const commandBytesMax = 128 << 10 // The maximum size of the arguments that xargs passes to one command.

const env: Program = async (process, args) => {
  const options = parseOptions(args[0] === '-' ? ['-i', ...args.slice(1)] : args, '+ i|ignore-environment u|unset= 0|null')
  const argv = [...options.operands]
  if (options.has('i')) process.env.clear()
  for (const name of options.values('u')) process.env.delete(name)
  while (argv[0]?.includes('=')) process.env.set(...((argv.shift() as string).split(/=(.*)/s, 2) as [string, string]))
  if (argv.length > 0) return exec(process, argv)
  await process.print([...process.env].map(([name, value]) => `${name}=${value}${options.has('0') ? '\0' : '\n'}`).join(''))
}

const printenv: Program = async (process, args) => {
  const { operands } = parseOptions(args, '')
  if (operands.length === 0) return env(process, [])
  const found = operands.flatMap(name => process.env.get(name) ?? [])
  await process.print(asLines(found))
  return found.length === operands.length ? 0 : 1
}

const timeout: Program = async (process, args) => {
  const options = parseOptions(args, '+ s|signal= k|kill-after= preserve-status foreground')
  const [duration, ...argv] = options.expect(2)
  const signal = signalToSend(options.value('s') ?? 'TERM')
  const child = spawn(process, argv)
  // GNU timeout also signals the command's children, but BusyBox timeout does not.
  const send = (name: string): void => {
    for (const one of process.isBusyBox || options.has('foreground') ? [child] : process.table.all().filter(other => other.isWithin(child)))
      one.kill(name)
  }
  for (const name of ['TERM', 'INT', 'HUP', 'QUIT']) if (!process.handlers.has(name)) process.handlers.set(name, () => send(name))
  const endsWithin = async (text: string): Promise<boolean> =>
    (await process.within(parseDurationMs(text, 125) || Number.POSITIVE_INFINITY, until => unlessAborted(child.exited, until))) !==
    undefined
  if (await endsWithin(duration)) return child.exited
  send(signal)
  if (!(await endsWithin(options.value('k') ?? '0'))) send('KILL')
  const code = await process.wait(child.exited)
  return process.isBusyBox || options.has('preserve-status') || child.killedBy === 'KILL' ? code : 124
}

const xargs: Program = async (process, args) => {
  const options = parseOptions(args, '+ 0|null d|delimiter= I= i|replace? L= n|max-args= P|max-procs= r|no-run-if-empty t|verbose')
  const command = options.operands.length > 0 ? options.operands : ['echo']
  const mark = options.value('I') ?? (options.has('i') ? options.value('i') || '{}' : undefined)
  const running = new Set<Promise<unknown>>()
  let [code, hasRun] = [0, false]
  for await (const batch of batchesOf(process, options, mark !== undefined)) {
    if (batch.length === 0 && (hasRun || options.has('r') || mark !== undefined)) break
    hasRun = true
    const argv = mark === undefined ? [...command, ...batch] : command.map(word => word.split(mark).join(batch[0]))
    if (options.has('t')) await process.warn(`${argv.join(' ')}\n`)
    const child = spawn(process, argv, child => child.setFile(0, nullStream()))
    const ended: Promise<unknown> = child.exited.then(exit => {
      code = Math.max(code, child.killedBy !== undefined ? 125 : exit === 255 ? 124 : exit === 126 || exit === 127 ? exit : exit && 123)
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
async function* batchesOf(process: Process, options: Options, isByLines: boolean): AsyncGenerator<string[]> {
  const end = options.has('0') ? '\0' : options.has('d') ? unescaped(options.value('d') ?? '', 'format') : undefined
  const most = isByLines ? 1 : (options.number('n') ?? Number.POSITIVE_INFINITY)
  let [batch, bytes, lineCount] = [[] as string[], 0, 0]
  for await (const line of lines(process, process.file(0), end)) {
    for (const word of end === undefined ? wordsOf(line, isByLines) : [line]) {
      bytes += word.length + stringBytes
      if (batch.push(word) < most && bytes < commandBytesMax) continue
      yield batch
      ;[batch, bytes] = [[], 0]
    }
    if (batch.length === 0 || line.trim() === '' || ++lineCount !== options.number('L')) continue
    yield batch
    ;[batch, bytes, lineCount] = [[], 0, 0]
  }
  yield batch
}

function wordsOf(line: string, isWhole: boolean): string[] {
  const words = line.match(isWhole ? /[^ \t].*/g : /(?:"[^"]*"|'[^']*'|\\.|\S)+/g) ?? []
  return words.map(word =>
    word.replace(/"([^"]*)"|'([^']*)'|\\(.)|['"]/g, (all, ...parts: (string | undefined)[]) => {
      if (all.length === 1) throw new Failure(`unmatched ${all === '"' ? 'double' : 'single'} quote`)
      return parts[0] ?? parts[1] ?? parts[2] ?? ''
    })
  )
}

/** The lock holders of each inode, and whether each holds it exclusively. All containers of a node share these locks. */
const locks = new Map<number, Map<Stream, boolean>>()
const unlocked = new Condition()

const flock: Program = async (process, args) => {
  const options = parseOptions(args, '+ s|shared x|e|exclusive u|unlock n|nb|nonblock w|wait|timeout= E|conflict-exit-code=')
  const [name, ...rest] = options.expect(1)
  const isFolder = (await process.stat(name))?.isDirectory === true
  if (isFolder) throw new Failure(`${name}: kabuki's simulated shell locks files, not directories`, 2)
  const open = async (): Promise<Stream> => process.keep(await process.open(name, (await process.stat(name)) ? 'read' : 'append'))
  const stream = rest.length === 0 ? process.file(Number(name)) : await trying(`cannot open lock file ${name}`, open())
  if (!(stream instanceof FileStream)) throw new Failure(`${name}: Bad file descriptor`)
  const { id } = stream.node
  const unlock = (): void => {
    locks.get(id)?.delete(stream)
    if (locks.get(id)?.size === 0) locks.delete(id)
    unlocked.notify()
  }
  if (options.has('u')) return unlock()
  const isAlone = !options.has('s')
  const isFree = (): boolean => [...(locks.get(id) ?? [])].every(([other, isOtherAlone]) => other === stream || !(isAlone || isOtherAlone))
  const isLocked = await process.within((options.number('w') ?? Number.POSITIVE_INFINITY) * 1000, async signal => {
    while (!isFree() && !options.has('n') && !signal.aborted) await unlocked.wait(signal)
    if (!isFree() || process.signal.aborted) return false
    locks.set(id, (locks.get(id) ?? new Map<Stream, boolean>()).set(stream, isAlone))
    stream.onClose = unlock
    return true
  })
  if (!isLocked) return options.number('E') ?? 1
  return rest.length === 0
    ? 0
    : process.wait(spawn(process, /^(-c|--command)$/.test(rest[0] as string) ? ['/bin/sh', '-c', ...rest.slice(1)] : rest).exited)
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

export const mayMount = async (process: Process): Promise<boolean> => (process.host.run.uid ?? 0) === 0 && hasCapability(process, sysAdmin)

/** The command is a child, so that the container's first process keeps its root. */
function runIn(process: Process, view: Process['view'], argv: readonly string[]): Promise<number> {
  return process.wait(spawn(process, argv.length > 0 ? argv : ['sh'], child => Object.assign(child, { view, cwd: '/' })).exited)
}

const chroot: Program = async (process, args) => {
  const [folder, ...argv] = parseOptions(args, '+').expect(1)
  const spot = process.fs.spotOf(process.path(folder))
  const why = (process.host.run.uid ?? 0) !== 0 ? 'Operation not permitted' : 'No such file or directory'
  if ((process.host.run.uid ?? 0) !== 0 || spot?.node.kind !== 'directory')
    throw new Failure(`cannot change root directory to '${folder}': ${why}`, 125)
  return runIn(process, process.fs.rootedAt(spot), argv)
}

/** Only the mount namespace has an effect here. With `hostPID`, Linux shows the node's root at /proc/1/root. */
const nsenter: Program = async (process, args) => {
  const options = parseOptions(args, '+ t|target= m mount? a|all u uts? i ipc? n net? p pid?')
  if (!options.has('t') && !options.value('mount')) throw new Failure('no target PID specified for --target')
  const path = options.value('mount') || `/proc/${options.value('t')}/ns/mnt`
  if (!(await hasCapability(process, sysAdmin))) throw new Failure(`cannot open ${path}: Permission denied`)
  if (!options.has('m', 'mount', 'a')) return runIn(process, process.view, options.operands)
  const entered = [`/proc/1/root${path}`, path].map(at => namespaceOf(process.fs.spotOf(at)?.node)).find(found => found !== undefined)
  if (entered === undefined) throw new Failure(`cannot open ${path}: No such file or directory`)
  return runIn(process, process.fs.rootedAt(entered.spot), options.operands)
}

const which: Program = async (process, args) => {
  let code = 0
  for (const name of parseOptions(args, '').expect(1)) {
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
        .expect(1)
        .reduce((sum, text) => sum + parseDurationMs(text), 0)
    ),
  nohup: (process, args) => {
    process.handlers.set('HUP', 'ignore')
    return exec(process, parseOptions(args, '+').expect(1))
  },
  busybox: async (process, [name, ...args]) => {
    if (name === undefined) return process.print('BusyBox (simulated by kabuki)\nUsage: busybox [function [arguments]...]\n')
    parseOptions([name], '')
    return exec(process, [name, ...args])
  }
}
