// A command that runs in a container, together with its child processes. It is either the container's main command or
// an exec. This class connects the first process to its input and output.
//
// `exited` is called exactly once, after the last output.

import type { ExecResult } from '../../../kubernetes/kubelet/index.js'
import type { FileView } from '../../filesystem/index.js'
import { execOutputBytesMax, type ShellExec, type ShellExit, type ShellSignal } from '../index.js'
import { PipeInput, type ShellInput } from './input.js'
import { Pace, returned } from './output.js'
import { encoded, toBuffer } from './system/bytes.js'
import { defaultPath, ExecFailure, load } from './system/executables.js'
import { Process } from './system/process.js'
import type { ProcessTable, Session } from './system/process-table.js'
import { toldSignals } from './system/signals.js'
import { Device, nullStream, type Stream, unlessAborted } from './system/streams.js'
import { ShellTerminal } from './terminal/terminal.js'

export interface Console {
  /** If this is undefined, stdin is at end of file. */
  readonly input: ShellInput | undefined
  /** Receives output. If it returns a promise, the script waits for it. Otherwise the script is rate-limited. */
  output(stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> | undefined
  exited(exit: Omit<ShellExit, 'id'>): void
}

const homes: Readonly<Record<number, string>> = { 0: '/root', 65534: '/home' } // These match /etc/passwd.
/** How long to wait for remaining output from child processes after the command has exited. */
const drainMs = 200
/** How long a command may keep processing its input after the client has disconnected. */
const uploadMs = 5000

export class ShellCommand {
  readonly input: ShellInput | undefined
  readonly #console: Console
  readonly #process: Process
  readonly #pace = new Pace()
  readonly #drained: Promise<unknown>
  #isOver = false

  constructor(table: ProcessTable, view: FileView, argv: readonly string[], console: Console) {
    const { input } = console
    const { env, cwd, hostname, uid = 0 } = table.host.run
    this.input = input
    this.#console = console
    const closings: Promise<void>[] = []
    const outputOf = (name: 'stdout' | 'stderr', more = {}): Stream => {
      let close = (): void => undefined
      closings.push(
        new Promise(resolve => {
          close = resolve
        })
      )
      return new Device({ write: (bytes, signal) => this.#write(name, bytes, signal), close, ...more })
    }
    const terminal = input instanceof ShellTerminal ? input : undefined
    const screen = terminal && Object.assign(outputOf('stdout', { read: (signal: AbortSignal) => typed(terminal, signal) }), { terminal })
    const session: Session = { terminal: screen, prompts: [], isExec: table.get(table.firstPid) !== undefined }
    // Container runtimes append HOME after the pod's variables.
    const all = { PATH: defaultPath, HOSTNAME: hostname, ...(terminal && { TERM: 'xterm' }), ...env, HOME: env.HOME ?? homes[uid] ?? '/' }
    const environment = new Map(Object.entries(all).map(([name, value]) => [encoded(name), encoded(value)]))
    this.#process = new Process({
      table,
      session,
      view,
      cwd: encoded(view.resolvePath('/', cwd)),
      env: environment,
      argv: argv.map(encoded)
    })
    this.#process.setFile(0, screen ?? (input instanceof PipeInput ? input.stream : nullStream()))
    this.#process.setFile(1, screen ?? outputOf('stdout'))
    this.#process.setFile(2, screen ?? outputOf('stderr'))
    this.#drained = Promise.all(closings)
    if (terminal !== undefined) terminal.interrupt = () => this.#interrupt()
  }

  /** Starts the command. Returns undefined on success, or the error message that runc would give. */
  async start(): Promise<string | undefined> {
    const process = this.#process
    try {
      process.start(await load(process, process.argv))
    } catch (error) {
      process.exit(127)
      if (!(error instanceof ExecFailure)) throw error
      if (error.message.endsWith(': not found')) return notFound
      return error.message.slice(`${process.argv[0]}: `.length).replace('Permission', 'permission')
    }
    void this.#ended()
    return undefined
  }

  signal(signal: ShellSignal): void {
    this.#process.kill(signal.slice('SIG'.length))
  }

  /** Kills the command and all of its descendants, if it is still running. */
  kill(): void {
    const { table, session, exitCode } = this.#process
    if (exitCode === undefined) table.killSession(session)
  }

