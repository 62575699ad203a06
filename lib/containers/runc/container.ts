// Tracks one run of a real container for its kubelet, including its status, its log and attached clients. The runc port
// manages the process itself.
//
// The log is kept until the container is removed. `containerExited` is sent exactly once, after all output is in the
// log.

import type {
  ContainerConfig,
  ContainerExit,
  ContainerReport,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  LogOptions,
  SignalName,
  TalkEnd,
  Work
} from '../../kubernetes/kubelet/index.js'
import {
  ask,
  type Context,
  type Failure,
  type Flow,
  machineOf,
  type Outcome,
  open,
  passOn,
  type Ref,
  type Refusal,
  refuse,
  type Sink,
  type Source
} from '../../runtime/actor/index.js'
import { concatBytes } from '../../runtime/std/index.js'
import {
  type ContainerEvents,
  type LimitedContainer,
  LogBuffer,
  LogStream,
  LogWriter,
  reportedConfig,
  withMessage
} from '../runtime/index.js'
import { listen, portTimeoutMs, runToEnd, say, talkWith, windowItems } from './conversation.js'
import type { Output, RuncProtocol } from './protocol.js'

export interface RuncContainerArgs {
  readonly config: ContainerConfig
  readonly port: Ref<RuncProtocol>
  readonly runtime: Ref<ContainerNews>
}

/** The messages that a container sends to the runtime that started it. */
export interface ContainerNews {
  /** Reports that the container has started or exited. */
  changed(report: ContainerReport): void
  refused(refusal: { readonly id: string; readonly error: Failure }): void
}

/** An attached client that stops reading can block the container for this long, and is then detached. */
const sayTimeoutMs = 10_000
const attachedMax = 32

export class RuncContainer {
  readonly logWriter: LogWriter
  readonly #ctx: Context<LimitedContainer>
  readonly #args: RuncContainerArgs
  readonly #log = new LogBuffer()
  readonly #cutCharacters: Record<'stdout' | 'stderr', Uint8Array> = { stdout: new Uint8Array(), stderr: new Uint8Array() }
  readonly #attached = new Map<Sink<TalkEnd>, { readonly talk: ContainerTalk; readonly stopListening: () => void }>()
  #readers: LogStream[] = []
  #report: ContainerReport
  #crashCode: number | undefined
  #execCount = 0

  constructor(ctx: Context<LimitedContainer>, args: RuncContainerArgs) {
    const { pod, name, attempt } = args.config
    this.#ctx = ctx
    this.logWriter = new LogWriter(ctx, args.config, this.#log)
    this.#args = args
    this.#report = { config: reportedConfig(args.config), phase: 'running', startedAtMs: ctx.clusterMs, notes: [] }
    ctx.show({ pod: `${pod.namespace}/${pod.name}`, container: name, attempt })
    ctx.run(this.#run())
  }

  get #isOver(): boolean {
    return this.#report.phase === 'exited'
  }

  *#run(): Flow<void> {
    const { config, port, runtime } = this.#args
    const { id } = config
    this.#crashCode = config.crashCode
    if (config.crashCode !== undefined) return this.#finish({ exitCode: config.crashCode })
    const started = yield* ask(port, portTimeoutMs, 'start', config)
    if (!started.ok) return this.#ctx.tell(runtime, 'refused', { id, error: started.error })
    const { startError, ...told } = started.value
    this.#report = { ...this.#report, ...told, startedAtMs: this.#ctx.clusterMs }
    if (startError !== undefined) return this.#finish({ exitCode: 128, reason: 'StartError', message: startError })
    this.#ctx.tell(runtime, 'changed', this.#report)
    const opened: Outcome<Source<Output>> = yield* open(port, portTimeoutMs, 'output', { id }, windowItems)
    while (opened.ok) {
      const batch = yield* opened.value.next()
      if (batch.kind !== 'items') break
      for (const item of batch.items) {
        if ('bytes' in item) yield* this.#wrote(item)
        else return this.#finish({ exitCode: item.exitCode, ...(item.reason && { reason: item.reason }) }, item.terminationMessage)
      }
    }
    this.stop('SIGKILL')
    this.#finish({ exitCode: 137, reason: 'ContainerStatusUnknown', message: 'The runtime lost the container' })
  }

