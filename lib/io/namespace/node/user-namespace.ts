// Starts a program as root of a new user namespace. All of a user's namespaces have the same id mapping, so files
// written in one can be removed in another.
//
// `unshare` only creates the namespace. A shell waits inside it while this process writes the id maps, because
// util-linux before 2.38 has no `--map-auto`.

import { type ChildProcess, execFile, type IOType, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import type { Duplex } from 'node:stream'
import { promisify } from 'node:util'
import { hasLinuxKernel } from '../../../runtime/platform/index.js'
import { explainUnshareFailure } from './explain-namespace-denial.js'
import { identityMap, subordinateRange } from './id-mapping.js'
import { findTool, withSystemPath } from './system-tools.js'

export interface UnshareOptions {
  /** Flags for `unshare` that create further namespaces, such as `--net`. */
  readonly flags?: readonly string[]
  /** A wrapper command to put before `unshare`. It must exec the rest of the command line. */
  readonly prefix?: readonly string[]
  /** Shell commands to run as root before the program starts. */
  readonly prepare?: string
  readonly stdio: readonly [IOType | number, IOType, IOType] | readonly [IOType, IOType, IOType, 'ipc']
  readonly env?: NodeJS.ProcessEnv
  readonly detached?: boolean
}

export interface UnsharedProcess {
  /** The child process, whose pid is also the program's. */
  readonly child: ChildProcess
  /** The reason why only root is mapped. This is undefined if other ids are mapped too. */
  readonly singleIdReason: string | undefined
}

/** Thrown if the system does not allow the namespace. The message explains how to fix that. */
export class UnshareError extends Error {
  constructor(output: string) {
    const read = (file: string) =>
      fs.existsSync(`/proc/${file}`) ? fs.readFileSync(`/proc/${file}`, 'latin1') : undefined
    super(explainUnshareFailure(output, process.getuid?.() === 0, read))
  }
}

const outputCharactersMax = 4096
const mapTimeoutMs = 30_000

/** Resolves when the namespace is ready and the program is about to start. */
export async function unshare(command: readonly string[], options: UnshareOptions): Promise<UnsharedProcess> {
  if (!hasLinuxKernel) throw new Error('user namespaces need Linux')
  if (findTool('unshare') === undefined) throw new Error('user namespaces need `unshare`: install util-linux')
  if (process.getuid?.() === 0) return { child: await start(command, options, mapIdentity), singleIdReason: undefined }
  let singleIdReason: string
  try {
    return { child: await start(command, options, subordinateMapper()), singleIdReason: undefined }
  } catch (error) {
    if (error instanceof UnshareError) throw error
    singleIdReason = (error as Error).message
  }
  return { child: await start(command, options, mapSingle), singleIdReason }
}

/** Runs the command to completion and returns its output. If it fails, rejects with its standard error. */
export async function runInUserNamespace(command: readonly string[]): Promise<string> {
  const { child } = await unshare(command, { stdio: ['ignore', 'pipe', 'pipe'] })
  const closed = new Promise(resolve => child.once('close', resolve))
  const textOf = async (stream: ChildProcess['stdout']): Promise<string> =>
    ((await stream?.setEncoding('utf8').toArray()) ?? []).join('')
  const [output, errors, code] = await Promise.all([textOf(child.stdout), textOf(child.stderr), closed])
  if (code !== 0)
    throw new Error(errors.trim().slice(-outputCharactersMax) || `${command[0]} ended with ${code ?? child.signalCode}`)
  return output
}

type IdMapper = (pid: number) => unknown

// File descriptor 4 is a pipe to this process. Until the program starts, standard error goes to that pipe, and the
// original is saved as descriptor 5.
const outerScript = 'exec 5>&2 2>&4; exec "$@"'
const innerScript = (prepare: string): string => `set -e; echo made >&4; read -r _ <&4; ${prepare}
echo ready >&4; exec "$@" 2>&5 4>&- 5>&-`

async function start(command: readonly string[], options: UnshareOptions, map: IdMapper): Promise<ChildProcess> {
  const { flags = [], prefix = [], prepare = '', stdio, env = process.env, detached = false } = options
  const args = [...prefix, 'unshare', '--user', ...flags, '/bin/sh', '-c', innerScript(prepare), 'sh', ...command]
  const child = spawn('/bin/sh', ['-c', outerScript, 'sh', ...args], {
    stdio: [stdio[0], stdio[1], stdio[2], stdio[3] ?? 'ignore', 'pipe'],
    env: withSystemPath(env),
    detached
  })
  const channel = (child.stdio[4] as Duplex).setEncoding('utf8')
  let output = ''
  try {
    await new Promise<void>((resolve, reject) => {
      const mapIds = async (): Promise<void> => {
        await map(child.pid as number)
        channel.write('\n')
      }
      child.once('error', reject)
      channel.on('error', () => undefined)
      channel.on('close', () =>
        reject(new UnshareError(output.replace('made\n', '').trim() || 'unshare exited with no output'))
      )
      channel.on('data', text => {
        output = (output + text).slice(-outputCharactersMax)
        if (output.endsWith('made\n')) mapIds().catch(reject)
        if (output.endsWith('ready\n')) resolve()
      })
    })
    return child
  } catch (error) {
    child.kill('SIGKILL')
    throw error
  } finally {
    channel.destroy()
  }
}

function writeMaps(pid: number, files: Readonly<Record<string, string>>): void {
  try {
    for (const [name, text] of Object.entries(files)) fs.writeFileSync(`/proc/${pid}/${name}`, text)
  } catch (error) {
    throw new UnshareError(`its ids cannot be mapped: ${(error as Error).message}`)
  }
}

const mapIdentity: IdMapper = pid =>
  writeMaps(pid, { uid_map: identityMap('uid_map'), gid_map: identityMap('gid_map') })

const mapSingle: IdMapper = pid =>
  writeMaps(pid, { setgroups: 'deny', uid_map: `0 ${process.getuid?.()} 1\n`, gid_map: `0 ${process.getgid?.()} 1\n` })

/** Throws a descriptive error if the user has no subordinate ids or the mapping tools are missing. */
function subordinateMapper(): IdMapper {
  const owners = [String(process.getuid?.()), ...userNames()]
  const commands = (['uid', 'gid'] as const).map(id => {
    const [file, tool] = [`/etc/sub${id}`, findTool(`new${id}map`)]
    const range = subordinateRange(fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '', owners)
    if (range === undefined) throw new Error(`${file} has no range for ${owners.at(-1)}`)
    if (tool === undefined) throw new Error(`new${id}map is not installed`)
    return { tool, map: [0, id === 'uid' ? process.getuid?.() : process.getgid?.(), 1, 1, range.first, range.count] }
  })
  return async pid => {
    for (const { tool, map } of commands)
      await promisify(execFile)(tool, [pid, ...map].map(String), { timeout: mapTimeoutMs }).catch(error => {
        throw new Error(error.stderr?.trim() || error.message)
      })
  }
}

function userNames(): readonly string[] {
  try {
    return [os.userInfo().username]
  } catch {
    return [] // The user has no entry in /etc/passwd.
  }
}
