// A command that runs in a container, together with its child processes. It is either the container's main command or
// an exec. This class connects the first process to its input and output.
//
// `exited` is called exactly once, after the last output.

import type { ExecResult } from '../../../kubernetes/kubelet/index.js'
import type { FileView } from '../../filesystem/index.js'
import { execOutputBytesMax, type ShellExec, type ShellExit, type ShellSignal } from '../index.js'
import { PipeInput, type ShellInput } from './client-stdin.js'
import { OutputRateLimiter, toCrlf } from './output-batching.js'
import { toBuffer, toByteString } from './system/byte-strings.js'
import { defaultPath, ExecFailure, loadExecutable } from './system/command-lookup.js'
import { Process } from './system/process.js'
import type { ProcessSession, ProcessTable } from './system/process-table.js'
import { protocolSignals } from './system/signals.js'
import { Device, nullStream, type Stream, unlessAborted } from './system/streams.js'
import { ShellTerminal } from './terminal/terminal.js'

export interface CommandConsole {
  /** If this is undefined, stdin is at end of file. */
  readonly input: ShellInput | undefined
  /** Receives output. If it returns a promise, the script waits for it. Otherwise the script is rate-limited. */
  output(stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> | undefined
  exited(exit: Omit<ShellExit, 'id'>): void
}

const homeByUid: Readonly<Record<number, string>> = { 0: '/root', 65534: '/home' } // These match /etc/passwd.
/** How long to wait for remaining output from child processes after the command has exited. */
const drainTimeoutMs = 200
/** How long a command may keep processing its input after the client has disconnected. */
const hangUpGraceMs = 5000

export class ShellCommand {
  readonly input: ShellInput | undefined
  readonly #console: CommandConsole
  readonly #process: Process
  readonly #rateLimiter = new OutputRateLimiter()
  readonly #drained: Promise<unknown>
  #hasExited = false

  constructor(table: ProcessTable, view: FileView, argv: readonly string[], console: CommandConsole) {
    const { input } = console
    const { env, cwd, hostname, uid = 0 } = table.host.run
    this.input = input
    this.#console = console
    const outputsClosed: Promise<void>[] = []
    const outputOf = (name: 'stdout' | 'stderr', overrides = {}): Stream => {
      const { promise: closed, resolve: close } = Promise.withResolvers<void>()
      outputsClosed.push(closed)
      return new Device({ write: (bytes, signal) => this.#write(name, bytes, signal), close, ...overrides })
    }
    const terminal = input instanceof ShellTerminal ? input : undefined
    const screen =
      terminal &&
      Object.assign(outputOf('stdout', { read: (signal: AbortSignal) => readTerminalLine(terminal, signal) }), {
        terminal
      })
    const session: ProcessSession = {
      terminal: screen,
      interactiveShells: [],
      isExec: table.get(table.firstPid) !== undefined
    }
    // Container runtimes append HOME after the pod's variables.
    const variables = {
      PATH: defaultPath,
      HOSTNAME: hostname,
      ...(terminal && { TERM: 'xterm' }),
      ...env,
      HOME: env.HOME ?? homeByUid[uid] ?? '/'
    }
    const environment = new Map(
      Object.entries(variables).map(([name, value]) => [toByteString(name), toByteString(value)])
    )
    this.#process = new Process({
      table,
      session,
      view,
      cwd: toByteString(view.resolvePath('/', cwd)),
      env: environment,
      argv: argv.map(toByteString)
    })
    this.#process.setFile(0, screen ?? (input instanceof PipeInput ? input.stream : nullStream()))
    this.#process.setFile(1, screen ?? outputOf('stdout'))
    this.#process.setFile(2, screen ?? outputOf('stderr'))
    this.#drained = Promise.all(outputsClosed)
    if (terminal !== undefined) terminal.onInterrupt = () => this.#interrupt()
  }

  /** Starts the command. Returns undefined on success, or the error message that runc would give. */
  async start(): Promise<string | undefined> {
    const process = this.#process
    try {
      process.start(await loadExecutable(process, process.argv))
    } catch (error) {
      process.exit(127)
      if (!(error instanceof ExecFailure)) throw error
      if (error.message.endsWith(': not found')) return executableNotFound
      return error.message.slice(`${process.argv[0]}: `.length).replace('Permission', 'permission')
    }
    void this.#reportExit()
    return undefined
  }

