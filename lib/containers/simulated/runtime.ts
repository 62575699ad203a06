// The kubelet's `ContainerRuntime` for simulated containers, which are rows in the table of their machine's shim. They
// have no log, files or shell.

import { hookMs, listenAfterAnnotation } from '../../kubernetes/container-environment/index.js'
import type { Pod } from '../../kubernetes/kinds/index.js'
import {
  type ContainerReport,
  type ContainerRuntime,
  containersOf,
  type ExecResult,
  type MinimalContainerConfig,
  type ObservedUsage,
  type OpenedVolume,
  type ProgramModel,
  type PulledImage,
  type PullResult,
  type RunOnDisk,
  type RuntimeCapabilities,
  resolvedFlow,
  type SessionResult,
  type SignalName
} from '../../kubernetes/kubelet/index.js'
import { delay, type Flow, type Outcome } from '../../runtime/actor/index.js'
import { parseDuration } from '../../runtime/std/index.js'
import { ActorRuntime, type ActorRuntimeContext, type ActorRuntimeOptions, shimAddress } from '../runtime/index.js'
import type { SimulatedConfig, SimulatedShimProtocol } from './container-table.js'

export interface SimulatedRuntimeOptions extends ActorRuntimeOptions {
  readonly startDelayMs: number // Measured on the cluster's clock.
  /** If this is set, containers take as long to start and stop as an ordinary server under upstream's kubelet. */
  readonly listenAfterMs: number | undefined
  /** This is set if the whole machine was down. */
  readonly boot: 'restarted' | 'replaced' | undefined
  readonly pull: (image: string) => PullResult
  /** Returns true for images that must fail to pull. Any other image with a valid name can be pulled. */
  readonly isMissing: (image: string) => boolean
}

/** A pod's first start also creates its sandbox. */
const modelledStartMs = { first: 400, again: 200 }
const killedCode = 137

export const simulatedCapabilities: RuntimeCapabilities = {
  programs: false,
  volumes: false,
  registries: false,
  namespaces: false
}

export class SimulatedRuntime
  extends ActorRuntime<SimulatedRuntimeOptions, SimulatedConfig>
  implements ContainerRuntime
{
  readonly name = 'simulated'
  readonly capabilities = simulatedCapabilities
  readonly model?: ProgramModel
  readonly #shim = shimAddress<SimulatedShimProtocol>(this.options.machine)
  /** When each modelled container listens, until it is seen to. It then goes on, even if the clock is set back. */
  readonly #listensAtMs = new Map<string, number>()

  constructor(ctx: ActorRuntimeContext, options: SimulatedRuntimeOptions) {
    super(ctx, options)
    if (options.listenAfterMs !== undefined) this.model = { hookMs, isListening: id => this.#isListening(id) }
  }

  override *recover(): Flow<boolean> {
    const isRecovered = yield* super.recover()
    for (const report of this.orphanedContainers(new Set())) this.#track(report)
    return isRecovered
  }

  override isOnDisk(): boolean {
    return this.options.boot === 'restarted'
  }

  override runsOnDisk(uid: string): readonly RunOnDisk[] {
    return this.options.boot === 'replaced' ? [] : super.runsOnDisk(uid)
  }

  override removePodFiles(uid: string): void {
    if (super.runsOnDisk(uid).length > 0) super.removePodFiles(uid)
  }

  standInFor(image: string): PulledImage {
    return { ok: true, image, imageId: image, simulated: true }
  }

  imageStatus(image: string): Flow<PullResult> {
    const pulled = this.options.pull(image)
    return resolvedFlow(
      pulled.ok || pulled.reason === 'InvalidImageName' || this.options.isMissing(image)
        ? pulled
        : this.standInFor(image)
    )
  }

  pullImage(image: string): Flow<PullResult> {
    return this.imageStatus(image)
  }

  resize(): Flow<Outcome<void>> {
    return resolvedFlow({ ok: true, value: undefined })
  }

  *startBare(config: MinimalContainerConfig, pod: Pod): Flow<Outcome<ContainerReport>> {
    const { listenAfterMs, startDelayMs } = this.options
    const annotation = this.model && pod.metadata.annotations?.[listenAfterAnnotation]
    const listensInMs = annotation === undefined ? listenAfterMs : parseDuration(annotation)
    if (this.model !== undefined && listensInMs === undefined)
      return {
        ok: false,
        error: { code: 'unfit', definite: true, detail: `${listenAfterAnnotation} must be a duration, such as 30s` }
      }
    if (this.model !== undefined) yield* delay(config.attempt === 0 ? modelledStartMs.first : modelledStartMs.again)
    if (startDelayMs > 0) yield* delay(startDelayMs)
    const started = yield* this.start({ ...config, listensInMs })
    if (!started.ok) return started
    this.#track(started.value)
    // A file for each of thousands of containers would be slow. The pod's status soon shows an ordinary first run.
    const hasHook = containersOf(pod).some(({ name, lifecycle }) => name === config.name && lifecycle?.postStart)
    if (hasHook || config.attempt > 0) this.recordOnDisk(config)
    return started
  }

  stop(id: string, signal: SignalName | undefined): void {
    if (signal === 'SIGKILL') return this.crash(id, killedCode)
    if (this.model !== undefined) this.#listensAtMs.set(id, Number.POSITIVE_INFINITY)
    this.ctx.tell(this.#shim, 'stop', { id })
  }

  crash(id: string, exitCode: number): void {
    if (this.model !== undefined) this.#listensAtMs.set(id, Number.POSITIVE_INFINITY)
    this.ctx.tell(this.#shim, 'crash', { id, exitCode })
  }

  override remove(id: string): void {
    this.#listensAtMs.delete(id)
    super.remove(id)
  }

  refreshVolumes(): void {} // Simulated containers have no files.

  removeVolume(): Flow<Outcome<void>> {
    return resolvedFlow({ ok: true, value: undefined })
  }

  openVolume(): Flow<Outcome<OpenedVolume>> {
    return resolvedFlow({ ok: true, value: { was: 'there', missingCount: 0, missing: [] } })
  }

  prepareHostPath(): Flow<undefined> {
    return resolvedFlow(undefined)
  }

  readVolumeFile(): Flow<null> {
    return resolvedFlow(null)
  }

  measureVolumes(): Flow<Readonly<Record<string, number>>> {
    return resolvedFlow({})
  }

  exec(): Flow<Outcome<ExecResult>> {
    const empty = new Uint8Array(0)
    return resolvedFlow({ ok: true, value: { code: 0, stdout: empty, stderr: empty, timedOut: false } })
  }

  measureUsage(): Flow<ReadonlyMap<string, ObservedUsage>> {
    return resolvedFlow(new Map())
  }

  runSession(): Flow<Outcome<SessionResult>> {
    return resolvedFlow({
      ok: false,
      error: { code: 'not supported', definite: true, detail: 'simulated containers run no command' }
    })
  }

  #track({ config, listensAtMs }: ContainerReport): void {
    if (listensAtMs !== undefined) this.#listensAtMs.set(config.id, listensAtMs)
  }

  #isListening(id: string): boolean {
    if ((this.#listensAtMs.get(id) ?? 0) > this.ctx.clusterMs) return false
    this.#listensAtMs.delete(id)
    return true
  }
}
