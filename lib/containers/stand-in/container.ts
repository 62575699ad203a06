// One run of a stand-in container. It manages the image's program, the log, the listening ports and the exit.
//
// The container outlives its kubelet and its runtime. After it exits, it keeps its log until it is removed. `exited` is
// sent once, and nothing is written to the log afterwards.

import { cryptoPort } from '../../io/crypto/index.js'
import { type GrpcCall, grpcCodes, grpcPort } from '../../io/grpc/index.js'
import { type HttpRequest, httpPort } from '../../io/http/index.js'
import { type ReceivedChunk, socketsPort } from '../../io/sockets/index.js'
import type {
  ContainerConfig,
  ContainerExit,
  ContainerReport,
  ExitScript,
  LogOptions,
  ObservedUsage,
  SignalName,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import {
  ask,
  type Context,
  type DeferredReply,
  delay,
  type Flow,
  type Ref,
  reject,
  type Sink
} from '../../runtime/actor/index.js'
import { argvOf, type Image, imageOf, isFlow, type ModuleImage, type SocketReply, type Usage } from '../images/index.js'
import { modulePort } from '../js-module/index.js'
import {
  containerFacts,
  LogBuffer,
  LogStream,
  LogWriter,
  reportedConfig,
  withTerminationMessage
} from '../runtime/index.js'
import { type ShellExit, type ShellFiles, shellPort } from '../shell/index.js'
import { buildModuleRun, buildShellRun, setVolumes, toShellVolume } from './build-shell-and-module-requests.js'
import { containerCrypto } from './crypto.js'
import { containerSystemFiles } from './etc-and-proc-files.js'
import { Freezer } from './freezer.js'
import { HostProgram, type PreparedProgram } from './host-program.js'
import { ContainerPorts } from './listening-ports.js'
import { awaitMock, idleImage } from './mocks.js'
import { ContainerClient } from './network-client.js'
import { type ContainerEvents, type ContainerProtocol, type ShimProtocol, signalNumbers, signalOf } from './protocol.js'
import { QueuedRequests } from './queued-requests.js'
import { ContainerPrograms } from './running-program-tracker.js'
import { ContainerShell, mainRunId } from './shell.js'

export interface ContainerArgs {
  readonly config: ContainerConfig
  readonly modules: readonly ModuleImage[]
  readonly shim: Ref<ShimProtocol>
  readonly kubelet: Ref<ContainerEvents>
  readonly hasOwnThread?: boolean
  /** Set if the image is a program that runs on the host. */
  readonly program?: PreparedProgram | undefined
}

const startTimeoutMs = 20_000

export class StandInContainer {
  readonly args: ContainerArgs
  readonly shell: ContainerShell
  readonly logWriter: LogWriter
  readonly ports: ContainerPorts
  readonly programs: ContainerPrograms
  readonly requests: QueuedRequests
  readonly client: ContainerClient
  readonly hostProgram: HostProgram | undefined
  readonly #ctx: Context<ContainerProtocol>
  readonly #image: Image
  readonly #argv: readonly string[]
  readonly #files: ShellFiles // The image's files, plus those that the kubelet adds.
  readonly #log = new LogBuffer()
  readonly #freezer = new Freezer()
  readonly #notes: string[] = []
  /** The callers that are waiting for the container to start. */
  readonly #startWaiters: DeferredReply<ContainerReport>[] = []
  #logReaders: LogStream[] = []
  #phase: 'starting' | 'running' | 'exited' = 'starting'
  #isModuleRunning = false
  #usage: Usage | undefined
  #startedAtMs: number
  #exit: ContainerExit | undefined

  constructor(ctx: Context<ContainerProtocol>, args: ContainerArgs) {
    const { config } = args
    const refs = {
      http: ctx.port(httpPort),
      grpc: ctx.port(grpcPort),
      sockets: ctx.port(socketsPort),
      shell: ctx.port(shellPort)
    }
    this.args = args
    this.#ctx = ctx
    this.logWriter = new LogWriter(ctx, config, this.#log)
    this.#startedAtMs = ctx.clusterMs
    this.#image = config.role === 'idle' ? idleImage : imageOf(config.image, args.modules)
    this.#argv = argvOf(this.#image, config.command, config.args)
    this.#files = { ...this.#image.files?.(config), ...containerSystemFiles(config) }
    this.shell = new ContainerShell(refs.shell, this.#files, config.mounts, (argv, id) => this.#startShell(argv, id))
    this.ports = new ContainerPorts(ctx, refs, config.pod.ip, config.name, () => this.#publishFacts())
    this.client = new ContainerClient(refs.sockets, config.pod.ip, config.resolvConf)
    this.hostProgram = args.program && new HostProgram(ctx, args.program, config)
    const run = (flow: Flow<void>) => ctx.run(this.#freezer.gate(flow))
    this.programs = new ContainerPrograms(
      { tell: (to, type, ...body) => ctx.tell(to, type, ...body), run },
      refs,
      this.#image,
      {
        config,
        ports: this.ports,
        shell: this.shell,
        client: this.client,
        nowMs: () => ctx.clusterMs,
        write: (stream, text) => this.write(stream, text),
        run,
        reportUsage: usage => this.#setUsage(usage),
        ...containerCrypto(ctx.port(cryptoPort), config.pod),
        signal: signal => this.stop(signal as SignalName)
      }
    )
    this.requests = new QueuedRequests({
      id: config.id,
      shim: args.shim,
      run,
      respond: request => this.programs.http(request, this.isRunning),
      drop: request => this.#dropRequest(request)
    })
    this.#publishFacts()
    ctx.run(this.#start())
  }

  get isRunning(): boolean {
    return this.#phase === 'running'
  }

  get report(): ContainerReport {
    const { uid = 0, gid = 0, groups = [] } = this.args.config.runAs
    return {
      config: reportedConfig(this.args.config),
      phase: this.#phase === 'exited' ? 'exited' : 'running',
      process: { uid, gid, groups: [...new Set([gid, ...groups])], command: this.#argv.join(' ') },
      startedAtMs: this.#startedAtMs,
      ...(this.#exit && { exit: this.#exit }),
      notes: [...this.#notes, ...this.ports.notes],
      moved: this.ports.moved
    }
  }

  #publishFacts(): void {
    const moved = this.ports.moved.length === 0 ? {} : { moved: this.ports.movedText }
    this.#ctx.show({ ...containerFacts(this.args.config, this.#phase === 'exited'), ...moved })
  }

  // Starting

  /** Replies with the container's report once it is running or has exited. */
  waitForStart(defer: () => DeferredReply<ContainerReport>): ContainerReport | DeferredReply<ContainerReport> {
    if (this.#phase !== 'starting') return this.report
    const deferredReply = defer()
    this.#startWaiters.push(deferredReply)
    return deferredReply
  }

  *#start(): Flow<void> {
    const { config } = this.args
    if (config.crashCode !== undefined) return this.crash(config.crashCode)
    const isSimulated = this.#image.repositories.length === 0
    const program = yield* this.programs.startMain(this.#argv, exitCode => this.finish({ exitCode }))
    if (this.#phase !== 'starting') return
    // The program has daemonized, so the container's main process has exited.
    if (program.running.isDaemon) return this.finish({ exitCode: 0 })
    if (isSimulated && config.role === undefined)
      this.#notes.push(`Image "${config.image}" is not known here: container ${config.name} is simulated`)
    if (program.shellArgv !== undefined && !(yield* this.#startShell(program.shellArgv, mainRunId))) return
    if (program.moduleUrl !== undefined && !(yield* this.#startModule(program.moduleUrl))) return
    const startError = this.hostProgram && (yield* this.hostProgram.start(this.ports))
    if (startError !== undefined) return void this.#failStart(startError)
    if (config.role !== 'idle') for (const port of config.ports) yield* this.ports.exposeHostPort(port)
    // A module's servers are already listening.
    if (config.role === 'mock' && (this.hostProgram !== undefined || config.script !== undefined))
      yield* awaitMock(this.#ctx.port(socketsPort), config, () => this.#phase === 'exited')
    if (config.script !== undefined && (isSimulated || config.role === 'mock')) {
      if (config.script.afterMs > 0) this.#ctx.run(this.#freezer.gate(this.#exitLater(config.script)))
      else this.finish({ exitCode: config.script.exitCode })
    }
    if (this.#phase !== 'starting') return
    this.#phase = 'running'
    this.#startedAtMs = this.#ctx.clusterMs
    this.#notifyStarted()
  }

  *#exitLater({ afterMs, exitCode }: ExitScript): Flow<void> {
    yield* delay(afterMs)
    this.finish({ exitCode })
  }

  *#startShell(argv: readonly string[], id: number): Flow<boolean> {
    const { config, hasOwnThread = false } = this.args
    const shell = this.#ctx.port(shellPort)
    const mounted = yield* setVolumes(shell, config.volumes, hasOwnThread)
    if (this.#phase === 'exited') return false
    if (id === mainRunId) this.shell.isMainRunning = true
    const run = buildShellRun(config, this.#image, this.#files, id, argv)
    const started = mounted.ok ? yield* ask(shell, startTimeoutMs, 'run', run) : mounted
    if (started.ok || id !== mainRunId) return started.ok
    this.shell.isMainRunning = !started.error.definite // A shell that starts after the timeout must be killed.
    const reason = started.error.code === 'not found' ? 'executable file not found in $PATH' : started.error.detail
    // This is containerd's message for a process that could not be started.
    return this.#failStart(`failed to create containerd task: exec: ${JSON.stringify(argv[0])}: ${reason}`)
  }

  *#startModule(url: string): Flow<boolean> {
    this.#isModuleRunning = true
    const started = yield* ask(
      this.#ctx.port(modulePort),
      startTimeoutMs,
      'run',
      buildModuleRun(this.args.config, url, this.#argv.slice(1))
    )
    if (started.ok) return true
    return this.#failStart(`${url}: ${started.error.detail}`)
  }

  #failStart(message: string): false {
    this.finish({ exitCode: 128, reason: 'StartError', message })
    return false
  }

  #notifyStarted(): void {
    for (const deferredReply of this.#startWaiters.splice(0)) this.#ctx.reply(deferredReply, this.report)
  }

  // Running ------------------------------------------------------------------------------------------------

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#freezer.isFrozen || (isPaused && !this.isRunning)) return
    this.#ctx.tell(this.#ctx.port(shellPort), 'setPaused', { isPaused })
    this.hostProgram?.setPaused(isPaused)
    if (isPaused) this.#freezer.freeze()
    else this.#freezer.thaw()
  }

  handleSocketData(
    chunk: ReceivedChunk,
    defer: () => DeferredReply<SocketReply>
  ): SocketReply | Flow<SocketReply> | DeferredReply<SocketReply> {
    if (!this.#freezer.isFrozen) return this.ports.fixedResponse(chunk) ?? this.programs.handleSocketData(chunk)
    const deferredReply = defer()
    this.#freezer.whenThawed(
      () => this.#ctx.run(this.#respondLater(chunk, deferredReply)),
      () => this.#ctx.reply(deferredReply, reject('overloaded', 'the container is paused'))
    )
    return deferredReply
  }

  *#respondLater(chunk: ReceivedChunk, deferredReply: DeferredReply<SocketReply>): Flow<void> {
    if (!this.isRunning) return this.#ctx.reply(deferredReply, reject('not running', 'the container has exited'))
    const response = this.ports.fixedResponse(chunk) ?? this.programs.handleSocketData(chunk)
    this.#ctx.reply(deferredReply, isFlow(response) ? yield* response : response)
  }

  handleGrpc(call: GrpcCall): void {
    const drop = (): void =>
      this.#ctx.tell(this.#ctx.port(grpcPort), 'finish', { id: call.id, code: grpcCodes.unavailable, text: '' })
    this.#freezer.whenThawed(() => (this.#phase === 'exited' ? drop() : this.programs.grpc(call)), drop)
  }

  handleHttp(request: HttpRequest): void {
    if (this.#freezer.isFrozen) {
      const drop = (): void => this.#dropRequest(request)
      return this.#freezer.whenThawed(() => (this.isRunning ? this.handleHttp(request) : drop()), drop)
    }
    if (this.isRunning) this.requests.add(request)
    else this.programs.http(request, false)
  }

  #dropRequest({ id }: HttpRequest): void {
    this.#ctx.tell(this.#ctx.port(httpPort), 'abort', { ids: [id] })
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    const ctx = this.#ctx
    if (this.#isModuleRunning) ctx.tell(ctx.port(modulePort), 'refresh', volumes)
    this.hostProgram?.refresh(volumes)
    // A container on the node's shared thread needs no update, because that thread's shell already has the new files.
    if (this.shell.runIds.length > 0 && this.args.hasOwnThread === true)
      for (const volume of volumes) ctx.tell(ctx.port(shellPort), 'volume', toShellVolume(volume, true))
    this.programs.handleVolumesChanged()
  }

  *measureUsage(): Flow<ObservedUsage> {
    const usage = this.#usage
    const written = { rootBytes: yield* this.shell.writtenBytes(), logBytes: this.#log.diskBytes }
    const { milliCpu = 0, memoryBytes = 0 } = usage ?? {}
    return {
      cpuCores: milliCpu / 1000,
      memoryBytes,
      ...(usage && { isWhole: true }),
      written
    }
  }

  #setUsage(usage: Usage): void {
    this.#usage = applyResourceLimits(usage, this.args.config.limits)
    if (this.#usage === undefined) return this.finish({ exitCode: 137, reason: 'OOMKilled' })
    this.#ctx.tell(this.args.shim, 'programUses', { id: this.args.config.id, cores: this.#usage.milliCpu / 1000 })
  }

  // Logs

  write(stream: 'stdout' | 'stderr', text: string | Uint8Array): void {
    if (this.#phase === 'exited') return
    this.#log.append(stream, text, this.#ctx.clusterMs)
    this.#pumpLogReaders()
  }

  addLogReader(sink: Sink<Uint8Array>, options: LogOptions): void {
    const reader = new LogStream(sink, this.#log, options, this.#ctx.clusterMs)
    if (reader.pump(this.#phase === 'exited')) this.#logReaders.push(reader)
  }

  /** Called when a log reader can accept more data or has closed its stream. */
  handleLogReaderEvent(sink: unknown, isClosed: boolean): void {
    const reader = this.#logReaders.find(candidate => candidate.sink === sink)
    if (reader === undefined) return
    if (isClosed || !reader.pump(this.#phase === 'exited'))
      this.#logReaders = this.#logReaders.filter(candidate => candidate !== reader)
  }

  #pumpLogReaders(): void {
    if (this.#logReaders.length > 0)
      this.#logReaders = this.#logReaders.filter(reader => reader.pump(this.#phase === 'exited'))
  }

  // Stopping

  /** Sends a signal. The default is the stop signal from the pod's spec, or else from the image. */
  stop(requested: SignalName | undefined): void {
    if (this.#phase === 'exited') return
    const signal = requested ?? signalOf(this.args.config.stopSignal ?? this.#image.stopSignal)
    if (this.#freezer.isFrozen && signal !== 'SIGKILL') return this.#freezer.whenThawed(() => this.stop(signal))
    const ctx = this.#ctx
    const killedExit = { exitCode: 128 + signalNumbers[signal], signal: signalNumbers[signal] }
    if (this.shell.isMainRunning) {
      ctx.run(this.#signalShell(signal))
    } else if (this.hostProgram !== undefined) {
      this.hostProgram.signal(signal)
    } else if (this.#isModuleRunning && signal !== 'SIGKILL') {
      ctx.tell(ctx.port(modulePort), 'signal', { name: signal })
    } else if (signal === 'SIGKILL' || !this.programs.signal(signal)) this.finish(killedExit)
  }

  *#signalShell(signal: SignalName): Flow<void> {
    const isDelivered = yield* this.shell.signal(signal === 'SIGWINCH' ? 'SIGTERM' : signal)
    if (!isDelivered && this.#phase !== 'exited') this.#ctx.tell(this.args.kubelet, 'signalIgnored', this.report.config)
  }

  crash(exitCode: number): void {
    this.write('stderr', `exit ${exitCode}: a fault of \`kabuki chaos\` is in force\n`)
    this.finish({ exitCode })
  }

  shellExited({ id, code, signal, isOutOfMemory, lastWords: terminationMessage }: ShellExit): void {
    this.shell.handleExit(id)
    if (id !== mainRunId) return
    const exit = { exitCode: code, ...(signal === undefined ? {} : { signal: signalNumbers[signal] }) }
    this.finish(isOutOfMemory === true ? { ...exit, reason: 'OOMKilled' } : exit, terminationMessage)
  }

  moduleExited(exitCode: number, detail: string | undefined): void {
    this.#isModuleRunning = false
    if (detail !== undefined) this.write('stderr', `${detail}\n`)
    this.finish({ exitCode })
  }

  finish(exit: Omit<ContainerExit, 'atMs'>, terminationMessage?: Uint8Array): void {
    if (this.#phase === 'exited') return
    const ctx = this.#ctx
    this.#log.finish(ctx.clusterMs)
    this.#phase = 'exited'
    this.#exit = withTerminationMessage(
      { atMs: ctx.clusterMs, ...exit },
      this.args.config,
      terminationMessage,
      this.#log
    )
    this.ports.close()
    this.#publishFacts()
    this.hostProgram?.signal('SIGKILL')
    if (this.#isModuleRunning) ctx.tell(ctx.port(modulePort), 'signal', { name: 'SIGKILL' })
    for (const id of this.shell.runIds) ctx.tell(ctx.port(shellPort), 'signal', { id, signal: 'SIGKILL' })
    this.setPaused(false)
    this.#pumpLogReaders()
    ctx.tell(this.args.shim, 'exited', this.report)
    this.#notifyStarted()
  }
}

/**
 * Caps the CPU usage at the container's limit. Returns undefined if the memory usage exceeds its limit, which means an
 * OOM kill.
 */
export function applyResourceLimits(
  usage: Usage,
  { milliCpu = Infinity, memoryBytes = Infinity }: ContainerConfig['limits'] = {}
): Usage | undefined {
  return usage.memoryBytes > memoryBytes ? undefined : { ...usage, milliCpu: Math.min(usage.milliCpu, milliCpu) }
}
