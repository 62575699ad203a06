// Tracks one run of a real container for its kubelet, including its status, its log and attached clients. The runc port
// manages the process itself.
//
// The log is kept until the container is removed. `containerExited` is sent exactly once, after all output is in the
// log.

import type {
  ContainerConfig,
  ContainerExit,
  ContainerReport,
  ContainerSession,
  ExecCommand,
  ExecResult,
  LogOptions,
  ObservedUsage,
  SessionResult,
  SignalName
} from '../../kubernetes/kubelet/index.js'
import {
  ask,
  type Context,
  type Failure,
  type Flow,
  machineOf,
  type Outcome,
  open,
  propagateFailure,
  type Ref,
  type Rejection,
  reject,
  type Sink,
  type Source
} from '../../runtime/actor/index.js'
import { concatBytes } from '../../runtime/std/index.js'
import {
  type ContainerEvents,
  containerFacts,
  type LimitedContainer,
  LogBuffer,
  LogStream,
  LogWriter,
  reportedConfig,
  withTerminationMessage
} from '../runtime/index.js'
import {
  execInteractive,
  execToCompletion,
  forwardClientInput,
  portTimeoutMs,
  sendToClient,
  windowItems
} from './exec-streams.js'
import type { ProcessOutput, RuncProtocol } from './protocol.js'

export interface RuncContainerArgs {
  readonly config: ContainerConfig
  readonly port: Ref<RuncProtocol>
  readonly runtime: Ref<ContainerNotifications>
}

/** The messages that a container sends to the runtime that started it. */
export interface ContainerNotifications {
  /** Reports that the container has started or exited. */
  changed(report: ContainerReport): void
  refused(rejection: { readonly id: string; readonly error: Failure }): void
}

/** An attached client that stops reading can block the container for this long, and is then detached. */
const clientWriteTimeoutMs = 10_000
const attachedMax = 32