  /**
   * Handles a client disconnect. Some clients send a file and disconnect immediately, so the command gets time to read
   * what was sent.
   */
  hangUp(): void {
    if (!(this.input instanceof PipeInput && this.input.hasBeenFed)) return this.kill()
    this.input.end()
    const timer = setTimeout(() => this.kill(), uploadMs)
    void this.#process.exited.then(() => clearTimeout(timer))
  }

  /** Called when an attached client stops sending input. Returns true if this closes the command's stdin. */
  left(): boolean {
    const isOnce = this.#process.host.run.stdinOnce === true
    if (isOnce) this.input?.end()
    return isOnce
  }

  /** Delivers Ctrl-C to the newest interactive shell and its descendants. Background jobs ignore it. */
  #interrupt(): void {
    const { table, session } = this.#process
    const leader = session.prompts.findLast(shell => shell.exitCode === undefined) ?? this.#process
    for (const process of table.all().filter(one => one.isWithin(leader))) process.kill('INT')
  }

  async #write(stream: 'stdout' | 'stderr', text: string, signal: AbortSignal): Promise<void> {
    if (this.#isOver) return
    const bytes = toBuffer(text)
    const taken = this.#console.output(stream, this.input?.isTerminal ? returned(bytes) : bytes)
    const delayMs = taken === undefined ? this.#pace.delayMs(bytes.length) : 0
    if (taken !== undefined || delayMs > 0) await unlessAborted(taken ?? new Promise(resolve => setTimeout(resolve, delayMs)), signal)
  }

  async #ended(): Promise<void> {
    const code = await this.#process.exited
    const { killedBy = '', session } = this.#process
    let timer: NodeJS.Timeout | undefined
    await new Promise(resolve => {
      timer = setTimeout(resolve, drainMs)
      void this.#drained.then(resolve)
    })
    clearTimeout(timer)
    const { outOfMemory } = session
    if (outOfMemory !== undefined) void this.#console.output('stderr', Buffer.from(`${outOfMemory}\n`))
    this.#isOver = true
    const signal = toldSignals.includes(killedBy) ? (`SIG${killedBy}` as ShellSignal) : undefined
    this.#console.exited({ code, ...(signal && { signal }), ...(outOfMemory !== undefined && { isOutOfMemory: true }) })
  }
}

export const notFound = 'executable file not found in $PATH'

async function typed(terminal: ShellTerminal, signal: AbortSignal): Promise<string | undefined> {
  const line = await terminal.line(undefined, signal)
  return line === undefined ? undefined : encoded(line)
}

/** Runs a command until it exits or times out, and collects its output. */
export async function runToEnd(table: ProcessTable, view: FileView, { argv, stdin, timeoutMs }: ShellExec): Promise<ExecResult> {
  const said = { stdout: { chunks: [] as Uint8Array[], bytes: 0 }, stderr: { chunks: [] as Uint8Array[], bytes: 0 } }
  const output = async (stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> => {
    const kept = bytes.subarray(0, execOutputBytesMax - said[stream].bytes)
    if (kept.length > 0) said[stream].chunks.push(kept)
    said[stream].bytes += kept.length
  }
  const input = new PipeInput()
  let timer: NodeJS.Timeout | undefined
  let timedOut = false
  const code = await new Promise<number>((resolve, reject) => {
    const command = new ShellCommand(table, view, argv, { input, output, exited: ({ code }) => resolve(code) })
    void input.feed(stdin ?? new Uint8Array(0)).then(() => input.end())
    timer = setTimeout(() => {
      timedOut = true
      command.kill()
    }, timeoutMs)
    const told = (fault: string | undefined): void => {
      if (fault === undefined) return
      void output('stderr', Buffer.from(`exec: ${JSON.stringify(argv[0] ?? '')}: ${fault}\n`))
      resolve(fault === notFound ? 127 : 126)
    }
    command.start().then(told, reject)
  }).finally(() => clearTimeout(timer))
  const [stdout, stderr] = [said.stdout, said.stderr].map(({ chunks }) => new Uint8Array(Buffer.concat(chunks))) as [Uint8Array, Uint8Array]
  return { code, stdout, stderr, timedOut }
}
