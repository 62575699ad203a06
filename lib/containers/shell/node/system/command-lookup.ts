// Resolves a command name, like execvp(3), to a program of the shell, a program of the image or a script.
//
// An empty file with the name of a known program represents that program, wherever it is linked or copied.

import { baseName, fromByteString, toByteString } from './byte-strings.js'
import { ProgramError, strerror, unsupported } from './errors.js'
import type { Process, Program } from './process.js'

export const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const systemBinPattern = /^\/(usr\/(local\/)?)?s?bin\/[^/]+$/
const interpretersMax = 4 // Linux has the same limit on scripts that are interpreters of other scripts.

/** Thrown when a command cannot be started. The exit code is 127 if it was not found, and 126 otherwise. */
export class ExecFailure extends ProgramError {}

const isKnownProgram = ({ host }: Process, name: string): boolean =>
  host.programs.has(name) || host.run.programs?.includes(name) === true

/** Returns the path of a command's executable, or undefined if there is none. */
export async function findExecutable(
  process: Process,
  name: string,
  path = process.env.get('PATH') ?? defaultPath
): Promise<string | undefined> {
  if (name.includes('/')) return (await process.stat(name)) !== undefined || isBuiltIn(process, name) ? name : undefined
  const candidates =
    name === '' ? [] : path.split(':').map(folder => `${folder.replace(/(.)\/$/, '$1') || '.'}/${name}`)
  for (const candidate of candidates) {
    const stats = await process.stat(candidate)
    if (stats?.isFile === true && (stats.mode & 0o111) !== 0) return candidate
  }
  return candidates.find(candidate => isBuiltIn(process, candidate))
}

/** Images differ in where they install programs, so a known program is found in every standard bin directory. */
const isBuiltIn = (process: Process, path: string): boolean =>
  systemBinPattern.test(path) && isKnownProgram(process, baseName(path))

/** Returns a function that runs the command in `process`. Throws an `ExecFailure` if the command cannot be run. */
export async function loadExecutable(
  process: Process,
  argv: readonly string[],
  depth = 0
): Promise<() => Promise<number>> {
  const [name = '', ...args] = argv
  const file = await findExecutable(process, name)
  if (file === undefined) throw new ExecFailure(`${name}: not found`, 127)
  const stats = await process.stat(file)
  if (stats !== undefined && (!stats.isFile || !process.fs.canAccess(process.path(file), 1)))
    throw new ExecFailure(`${name}: Permission denied`, 126)
  if (stats === undefined || stats.size === 0) {
    const names = [baseName(file), baseName(await process.fs.realpath(process.path(file)).catch(() => file))]
    const programName = names.find(candidate => isKnownProgram(process, candidate))
    return () => run(process, argv, programName === undefined ? async () => 0 : programOf(process, programName), args)
  }
  const head = await process
    .withFile(file, 'read', stream => process.read(stream))
    .catch(error => Promise.reject(new ExecFailure(`${name}: ${strerror(error)}`, 126)))
  if (head?.startsWith('\x7fELF')) throw new ExecFailure(unsupported(`${name}: running a binary`).message, 126)
  const [, interpreter = '/bin/sh', argument] = /^#![ \t]*([^ \t\n]+)[ \t]*([^\n]*[^\n \t])?/.exec(head ?? '') ?? []
  if (depth >= interpretersMax || (await findExecutable(process, interpreter)) === undefined)
    throw new ExecFailure(`${name}: ${interpreter}: bad interpreter: No such file or directory`, 127)
  return loadExecutable(process, [interpreter, ...(argument === undefined ? [] : [argument]), file, ...args], depth + 1)
}

/** Replaces the process's program with the command, and returns its exit code. */
export const exec = async (process: Process, argv: readonly string[]): Promise<number> =>
  (await loadExecutable(process, argv))()

/** Starts the command as a child. `prepare` may change what the child has inherited. */
export function spawn(process: Process, argv: readonly string[], prepare?: (child: Process) => void): Process {
  const child = process.fork()
  prepare?.(child)
  return child.start(() => exec(child, argv))
}

async function run(
  process: Process,
  argv: readonly string[],
  program: Program,
  args: readonly string[]
): Promise<number> {
  process.argv = argv
  for (const [signal, handler] of process.handlers) if (handler !== 'ignore') process.handlers.delete(signal)
  try {
    return (await program(process, args)) ?? 0
  } catch (error) {
    return process.reportError(error)
  }
}

function programOf({ host }: Process, name: string): Program {
  return (host.run.programs?.includes(name) === true ? undefined : host.programs.get(name)) ?? imageProgram(name)
}

const imageProgram =
  (name: string): Program =>
  async (process, args) => {
    const env = Object.fromEntries([...process.env].map(([key, value]) => [fromByteString(key), fromByteString(value)]))
    const call = {
      argv: [name, ...args.map(fromByteString)],
      cwd: fromByteString(process.cwd),
      env,
      isExec: process.session.isExec
    }
    process.runsImageProgram = true
    const { stdout, stderr, exitCode } = await process.host.call(call, process.signal)
    await process.print(toByteString(stdout))
    await process.warn(toByteString(stderr))
    return exitCode
  }
