// A container runtime whose containers consist only of their status, for clusters with thousands of nodes.
//
// A container starts after a delay and stops on request. It exits by itself only if it has an exit script. It has no
// log, ports or shell, and its probes always succeed. A restarted kubelet recovers the containers from their pods'
// status.

import type { ClientContext } from '../../kubernetes/client/index.js'
import type { Pod } from '../../kubernetes/kinds/index.js'
import {
  type BareConfig,
  type ContainerExit,
  type ContainerReport,
  type ContainerRuntime,
  containersOf,
  done,
  type ExecResult,
  type ExitScript,
  isSidecar,
  type OpenedVolume,
  type Pull,
  type PulledImage,
  type RuntimeCapabilities,
  type SandboxConfig,
  type SandboxReport,
  type SignalName,
  scriptOf,
  type TalkEnd,
  type Work
} from '../../kubernetes/kubelet/index.js'
import { parseTime } from '../../kubernetes/object/index.js'
import { delay, type Flow, type Outcome } from '../../runtime/actor/index.js'

export interface SimulatedRuntimeOptions {
  readonly startDelayMs: number // Measured on the cluster's clock.
  /** Set if the whole machine was down, in which case no containers have survived. */
  readonly boot?: 'restarted' | 'replaced' | undefined
  readonly exited: (report: ContainerReport) => void
  readonly pull: (image: string) => Pull
  /** Returns true for images that must fail to pull. Any other image with a valid name can be pulled. */
  readonly isMissing: (image: string) => boolean
}

const signalNumbers: Partial<Record<SignalName, number>> = { SIGKILL: 9 }

export const simulatedCapabilities: RuntimeCapabilities = { programs: false, volumes: false, registries: false, namespaces: false }

export class SimulatedRuntime implements ContainerRuntime {
  readonly name = 'simulated'
  readonly capabilities = simulatedCapabilities
  readonly #ctx: ClientContext
  readonly #options: SimulatedRuntimeOptions
  readonly #containers = new Map<string, ContainerReport>()
  /** The paused containers, each with the code that it exits with once it is resumed, if any. */
  readonly #paused = new Map<string, number | undefined>()

  constructor(ctx: ClientContext, options: SimulatedRuntimeOptions) {
    this.#ctx = ctx
    this.#options = options
  }

  recover(): Flow<boolean> {
    return done(true)
  }

