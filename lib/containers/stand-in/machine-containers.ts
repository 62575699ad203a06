// Starts, pauses and removes the stand-in containers of one machine. Each container is a child actor. Its latest report
// is retained after it exits, until the kubelet removes the container.

import { socketsPort } from '../../io/sockets/index.js'
import type {
  ContainerConfig,
  ContainerReport,
  ProcessVisibility,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import {
  type ActorFacts,
  ask,
  type Context,
  type Flow,
  machineOf,
  propagateFailure,
  type Ref,
  type Rejection,
  reject
} from '../../runtime/actor/index.js'
import { type CallOffer, type CpuModelOptions, MachineCpu, type OfferedCalls, type OfferReply } from '../cpu/index.js'
import { findModule, type ModuleImage } from '../images/index.js'
import { reportedConfig, runtimeAddress } from '../runtime/index.js'
import { shellPort } from '../shell/index.js'
import type { ContainerArgs } from './container.js'
import { prepareHostProgram } from './host-program-setup.js'
import { type MachineVolumes, volumesOwnedBy } from './machine-volumes.js'
import { adaptToMock } from './mocks.js'
import { ModuleThreads, needsOwnThread, pauseTimeoutMs } from './pause-threads-running-js-modules.js'
import {
  type ContainerEvents,
  type ContainerProtocol,
  containerAddress,
  type ProcessSignal,
  type ShimProtocol
} from './protocol.js'
import { type VisibleProcess, visibleProcessesOf } from './visible-processes.js'

export interface StandInContainersOptions {
  readonly cpu: CpuModelOptions
  /** The images that the user has added. They can change while the cluster runs. */
  readonly modules?: readonly ModuleImage[]
}

type SpawnContainer = (address: string, args: ContainerArgs, options: { readonly thread: string } | undefined) => void

const startTimeoutMs = 25_000
const lookUpTimeoutMs = 1_000
const containersMax = 2_000

export class StandInContainers {
  readonly cpu: MachineCpu
  readonly #ctx: Context<ShimProtocol>
  readonly #machine: string
  readonly #volumes: MachineVolumes
  readonly #threads: ModuleThreads
  readonly #spawn: SpawnContainer
  readonly #reportsByAddress = new Map<string, ContainerReport>()
  /** The addresses of container actors that were asked to stop. Their deaths are not reported as failures. */
  readonly #stopping = new Set<string>()
  #startingMocks = 0
  #overloads: ActorFacts = {}
  #options: StandInContainersOptions

  constructor(
    ctx: Context<ShimProtocol>,
    options: StandInContainersOptions,
    volumes: MachineVolumes,
    spawn: SpawnContainer
  ) {
    this.#ctx = ctx
    this.#machine = machineOf(ctx.self)
    this.#options = options
    this.#volumes = volumes
    this.#threads = new ModuleThreads(ctx)
    this.#spawn = spawn
    this.cpu = new MachineCpu(ctx, options.cpu, overloads => {
      this.#overloads = overloads
      this.#publishFacts()
    })
  }

  setOptions(options: StandInContainersOptions): void {
    this.#options = options
  }

  list(): ContainerReport[] {
    return [...this.#reportsByAddress.values()].map(report => this.cpu.markIfCalled(report))
  }

  /** `settled` reads `startingMocks`, because it cannot see that a mock is loading. */
  #publishFacts(): void {
    this.#ctx.show({ startingMocks: this.#startingMocks, ...this.#overloads })
  }

  *offerCalls(offer: CallOffer, calls: OfferedCalls): Flow<OfferReply> {
    const { podUid, containers, address, port } = calls
    const listener = { transport: 'TCP', address, port } as const
    const listening = yield* ask(this.#ctx.port(socketsPort), lookUpTimeoutMs, 'isListening', listener)
    const server = this.#reportsByAddress
      .values()
      .find(({ config, phase }) => config.pod.uid === podUid && config.name === containers[0] && phase === 'running')
    if (server === undefined) return 'refused'
    const userImage = findModule(server.config.image, this.#options.modules ?? [])
    if (userImage !== undefined && userImage.files === undefined) return 'program'
    return listening.ok && listening.value ? this.cpu.offer(server.config.id, offer, calls) : 'other port'
  }

  *start(config: ContainerConfig): Flow<ContainerReport | Rejection> {
    if (config.role !== 'mock') return yield* this.#start(config)
    this.#startingMocks++
    this.#publishFacts()
    const started = yield* this.#start(adaptToMock(config, this.#options.modules ?? []))
    this.#startingMocks--
    this.#publishFacts()
    return started
  }

  *#start(config: ContainerConfig): Flow<ContainerReport | Rejection> {
    const reports = this.#reportsByAddress
    const address = this.#addressOf(config.id)
    yield* this.cpu.runtime.awaitStart(
      config.cpu,
      !reports.values().some(other => other.config.pod.uid === config.pod.uid)
    )
    if (reports.has(address)) return reject('exists', `container ${config.id}`)
    if (reports.size >= containersMax) return reject('overloaded', `${containersMax} containers on ${this.#machine}`)
    reports.set(address, {
      config: reportedConfig(config),
      startedAtMs: this.#ctx.clusterMs,
      notes: [],
      phase: 'running'
    })

    const args = yield* this.#prepare(config)
    if (typeof args === 'string') {
      reports.delete(address)
      return reject('unfit', args)
    }
    if (!reports.has(address)) return reject('failed', 'the container was removed')
    if (args.hasOwnThread) this.#threads.add(address)
    this.cpu.add(reportedConfig(config), config.cpu)
    this.#spawn(address, args, args.hasOwnThread ? { thread: address } : undefined)

    const started = yield* ask(address, startTimeoutMs, 'started')
    if (!started.ok) {
      this.#discard(config.id, 'did not start')
      return reject('failed', started.error.detail)
    }
    if (reports.get(address)?.phase === 'running') reports.set(address, started.value)
    return started.value
  }

  /** Pauses or resumes a container. Its thread is paused last and resumed first, so that its actor can reply. */
  *setPaused(id: string, isPaused: boolean): Flow<Rejection | undefined> {
    const address = this.#addressOf(id)
    if (!isPaused) this.#threads.resume(address)
    const report = this.#reportsByAddress.get(address)
    if (report?.phase !== 'running' || this.#threads.isPaused(address)) return undefined
    this.#reportsByAddress.set(address, { ...report, isPaused })
    this.cpu.change(id, { isPaused })
    const reply = yield* ask(address, pauseTimeoutMs, 'setPaused', { isPaused })
    if (!reply.ok) return propagateFailure(reply.error)
    return this.#reportsByAddress.get(address)?.isPaused === true ? yield* this.#threads.pause(address) : undefined
  }

  resumeThread(id: string): void {
    this.#threads.resume(this.#addressOf(id))
  }

  remove(id: string): void {
    const address = this.#addressOf(id)
    if (!this.#reportsByAddress.has(address)) return
    this.#discard(id, 'removed')
    this.#threads.resume(address)
    this.#volumes.removeUnused(this.#reportsByAddress.values())
  }

  /** Lists the processes of other containers that a container can see. */
  visibleProcesses(config: ContainerReport['config'], visibility: ProcessVisibility): readonly VisibleProcess[] {
    return visibleProcessesOf(this.list(), config, visibility)
  }

  /** Sends a signal to the container whose process has this pid, if it is among `candidates`. Returns the matches. */
  signalProcess(candidates: readonly VisibleProcess[], { pid, signal }: ProcessSignal): readonly VisibleProcess[] {
    const targets = candidates.filter(candidate => candidate.pid === pid && candidate.id !== '')
    for (const { id } of targets) this.#ctx.tell(this.#addressOf(id), 'stop', { signal })
    return targets
  }

  /** Sends each running container the changed volumes that its pod owns. */
  notifyVolumesChanged(volumes: readonly VolumeFiles[]): void {
    for (const [address, { config, phase }] of this.#reportsByAddress) {
      const owned = volumesOwnedBy(config.pod.uid, volumes)
      if (phase !== 'exited' && owned.length > 0) this.#ctx.tell(address as Ref<ContainerProtocol>, 'refresh', owned)
    }
  }

  handleExit(report: ContainerReport): void {
    const address = this.#addressOf(report.config.id)
    this.#threads.resume(address)
    if (!this.#reportsByAddress.has(address)) return
    this.#reportsByAddress.set(address, report)
    this.#ctx.run(this.#reportExit(report))
  }

  *#reportExit(report: ContainerReport): Flow<void> {
    yield* this.cpu.awaitExit(report.config)
    this.#ctx.tell(runtimeAddress(this.#machine), 'containerExited', report)
  }

  handleActorDeath(address: string, reason: string): void {
    this.#threads.delete(address)
    const report = this.#reportsByAddress.get(address)
    if (this.#stopping.delete(address) || report === undefined || report.phase === 'exited') return
    // The container's actor or thread crashed, so the container cannot report its own exit.
    const exit = {
      atMs: this.#ctx.clusterMs,
      exitCode: 137,
      reason: reason === 'memory' ? 'OOMKilled' : 'Error',
      message: reason
    }
    this.handleExit({ ...report, phase: 'exited', exit })
  }

  /** Prepares a container's volumes. Returns the arguments for its actor, or an error message if it cannot start. */
  *#prepare(config: ContainerConfig): Flow<ContainerArgs | string> {
    const modules = this.#options.modules ?? []
    const hasOwnThread = config.role !== 'idle' && needsOwnThread(config.image, modules)
    const kubelet = `${this.#machine}/kubelet` as Ref<ContainerEvents>
    const args = { config, modules, shim: this.#ctx.self, kubelet, hasOwnThread }
    this.#volumes.track(config)
    if (config.role === 'idle') return args
    if (hasOwnThread) yield* this.#volumes.createOnDisk(config)
    else {
      const error = yield* this.#volumes.prepareSubPaths(config)
      if (error !== undefined) return error
    }
    const program = yield* prepareHostProgram(this.#ctx.port(shellPort), config, modules)
    return typeof program === 'string' ? program : { ...args, program }
  }

  #discard(id: string, reason: string): void {
    const address = this.#addressOf(id)
    this.cpu.remove(id)
    this.#reportsByAddress.delete(address)
    this.#stopping.add(address)
    this.#ctx.stopActor(address, reason)
  }

  #addressOf(id: string): Ref<ContainerProtocol> {
    return containerAddress(this.#machine, id)
  }
}