  /** Returns false if the signal is dropped, as Linux does for a PID 1 that has no handler for it. */
  signal(signal: ShellSignal): boolean {
    const name = signal.slice('SIG'.length)
    const { pid, handlers, runsImageProgram } = this.#process
    const isDropped = pid === 1 && name !== 'KILL' && !handlers.has(name) && !runsImageProgram
    if (!isDropped) this.#process.kill(name)
    return !isDropped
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
    if (!(this.input instanceof PipeInput && this.input.hasReceivedInput)) return this.kill()
    this.input.end()
    const timer = setTimeout(() => this.kill(), hangUpGraceMs)
    void this.#process.exited.then(() => clearTimeout(timer))
  }

  /** Called when an attached client stops sending input. Returns true if this closes the command's stdin. */
  handleDetach(): boolean {
    const isOnce = this.#process.host.run.stdinOnce === true
    if (isOnce) this.input?.end()
    return isOnce
  }

  /**
   * Delivers Ctrl-C to the newest interactive shell, or else to the command's first process, and to its descendants.
   * Background jobs ignore the signal.
   */
  #interrupt(): void {
    const { table, session } = this.#process
    const leader = session.interactiveShells.findLast(shell => shell.exitCode === undefined) ?? this.#process
    for (const process of table.all().filter(candidate => candidate.isSelfOrDescendantOf(leader))) process.kill('INT')
  }

  async #write(stream: 'stdout' | 'stderr', text: string, signal: AbortSignal): Promise<void> {
    if (this.#hasExited) return
    const bytes = toBuffer(text)
    const accepted = this.#console.output(stream, this.input?.isTerminal ? toCrlf(bytes) : bytes)
    const delayMs = accepted === undefined ? this.#rateLimiter.delayMs(bytes.length) : 0
    if (accepted !== undefined || delayMs > 0)
      await unlessAborted(accepted ?? new Promise(resolve => setTimeout(resolve, delayMs)), signal)
  }

  async #reportExit(): Promise<void> {
    const code = await this.#process.exited
    const { killedBy = '', session } = this.#process
    let timer: NodeJS.Timeout | undefined
    await new Promise(resolve => {
      timer = setTimeout(resolve, drainTimeoutMs)
      void this.#drained.then(resolve)
    })
    clearTimeout(timer)
    const { oomMessage } = session
    if (oomMessage !== undefined) void this.#console.output('stderr', Buffer.from(`${oomMessage}\n`))
    this.#hasExited = true
    const signal = protocolSignals.includes(killedBy) ? (`SIG${killedBy}` as ShellSignal) : undefined
    this.#console.exited({ code, ...(signal && { signal }), ...(oomMessage !== undefined && { isOutOfMemory: true }) })
  }
}

export const executableNotFound = 'executable file not found in $PATH'

async function readTerminalLine(terminal: ShellTerminal, signal: AbortSignal): Promise<string | undefined> {
  const line = await terminal.readLine(undefined, signal)
  return line === undefined ? undefined : toByteString(line)
}

/** Runs a command until it exits or times out, and collects its output. */
export async function runToCompletion(
  table: ProcessTable,
  view: FileView,
  { argv, stdin, timeoutMs }: ShellExec
): Promise<ExecResult> {
  const captured = {
    stdout: { chunks: [] as Uint8Array[], bytes: 0 },
    stderr: { chunks: [] as Uint8Array[], bytes: 0 }
  }
  const output = async (stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> => {
    const chunk = bytes.subarray(0, execOutputBytesMax - captured[stream].bytes)
    if (chunk.length > 0) captured[stream].chunks.push(chunk)
    captured[stream].bytes += chunk.length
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
    const handleStartResult = (startError: string | undefined): void => {
      if (startError === undefined) return
      void output('stderr', Buffer.from(`exec: ${JSON.stringify(argv[0] ?? '')}: ${startError}\n`))
      resolve(startError === executableNotFound ? 127 : 126)
    }
    command.start().then(handleStartResult, reject)
  }).finally(() => clearTimeout(timer))
  const [stdout, stderr] = [captured.stdout, captured.stderr].map(
    ({ chunks }) => new Uint8Array(Buffer.concat(chunks))
  ) as [Uint8Array, Uint8Array]
  return { code, stdout, stderr, timedOut }
}
