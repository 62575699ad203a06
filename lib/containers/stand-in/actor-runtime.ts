// ActorRuntime: the kubelet's `ContainerRuntime` for containers that are actors of another thread, `worker-1/containers`.
//
// That thread is started when it is first needed, by the machine's supervisor, so that it outlives the kubelet. What it says of
// itself is the truth: a kubelet that starts asks it who is there.

import type { Pod } from '../../kubernetes/kinds/index.js'
import type {
  ContainerConfig,
  ContainerReport,
  ContainerRuntime,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  LogKeeper,
  OpenedVolume,
  Pull,
  SignalName,
  TalkEnd,
  VolumeFiles,
  Work
} from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Outcome, open, type Ref, type Source, sleep } from '../../runtime/actor/index.js'
import { type ContainerProtocol, type ContainersProtocol, containerAddress } from './protocol.js'

export interface ActorRuntimeOptions {
  readonly machine: string
  readonly containers: Ref<ContainersProtocol>
  /** Has the containers actor started, if it does not run. */
  readonly need: () => void
  readonly pull: (image: string) => Pull
  /** It runs: it was listed, or has started a container. */
  readonly runs: () => void
}

const startTimeoutMs = 30_000
const listTimeoutMs = 5_000
const triesMax = 40 // Of reaching the containers actor while its thread starts.
const betweenTriesMs = 50
const workTimeoutMs = 1_000
const signalTriesMax = 5
const signalTimeoutMs = 2_000
const refreshTriesMax = 5
const refreshTimeoutMs = 20_000

export class ActorRuntime implements ContainerRuntime {
  readonly kind = 'stand-in'
  readonly #ctx: Pick<Context<unknown, never>, 'tell' | 'run'>
  readonly #options: ActorRuntimeOptions
  #reports: readonly ContainerReport[] = []

  constructor(ctx: Pick<Context<unknown, never>, 'tell' | 'run'>, options: ActorRuntimeOptions) {
    this.#ctx = ctx
    this.#options = options
  }

  /** False: it runs but does not answer. If it does not run, there are no containers. */
  *recover(): Flow<boolean> {
    const listed: Outcome<readonly ContainerReport[]> = yield* ask(this.#options.containers, listTimeoutMs, 'list')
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

  pull(image: string): Pull {
    return this.#options.pull(image)
  }

  start(config: ContainerConfig): Flow<Outcome<ContainerReport>> {
    return this.#reach(() => ask(this.#options.containers, startTimeoutMs, 'start', config))
  }

  openVolume(volume: VolumeFiles): Flow<Outcome<OpenedVolume>> {
    return this.#reach(() => ask(this.#options.containers, startTimeoutMs, 'openVolume', volume))
  }

  *provide(volume: VolumeFiles, type: string, mountAt?: string): Flow<string | undefined> {
    const place = { volume, type, ...(mountAt !== undefined && { mountAt }) }
    const provided = yield* this.#reach<void>(() => ask(this.#options.containers, startTimeoutMs, 'provide', place))
    return provided.ok ? undefined : provided.error.detail
  }

  *measure(names: readonly string[]): Flow<Readonly<Record<string, number>>> {
    const measured = yield* ask(this.#options.containers, listTimeoutMs, 'measure', { names })
    return measured.ok ? measured.value : {}
  }

  forget(name: string): void {
    this.#ctx.tell(this.#options.containers, 'forget', { name })
  }

  /** Has the containers actor started, if it does not run. */
  *#reach<T>(once: () => Flow<Outcome<T>>): Flow<Outcome<T>> {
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
    this.#ctx.tell(this.#options.containers, 'remove', { id })
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    this.#ctx.run(this.#refresh(volumes))
  }

  // If its thread is gone, containers start again, and with what there is then.
  *#refresh(volumes: readonly VolumeFiles[]): Flow<void> {
    for (let tries = 1; tries <= refreshTriesMax; tries++) {
      const outcome = yield* ask(this.#options.containers, refreshTimeoutMs, 'refresh', volumes)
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
    const opened: Outcome<Source<TalkEnd>> = yield* open(this.#address(id), startTimeoutMs, 'converse', talk)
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

  #address(id: string): Ref<ContainerProtocol> {
    return containerAddress(this.#options.machine, id)
  }
}
