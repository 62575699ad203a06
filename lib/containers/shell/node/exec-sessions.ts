// Manages the exec and attach sessions of the shell port (see `converse` in lib/containers/shell/protocol.ts).
//
// A client receives all output before it receives the exit code. An attached client that stops reading is dropped, so
// it cannot slow down the container.

import type { SessionResult } from '../../../kubernetes/kubelet/index.js'
import { type Rejection, reject, type Sink } from '../../../runtime/actor/index.js'
import type { ShellSessionRequest as SessionRequest } from '../index.js'
import { type AskClient, ClientSession } from './exec-client-session.js'
import type { ShellCommand } from './running-command.js'
import { ShellTerminal } from './terminal/terminal.js'

/** The operations that sessions need from the shell port. */
export interface ExecSessionsHost {
  /** Returns the main command of a run, or undefined if there is no such run. */
  processOf(run: number): ShellCommand | undefined
  /** Creates an exec command in the run's container, without starting it. */
  createExecCommand(
    run: number,
    argv: readonly string[],
    session: ClientSession,
    exited: (code: number) => void
  ): ShellCommand
  /** Sends the run's output to `client` until the run ends. Returns a function that detaches it. */
  attach(run: number, client: ClientSession, exited: (code: number) => void): () => void
  clientFor(port: string): AskClient
  onSessionEnded(id: number, outcome: SessionResult | Rejection): void
}

type OpenSink = Sink<SessionResult>

export class ExecSessions {
  readonly #host: ExecSessionsHost
  readonly #sinks = new Map<number, OpenSink>()
  readonly #disconnectHandlers = new Map<OpenSink, () => void>()
  #lastId = 0

  constructor(host: ExecSessionsHost) {
    this.#host = host
  }

  start(ctx: unknown, request: SessionRequest): OpenSink | Rejection {
    const process = this.#host.processOf(request.id)
    if (process === undefined) return reject('not found', `no run ${request.id}`)
    const sink = (ctx as { stream(): OpenSink }).stream()
    const id = ++this.#lastId
    this.#sinks.set(id, sink)
    const session = new ClientSession(request, this.#host.clientFor(request.with.port))
    const exited = (code: number): void => void session.flushed().then(() => this.#host.onSessionEnded(id, { code }))
    if (request.argv === undefined) this.#attach(process, session, request, sink, exited)
    else
      void this.#run(request.argv, session, request, sink, exited).catch(error =>
        this.#host.onSessionEnded(id, reject('failed', (error as Error).message))
      )
    return sink
  }

  finish(id: number, outcome: SessionResult | Rejection): void {
    const sink = this.#sinks.get(id)
    this.#sinks.delete(id)
    if (sink === undefined) return
    this.#disconnectHandlers.delete(sink)
    if ('code' in outcome && !('definite' in outcome)) sink.push(outcome as SessionResult)
    sink.end('definite' in outcome ? outcome : undefined)
  }

  hangUp(sink: OpenSink): void {
    this.#disconnectHandlers.get(sink)?.()
    this.#disconnectHandlers.delete(sink)
  }

  async #run(
    argv: readonly string[],
    session: ClientSession,
    request: SessionRequest,
    sink: OpenSink,
    exited: (code: number) => void
  ): Promise<void> {
    const process = this.#host.createExecCommand(request.id, argv, session, exited)
    const hangUp = (): void => process.hangUp()
    this.#disconnectHandlers.set(sink, hangUp)
    const startError = await process.start()
    if (startError !== undefined)
      throw new Error(
        `failed to exec in container: OCI runtime exec failed: exec: ${JSON.stringify(argv[0] ?? '')}: ${startError}`
      )
    void session.forwardInput(session.input, () => (request.tty ? undefined : session.input.end())).then(hangUp)
  }

  #attach(
    process: ShellCommand,
    session: ClientSession,
    request: SessionRequest,
    sink: OpenSink,
    exited: (code: number) => void
  ): void {
    const { input } = process
    const detach = this.#host.attach(request.id, session, exited)
    this.#disconnectHandlers.set(sink, detach)
    if (input === undefined || !request.stdin) return
    if (input instanceof ShellTerminal) input.refresh()
    // As in containerd, a client that closes its input is detached, unless that also closes the process's stdin.
    const onInputEnd = (): void => {
      if (process.handleDetach() && !request.tty) return
      detach()
      exited(0)
    }
    void session.forwardInput(input, onInputEnd).then(() => process.handleDetach())
  }
}
