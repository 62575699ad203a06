// Implements the container and volume operations of a `ContainerRuntime` whose containers are actors on another thread.
//
// The machine's supervisor starts that thread on first use, so that it outlives the kubelet. The runtime is the source
// of truth, and a kubelet lists the runtime's containers when it starts.

import type { Pod } from '../../kubernetes/kinds/index.js'
import type {
  ContainerConfig,
  ContainerReport,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  LogOptions,
  OpenedVolume,
  SignalName,
  TalkEnd,
  VolumeFile,
  VolumeFiles,
  Work
} from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Outcome, open, type Ref, type Source, sleep } from '../../runtime/actor/index.js'
import { type PodOnDisk, podDiskPort } from './pod-disk.js'
import { type ContainerService, containerAddress, type RunningContainer, type VolumeService } from './protocol.js'

export type ActorRuntimeContext = Pick<Context<unknown, never>, 'tell' | 'run' | 'nowMs' | 'port'>

export interface ActorRuntimeOptions {
  readonly machine: string
  readonly actor: Ref<ContainerService & VolumeService>
  /** Requests that the runtime's actor be started if it is not running. */
  readonly need: () => void
  /** Called when a successful reply shows that the runtime's actor is running. */
  readonly runs: () => void
}

const listTimeoutMs = 5_000
const logTimeoutMs = 5_000
const triesMax = 40 // Attempts to reach the runtime's actor while its thread starts.
const betweenTriesMs = 50
const resumeWaitMs = 2_000 // A command may follow `resume` before the runtime has confirmed it.
const workTimeoutMs = 1_000
const signalTriesMax = 5
const signalTimeoutMs = 2_000
const refreshTriesMax = 5
const refreshTimeoutMs = 20_000

export abstract class ActorRuntime {
  readonly #ctx: ActorRuntimeContext
  readonly #options: ActorRuntimeOptions
  readonly #startTimeoutMs: number
  /**
   * The IDs of paused containers. A container's actor may be frozen along with it, so it is only sent messages that
   * have no timeout.
   */
  readonly #paused = new Set<string>()
  #onDisk: readonly PodOnDisk[] | undefined // The pods that were on the node's disk when the kubelet started.
  #reports: readonly ContainerReport[] = []

  constructor(ctx: ActorRuntimeContext, options: ActorRuntimeOptions, startTimeoutMs: number) {
    this.#ctx = ctx
    this.#options = options
    this.#startTimeoutMs = startTimeoutMs
  }