export class RuncContainer {
  readonly logWriter: LogWriter
  readonly #ctx: Context<LimitedContainer>
  readonly #args: RuncContainerArgs
  readonly #log = new LogBuffer()
  readonly #partialCharacters: Record<'stdout' | 'stderr', Uint8Array> = {
    stdout: new Uint8Array(),
    stderr: new Uint8Array()
  }
  readonly #attached = new Map<
    Sink<SessionResult>,
    { readonly session: ContainerSession; readonly stopListening: () => void }
  >()
  #readers: LogStream[] = []
  #report: ContainerReport
  #crashCode: number | undefined
  #execCount = 0

  constructor(ctx: Context<LimitedContainer>, args: RuncContainerArgs) {
    this.#ctx = ctx
    this.logWriter = new LogWriter(ctx, args.config, this.#log)
    this.#args = args
    this.#report = { config: reportedConfig(args.config), phase: 'running', startedAtMs: ctx.clusterMs, notes: [] }
    ctx.show(containerFacts(args.config, false))
    ctx.run(this.#run())
  }

  get #hasExited(): boolean {
    return this.#report.phase === 'exited'
  }

  *#run(): Flow<void> {
    const { config, port, runtime } = this.#args
    const { id } = config
    this.#crashCode = config.crashCode
    if (config.crashCode !== undefined) return this.#finish({ exitCode: config.crashCode })
    const started = yield* ask(port, portTimeoutMs, 'start', config)
    if (!started.ok) return this.#ctx.tell(runtime, 'refused', { id, error: started.error })
    const { startError, ...details } = started.value
    this.#report = { ...this.#report, ...details, startedAtMs: this.#ctx.clusterMs }
    if (startError !== undefined) return this.#finish({ exitCode: 128, reason: 'StartError', message: startError })
    this.#ctx.tell(runtime, 'changed', this.#report)
    const opened: Outcome<Source<ProcessOutput>> = yield* open(port, portTimeoutMs, 'output', { id }, windowItems)
    while (opened.ok) {
      const batch = yield* opened.value.next()
      if (batch.kind !== 'items') break
      for (const item of batch.items) {
        if ('bytes' in item) yield* this.#handleOutput(item)
        else
          return this.#finish(
            { exitCode: item.exitCode, ...(item.reason && { reason: item.reason }) },
            item.terminationMessage
          )
      }
    }
    this.stop('SIGKILL')
    this.#finish({ exitCode: 137, reason: 'ContainerStatusUnknown', message: 'The runtime lost the container' })
  }

  *#handleOutput(output: Extract<ProcessOutput, { bytes: unknown }>): Flow<void> {
    const bytes = concatBytes([this.#partialCharacters[output.stream], output.bytes])
    const end = endOfWholeCharacters(bytes)
    this.#partialCharacters[output.stream] = bytes.slice(end)
    this.#log.append(output.stream, bytes.subarray(0, end), this.#ctx.clusterMs)
    this.#pump()
    for (const [sink, { session }] of [...this.#attached])
      if (!(yield* sendToClient(session, output, clientWriteTimeoutMs))) this.#detach(sink)
  }

  #finish(observed: Omit<ContainerExit, 'atMs'>, terminationMessage?: Uint8Array): void {
    const ctx = this.#ctx
    const { config, runtime } = this.#args
    const exit = this.#crashCode === undefined ? observed : { exitCode: this.#crashCode }
    if (exit !== observed)
      this.#log.append('stderr', `exit ${exit.exitCode}: a fault of \`kabuki chaos\` is in force\n`, ctx.clusterMs)
    this.#log.finish(ctx.clusterMs)
    const finalExit = withTerminationMessage({ atMs: ctx.clusterMs, ...exit }, config, terminationMessage, this.#log)
    this.#report = { ...this.#report, phase: 'exited', exit: finalExit }
    ctx.show(containerFacts(config, true))
    this.#pump()
    for (const sink of [...this.#attached.keys()]) this.#detach(sink)
    ctx.tell(runtime, 'changed', this.#report)
    ctx.tell(`${machineOf(ctx.self)}/kubelet` as Ref<ContainerEvents>, 'containerExited', this.#report)
  }

  stop(name: SignalName | undefined): void {
    if (!this.#hasExited) this.#ctx.tell(this.#args.port, 'signal', { id: this.#args.config.id, name })
  }

  crash(exitCode: number): void {
    this.#crashCode ??= exitCode
    this.stop('SIGKILL')
  }

  *work(): Flow<ObservedUsage | Rejection> {
    const work = yield* ask(this.#args.port, portTimeoutMs, 'work', { id: this.#args.config.id })
    if (!work.ok) return propagateFailure(work.error)
    return { ...work.value, written: { rootBytes: work.value.written?.rootBytes ?? 0, logBytes: this.#log.diskBytes } }
  }

  *resize(resources: NonNullable<ContainerConfig['resources']>): Flow<Rejection | undefined> {
    const resized = yield* ask(this.#args.port, portTimeoutMs, 'resize', { id: this.#args.config.id, resources })
    return resized.ok ? undefined : propagateFailure(resized.error)
  }

  // Exec and attach

  exec(command: ExecCommand): Flow<ExecResult | Rejection> | Rejection {
    return this.#notRunning() ?? execToCompletion(this.#ctx, this.#args.port, this.#execNames(), command)
  }

  converse(
    session: ContainerSession,
    stream: () => Sink<SessionResult>
  ): Sink<SessionResult> | Flow<Rejection | undefined> | Rejection {
    return (
      this.#notRunning() ??
      (session.argv === undefined ? this.#attach(session, stream) : this.#execInteractive(session, stream))
    )
  }

  *#execInteractive(session: ContainerSession, stream: () => Sink<SessionResult>): Flow<Rejection | undefined> {
    const sink = stream()
    const end = yield* execInteractive(this.#ctx, this.#args.port, this.#execNames(), session)
    if ('definite' in end) return end
    sink.push(end)
    return undefined
  }

  /** As in containerd, a client is detached when its input ends, unless that also closes the container's stdin. */
  #attach(session: ContainerSession, stream: () => Sink<SessionResult>): Sink<SessionResult> | Rejection {
    if (this.#attached.size >= attachedMax) return reject('overloaded', `${attachedMax} clients are attached already`)
    const { config, port } = this.#args
    const sink = stream()
    const endsInput = session.stdin && config.stdinOnce === true && config.tty !== true
    const listening = this.#ctx.run(
      forwardClientInput(port, config.id, session, event => {
        if (endsInput) this.#ctx.tell(port, 'endInput', { id: config.id })
        if (event === 'gone' || !endsInput) this.#detach(sink, false)
      })
    )
    this.#attached.set(sink, { session, stopListening: () => listening.cancel() })
    return sink
  }

  #detach(sink: Sink<SessionResult>, isListening = true): void {
    if (isListening) this.#attached.get(sink)?.stopListening()
    if (!this.#attached.delete(sink)) return
    sink.push({ code: this.#report.exit?.exitCode ?? 0 })
    sink.end()
  }

  #execNames(): { readonly id: string; readonly container: string } {
    const container = this.#args.config.id
    return { id: `${container}/${++this.#execCount}`, container }
  }

  #notRunning(): Rejection | undefined {
    return this.#hasExited ? reject('not running', `container ${this.#args.config.name} is not running`) : undefined
  }

  // Logs

  addReader(sink: Sink<Uint8Array>, options: LogOptions): Sink<Uint8Array> {
    const reader = new LogStream(sink, this.#log, options, this.#ctx.clusterMs)
    if (reader.pump(this.#hasExited)) this.#readers.push(reader)
    return sink
  }

  /** Called when a log reader is ready for more data, or when a reader or client disconnects. */
  handleSinkEvent(sink: Sink<never>): void {
    if (!sink.open) this.#detach(sink as Sink<SessionResult>)
    this.#pump()
  }

  #pump(): void {
    if (this.#readers.length > 0) this.#readers = this.#readers.filter(reader => reader.pump(this.#hasExited))
  }
}

/** Returns the length without any incomplete UTF-8 character at the end. A pipe can split a character across chunks. */
function endOfWholeCharacters(bytes: Uint8Array): number {
  for (let back = 1; back <= Math.min(3, bytes.length); back++) {
    const leadingOnes = Math.clz32(~((bytes[bytes.length - back] as number) << 24))
    if (leadingOnes !== 1) return leadingOnes > back ? bytes.length - back : bytes.length
  }
  return bytes.length
}