  reports(pod: Pod): readonly ContainerReport[] {
    const reports: ContainerReport[] = []
    const statuses = [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])]
    for (const container of containersOf(pod)) {
      const { name } = container
      const status = statuses.find(one => one.name === name)
      const running = status?.state?.running
      if (status === undefined || running === undefined) continue
      const known = this.#containers.get(status.containerID ?? '')
      if (known !== undefined) {
        reports.push(known)
        continue
      }
      if (this.#options.boot !== undefined) continue
      const init = pod.spec.containers.every(one => one.name !== name)
      const report: ContainerReport = {
        config: {
          id: status.containerID ?? '',
          pod: identity(pod),
          name,
          attempt: status.restartCount,
          init,
          image: status.image,
          imageId: status.imageID
        },
        phase: 'running',
        startedAtMs: parseTime(running.startedAt ?? '') ?? this.#ctx.clusterMs,
        notes: []
      }
      this.#containers.set(report.config.id, report)
      reports.push(report)
      const script = isSidecar(container) ? undefined : scriptOf(pod, init)
      const passedMs = this.#ctx.clusterMs - report.startedAtMs
      if (script !== undefined) this.#ctx.run(this.#play(report.config.id, { ...script, afterMs: Math.max(0, script.afterMs - passedMs) }))
    }
    return reports
  }

  isOnDisk(): boolean {
    return this.#options.boot === 'restarted'
  }

  orphans(): readonly string[] {
    return []
  }

  sandboxes(): readonly SandboxReport[] {
    return []
  }

  runSandbox({ pod }: SandboxConfig): Flow<Outcome<SandboxReport>> {
    return done({ ok: true, value: { pod } })
  }

  stopSandbox(): Flow<Outcome<void>> {
    return done({ ok: true, value: undefined })
  }

  removeSandbox(): void {}

  standInFor(image: string): PulledImage {
    return { ok: true, image, imageId: image, simulated: true }
  }

  imageStatus(image: string): Flow<Pull> {
    const pulled = this.#options.pull(image)
    return done(pulled.ok || pulled.reason === 'InvalidImageName' || this.#options.isMissing(image) ? pulled : this.standInFor(image))
  }

  pullImage(image: string): Flow<Pull> {
    return this.imageStatus(image)
  }

  resize(): Flow<Outcome<void>> {
    return done({ ok: true, value: undefined })
  }

  start(config: BareConfig): Flow<Outcome<ContainerReport>> {
    return this.startBare(config)
  }

  *startBare(config: BareConfig): Flow<Outcome<ContainerReport>> {
    if (this.#options.startDelayMs > 0) yield* delay(this.#options.startDelayMs)
    const report: ContainerReport = { config, phase: 'running', startedAtMs: this.#ctx.clusterMs, notes: [] }
    if (config.crashCode !== undefined)
      return { ok: true, value: { ...report, phase: 'exited', exit: { atMs: report.startedAtMs, exitCode: config.crashCode } } }
    this.#containers.set(config.id, report)
    if (config.script !== undefined) this.#ctx.run(this.#play(config.id, config.script))
    return { ok: true, value: report }
  }

  stop(id: string, signal: SignalName | undefined): void {
    const number = signal === undefined ? undefined : signalNumbers[signal]
    if (number === undefined) this.#exitUnlessPaused(id, 0)
    else this.crash(id, 128 + number)
  }

  setPaused(id: string, isPaused: boolean): Flow<Outcome<void>> {
    const exitCode = this.#paused.get(id)
    if (isPaused) this.#paused.set(id, exitCode)
    else this.#paused.delete(id)
    if (exitCode !== undefined) this.#exitUnlessPaused(id, exitCode)
    return done({ ok: true, value: undefined })
  }

  crash(id: string, exitCode: number): void {
    this.#exit(id, { atMs: this.#ctx.clusterMs, exitCode })
  }

  remove(id: string): void {
    this.#containers.delete(id)
    this.#paused.delete(id)
  }

  refresh(): void {} // Simulated containers have no files.
  forget(): void {}

  openVolume(): Flow<Outcome<OpenedVolume>> {
    return done({ ok: true, value: { was: 'there', missingCount: 0, missing: [] } })
  }

  provide(): Flow<undefined> {
    return done(undefined)
  }

  readVolumeFile(): Flow<null> {
    return done(null)
  }

  measure(): Flow<Readonly<Record<string, number>>> {
    return done({})
  }

  exec(): Flow<Outcome<ExecResult>> {
    const nothing = new Uint8Array(0)
    return done({ ok: true, value: { code: 0, stdout: nothing, stderr: nothing, timedOut: false } })
  }

  works(): Flow<ReadonlyMap<string, Work>> {
    return done(new Map())
  }

  converse(): Flow<Outcome<TalkEnd>> {
    return done({ ok: false, error: { code: 'not supported', definite: true, detail: 'simulated containers run no command' } })
  }

  *#play(id: string, { afterMs, exitCode }: ExitScript): Flow<void> {
    yield* delay(afterMs)
    this.#exitUnlessPaused(id, exitCode)
  }

  #exitUnlessPaused(id: string, exitCode: number): void {
    if (this.#paused.has(id)) this.#paused.set(id, this.#paused.get(id) ?? exitCode)
    else this.#exit(id, { atMs: this.#ctx.clusterMs, exitCode })
  }

  #exit(id: string, exit: ContainerExit): void {
    const report = this.#containers.get(id)
    if (report === undefined || report.phase === 'exited') return
    const over: ContainerReport = { ...report, phase: 'exited', exit }
    this.#containers.set(id, over)
    this.#options.exited(over)
  }
}

const identity = (pod: Pod): ContainerReport['config']['pod'] => ({
  namespace: pod.metadata.namespace ?? '',
  name: pod.metadata.name ?? '',
  uid: pod.metadata.uid ?? '',
  node: pod.spec.nodeName ?? '',
  ip: pod.status?.podIP ?? '',
  hostname: pod.spec.hostname ?? pod.metadata.name ?? ''
})