  /**
   * Loads the existing containers. Returns false if the runtime is running but does not reply. A runtime that is not
   * running has no containers.
   */
  *recover(): Flow<boolean> {
    if (this.#onDisk === undefined) {
      const found = yield* ask(this.#ctx.port(podDiskPort), listTimeoutMs, 'list')
      this.#onDisk = found.ok ? found.value : []
    }
    const listed: Outcome<readonly ContainerReport[]> = yield* ask(this.#options.actor, listTimeoutMs, 'list')
    if (!listed.ok && listed.error.code !== 'unreachable') return false
    if (listed.ok) this.#options.runs()
    this.#reports = listed.ok ? listed.value : []
    return true
  }

  reports(pod: Pod): readonly ContainerReport[] {
    return this.#reports.filter(({ config }) => config.pod.uid === pod.metadata.uid)
  }

  isOnDisk(id: string): boolean {
    return this.#onDisk?.some(({ ids }) => ids.includes(id)) === true
  }

  podsOnDisk(): readonly string[] {
    return this.#onDisk?.map(({ uid }) => uid) ?? []
  }

  removePodFiles(uid: string): void {
    this.#ctx.tell(this.#ctx.port(podDiskPort), 'removePod', { uid })
  }

  orphans(known: ReadonlySet<string>): readonly string[] {
    return this.#reports.filter(({ config }) => !known.has(config.pod.uid)).map(({ config }) => config.id)
  }

  start(config: ContainerConfig): Flow<Outcome<ContainerReport>> {
    return this.reach(() => ask(this.#options.actor, this.#startTimeoutMs, 'start', config))
  }

  openVolume(volume: VolumeFiles): Flow<Outcome<OpenedVolume>> {
    return this.reach(() => ask(this.#options.actor, this.#startTimeoutMs, 'openVolume', volume))
  }

  *provide(volume: VolumeFiles, type: string, mountAt?: string): Flow<string | undefined> {
    const place = { volume, type, ...(mountAt !== undefined && { mountAt }) }
    const provided = yield* this.reach<void>(() => ask(this.#options.actor, this.#startTimeoutMs, 'provide', place))
    return provided.ok ? undefined : provided.error.detail
  }

  *readVolumeFile(file: VolumeFile): Flow<Uint8Array | null> {
    const read = yield* ask(this.#options.actor, listTimeoutMs, 'readVolumeFile', file)
    return read.ok ? read.value : null
  }

  *measure(names: readonly string[]): Flow<Readonly<Record<string, number>>> {
    const measured = yield* ask(this.#options.actor, listTimeoutMs, 'measure', { names })
    return measured.ok ? measured.value : {}
  }

  forget(name: string): void {
    this.#ctx.tell(this.#options.actor, 'forget', { name })
  }

  /** Sends a request and retries while the runtime's actor is overloaded or unreachable. Starts the actor if it is not running. */
  protected *reach<T>(once: () => Flow<Outcome<T>>): Flow<Outcome<T>> {
    for (let tries = 1; ; tries++) {
      const outcome = yield* once()
      if (outcome.ok) this.#options.runs()
      if (outcome.ok || !outcome.error.definite || tries === triesMax) return outcome
      if (outcome.error.code !== 'unreachable' && outcome.error.code !== 'overloaded') return outcome
      if (outcome.error.code === 'unreachable') this.#options.need()
      yield* sleep('real', betweenTriesMs)
    }
  }

  *setPaused(id: string, isPaused: boolean): Flow<Outcome<void>> {
    if (isPaused) this.#paused.add(id)
    const outcome = yield* ask(this.#options.actor, listTimeoutMs, 'setPaused', { id, isPaused })
    if (!isPaused && outcome.ok) this.#paused.delete(id)
    return outcome
  }

  // This uses `ask` with retries rather than `tell`, because a lost signal would cost a whole grace period.
  stop(id: string, signal: SignalName | undefined): void {
    if (this.#paused.has(id) && signal !== 'SIGKILL') return this.#ctx.tell(this.#address(id), 'stop', { signal })
    this.#ctx.run(this.#insist(() => ask(this.#address(id), signalTimeoutMs, 'stop', { signal })))
    if (this.#paused.has(id)) this.killedWhilePaused?.(id)
  }

  crash(id: string, exitCode: number): void {
    this.#ctx.run(this.#insist(() => ask(this.#address(id), signalTimeoutMs, 'crash', { exitCode })))
    if (this.#paused.has(id)) this.killedWhilePaused?.(id)
  }

  /** A hook for runtimes in which a paused container cannot exit by itself when it is killed. */
  protected killedWhilePaused?(id: string): void

  *#insist(once: () => Flow<Outcome<unknown>>): Flow<void> {
    for (let tries = 1; tries <= signalTriesMax; tries++) {
      const outcome = yield* once()
      if (outcome.ok) return
      yield* sleep('real', betweenTriesMs)
    }
  }

  remove(id: string): void {
    this.#paused.delete(id)
    this.#ctx.tell(this.#options.actor, 'remove', { id })
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    this.#ctx.run(this.#refresh(volumes))
  }

  // If the runtime's thread has died, no retry is needed, because its containers restart with the current volume contents.
  *#refresh(volumes: readonly VolumeFiles[]): Flow<void> {
    for (let tries = 1; tries <= refreshTriesMax; tries++) {
      const outcome = yield* ask(this.#options.actor, refreshTimeoutMs, 'refresh', volumes)
      if (outcome.ok || outcome.error.code === 'unreachable') return
      yield* sleep('real', betweenTriesMs)
    }
  }

  *exec(id: string, command: ExecCommand): Flow<Outcome<ExecResult>> {
    const timeoutMs = yield* this.#untilResumed(id, command.timeoutMs)
    if (timeoutMs <= 0) return { ok: true, value: { code: 137, stdout: new Uint8Array(), stderr: new Uint8Array(), timedOut: true } }
    return yield* ask(this.#address(id), timeoutMs + 1000, 'exec', { ...command, timeoutMs })
  }

  /** Returns how much of the timeout is left. */
  *#untilResumed(id: string, timeoutMs: number): Flow<number> {
    let leftMs = timeoutMs
    for (; this.#paused.has(id) && leftMs > 0; leftMs -= betweenTriesMs) yield* sleep('real', betweenTriesMs)
    return leftMs
  }

  *works(ids: readonly string[]): Flow<ReadonlyMap<string, Work>> {
    const works = new Map<string, Work>()
    for (const id of ids) {
      const work = yield* ask(this.#address(id), workTimeoutMs, 'work')
      if (work.ok) works.set(id, work.value)
    }
    return works
  }

  *converse(id: string, talk: ContainerTalk): Flow<Outcome<TalkEnd>> {
    if ((yield* this.#untilResumed(id, resumeWaitMs)) <= 0)
      return { ok: false, error: { code: 'paused', definite: true, detail: 'the container is paused: `kabuki chaos resume` resumes it' } }
    const opened: Outcome<Source<TalkEnd>> = yield* open(this.#address(id), this.#startTimeoutMs, 'converse', talk)
    if (!opened.ok) return opened
    try {
      const batch = yield* opened.value.next()
      if (batch.kind === 'items') return { ok: true, value: batch.items[0] as TalkEnd }
      return { ok: false, error: batch.kind === 'failed' ? batch.error : { code: 'down', definite: false, detail: 'the container ended' } }
    } finally {
      opened.value.close()
    }
  }

  /** Opens a container's log. Reads it from the disk if the container's actor no longer exists or may be frozen. */
  *openLog(id: string, options: LogOptions): Flow<Outcome<Source<Uint8Array>>> {
    if (!this.#paused.has(id) || options.follow === true) {
      const opened: Outcome<Source<Uint8Array>> = yield* open(this.#address(id), logTimeoutMs, 'logs', options)
      if (opened.ok || (opened.error.code !== 'unreachable' && !this.#paused.has(id))) return opened
    }
    return yield* open(this.#ctx.port(podDiskPort), logTimeoutMs, 'readLog', { id, options })
  }

  #address(id: string): Ref<RunningContainer> {
    return containerAddress(this.#options.machine, id)
  }
}