  *#wrote(output: Extract<Output, { bytes: unknown }>): Flow<void> {
    const bytes = concatBytes([this.#cutCharacters[output.stream], output.bytes])
    const end = endOfWholeCharacters(bytes)
    this.#cutCharacters[output.stream] = bytes.slice(end)
    this.#log.append(output.stream, bytes.subarray(0, end), this.#ctx.clusterMs)
    this.#pump()
    for (const [sink, { talk }] of [...this.#attached]) if (!(yield* say(talk, output, sayTimeoutMs))) this.#detach(sink)
  }

  #finish(seen: Omit<ContainerExit, 'atMs'>, terminationMessage?: Uint8Array): void {
    const ctx = this.#ctx
    const { config, runtime } = this.#args
    const exit = this.#crashCode === undefined ? seen : { exitCode: this.#crashCode }
    if (exit !== seen) this.#log.append('stderr', `exit ${exit.exitCode}: a fault of \`kabuki chaos\` is in force\n`, ctx.clusterMs)
    this.#log.finish(ctx.clusterMs)
    const told = withMessage({ atMs: ctx.clusterMs, ...exit }, config, terminationMessage, this.#log)
    this.#report = { ...this.#report, phase: 'exited', exit: told }
    this.#pump()
    for (const sink of [...this.#attached.keys()]) this.#detach(sink)
    ctx.tell(runtime, 'changed', this.#report)
    ctx.tell(`${machineOf(ctx.self)}/kubelet` as Ref<ContainerEvents>, 'containerExited', this.#report)
  }

  stop(name: SignalName | undefined): void {
    if (!this.#isOver) this.#ctx.tell(this.#args.port, 'signal', { id: this.#args.config.id, name })
  }

  crash(exitCode: number): void {
    this.#crashCode ??= exitCode
    this.stop('SIGKILL')
  }

  *work(): Flow<Work | Refusal> {
    const work = yield* ask(this.#args.port, portTimeoutMs, 'work', { id: this.#args.config.id })
    if (!work.ok) return passOn(work.error)
    return { ...work.value, written: { rootBytes: work.value.written?.rootBytes ?? 0, logBytes: this.#log.diskBytes } }
  }

  *resize(resources: NonNullable<ContainerConfig['resources']>): Flow<Refusal | undefined> {
    const resized = yield* ask(this.#args.port, portTimeoutMs, 'resize', { id: this.#args.config.id, resources })
    return resized.ok ? undefined : passOn(resized.error)
  }

  // Exec and attach

  exec(command: ExecCommand): Flow<ExecResult | Refusal> | Refusal {
    return this.#notRunning() ?? runToEnd(this.#ctx, this.#args.port, this.#execNames(), command)
  }

  converse(talk: ContainerTalk, stream: () => Sink<TalkEnd>): Sink<TalkEnd> | Flow<Refusal | undefined> | Refusal {
    return this.#notRunning() ?? (talk.argv === undefined ? this.#attach(talk, stream) : this.#talk(talk, stream))
  }

  *#talk(talk: ContainerTalk, stream: () => Sink<TalkEnd>): Flow<Refusal | undefined> {
    const sink = stream()
    const end = yield* talkWith(this.#ctx, this.#args.port, this.#execNames(), talk)
    if ('definite' in end) return end
    sink.push(end)
    return undefined
  }

  /** As in containerd, a client is detached when its input ends, unless that also closes the container's stdin. */
  #attach(talk: ContainerTalk, stream: () => Sink<TalkEnd>): Sink<TalkEnd> | Refusal {
    if (this.#attached.size >= attachedMax) return refuse('overloaded', `${attachedMax} clients are attached already`)
    const { config, port } = this.#args
    const sink = stream()
    const endsInput = talk.stdin && config.stdinOnce === true && config.tty !== true
    const listening = this.#ctx.run(
      listen(port, config.id, talk, event => {
        if (endsInput) this.#ctx.tell(port, 'endInput', { id: config.id })
        if (event === 'gone' || !endsInput) this.#detach(sink, false)
      })
    )
    this.#attached.set(sink, { talk, stopListening: () => listening.cancel() })
    return sink
  }

  #detach(sink: Sink<TalkEnd>, isListening = true): void {
    if (isListening) this.#attached.get(sink)?.stopListening()
    if (!this.#attached.delete(sink)) return
    sink.push({ code: this.#report.exit?.exitCode ?? 0 })
    sink.end()
  }

  #execNames(): { readonly id: string; readonly container: string } {
    const container = this.#args.config.id
    return { id: `${container}/${++this.#execCount}`, container }
  }

  #notRunning(): Refusal | undefined {
    return this.#isOver ? refuse('not running', `container ${this.#args.config.name} is not running`) : undefined
  }

  // Logs

  addReader(sink: Sink<Uint8Array>, options: LogOptions): Sink<Uint8Array> {
    const reader = new LogStream(sink, this.#log, options, this.#ctx.clusterMs)
    if (reader.pump(this.#isOver)) this.#readers.push(reader)
    return sink
  }

  /** Called when a log reader is ready for more data, or when a reader or client disconnects. */
  heardOf(sink: Sink<never>): void {
    if (!sink.open) this.#detach(sink as Sink<TalkEnd>)
    this.#pump()
  }

  #pump(): void {
    if (this.#readers.length > 0) this.#readers = this.#readers.filter(reader => reader.pump(this.#isOver))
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
