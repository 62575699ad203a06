// One run of a stand-in container. It manages the image's program, the log, the listening ports and the exit.
//
// The container outlives its kubelet. After it exits, it keeps its log until it is removed. `containerExited` is sent
// once, and nothing is written to the log afterwards.

import { cryptoPort } from '../../io/crypto/index.js'
import { type GrpcCall, grpcCodes, grpcPort } from '../../io/grpc/index.js'
import { type HttpRequest, httpPort } from '../../io/http/index.js'
import { type HeardPiece, socketsPort } from '../../io/sockets/index.js'
import type {
  ContainerConfig,
  ContainerExit,
  ContainerReport,
  ExitScript,
  LogOptions,
  SignalName,
  VolumeFiles,
  Work
} from '../../kubernetes/kubelet/index.js'
import { ask, type Context, delay, type Flow, type Later, type Ref, refuse, type Sink } from '../../runtime/actor/index.js'
import { argvOf, type Heard, type Image, imageOf, isFlow, type ModuleImage, type Usage } from '../images/index.js'
import { modulePort } from '../module/index.js'
import { LogBuffer, LogStream, LogWriter, reportedConfig, withMessage } from '../runtime/index.js'
import { type ShellExit, type ShellFiles, shellPort } from '../shell/index.js'
import { ContainerClient } from './client.js'
import { Freezer } from './freezer.js'
import { type GivenProgram, HostProgram } from './host-program.js'
import { ownFiles } from './own-files.js'
import { ContainerPorts } from './ports.js'
import { ContainerPrograms } from './programs.js'
import { type ContainerEvents, type ContainerProtocol, type ContainersProtocol, signalNumbers, signalOf } from './protocol.js'
import { moduleRun, setVolumes, shellRun, shellVolume } from './runs.js'
import { containerSecrets } from './secrets.js'
import { ContainerShell, mainRun } from './shell.js'
import { WorkMeter } from './work-meter.js'

export interface ContainerArgs {
  readonly config: ContainerConfig
  readonly modules: readonly ModuleImage[]
  readonly containers: Ref<ContainersProtocol>
  readonly kubelet: Ref<ContainerEvents>
  readonly hasOwnThread?: boolean
  /** Set if the image is a program that runs on the host. */
  readonly program?: GivenProgram | undefined
}

const startTimeoutMs = 20_000
const requestCpuMs = 1

export class StandInContainer {
  readonly args: ContainerArgs
  readonly shell: ContainerShell
  readonly logWriter: LogWriter
  readonly ports: ContainerPorts
  readonly programs: ContainerPrograms
  readonly client: ContainerClient
  readonly hostProgram: HostProgram | undefined
  readonly #ctx: Context<ContainerProtocol>
  readonly #image: Image
  readonly #argv: readonly string[]
  readonly #files: ShellFiles // The image's files, plus those that the kubelet adds.
  readonly #log = new LogBuffer()
  readonly #freezer = new Freezer()
  readonly #work = new WorkMeter()
  readonly #notes: string[] = []
  readonly #waiting: Later<ContainerReport>[] = [] // The callers that are waiting for the container to start.
  #readers: LogStream[] = []
  #phase: 'starting' | 'running' | 'exited' = 'starting'
  #moduleRuns = false
  #usage: Usage | undefined
  #startedAtMs: number
  #exit: ContainerExit | undefined

