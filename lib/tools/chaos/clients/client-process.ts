// One client of a workload. Its process lives across operations, so it keeps its connections.
//
// A process that times out or prints something invalid is killed, so a late response never counts for a later
// operation.

import type { SessionInput } from '../../../io/http/index.js'
import { type Context, type DeferredReply, type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import { type Codec, jsonCodec, type Output, OutputBuffer, shellCodec } from './codecs.js'
import {
  type ClientBatch,
  type ClientRequest,
  type ClientResponse,
  outputBytesMax,
  type TimedResponse
} from './protocol.js'

/** Runs a process in the client's container, and returns its exit code or why it is unknown. */
export type SessionOpener = (
  batch: ClientBatch,
  argv: readonly string[]
) => { readonly id: number; readonly flow: Flow<number | string> }

interface Session extends Output {
  readonly id: number
  readonly codec: Codec
  readonly handle: FlowHandle
  input: string
  /** The container's pending request for input. */
  listener?: DeferredReply<SessionInput> | undefined
}

interface RunningBatch {
  readonly batch: ClientBatch
  readonly responses: TimedResponse[]
  readonly untilMs: number
  readonly onEnd: (responses: readonly TimedResponse[]) => void
  pending?: { readonly request: ClientRequest; readonly invokedMs: number; readonly timeout: FlowHandle } | undefined
}

const stderrLengthMax = 64 << 10
const encoder = new TextEncoder()

export class ClientProcess {
  readonly #ctx: Pick<Context<unknown>, 'nowMs' | 'run' | 'reply'>
  readonly #open: SessionOpener
  #session: Session | undefined
  #running: RunningBatch | undefined
  /** Output that came between two operations. The next one reports it. */
  #stray: ClientResponse | undefined

  constructor(ctx: Pick<Context<unknown>, 'nowMs' | 'run' | 'reply'>, open: SessionOpener) {
    this.#ctx = ctx
    this.#open = open
  }

  get sessionId(): number | undefined {
    return this.#session?.id
  }

  get isIdle(): boolean {
    return (this.#session ?? this.#running ?? this.#stray) === undefined
  }

  perform(batch: ClientBatch, onEnd: RunningBatch['onEnd']): void {
    if (batch.restarts) this.#kill()
    this.#running = { batch, responses: [], untilMs: this.#ctx.nowMs + batch.forMs, onEnd }
    this.#invoke(this.#running)
  }

  awaitInput(listener: DeferredReply<SessionInput>): void {
    if (this.#session !== undefined) this.#session.listener = listener
    this.#sendInput()
  }

  handleOutput(stream: keyof Output, bytes: Uint8Array): void {
    const [session, request] = [this.#session, this.#running?.pending?.request]
    // Between two commands, only their background processes can print.
    if (session === undefined || (request === undefined && session.codec === shellCodec)) return
    session[stream].add(bytes, stream === 'stderr' ? stderrLengthMax : undefined)
    const response: ClientResponse | undefined =
      session.stdout.text.length > outputBytesMax
        ? { kind: 'overflow', stdout: '', stderr: '' }
        : session.codec.decode(request, session)
    if (response === undefined) return
    if (request === undefined) this.#stray = response
    this.#complete(response)
  }

  #invoke(running: RunningBatch): void {
    const { batch, responses } = running
    const [request, stray] = [batch.requests[responses.length] as ClientRequest, this.#stray]
    const timeoutMs = this.#session === undefined ? batch.firstTimeoutMs : batch.timeoutMs
    const timeout = this.#after(timeoutMs, () => this.#complete({ kind: 'timeout', ...this.#partialOutput() }))
    running.pending = { request, invokedMs: this.#ctx.nowMs, timeout }
    this.#stray = undefined
    if (stray !== undefined) return this.#complete(stray)
    this.#session ??= this.#start(batch)
    this.#session.input += this.#session.codec.encode(request)
    this.#sendInput()
  }

  #complete(response: ClientResponse): void {
    const [running, returnedMs] = [this.#running, this.#ctx.nowMs]
    if (response.kind !== 'json' && response.kind !== 'command') this.#kill()
    this.#session?.stdout.clear()
    this.#session?.stderr.clear()
    if (running?.pending === undefined) return
    const { batch, responses, pending } = running
    if (response.kind !== 'timeout') pending.timeout.cancel()
    running.pending = undefined
    responses.push({ ...response, invokedMs: pending.invokedMs, returnedMs })
    const dueMs = Math.max(returnedMs, pending.invokedMs + batch.everyMs)
    if (
      response.kind !== 'json' ||
      response.type !== 'ok' ||
      responses.length === batch.requests.length ||
      dueMs > running.untilMs
    ) {
      this.#running = undefined
      running.onEnd(responses)
    } else if (dueMs > returnedMs) this.#after(dueMs - returnedMs, () => this.#invoke(running))
    else this.#invoke(running)
  }

  #start(batch: ClientBatch): Session {
    const { id, flow } = this.#open(batch, batch.program === '' ? ['sh'] : ['sh', '-c', batch.program])
    const handle = this.#ctx.run(this.#awaitExit(flow))
    return {
      id,
      handle,
      codec: batch.program === '' ? shellCodec : jsonCodec,
      input: '',
      stdout: new OutputBuffer(),
      stderr: new OutputBuffer()
    }
  }

  *#awaitExit(flow: Flow<number | string>): Flow<void> {
    const end = yield* flow
    const output = this.#partialOutput()
    this.#detach()
    this.#complete(
      typeof end === 'string' ? { kind: 'unavailable', reason: end } : { kind: 'exit', code: end, ...output }
    )
  }

  #partialOutput(): Record<keyof Output, string> {
    return { stdout: this.#session?.stdout.text ?? '', stderr: this.#session?.stderr.text ?? '' }
  }

  #sendInput(): void {
    const session = this.#session
    if (session?.listener === undefined || session.input === '') return
    this.#ctx.reply(session.listener, { kind: 'bytes', bytes: encoder.encode(session.input) })
    session.input = ''
    session.listener = undefined
  }

  #kill(): void {
    this.#session?.handle.cancel()
    this.#detach()
  }

  #detach(): void {
    if (this.#session?.listener !== undefined) this.#ctx.reply(this.#session.listener, { kind: 'gone' })
    this.#session = undefined
  }

  #after(delayMs: number, action: () => void): FlowHandle {
    function* wait(): Flow<void> {
      yield* sleep('monotonic', delayMs)
      action()
    }
    return this.#ctx.run(wait())
  }
}
