// The kubelet's `ContainerRuntime` for real containers. It delegates to the node's runc actor, such as `worker-1/runc`.

import type {
  ContainerConfig,
  ContainerReport,
  ContainerResize,
  ContainerRuntime,
  ImagePull,
  ImageStatus,
  ObservedUsage,
  PulledImage,
  PullOptions,
  PullResult,
  RuntimeCapabilities,
  RuntimeStatus,
  SandboxConfig,
  SandboxReport
} from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Outcome, open } from '../../runtime/actor/index.js'
import { credentialsForImage, formatImage, invalidImageNameMessage, parseImage } from '../registry/index.js'
import { type ActorRuntimeOptions, queryTimeoutMs, runtimeTimeoutMs } from './actor-runtime.js'
import { type CpuSample, nextCpuSample } from './cpu-rate.js'
import { ProgramRuntime } from './program-runtime.js'
import { containerAddress, type LimitedContainer, runcAddress } from './protocol.js'
import { PullRecords } from './pull-credential-records.js'

export interface RuncRuntimeOptions extends ActorRuntimeOptions {
  /** Called when `status` has changed. */
  readonly onStatusChanged: () => void
}

const sandboxTimeoutMs = 2 * runtimeTimeoutMs
const pullPollMs = 200 // How often a pull checks whether it has been cancelled.
const imagesMax = 50 // The default of upstream's --node-status-max-images.

export const runcCapabilities: RuntimeCapabilities = {
  programs: true,
  volumes: true,
  registries: true,
  namespaces: true
}

export class RuncRuntime extends ProgramRuntime<RuncRuntimeOptions> implements ContainerRuntime {
  readonly name = 'runc'
  readonly capabilities = runcCapabilities
  readonly #pullRecords = new PullRecords()
  readonly #actor = runcAddress(this.options.machine)
  readonly #cpuSamples = new Map<string, CpuSample>() // Keyed by container ID.
  #sandboxes: readonly SandboxReport[] = []
  #status: RuntimeStatus | undefined

  get status(): RuntimeStatus | undefined {
    return this.#status
  }