  constructor(ctx: Context<ContainerProtocol>, args: ContainerArgs) {
    const { config } = args
    const refs = { http: ctx.port(httpPort), grpc: ctx.port(grpcPort), sockets: ctx.port(socketsPort), shell: ctx.port(shellPort) }
    this.args = args
    this.#ctx = ctx
    this.logWriter = new LogWriter(ctx, config, this.#log)
    this.#startedAtMs = ctx.clusterMs
    this.#image = imageOf(config.image, args.modules)
    this.#argv = argvOf(this.#image, config.command, config.args)
    this.#files = { ...this.#image.files?.(config), ...ownFiles(config) }
    this.shell = new ContainerShell(refs.shell, this.#files, config.mounts, (argv, id) => this.#startShell(argv, id))
    this.ports = new ContainerPorts(ctx, refs, config.pod.ip, config.name, () => this.#show())
    this.client = new ContainerClient(refs.sockets, config.pod.ip, config.resolvConf)
    this.hostProgram = args.program && new HostProgram(ctx, args.program, config)
    const run = (flow: Flow<void>) => ctx.run(this.#freezer.gate(flow))
    this.programs = new ContainerPrograms({ tell: (to, type, ...body) => ctx.tell(to, type, ...body), run }, refs, this.#image, {
      config,
      ports: this.ports,
      shell: this.shell,
      client: this.client,
      nowMs: () => ctx.clusterMs,
      write: (stream, text) => this.write(stream, text),
      run,
      uses: usage => this.#uses(usage),
      ...containerSecrets(ctx.port(cryptoPort), config.pod),
      signal: signal => this.stop(signal as SignalName)
    })
    this.#show()
    ctx.run(this.#begin())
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

  #show(): void {
    const { pod, name, attempt } = this.args.config
    const moved = this.ports.moved.length === 0 ? {} : { moved: this.ports.movedText }
    this.#ctx.show({ pod: `${pod.namespace}/${pod.name}`, container: name, attempt, ...moved })
  }

  // Starting

  /** Replies with the container's report once it is running or has exited. */
  started(defer: () => Later<ContainerReport>): ContainerReport | Later<ContainerReport> {
    if (this.#phase !== 'starting') return this.report
    const later = defer()
    this.#waiting.push(later)
    return later
  }

  *#begin(): Flow<void> {
    const { config } = this.args
    if (config.crashCode !== undefined) return this.crash(config.crashCode)
    const isSimulated = this.#image.repositories.length === 0
    const program = yield* this.programs.begin(this.#argv, exitCode => this.finish({ exitCode }))
    if (this.#phase !== 'starting') return
    // The program has daemonized, so the container's main process has exited.
    if (program.running.isDaemon) return this.finish({ exitCode: 0 })
    if (isSimulated) this.#notes.push(`Image "${config.image}" is not known here: container ${config.name} is simulated`)
    if (program.shell !== undefined && !(yield* this.#startShell(program.shell, mainRun))) return
    if (program.module !== undefined && !(yield* this.#startModule(program.module))) return
    const fault = this.hostProgram && (yield* this.hostProgram.start(this.ports))
    if (fault !== undefined) return void this.#failStart(fault)
    for (const port of config.ports) yield* this.ports.expose(port)
    if (config.script !== undefined && isSimulated) {
      if (config.script.afterMs > 0) this.#ctx.run(this.#freezer.gate(this.#exitLater(config.script)))
      else this.finish({ exitCode: config.script.exitCode })
    }
    if (this.#phase !== 'starting') return
    this.#phase = 'running'
    this.#startedAtMs = this.#ctx.clusterMs
    this.#tellStarted()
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
    if (id === mainRun) this.shell.mainRuns = true
    const run = shellRun(config, this.#image, this.#files, id, argv)
    const started = mounted.ok ? yield* ask(shell, startTimeoutMs, 'run', run) : mounted
    if (started.ok || id !== mainRun) return started.ok
    this.shell.mainRuns = false
    const why = started.error.code === 'not found' ? 'executable file not found in $PATH' : started.error.detail
    // This is containerd's message for a process that could not be started.
    return this.#failStart(`failed to create containerd task: exec: ${JSON.stringify(argv[0])}: ${why}`)
  }

  *#startModule(url: string): Flow<boolean> {
    this.#moduleRuns = true
    const started = yield* ask(this.#ctx.port(modulePort), startTimeoutMs, 'run', moduleRun(this.args.config, url, this.#argv.slice(1)))
    if (started.ok) return true
    this.#moduleRuns = false
    return this.#failStart(`${url}: ${started.error.detail}`)
  }

  #failStart(message: string): false {
    this.finish({ exitCode: 128, reason: 'StartError', message })
    return false
  }

  #tellStarted(): void {
    for (const later of this.#waiting.splice(0)) this.#ctx.answer(later, this.report)
  }

  // Running ------------------------------------------------------------------------------------------------

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#freezer.isFrozen || (isPaused && !this.isRunning)) return
    this.#ctx.tell(this.#ctx.port(shellPort), 'setPaused', { isPaused })
    this.hostProgram?.setPaused(isPaused)
    if (isPaused) this.#freezer.freeze()
    else this.#freezer.thaw()
  }

  heard(piece: HeardPiece, defer: () => Later<Heard>): Heard | Flow<Heard> | Later<Heard> {
    if (!this.#freezer.isFrozen) return this.ports.fixedResponse(piece) ?? this.programs.heard(piece)
    const later = defer()
    this.#freezer.whenThawed(
      () => this.#ctx.run(this.#respondLater(piece, later)),
      () => this.#ctx.answer(later, refuse('overloaded', 'the container is paused'))
    )
    return later
  }

  *#respondLater(piece: HeardPiece, later: Later<Heard>): Flow<void> {
    if (!this.isRunning) return this.#ctx.answer(later, refuse('not running', 'the container has exited'))
    const heard = this.ports.fixedResponse(piece) ?? this.programs.heard(piece)
    this.#ctx.answer(later, isFlow(heard) ? yield* heard : heard)
  }

  grpc(call: GrpcCall): void {
    const drop = (): void => this.#ctx.tell(this.#ctx.port(grpcPort), 'finish', { id: call.id, code: grpcCodes.unavailable, text: '' })
    this.#freezer.whenThawed(() => (this.#phase === 'exited' ? drop() : this.programs.grpc(call)), drop)
  }

  http(request: HttpRequest): void {
    if (this.#freezer.isFrozen) {
      const drop = (): void => this.#ctx.tell(this.#ctx.port(httpPort), 'abort', { ids: [request.id] })
      return this.#freezer.whenThawed(() => (this.isRunning ? this.http(request) : drop()), drop)
    }
    this.#work.add(this.#image.requestCpuMs ?? requestCpuMs, this.#ctx.clusterMs)
    this.programs.http(request, this.isRunning)
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    const ctx = this.#ctx
    if (this.#moduleRuns) ctx.tell(ctx.port(modulePort), 'refresh', volumes)
    this.hostProgram?.refresh(volumes)
    // A container on the node's shared thread needs no update, because that thread's shell already has the new files.
    if (this.shell.runs.length > 0 && this.args.hasOwnThread === true)
      for (const volume of volumes) ctx.tell(ctx.port(shellPort), 'volume', shellVolume(volume, true))
    this.programs.refreshed()
  }

  *work(): Flow<Work> {
    const usage = this.#usage
    const written = { rootBytes: yield* this.shell.written(), logBytes: this.#log.diskBytes }
    const { milliCpu = 0, memoryBytes = 0 } = usage ?? {}
    return { cpuCores: milliCpu / 1000 + this.#work.cores(this.#ctx.clusterMs), memoryBytes, ...(usage && { isWhole: true }), written }
  }

  #uses(usage: Usage): void {
    this.#usage = allowed(usage, this.args.config.limits)
    if (this.#usage === undefined) this.finish({ exitCode: 137, reason: 'OOMKilled' })
  }

  // Logs

  write(stream: 'stdout' | 'stderr', text: string | Uint8Array): void {
    if (this.#phase === 'exited') return
    this.#log.append(stream, text, this.#ctx.clusterMs)
    this.#pump()
  }

  addReader(sink: Sink<Uint8Array>, options: LogOptions): void {
    const reader = new LogStream(sink, this.#log, options, this.#ctx.clusterMs)
    if (reader.pump(this.#phase === 'exited')) this.#readers.push(reader)
  }

  /** Called when a log reader can accept more data or has closed its stream. */
  heardOfReader(sink: unknown, isClosed: boolean): void {
    const reader = this.#readers.find(one => one.sink === sink)
    if (reader === undefined) return
    if (isClosed || !reader.pump(this.#phase === 'exited')) this.#readers = this.#readers.filter(one => one !== reader)
  }

  #pump(): void {
    if (this.#readers.length > 0) this.#readers = this.#readers.filter(reader => reader.pump(this.#phase === 'exited'))
  }

  // Stopping

  /** Sends a signal. The default is the stop signal from the pod's spec, or else from the image. */
  stop(asked: SignalName | undefined): void {
    if (this.#phase === 'exited') return
    const signal = asked ?? signalOf(this.args.config.stopSignal ?? this.#image.stopSignal)
    if (this.#freezer.isFrozen && signal !== 'SIGKILL') return this.#freezer.whenThawed(() => this.stop(signal))
    const ctx = this.#ctx
    const killed = { exitCode: 128 + signalNumbers[signal], signal: signalNumbers[signal] }
    if (this.shell.mainRuns) {
      ctx.tell(ctx.port(shellPort), 'signal', { id: mainRun, signal: signal === 'SIGWINCH' ? 'SIGTERM' : signal })
    } else if (this.hostProgram !== undefined) {
      this.hostProgram.signal(signal)
    } else if (this.#moduleRuns) {
      ctx.tell(ctx.port(modulePort), 'signal', { name: signal })
      if (signal === 'SIGKILL') this.finish(killed)
    } else if (signal === 'SIGKILL' || !this.programs.signal(signal)) this.finish(killed)
  }

  crash(exitCode: number): void {
    this.write('stderr', `exit ${exitCode}: a fault of \`kabuki chaos\` is in force\n`)
    if (this.#moduleRuns) this.#ctx.tell(this.#ctx.port(modulePort), 'signal', { name: 'SIGKILL' })
    this.finish({ exitCode })
  }

  shellExited({ id, code, signal, isOutOfMemory, lastWords }: ShellExit): void {
    this.shell.ended(id)
    if (id !== mainRun) return
    const exit = { exitCode: code, ...(signal === undefined ? {} : { signal: signalNumbers[signal] }) }
    this.finish(isOutOfMemory === true ? { ...exit, reason: 'OOMKilled' } : exit, lastWords)
  }

  moduleExited(exitCode: number, detail: string | undefined): void {
    this.#moduleRuns = false
    if (detail !== undefined) this.write('stderr', `${detail}\n`)
    this.finish({ exitCode })
  }

  finish(exit: Omit<ContainerExit, 'atMs'>, lastWords?: Uint8Array): void {
    if (this.#phase === 'exited') return
    const ctx = this.#ctx
    this.#log.finish(ctx.clusterMs)
    this.#phase = 'exited'
    this.#exit = withMessage({ atMs: ctx.clusterMs, ...exit }, this.args.config, lastWords, this.#log)
    this.ports.close()
    this.hostProgram?.signal('SIGKILL')
    for (const id of this.shell.runs) ctx.tell(ctx.port(shellPort), 'signal', { id, signal: 'SIGKILL' })
    this.setPaused(false)
    this.#pump()
    const { report } = this
    ctx.tell(this.args.containers, 'exited', report)
    ctx.tell(this.args.kubelet, 'containerExited', report)
    this.#tellStarted()
  }
}

/** Caps the CPU usage at the container's limit. Returns undefined if the memory usage exceeds its limit, which means an OOM kill. */
export function allowed(taken: Usage, { milliCpu = Infinity, memoryBytes = Infinity }: ContainerConfig['limits'] = {}): Usage | undefined {
  return taken.memoryBytes > memoryBytes ? undefined : { ...taken, milliCpu: Math.min(taken.milliCpu, milliCpu) }
}
