// Manages the exec and attach sessions of the shell port (see `converse` in lib/containers/shell/protocol.ts).
//
// A client receives all output before it receives the exit code. An attached client that stops reading is dropped, so
// it cannot slow down the container.

import type { TalkEnd } from '../../../kubernetes/kubelet/index.js'
import { type Refusal, refuse, type Sink } from '../../../runtime/actor/index.js'
import type { ShellTalk as Asked } from '../index.js'
import type { ShellCommand } from './command.js'
import { type AskClient, ShellTalk } from './talk.js'
import { ShellTerminal } from './terminal/terminal.js'

/** The operations that sessions need from the shell port. */
export interface TalksHost {
  /** Returns the main command of a run, or undefined if there is no such run. */
  processOf(run: number): ShellCommand | undefined
  /** Creates an exec command in the run's container, without starting it. */
  beside(run: number, argv: readonly string[], talk: ShellTalk, exited: (code: number) => void): ShellCommand
  /** Sends the run's output to `looker` until the run ends. Returns a function that detaches it. */
  lookOn(run: number, looker: ShellTalk, exited: (code: number) => void): () => void
  askerOf(port: string): AskClient
  ended(id: number, outcome: TalkEnd | Refusal): void
}

type OpenSink = Sink<TalkEnd>

export class ShellTalks {
  readonly #host: TalksHost
  readonly #sinks = new Map<number, OpenSink>()
  readonly #hangUps = new Map<OpenSink, () => void>()
  #idLast = 0

  constructor(host: TalksHost) {
    this.#host = host
  }

  begin(ctx: unknown, asked: Asked): OpenSink | Refusal {
    const process = this.#host.processOf(asked.id)
    if (process === undefined) return refuse('not found', `no run ${asked.id}`)
    const sink = (ctx as { stream(): OpenSink }).stream()
    const id = ++this.#idLast
    this.#sinks.set(id, sink)
    const talk = new ShellTalk(asked, this.#host.askerOf(asked.with.port))
    const exited = (code: number): void => void talk.flushed().then(() => this.#host.ended(id, { code }))
    if (asked.argv === undefined) this.#attach(process, talk, asked, sink, exited)
    else
      void this.#run(asked.argv, talk, asked, sink, exited).catch(error => this.#host.ended(id, refuse('failed', (error as Error).message)))
    return sink
  }

  ended(id: number, outcome: TalkEnd | Refusal): void {
    const sink = this.#sinks.get(id)
    this.#sinks.delete(id)
    if (sink === undefined) return
    this.#hangUps.delete(sink)
    if ('code' in outcome && !('definite' in outcome)) sink.push(outcome as TalkEnd)
    sink.end('definite' in outcome ? outcome : undefined)
  }

  hangUp(sink: OpenSink): void {
    this.#hangUps.get(sink)?.()
    this.#hangUps.delete(sink)
  }

  async #run(argv: readonly string[], talk: ShellTalk, asked: Asked, sink: OpenSink, exited: (code: number) => void): Promise<void> {
    const process = this.#host.beside(asked.id, argv, talk, exited)
    const hangUp = (): void => process.hangUp()
    this.#hangUps.set(sink, hangUp)
    const fault = await process.start()
    if (fault !== undefined)
      throw new Error(`failed to exec in container: OCI runtime exec failed: exec: ${JSON.stringify(argv[0] ?? '')}: ${fault}`)
    void talk.listen(talk.input, () => (asked.tty ? undefined : talk.input.end())).then(hangUp)
  }

  #attach(process: ShellCommand, talk: ShellTalk, asked: Asked, sink: OpenSink, exited: (code: number) => void): void {
    const { input } = process
    const leave = this.#host.lookOn(asked.id, talk, exited)
    this.#hangUps.set(sink, leave)
    if (input === undefined || !asked.stdin) return
    if (input instanceof ShellTerminal) input.refresh()
    // As in containerd, a client that closes its input is detached, unless that also closes the process's stdin.
    const ended = (): void => {
      if (process.left() && !asked.tty) return
      leave()
      exited(0)
    }
    void talk.listen(input, ended).then(() => process.left())
  }
}
