// Manages what a pod needs from before its first container starts until its last one exits: its runtime, its volumes,
// its address and the runtime's sandbox.
//
// The pod's address is not reused for another pod until the runtime has stopped the sandbox.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { podClaimsOf, resolvePodClaim } from '../../devices/index.js'
import type { Pod } from '../../kinds/index.js'
import { findCondition } from '../../object/index.js'
import type { PodRejection } from '../admission/predicates.js'
import type { ContainerReport, SandboxReport, VolumeFiles } from '../container-runtime-interface.js'
import { withMockVolumes } from '../containers/mocked-pod.js'
import { sandboxConfig, unenforcedSecurityWarnings } from '../containers/sandbox-config.js'
import { findHandler } from '../node/runtime-handlers.js'
import { refusal } from '../node/runtime-health.js'
import type { PodHistory } from '../pod-history.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { syncRetryMs } from '../sync-retries.js'
import { hasCertificates, withOnlyCertificates } from '../volumes/certificate-sources.js'
import { awaitAttachments, withOnlyObjectVolumes } from '../volumes/modelled-volumes.js'
import { mountRetryMs, PodVolumes, type PodVolumesOwner } from '../volumes/pod-volumes.js'
import { hasDownwardApiVolume } from '../volumes/volume-files.js'

export const attachPollMs = 250
const assignTimeoutMs = 30_000
const deviceRetryMs = 5_000
const stopRetryMs = 2_000
const driverPollMs = 1_000

export interface PodSandboxOwner {
  readonly uid: string
  readonly pod: Pod
  readonly history: PodHistory
  readonly containers: { readonly hasRuns: boolean }
  /** Called when a failed step may now succeed. */
  retry(withinMs: number): void
  awaitPeriodicSync(): void
  admit(rejection: PodRejection): void
}

export class PodSandbox {
  readonly #host: PodHost
  readonly #owner: PodSandboxOwner
  readonly #volumes: PodVolumes | undefined // This is usually undefined for simulated containers, which have no files.
  #ip: string | undefined
  #handler: string | undefined // The handler of the pod's RuntimeClass, once it has been resolved.
  #report: SandboxReport | undefined
  #exists = false // True while the pod has a sandbox, even if its runtime only pretends to create one.
  #isCreated = false // True while the runtime may have a sandbox that has not been stopped.
  /** The pod labels that were last registered with the network for this address, as JSON. */
  #assignedLabels: string | undefined
  #isLost = false // True if the pod had a sandbox that ended with its runtime or its machine.
  #mountTries = 0
  #areVolumesOutdated = false
  #holdsDevices = false
  // These steps need the API, so they are not repeated when a container restarts.
  #areVolumesAttached = false
  #areDevicesPrepared = false
  #watchesInputs = false

