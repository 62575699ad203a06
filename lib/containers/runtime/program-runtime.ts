// The operations of a `ContainerRuntime` whose containers run programs, and are each an actor on another thread.

import type {
  ContainerConfig,
  ContainerSession,
  ExecCommand,
  ExecResult,
  LogOptions,
  ObservedUsage,
  OpenedVolume,
  SessionResult,
  SignalName,
  VolumeFile,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, open, type Ref, type Source, sleep } from '../../runtime/actor/index.js'
import {
  ActorRuntime,
  type ActorRuntimeOptions,
  queryTimeoutMs,
  retryDelayMs,
  runtimeTimeoutMs
} from './actor-runtime.js'
import { podDiskPort } from './pod-directories-protocol.js'
import { containerAddress, type RunningContainer } from './protocol.js'

const resumeWaitMs = 2_000 // A command may follow `resume` before the runtime has confirmed it.
const usageTimeoutMs = 1_000
const signalAttemptsMax = 5
const signalTimeoutMs = 2_000
const refreshAttemptsMax = 5
const refreshTimeoutMs = 20_000

export abstract class ProgramRuntime<Options extends ActorRuntimeOptions> extends ActorRuntime<
  Options,
  ContainerConfig
> {
  /**
   * The IDs of paused containers. A container's actor may be frozen along with it, in which case a request to that
   * actor would time out.
   */
  readonly #paused = new Set<string>()

  openVolume(volume: VolumeFiles): Flow<Outcome<OpenedVolume>> {
    return this.askWithStartup(() => ask(this.options.shim, runtimeTimeoutMs, 'openVolume', volume))
  }

  *prepareHostPath(volume: VolumeFiles, type: string, mountAt?: string): Flow<string | undefined> {
    const request = { volume, type, ...(mountAt !== undefined && { mountAt }) }
    const provided = yield* this.askWithStartup<void>(() =>
      ask(this.options.shim, runtimeTimeoutMs, 'provide', request)
    )
    return provided.ok ? undefined : provided.error.detail
  }

  *readVolumeFile(file: VolumeFile): Flow<Uint8Array | null> {
    const read = yield* ask(this.options.shim, queryTimeoutMs, 'readVolumeFile', file)
    return read.ok ? read.value : null
  }

  *measureVolumes(names: readonly string[]): Flow<Readonly<Record<string, number>>> {
    const measured = yield* ask(this.options.shim, queryTimeoutMs, 'measure', { names })
    return measured.ok ? measured.value : {}
  }

  removeVolume(name: string): Flow<Outcome<void>> {
    return this.askWithStartup<void>(() => ask(this.options.shim, runtimeTimeoutMs, 'forget', { name }))
  }

  override *setPaused(id: string, isPaused: boolean): Flow<Outcome<void>> {
    if (isPaused) this.#paused.add(id)
    const outcome = yield* super.setPaused(id, isPaused)
    if (!isPaused && outcome.ok) this.#paused.delete(id)
    return outcome
  }

  // This uses `ask` with retries rather than `tell`, because a lost signal would cost a whole grace period.
  stop(id: string, signal: SignalName | undefined): void {
    if (this.#paused.has(id) && signal !== 'SIGKILL') return this.ctx.tell(this.#address(id), 'stop', { signal })
    this.ctx.run(this.#retrySignal(() => ask(this.#address(id), signalTimeoutMs, 'stop', { signal })))
    if (this.#paused.has(id)) this.onKilledWhilePaused?.(id)
  }

  crash(id: string, exitCode: number): void {
    this.ctx.run(this.#retrySignal(() => ask(this.#address(id), signalTimeoutMs, 'crash', { exitCode })))
    if (this.#paused.has(id)) this.onKilledWhilePaused?.(id)
  }

  /** A hook for runtimes in which a paused container cannot exit by itself when it is killed. */
  protected onKilledWhilePaused?(id: string): void

  *#retrySignal(request: () => Flow<Outcome<unknown>>): Flow<void> {
    for (let attempt = 1; attempt <= signalAttemptsMax; attempt++) {
      const outcome = yield* request()
      if (outcome.ok) return
      yield* sleep('monotonic', retryDelayMs)
    }
  }

  override remove(id: string): void {
    this.#paused.delete(id)
    super.remove(id)
  }

  refreshVolumes(volumes: readonly VolumeFiles[]): void {
    this.ctx.run(this.#refresh(volumes))
  }

  // If the shim has died, no retry is needed, because its containers restart with the current volume contents.
  *#refresh(volumes: readonly VolumeFiles[]): Flow<void> {
    for (let attempt = 1; attempt <= refreshAttemptsMax; attempt++) {
      const outcome = yield* ask(this.options.shim, refreshTimeoutMs, 'refresh', volumes)
      if (outcome.ok || outcome.error.code === 'unreachable') return
      yield* sleep('monotonic', retryDelayMs)
    }
  }

  *exec(id: string, command: ExecCommand): Flow<Outcome<ExecResult>> {
    const pinged = yield* this.#ping()
    if (!pinged.ok) return pinged
    const timeoutMs = yield* this.#waitUntilResumed(id, command.timeoutMs)
    if (timeoutMs <= 0)
      return { ok: true, value: { code: 137, stdout: new Uint8Array(), stderr: new Uint8Array(), timedOut: true } }
    return yield* ask(this.#address(id), timeoutMs + 1000, 'exec', { ...command, timeoutMs })
  }

  /** A command needs the runtime, although its streams go straight to the container. */
  #ping(): Flow<Outcome<void>> {
    return ask(this.options.actor, runtimeTimeoutMs, 'ping')
  }

  /** Waits until the container is not paused or the timeout expires. Returns how much of the timeout is left. */
  *#waitUntilResumed(id: string, timeoutMs: number): Flow<number> {
    let remainingMs = timeoutMs
    for (; this.#paused.has(id) && remainingMs > 0; remainingMs -= retryDelayMs) yield* sleep('monotonic', retryDelayMs)
    return remainingMs
  }

  *measureUsage(ids: readonly string[]): Flow<ReadonlyMap<string, ObservedUsage>> {
    const usageById = new Map<string, ObservedUsage>()
    for (const id of ids) {
      const usage = yield* ask(this.#address(id), usageTimeoutMs, 'work')
      if (usage.ok) usageById.set(id, usage.value)
    }
    return usageById
  }

  *runSession(id: string, session: ContainerSession): Flow<Outcome<SessionResult>> {
    const pinged = yield* this.#ping()
    if (!pinged.ok) return pinged
    if ((yield* this.#waitUntilResumed(id, resumeWaitMs)) <= 0)
      return {
        ok: false,
        error: { code: 'paused', definite: true, detail: 'the container is paused: `kabuki chaos resume` resumes it' }
      }
    const opened: Outcome<Source<SessionResult>> = yield* open(this.#address(id), runtimeTimeoutMs, 'converse', session)
    if (!opened.ok) return opened
    try {
      const batch = yield* opened.value.next()
      if (batch.kind === 'items') return { ok: true, value: batch.items[0] as SessionResult }
      return {
        ok: false,
        error: batch.kind === 'failed' ? batch.error : { code: 'down', definite: false, detail: 'the container ended' }
      }
    } finally {
      opened.value.close()
    }
  }

  /** Opens a container's log. Reads it from the disk if the container's actor no longer exists or may be frozen. */
  *openLog(id: string, options: LogOptions): Flow<Outcome<Source<Uint8Array>>> {
    if (!this.#paused.has(id) || options.follow === true) {
      const opened: Outcome<Source<Uint8Array>> = yield* open(this.#address(id), queryTimeoutMs, 'logs', options)
      if (opened.ok || (opened.error.code !== 'unreachable' && !this.#paused.has(id))) return opened
    }
    return yield* open(this.ctx.port(podDiskPort), queryTimeoutMs, 'readLog', { id, options })
  }

  #address(id: string): Ref<RunningContainer> {
    return containerAddress(this.options.machine, id)
  }
}