  override *relist(): Flow<'up' | 'dead' | 'hung'> {
    const health = yield* super.relist()
    if (health !== 'up') return health
    const listed = yield* ask(this.#actor, queryTimeoutMs, 'listSandboxes')
    if (!listed.ok) return 'hung'
    this.#sandboxes = listed.value
    this.ctx.run(this.#readStatus())
    return 'up'
  }

  *#readStatus(): Flow<void> {
    const version = yield* ask(this.#actor, queryTimeoutMs, 'version')
    const listed = yield* ask(this.#actor, queryTimeoutMs, 'listImages')
    if (!version.ok || !listed.ok) return
    const images = listed.value.toSorted((a, b) => b.sizeBytes - a.sizeBytes).slice(0, imagesMax)
    const status = { version: `${this.name}://${version.value}`, images }
    if (JSON.stringify(status) === JSON.stringify(this.#status)) return
    this.#status = status
    this.options.onStatusChanged()
  }

  // Sandboxes ------------------------------------------------------------------------------------------

  override sandboxes(): readonly SandboxReport[] {
    return this.#sandboxes
  }

  override *runSandbox(config: SandboxConfig): Flow<Outcome<SandboxReport>> {
    const outcome: Outcome<SandboxReport> = yield* this.askRuntime(() =>
      ask(this.#actor, sandboxTimeoutMs, 'runSandbox', config)
    )
    if (this.#status === undefined) this.ctx.run(this.#readStatus())
    return outcome
  }

  override *stopSandbox(uid: string): Flow<Outcome<void>> {
    const stopped = yield* ask(this.#actor, runtimeTimeoutMs, 'stopSandbox', { uid })
    // If the runtime is not running, its sandboxes no longer exist.
    return stopped.ok || stopped.error.code === 'unreachable' ? { ok: true, value: undefined } : stopped
  }

  override removeSandbox(uid: string): void {
    this.ctx.tell(this.#actor, 'removeSandbox', { uid })
  }

  // Images ---------------------------------------------------------------------------------------------

  standInFor(): undefined {
    return undefined
  }

  *imageStatus(name: string): Flow<PullResult | undefined> {
    const reference = parseImage(name)
    if (reference === undefined)
      return { ok: false, reason: 'InvalidImageName', message: invalidImageNameMessage(name) }
    const image = formatImage(reference)
    const found: Outcome<ImageStatus | null> = yield* this.askRuntime(() =>
      ask(this.#actor, runtimeTimeoutMs, 'imageStatus', { image })
    )
    if (found.ok) return found.value === null ? undefined : toPullResult(found.value)
    return {
      ok: false,
      reason: 'ImageInspectError',
      message: `Failed to inspect image ${JSON.stringify(name)}: ${found.error.detail}`
    }
  }

  *similarImages(name: string): Flow<readonly string[]> {
    const reference = parseImage(name)
    const found =
      reference && (yield* ask(this.#actor, queryTimeoutMs, 'similarImages', { image: formatImage(reference) }))
    return found?.ok === true ? found.value : []
  }

  mayUseImage({ image, imageId }: PulledImage, secrets: readonly string[]): boolean {
    return this.#pullRecords.allows(imageId, credentialsForImage(secrets, image))
  }

  /** Like upstream, this tries the matching credentials from each Secret, and then the node's own. */
  *pullImage(name: string, { secrets, watch }: PullOptions): Flow<PullResult | undefined> {
    const reference = parseImage(name)
    if (reference === undefined)
      return { ok: false, reason: 'InvalidImageName', message: invalidImageNameMessage(name) }
    const image = formatImage(reference)
    const errors = new Set<string>()
    for (const pull of [...credentialsForImage(secrets, image).map(auth => ({ image, auth })), { image }]) {
      const result = yield* this.#pull(pull, watch)
      if (result === undefined) return undefined
      if (typeof result !== 'string') {
        this.#pullRecords.add(result.imageId, 'auth' in pull ? pull.auth : undefined)
        this.ctx.run(this.#readStatus())
        return toPullResult(result)
      }
      errors.add(result)
    }
    const message = [...errors].join(', ')
    return { ok: false, reason: 'ErrImagePull', message: errors.size > 1 ? `[${message}]` : message }
  }

  /** Returns the image's status, an error message if the pull failed, or undefined if it was cancelled. */
  *#pull(pull: ImagePull, watch: PullOptions['watch']): Flow<ImageStatus | string | undefined> {
    const opened = yield* this.askRuntime(() => open(this.#actor, runtimeTimeoutMs, 'pullImage', pull))
    if (!opened.ok) return opened.error.detail
    try {
      for (;;) {
        const batch = yield* opened.value.next(pullPollMs)
        if (batch.kind === 'failed') return batch.error.detail
        if (batch.kind === 'end') return 'the runtime ended the pull without an image'
        const last = batch.kind === 'items' ? batch.items.at(-1) : undefined
        if (last !== undefined && 'imageId' in last) return last
        if (!watch(last)) return undefined
      }
    } finally {
      opened.value.close()
    }
  }

  // Containers -----------------------------------------------------------------------------------------

  override *start(config: ContainerConfig): Flow<Outcome<ContainerReport>> {
    const atMs = this.ctx.nowMs
    const started = yield* super.start(config)
    if (started.ok) this.#cpuSamples.set(config.id, { atMs, cpuSeconds: 0, cpuCores: undefined })
    return started
  }

  override remove(id: string): void {
    this.#cpuSamples.delete(id)
    super.remove(id)
  }

  resize({ id, resources }: ContainerResize): Flow<Outcome<void>> {
    return ask(containerAddress<LimitedContainer>(this.options.machine, id), runtimeTimeoutMs, 'resize', resources)
  }

  /**
   * A container that does not reply is reported with zero usage, because usage is never simulated for real containers.
   */
  override *measureUsage(ids: readonly string[]): Flow<ReadonlyMap<string, ObservedUsage>> {
    const measured = yield* super.measureUsage(ids)
    return new Map(ids.map(id => [id, this.#withCpuRate(id, measured.get(id))]))
  }

  #withCpuRate(id: string, usage: ObservedUsage | undefined): ObservedUsage {
    if (usage?.cpuSeconds === undefined) return usage ?? { cpuCores: 0, memoryBytes: 0, isWhole: true }
    const sample = nextCpuSample(this.#cpuSamples.get(id), usage.cpuSeconds, this.ctx.nowMs)
    this.#cpuSamples.set(id, sample)
    return { ...usage, cpuCores: sample.cpuCores ?? 0 }
  }
}

const toPullResult = (status: ImageStatus): PullResult => ({ ...status, ok: true, simulated: false })
