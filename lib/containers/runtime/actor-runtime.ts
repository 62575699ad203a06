// ActorRuntime: the containers and volumes of a `ContainerRuntime` whose containers are actors of another thread.
//
// That thread is started when it is first needed, by the machine's supervisor, so that it outlives the kubelet. What it says of
// itself is the truth: a kubelet that starts asks it who is there.

import type { Pod } from '../../kubernetes/kinds/index.js'
import type {
  ContainerConfig,
  ContainerReport,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  LogKeeper,
  OpenedVolume,
  SignalName,
  TalkEnd,
  VolumeFile,
  VolumeFiles,
  Work
} from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Outcome, open, type Ref, type Source, sleep } from '../../runtime/actor/index.js'
import { type ContainerService, containerAddress, type RunningContainer, type VolumeService } from './protocol.js'

export type ActorRuntimeContext = Pick<Context<unknown, never>, 'tell' | 'run' | 'nowMs'>

export interface ActorRuntimeOptions {
  readonly machine: string
  readonly actor: Ref<ContainerService & VolumeService>
  /** Has the runtime's actor started, if it does not run. */
  readonly need: () => void
  /** It runs: it was listed, or has started a container. */
  readonly runs: () => void
}

const listTimeoutMs = 5_000
const triesMax = 40 // Attempts to reach the runtime's actor while its thread starts.
const betweenTriesMs = 50
const workTimeoutMs = 1_000
const signalTriesMax = 5
const signalTimeoutMs = 2_000
const refreshTriesMax = 5
const refreshTimeoutMs = 20_000

export abstract class ActorRuntime {
  readonly #ctx: ActorRuntimeContext
  readonly #options: ActorRuntimeOptions
  readonly #startTimeoutMs: number
  #reports: readonly ContainerReport[] = []

  constructor(ctx: ActorRuntimeContext, options: ActorRuntimeOptions, startTimeoutMs: number) {
    this.#ctx = ctx
    this.#options = options
    this.#startTimeoutMs = startTimeoutMs
  }

  /** False: it runs but does not answer. If it does not run, there are no containers. */
  *recover(): Flow<boolean> {
    const listed: Outcome<readonly ContainerReport[]> = yield* ask(this.#options.actor, listTimeoutMs, 'list')
    if (!listed.ok && listed.error.code !== 'unreachable') return false
    if (listed.ok) this.#options.runs()
    this.#reports = listed.ok ? listed.value : []
    return true
  }

  reports(pod: Pod): readonly ContainerReport[] {
    return this.#reports.filter(({ config }) => config.pod.uid === pod.metadata.uid)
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

  /** Has the runtime's actor started, if it does not run. */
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

  // Asked, not told: a signal that got lost would cost a whole grace period.
  stop(id: string, signal: SignalName | undefined): void {
    this.#ctx.run(this.#insist(() => ask(this.#address(id), signalTimeoutMs, 'stop', { signal })))
  }

  crash(id: string, exitCode: number): void {
    this.#ctx.run(this.#insist(() => ask(this.#address(id), signalTimeoutMs, 'crash', { exitCode })))
  }

  *#insist(once: () => Flow<Outcome<unknown>>): Flow<void> {
    for (let tries = 1; tries <= signalTriesMax; tries++) {
      const outcome = yield* once()
      if (outcome.ok) return
      yield* sleep('real', betweenTriesMs)
    }
  }

  remove(id: string): void {
    this.#ctx.tell(this.#options.actor, 'remove', { id })
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    this.#ctx.run(this.#refresh(volumes))
  }

  // If its thread is gone, containers start again, and with what there is then.
  *#refresh(volumes: readonly VolumeFiles[]): Flow<void> {
    for (let tries = 1; tries <= refreshTriesMax; tries++) {
      const outcome = yield* ask(this.#options.actor, refreshTimeoutMs, 'refresh', volumes)
      if (outcome.ok || outcome.error.code === 'unreachable') return
      yield* sleep('real', betweenTriesMs)
    }
  }

  *exec(id: string, command: ExecCommand): Flow<Outcome<ExecResult>> {
    return yield* ask(this.#address(id), command.timeoutMs + 1000, 'exec', command)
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

  logOf(id: string): Ref<LogKeeper> {
    return this.#address(id)
  }

  #address(id: string): Ref<RunningContainer> {
    return containerAddress(this.#options.machine, id)
  }
}
