// Wraps one foreground `runc run` or `runc exec`, and the process that it starts.
//
// In the foreground, runc plays the role of containerd's shim. It reports the exit code and gives the process real
// pipes or a terminal.
//
// `start` rejects if the program never started, so an error from runc is not mistaken for the program's output.

import * as fs from 'node:fs'
import type { Socket } from 'node:net'
import type { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { findTool } from '../../../io/namespace/node/index.js'
import type { TerminalSize } from '../index.js'
import { type NodeNamespaces, type NodeProcess, shellQuote } from './node-namespaces.js'

export interface RuncCommand {
  /** The working directory of runc. Each command has its own, below the node's `runFolder`. */
  readonly folder: string
  readonly verb: 'run' | 'exec'
  readonly flags: readonly string[]
  readonly container: string
  /** A command that runs first, in a mount namespace that ends with runc. */
  readonly mount?: readonly string[]
  readonly terminal?: TerminalSize | undefined
}

const startMsMax = 100_000
const [pollMsMin, pollMsMax] = [3, 100]
const errorCharsMax = 2_000

export const runcStateFolderOf = (node: NodeNamespaces): string => `${node.runFolder}/runc`

export class RuncProcess {
  /** The PID in the node's PID namespace. */
  readonly pid: number
  readonly #node: NodeNamespaces
  readonly #runc: NodeProcess
  readonly #hasTerminal: boolean
  readonly #runcPid: number
  #hasExited = false

  /** Rejects with runc's error message if the process cannot be started. */
  static async start(node: NodeNamespaces, command: RuncCommand): Promise<RuncProcess> {
    const read = (name: string): string => {
      const file = node.toHostPath(`${command.folder}/${name}`)
      return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : ''
    }
    if (command.terminal !== undefined && findTool('script') === undefined)
      throw new Error(
        'a terminal needs the program `script`: install bsdutils (Debian, Ubuntu) or util-linux-script (Fedora)'
      )
    const runc = await node.start(argvOf(node, command), command.folder)
    let hasExited = false
    const exited = runc.exited.then(() => (hasExited = true))
    for (const startedMs = performance.now(); ;) {
      const pid = Number(read('pid'))
      if (pid > 0) return new RuncProcess(node, runc, pid, command.terminal && Number(read('runc-pid')))
      if (hasExited) break
      const waitedMs = performance.now() - startedMs
      if (waitedMs > startMsMax) node.kill(9, runc.pid)
      await Promise.race([exited, sleep(Math.min(pollMsMax, Math.max(pollMsMin, waitedMs / 16)))])
    }
    const [logged, written] = [
      lastLoggedError(read('log')),
      await Promise.all([runc.stderr, runc.stdout].map(readErrorText))
    ]
    throw new Error(logged ?? (written.join('').trim() || `runc exited with ${await runc.exited}`))
  }

  private constructor(node: NodeNamespaces, runc: NodeProcess, pid: number, pidOnTerminal: number | undefined) {
    this.pid = pid
    this.#node = node
    this.#runc = runc
    this.#hasTerminal = pidOnTerminal !== undefined
    this.#runcPid = pidOnTerminal ?? runc.pid
    void runc.exited.then(() => (this.#hasExited = true))
  }

  /**
   * Resolves with the exit code once all output has been written to `destination`. If that stream closes early, the
   * remaining output is dropped.
   */
  async pipe(destination: Writable): Promise<number> {
    const { stdout, stderr, exited } = this.#runc
    const resume = (): void => void [stdout.resume(), stderr.resume()]
    destination.on('drain', resume).on('close', resume)
    const copied = Object.entries({ stdout, stderr }).map(([stream, source]) => {
      source.on(
        'data',
        (bytes: Buffer) =>
          destination.destroyed || destination.write({ stream, bytes: new Uint8Array(bytes) }) || source.pause()
      )
      return source.closed || new Promise(resolve => source.once('close', resolve))
    })
    await Promise.all(copied)
    return exited
  }

  write(bytes: Uint8Array): Promise<void> {
    return new Promise(resolve =>
      this.#runc.stdin.writable ? this.#runc.stdin.write(bytes, () => resolve()) : resolve()
    )
  }

  /** Closes stdin. Does nothing for a terminal, whose input cannot be closed separately. */
  endInput(): void {
    if (!this.#hasTerminal) this.#runc.stdin.destroySoon()
  }

  /** Resizes runc's terminal. runc then receives SIGWINCH and resizes the container's terminal. */
  async resize(size: TerminalSize): Promise<void> {
    if (!this.#hasTerminal || this.#hasExited) return
    await this.#node.run(['stty', '-F', `/proc/${this.#runcPid}/fd/0`, ...sttySizeArgs(size)]).catch(() => undefined)
  }

  signal(number: number): void {
    if (!this.#hasExited) this.#node.kill(number, this.pid)
  }

  /**
   * Kills the process group. Also kills runc, which would otherwise wait for any other process that holds the pipes.
   */
  abort(): void {
    if (!this.#hasExited) this.#node.kill(9, this.pid, -this.pid, this.#runcPid)
  }
}

const sttySizeArgs = ({ columns, rows }: TerminalSize): readonly string[] => [
  'cols',
  String(columns & 0xffff),
  'rows',
  String(rows & 0xffff)
]

function argvOf(
  node: NodeNamespaces,
  { folder, verb, flags, container, mount, terminal }: RuncCommand
): readonly string[] {
  const global = [
    '--root',
    runcStateFolderOf(node),
    '--rootless=true',
    '--log',
    `${folder}/log`,
    '--log-format',
    'json'
  ]
  let argv = ['runc', ...global, verb, '--pid-file', `${folder}/pid`, ...flags, container]
  // runc can only give the container a terminal if it runs on one itself. Node.js cannot create a terminal, so
  // script(1) does.
  if (terminal !== undefined) {
    const line = `echo $$ >runc-pid; ${shellQuote(['stty', '-echo', ...sttySizeArgs(terminal)])}; exec ${shellQuote(argv)}`
    argv = ['script', '--quiet', '--return', '--command', line, '/dev/null']
  }
  if (mount === undefined) return argv
  return [
    'unshare',
    '--mount',
    '--propagation',
    'slave',
    'sh',
    '-c',
    `${shellQuote(mount)} && exec "$@"`,
    'sh',
    ...argv
  ]
}

function lastLoggedError(log: string): string | undefined {
  const messages = log
    .split('\n')
    .flatMap(line => /"level":"(?:error|fatal)".*?"msg":("(?:[^"\\]|\\.)*")/.exec(line)?.slice(1) ?? [])
  return messages.length === 0 ? undefined : (JSON.parse(messages.at(-1) as string) as string).slice(0, errorCharsMax)
}

async function readErrorText(stream: Socket): Promise<string> {
  if (stream.destroyed) return ''
  return Buffer.concat(await stream.toArray()).toString('utf8', 0, errorCharsMax)
}