  constructor(host: PodHost, owner: PodSandboxOwner) {
    this.#host = host
    this.#owner = owner
    if (host.runtime.runsMocks) this.#volumes = new PodVolumes(host, mockVolumesOwner(host, this))
    else if (host.runtime.capabilities.volumes) this.#volumes = new PodVolumes(host, this)
    else if (host.runtime.model !== undefined)
      this.#volumes = new PodVolumes(host, {
        pod: withOnlyObjectVolumes(owner.pod),
        podIp: '',
        handleSourceChange: () => this.handleSourceChange()
      })
    else if (hasCertificates(owner.pod)) {
      // Simulated pods still request their certificates and wait for them, so that they can be used to test a signer.
      this.#volumes = new PodVolumes(host, {
        pod: withOnlyCertificates(owner.pod),
        podIp: '',
        handleSourceChange: () => this.handleSourceChange()
      })
    }
    this.#report = host.runtime.sandboxes().find(({ pod }) => pod.uid === owner.uid)
    this.#isCreated = this.#report !== undefined
    this.#exists = this.#isCreated
  }

  get pod(): Pod {
    return this.#owner.pod
  }

  get podIp(): string {
    return this.#ip ?? ''
  }

  /** This is undefined if the pod has no network namespace of its own. */
  get networkNamespace(): string | undefined {
    return this.#report?.networkNamespace
  }

  get files(): readonly VolumeFiles[] {
    return this.#volumes?.files ?? []
  }

  get exists(): boolean {
    return this.#exists
  }

  /** Whether the last attempt to mount the volumes has failed. */
  get isMounting(): boolean {
    return this.#mountTries > 0
  }

  get isAttaching(): boolean {
    return this.#volumes?.isWaiting === true
  }

  /** Sets up the sandbox. Returns the delay before the next attempt, or undefined if the sandbox is ready. */
  *prepare(): Flow<number | undefined> {
    const retryMs = yield* this.#prepare()
    if (retryMs !== undefined) return retryMs
    this.#exists = true
    this.#owner.history.setSandboxProblem(undefined)
    return undefined
  }

  *#prepare(): Flow<number | undefined> {
    const { facts, addresses } = this.#host
    if (!this.#owner.containers.hasRuns && !(yield* this.#chooseRuntime())) return syncRetryMs(this.#host)
    if (!this.#watchesInputs) this.#watchInputs()
    // As in upstream, volumes are mounted first, so a pod that waits for them has no sandbox or address yet.
    if (this.#volumes !== undefined && !(yield* this.#volumes.mount())) {
      const { rejection } = this.#volumes
      if (rejection !== undefined) this.#owner.admit(rejection)
      else this.#owner.history.setSandboxProblem(this.#volumes.problem)
      if (this.#volumes.isWaiting) return attachPollMs
      return Math.min(mountRetryMs.min * 2 ** this.#mountTries++, mountRetryMs.max)
    }
    this.#mountTries = 0
    const outage = this.#host.runtimeHealth.outageOf(this.#host.runtime)
    if (outage !== undefined && outage !== 'blocked') this.reportRefusal()
    if (outage !== undefined) return 0
    if (this.#host.runtime.model !== undefined) {
      this.#areVolumesAttached ||= yield* awaitAttachments(this.#host, this)
      if (!this.#areVolumesAttached) return driverPollMs
    }
    this.#areDevicesPrepared ||= yield* this.#prepareDevices()
    if (!this.#areDevicesPrepared) return syncRetryMs(this.#host)
    if (this.#isLost) this.#reportLoss()
    if (this.pod.spec.hostNetwork === true) this.#ip = facts.hostIp
    this.#ip ??= addresses.allocate(this.#owner.uid)
    if (this.#ip === undefined) return this.#reportFailure(`no address is left in ${facts.podCidrs[0]}`)
    return this.#host.runtime.capabilities.programs ? yield* this.#run(this.#ip) : undefined
  }

  /** Starts to cache what the containers need from the API, which may be unavailable by the time that they start. */
  #watchInputs(): void {
    const { runtime, podObjects, services } = this.#host
    this.#watchesInputs = true
    if (!this.#readsEnvironments) return
    podObjects.watchEnvironment(this.pod)
    if (!runtime.capabilities.registries) return
    podObjects.watchPullSecrets(this.pod)
    // A pull can take minutes, and the Services are read only after it.
    services.start()
  }

  /** Whether every container gets its variables. Beside mocks, most containers do not. */
  get #readsEnvironments(): boolean {
    const { capabilities, runsMocks, model } = this.#host.runtime
    return (capabilities.programs && runsMocks !== true) || model !== undefined
  }

  /**
   * The runtime is chosen again on each attempt, because the user may have added the image that the pod is waiting for.
   */
  *#chooseRuntime(): Flow<boolean> {
    const handler = this.#handler ?? (yield* findHandler(this.#host, this.pod.spec.runtimeClassName))
    if (typeof handler !== 'string') {
      this.#reportFailure(handler.error)
      return false
    }
    this.#handler = handler
    const runtime = this.#host.runtimes.choose(this.pod, handler)
    if (runtime === this.#host.runtime) return true
    if (this.#isCreated) {
      yield* this.#stop()
      this.remove()
    }
    this.#forget()
    this.#host.runtime = runtime
    return true
  }

  *#run(ip: string): Flow<number | undefined> {
    const { runtime, facts, recorder } = this.#host
    yield* this.#assignAddress()
    this.#isCreated = runtime.capabilities.namespaces
    const created = yield* runtime.runSandbox(sandboxConfig(this.pod, ip, facts))
    if (!created.ok) return this.#reportFailure(created.error.detail)
    const events = [
      ...(created.value.events ?? []),
      ...(runtime.capabilities.namespaces ? unenforcedSecurityWarnings(this.pod) : [])
    ]
    if (this.#report === undefined)
      for (const event of events)
        recorder.event(eventReferenceOf({ pod: this.pod }), event.type, event.reason, event.message)
    this.#report = created.value
    return undefined
  }

  /**
   * Registers the pod as the owner of its address, so that a link fault that selects the pod by name or label affects
   * its very first packet.
   */
  *#assignAddress(): Flow<void> {
    const { namespace = '', name = '', labels = {} } = this.pod.metadata
    const text = JSON.stringify(labels)
    if (this.#ip === undefined || this.pod.spec.hostNetwork === true || text === this.#assignedLabels) return
    this.#assignedLabels = text
    yield* ask(this.#host.sockets, assignTimeoutMs, 'assign', { address: this.#ip, pod: { namespace, name, labels } })
  }

  *#stop(): Flow<void> {
    const { runtime, recorder } = this.#host
    for (;;) {
      const stopped = yield* runtime.stopSandbox(this.#owner.uid)
      if (stopped.ok) break
      recorder.event(
        eventReferenceOf({ pod: this.pod }),
        'Warning',
        'FailedKillPod',
        `error killing pod: ${stopped.error.detail}`
      )
      yield* sleep('monotonic', stopRetryMs)
    }
    this.#isCreated = false
    this.#exists = false
    this.#report = undefined
  }

  /** Called when the runtime has lost all state of the pod. */
  handleRuntimeLost(): void {
    this.#isLost ||= this.exists
    this.#forget()
  }

  #forget(): void {
    this.#exists = false
    this.#report = undefined
    this.#areDevicesPrepared = false
    this.#volumes?.unmount()
  }

  remove(): void {
    this.#host.runtime.removeSandbox(this.#owner.uid)
  }

  #reportLoss(): void {
    this.#isLost = false
    const message = 'Pod sandbox changed, it will be killed and re-created.'
    this.#host.recorder.event(eventReferenceOf({ pod: this.pod }), 'Normal', 'SandboxChanged', message)
  }

  reportRefusal(): void {
    this.#reportFailure(refusal)
  }

  /** Returns the delay before the next attempt. */
  #reportFailure(cause: string): number {
    const message = `Failed to create pod sandbox: ${cause}`
    this.#owner.history.setSandboxProblem(`it has no sandbox: ${cause}`)
    this.#host.recorder.event(eventReferenceOf({ pod: this.pod }), 'Warning', 'FailedCreatePodSandBox', message)
    return syncRetryMs(this.#host)
  }

  *#prepareDevices(): Flow<boolean> {
    const { draDrivers, recorder } = this.#host
    if (draDrivers === undefined || podClaimsOf(this.pod).length === 0) return true
    this.#holdsDevices = true
    const error = yield* draDrivers.prepare(this.pod)
    const message = `Failed to prepare dynamic resources: prepare dynamic resources: ${error}`
    if (error !== undefined)
      recorder.event(eventReferenceOf({ pod: this.pod }), 'Warning', 'FailedPrepareDynamicResources', message)
    if (error !== undefined) this.#owner.history.setSandboxProblem(`its devices are not prepared: ${error}`)
    return error === undefined
  }

  /**
   * Whether the sandbox is stopped and its devices and volumes are released. The Pod object is not deleted before then.
   */
  get isReleased(): boolean {
    return !this.#isCreated && !this.#holdsDevices && this.#host.csiDrivers?.hasVolumesOf(this.#owner.uid) !== true
  }

  *#unprepareDevices(): Flow<void> {
    const { draDrivers } = this.#host
    while (draDrivers !== undefined && !(yield* draDrivers.unprepare(this.#owner.uid)))
      yield* sleep('monotonic', deviceRetryMs)
    this.#holdsDevices = false
  }

  handleSourceChange(): void {
    if (this.#volumes?.files !== undefined) {
      this.#areVolumesOutdated = true
      this.#owner.awaitPeriodicSync()
    } else if (this.#mountTries > 0) this.#owner.retry(this.#host.timing.mountRetryWaitMsMax)
  }

  refreshVolumes(): void {
    if (!this.#areVolumesOutdated) return
    this.#areVolumesOutdated = false
    this.#volumes?.refresh()
  }

  /** Called when the Pod object has changed. */
  handlePodUpdate(): void {
    const isRelabelled =
      this.#assignedLabels !== undefined && this.#assignedLabels !== JSON.stringify(this.pod.metadata.labels ?? {})
    if (isRelabelled) this.#host.ctx.run(this.#assignAddress())
    if (this.#volumes !== undefined && hasDownwardApiVolume(this.pod)) this.#volumes.refresh()
  }

  /** Reserves the address that the sandbox or the containers had before a kubelet restart. */
  adopt(reports: readonly ContainerReport[]): void {
    for (const ip of [this.#report?.pod.ip ?? '', ...reports.map(({ config }) => config.pod.ip)])
      if (ip !== '' && this.#host.addresses.adopt(ip, this.#owner.uid)) this.#ip = ip
    const hadSandbox = findCondition(this.pod.status?.conditions, 'PodReadyToStartContainers')?.status === 'True'
    const hasRun = this.#host.runtime.runsOnDisk(this.#owner.uid).length > 0
    this.#exists ||= reports.length > 0
    this.#isLost = (hadSandbox || hasRun) && this.#host.isRebooted && !this.#exists
  }

  /** Resumes managing the address, volumes and devices of containers that were started before a kubelet restart. */
  *resume(): Flow<void> {
    if (this.#host.runtime.capabilities.programs) this.#host.ctx.run(this.#assignAddress())
    this.#areVolumesAttached = true
    this.#watchInputs()
    if (this.#readsEnvironments) this.#host.services.start()
    if (this.#readsEnvironments) this.#host.ctx.run(this.#cacheClaims())
    if (this.#volumes !== undefined) yield* this.#volumes.resume()
    // Preparing a claim again is harmless. The call is retried, because the driver may not have registered with the new
    // kubelet yet.
    const { draDrivers } = this.#host
    if (draDrivers === undefined || podClaimsOf(this.pod).length === 0) return
    this.#holdsDevices = true
    while ((yield* draDrivers.prepare(this.pod, true)) !== undefined) yield* sleep('monotonic', driverPollMs)
    this.#areDevicesPrepared = true
  }

  /** Upstream's kubelet has the devices of running pods in a checkpoint. */
  *#cacheClaims(): Flow<void> {
    for (const podClaim of podClaimsOf(this.pod)) {
      const claim = resolvePodClaim(this.pod, podClaim)
      if ('error' in claim || claim.name === undefined || !this.#watchesInputs) continue
      yield* this.#host.podObjects.readClaim(this.pod, claim.name)
    }
  }

  /** Releases the volumes, devices and address of a terminated pod. The status continues to show the address. */
  release(): void {
    this.#volumes?.release()
    this.#host.podObjects.release(this.#owner.uid)
    this.#watchesInputs = false
    this.#areDevicesPrepared = false
    this.#host.devicePlugins?.release(this.#owner.uid)
    if (this.#volumes !== undefined && this.#host.csiDrivers?.hasVolumesOf(this.#owner.uid) === true)
      this.#host.ctx.run(this.#volumes.unpublish())
    if (this.#holdsDevices) this.#host.ctx.run(this.#unprepareDevices())
    if (this.#isCreated) this.#host.ctx.run(this.#stopAndReleaseAddress())
    else this.#releaseAddress()
  }

  *#stopAndReleaseAddress(): Flow<void> {
    yield* this.#stop()
    this.#releaseAddress()
  }

  #releaseAddress(): void {
    if (this.#assignedLabels !== undefined) this.#host.ctx.tell(this.#host.sockets, 'assign', { address: this.podIp })
    this.#assignedLabels = undefined
    if (this.#ip !== undefined) this.#host.addresses.release(this.#ip, this.#owner.uid)
  }
}

const mockVolumesOwner = ({ runtime }: PodHost, owner: PodVolumesOwner): PodVolumesOwner => ({
  get pod() {
    return withMockVolumes(runtime, owner.pod)
  },
  get podIp() {
    return owner.podIp
  },
  handleSourceChange: () => owner.handleSourceChange()
})
