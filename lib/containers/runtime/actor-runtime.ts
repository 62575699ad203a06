// The part of a `ContainerRuntime` that all runtimes share. It starts and lists containers through the runtime's actor,
// which is the source of truth. What upstream does without the runtime, such as faults, goes to the shim.

import type { Pod } from '../../kubernetes/kinds/index.js'
import type {
  ContainerReport,
  MinimalContainerConfig,
  RunOnDisk,
  RuntimeCpu,
  SandboxConfig,
  SandboxReport
} from '../../kubernetes/kubelet/index.js'
import { ask, type Context, type Flow, type Outcome, type Ref, sleep } from '../../runtime/actor/index.js'
import { podDiskPort } from './pod-directories-protocol.js'
import type { ContainerService, RuntimeService, VolumeService } from './protocol.js'

export type ActorRuntimeContext = Pick<Context<unknown, never>, 'tell' | 'run' | 'nowMs' | 'clusterMs' | 'port'>

export interface ActorRuntimeOptions {
  readonly machine: string
  readonly actor: Ref<RuntimeService<MinimalContainerConfig>>
  /** The actor that holds the containers. It may be the runtime's own. */
  readonly shim: Ref<ContainerService & VolumeService>
  /** The node's cores, unless the containers use real ones. */
  readonly cpu?: RuntimeCpu
  /** Requests that both actors be started. This is absent if they start with their machine. */
  readonly ensureStarted?: () => void
  /** If this is true, no earlier kubelet can have started them, which saves asking. */
  readonly isUnused?: boolean
  /** Called when a successful reply shows that the runtime's actor is running. */
  readonly onRunning: () => void
  /** Called when the runtime's actor is needed, but does not reply or does not start. */
  readonly onUnresponsive: () => void
}

export const runtimeTimeoutMs = 120_000 // The default of upstream's --runtime-request-timeout.
export const queryTimeoutMs = 5_000
/** Upstream's housekeeping calls the runtime this often, and a call that hangs blocks the kubelet's sync loop. */
const relistTimeoutMs = 2_000
const attemptsMax = 40 // Attempts to reach an actor while its thread starts.
export const retryDelayMs = 50

export abstract class ActorRuntime<Options extends ActorRuntimeOptions, Config extends MinimalContainerConfig> {
  readonly cpu: RuntimeCpu | undefined
  protected readonly ctx: ActorRuntimeContext
  protected readonly options: Options
  readonly #runsOnDisk = new Map<string, readonly RunOnDisk[]>() // Keyed by the pod's UID.
  #reports: readonly ContainerReport[] = []

  constructor(ctx: ActorRuntimeContext, options: Options) {
    this.ctx = ctx
    this.options = options
    this.cpu = options.cpu
  }

  *recover(): Flow<boolean> {
    const { ensureStarted, isUnused, onRunning, onUnresponsive, shim } = this.options
    const found = yield* ask(this.ctx.port(podDiskPort), queryTimeoutMs, 'list')
    for (const { uid, runs } of found.ok ? found.value : []) this.#runsOnDisk.set(uid, runs)
    if (isUnused === true) return true
    const health = yield* this.relist()
    if (health === 'dead' && ensureStarted !== undefined) {
      // The runtime may never have been needed. Without a shim, there are no containers to wait for.
      const pinged = yield* ask(shim, queryTimeoutMs, 'ping')
      if (!pinged.ok && pinged.error.code === 'unreachable') return true
    }
    if (health === 'up') {
      onRunning()
      return true
    }
    // A timeout does not show that the runtime has ever started. The kubelet now waits for it, so it must start.
    ensureStarted?.()
    onUnresponsive()
    return false
  }

  *relist(): Flow<'up' | 'dead' | 'hung'> {
    const listed: Outcome<readonly ContainerReport[]> = yield* ask(this.options.actor, relistTimeoutMs, 'list')
    if (!listed.ok) return listed.error.code === 'unreachable' || listed.error.code === 'down' ? 'dead' : 'hung'
    this.#reports = listed.value
    for (const { config, isCalled } of listed.value) if (isCalled) this.cpu?.calledIds.add(config.id)
    return 'up'
  }

  recoveredContainers(pod: Pod): readonly ContainerReport[] {
    return this.#reports.filter(({ config }) => config.pod.uid === pod.metadata.uid)
  }

  orphanedContainers(knownPodUids: ReadonlySet<string>): readonly ContainerReport[] {
    return this.#reports.filter(({ config }) => !knownPodUids.has(config.pod.uid))
  }

  isOnDisk(id: string): boolean {
    return [...this.#runsOnDisk.values()].some(runs => runs.some(run => run.id === id))
  }

  runsOnDisk(uid: string): readonly RunOnDisk[] {
    return this.#runsOnDisk.get(uid) ?? []
  }

  podsOnDisk(): readonly string[] {
    return [...this.#runsOnDisk.keys()]
  }

  /** Leaves a record of a container that writes no log. */
  protected recordOnDisk({ id, name, attempt, pod: { uid } }: Config): void {
    this.#runsOnDisk.set(uid, [{ id, name, attempt }])
    this.ctx.tell(this.ctx.port(podDiskPort), 'createLog', { id, name, attempt, uid })
  }

  removePodFiles(uid: string): void {
    this.#runsOnDisk.delete(uid)
    this.ctx.tell(this.ctx.port(podDiskPort), 'removePod', { uid })
  }

  // Only real containers need a sandbox.

  sandboxes(): readonly SandboxReport[] {
    return []
  }

  // biome-ignore lint/correctness/useYield: a subclass waits.
  *runSandbox({ pod }: SandboxConfig): Flow<Outcome<SandboxReport>> {
    return { ok: true, value: { pod } }
  }

  // biome-ignore lint/correctness/useYield: a subclass waits.
  *stopSandbox(_uid: string): Flow<Outcome<void>> {
    return { ok: true, value: undefined }
  }

  removeSandbox(_uid: string): void {}

  *start(config: Config): Flow<Outcome<ContainerReport>> {
    const started = yield* this.askRuntime(() => ask(this.options.actor, runtimeTimeoutMs, 'start', config))
    if (started.ok || started.error.definite) return started
    // The container would keep the ports that its replacement needs. A runtime that hangs may yet start it.
    this.remove(config.id)
    this.ctx.tell(this.options.actor, 'remove', { id: config.id })
    return started
  }

  setPaused(id: string, isPaused: boolean): Flow<Outcome<void>> {
    return ask(this.options.shim, queryTimeoutMs, 'setPaused', { id, isPaused })
  }

  remove(id: string): void {
    this.#reports = this.#reports.filter(({ config }) => config.id !== id)
    this.cpu?.calledIds.delete(id)
    this.ctx.tell(this.options.shim, 'remove', { id })
  }

  /** Sends a request to the runtime's actor, and reports whether it has responded. */
  protected *askRuntime<T>(request: () => Flow<Outcome<T>>): Flow<Outcome<T>> {
    const outcome = yield* this.askWithStartup(request)
    if (outcome.ok) this.options.onRunning()
    return outcome
  }

  /** Sends a request, and retries while its receiver is overloaded or has yet to start. */
  protected *askWithStartup<T>(request: () => Flow<Outcome<T>>): Flow<Outcome<T>> {
    for (let attempt = 1; ; attempt++) {
      const outcome = yield* request()
      if (outcome.ok) return outcome
      const { code, definite } = outcome.error
      const isLast = !definite || attempt === attemptsMax
      if (isLast) this.options.onUnresponsive()
      if (isLast || (code !== 'unreachable' && code !== 'overloaded')) return outcome
      if (code === 'unreachable') this.options.ensureStarted?.()
      yield* sleep('monotonic', retryDelayMs)
    }
  }
}
