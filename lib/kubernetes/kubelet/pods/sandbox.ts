// PodSandbox: what one pod has before any of its containers starts, and until all have ended: its runtime, its volumes,
// its address, and the runtime's own sandbox.
//
// Guarantee: its address is given to no other pod until the runtime has stopped its sandbox.

import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { podClaimsOf } from '../../devices/index.js'
import type { Pod } from '../../kinds/index.js'
import type { Rejection } from '../admission/predicates.js'
import { sandboxConfig, unenforced } from '../containers/sandbox-config.js'
import { findHandler } from '../node/runtime-handlers.js'
import { type PodHost, subjectOf } from '../pod-host.js'
import type { ContainerReport, SandboxReport, VolumeFiles } from '../runtime.js'
import { hasCertificates, withOnlyCertificates } from '../volumes/certificate-sources.js'
import { PodVolumes } from '../volumes/pod-volumes.js'
import { showsItself } from '../volumes/volumes.js'

const addressRetryMs = 2_000
export const attachLookMs = 250
const assignMs = 30_000
const deviceRetryMs = 5_000
const runtimeRetryMs = 12_000 // As upstream's workers look again.
const stopRetryMs = 2_000
const driverLookMs = 1_000
const mountRetryMs = { least: 500, most: 122_000 } // As upstream backs off; what a volume waits for is watched as well.

export interface PodSandboxOwner {
  readonly uid: string
  readonly pod: Pod
  readonly containers: { readonly hasRuns: boolean }
  /** What failed can be tried again at once. */
  retry(): void
  admit(rejection: Rejection): void
}

export class PodSandbox {
  readonly #host: PodHost
  readonly #owner: PodSandboxOwner
  readonly #volumes: PodVolumes | undefined // Simulated containers see no files.
  #ip: string | undefined
  #handler: string | undefined // From the RuntimeClass, once that is known.
  #report: SandboxReport | undefined
  #isMade = false // The runtime may have a sandbox that is not stopped.
  #assignedLabels: string | undefined // The labels that the network knows for its address, as JSON.
  #mountTries = 0
  #holdsDevices = false

  constructor(host: PodHost, owner: PodSandboxOwner) {
    this.#host = host
    this.#owner = owner
    if (host.runtime.capabilities.volumes) this.#volumes = new PodVolumes(host, this)
    else if (hasCertificates(owner.pod)) {
      // A signer can be tested with simulated pods: they ask for their certificates, and wait for them.
      this.#volumes = new PodVolumes(host, { pod: withOnlyCertificates(owner.pod), podIp: '', mountable: () => this.mountable() })
    }
    this.#report = host.runtime.sandboxes().find(({ pod }) => pod.uid === owner.uid)
    this.#isMade = this.#report !== undefined
  }

  get pod(): Pod {
    return this.#owner.pod
  }

  get podIp(): string {
    return this.#ip ?? ''
  }

  /** Undefined: it has none of its own. */
  get networkNamespace(): string | undefined {
    return this.#report?.networkNamespace
  }

  get files(): readonly VolumeFiles[] {
    return this.#volumes?.files ?? []
  }

  get isAttaching(): boolean {
    return this.#volumes?.isWaiting === true
  }

  /** Answers after which time to try again; undefined: all is there. */
  *prepare(): Flow<number | undefined> {
    const { facts, addresses } = this.#host
    if (!this.#owner.containers.hasRuns && !(yield* this.#chooseRuntime())) return runtimeRetryMs
    // As upstream, volumes come first: a pod that waits for them has no sandbox and no address yet.
    if (this.#volumes !== undefined && !(yield* this.#volumes.mount())) {
      const { rejection } = this.#volumes
      if (rejection !== undefined) this.#owner.admit(rejection)
      if (this.#volumes.isWaiting) return attachLookMs
      return Math.min(mountRetryMs.least * 2 ** this.#mountTries++, mountRetryMs.most)
    }
    if (!(yield* this.#prepareDevices())) return deviceRetryMs
    if (this.pod.spec.hostNetwork === true) this.#ip = facts.hostIp
    this.#ip ??= addresses.allocate(this.#owner.uid)
    if (this.#ip === undefined) return this.#failed(`no address is left in ${facts.podCidrs[0]}`, addressRetryMs)
    return this.#host.runtime.capabilities.programs ? yield* this.#run(this.#ip) : undefined
  }

  /** It chooses again at each try: the user may have added the image that the pod waits for. */
  *#chooseRuntime(): Flow<boolean> {
    const handler = this.#handler ?? (yield* findHandler(this.#host, this.pod.spec.runtimeClassName))
    if (typeof handler !== 'string') {
      this.#failed(handler.fault, runtimeRetryMs)
      return false
    }
    this.#handler = handler
    const runtime = this.#host.runtimes.choose(this.pod, handler)
    if (runtime === this.#host.runtime) return true
    if (this.#isMade) {
      yield* this.#stop()
      this.remove()
    }
    this.lost()
    this.#host.runtime = runtime
    return true
  }

  *#run(ip: string): Flow<number | undefined> {
    const { runtime, facts, recorder } = this.#host
    yield* this.#assignAddress()
    this.#isMade = runtime.capabilities.namespaces
    const made = yield* runtime.runSandbox(sandboxConfig(this.pod, ip, facts))
    if (!made.ok) return this.#failed(made.error.detail, runtimeRetryMs)
    const events = [...(made.value.events ?? []), ...(runtime.capabilities.namespaces ? unenforced(this.pod) : [])]
    if (this.#report === undefined)
      for (const one of events) recorder.event(subjectOf({ pod: this.pod }), one.type, one.reason, one.message)
    this.#report = made.value
    return undefined
  }

  /** Tells the network whose address this is, so that a link fault on the pod's name or labels hits its very first packet. */
  *#assignAddress(): Flow<void> {
    const { namespace = '', name = '', labels = {} } = this.pod.metadata
    const text = JSON.stringify(labels)
    if (this.#ip === undefined || this.pod.spec.hostNetwork === true || text === this.#assignedLabels) return
    this.#assignedLabels = text
    yield* ask(this.#host.sockets, assignMs, 'assign', { address: this.#ip, pod: { namespace, name, labels } })
  }

  *#stop(): Flow<void> {
    const { runtime, recorder } = this.#host
    for (;;) {
      const stopped = yield* runtime.stopSandbox(this.#owner.uid)
      if (stopped.ok) break
      recorder.event(subjectOf({ pod: this.pod }), 'Warning', 'FailedKillPod', `error killing pod: ${stopped.error.detail}`)
      yield* sleep('real', stopRetryMs)
    }
    this.#isMade = false
    this.#report = undefined
  }

  /** The runtime no longer has anything of the pod. */
  lost(): void {
    this.#report = undefined
    this.#volumes?.unmount()
  }

  remove(): void {
    this.#host.runtime.removeSandbox(this.#owner.uid)
  }

  #failed(why: string, retryMs: number): number {
    const message = `Failed to create pod sandbox: ${why}`
    this.#host.recorder.event(subjectOf({ pod: this.pod }), 'Warning', 'FailedCreatePodSandBox', message)
    return retryMs
  }

  *#prepareDevices(): Flow<boolean> {
    const { draDrivers, recorder } = this.#host
    if (draDrivers === undefined || podClaimsOf(this.pod).length === 0) return true
    this.#holdsDevices = true
    const fault = yield* draDrivers.prepare(this.pod)
    const message = `Failed to prepare dynamic resources: prepare dynamic resources: ${fault}`
    if (fault !== undefined) recorder.event(subjectOf({ pod: this.pod }), 'Warning', 'FailedPrepareDynamicResources', message)
    return fault === undefined
  }

  /** Its devices and volumes may be given to others: until then its object stays. */
  get isFree(): boolean {
    return !this.#isMade && !this.#holdsDevices && this.#host.csiDrivers?.holds(this.#owner.uid) !== true
  }

  *#giveDevicesBack(): Flow<void> {
    const { draDrivers } = this.#host
    while (draDrivers !== undefined && !(yield* draDrivers.unprepare(this.#owner.uid))) yield* sleep('real', deviceRetryMs)
    this.#holdsDevices = false
  }

  mountable(): void {
    if (this.#mountTries === 0) return
    this.#mountTries = 0
    this.#owner.retry()
  }

  /** The pod's object has changed. */
  changed(): void {
    const isRelabelled = this.#assignedLabels !== undefined && this.#assignedLabels !== JSON.stringify(this.pod.metadata.labels ?? {})
    if (isRelabelled) this.#host.ctx.run(this.#assignAddress())
    if (this.#volumes !== undefined && showsItself(this.pod)) this.#volumes.changed()
  }

  /** Takes the address that its sandbox or these containers got in an earlier life of the kubelet. */
  adopt(reports: readonly ContainerReport[]): void {
    for (const ip of [this.#report?.pod.ip ?? '', ...reports.map(({ config }) => config.pod.ip)])
      if (ip !== '' && this.#host.addresses.adopt(ip, this.#owner.uid)) this.#ip = ip
  }

  /** Containers of an earlier life of the kubelet have its volumes. */
  *resume(): Flow<void> {
    if (this.#host.runtime.capabilities.programs) this.#host.ctx.run(this.#assignAddress())
    if (this.#volumes !== undefined) yield* this.#volumes.resume()
    // A driver that has done it knows it; it may have to find the kubelet first.
    const { draDrivers } = this.#host
    if (draDrivers === undefined || podClaimsOf(this.pod).length === 0) return
    this.#holdsDevices = true
    while ((yield* draDrivers.prepare(this.pod, true)) !== undefined) yield* sleep('real', driverLookMs)
  }

  /** What is over does not need its address; the status keeps showing it. */
  release(): void {
    this.#volumes?.release()
    this.#host.devicePlugins?.release(this.#owner.uid)
    if (this.#volumes !== undefined && this.#host.csiDrivers?.holds(this.#owner.uid) === true) this.#host.ctx.run(this.#volumes.giveBack())
    if (this.#holdsDevices) this.#host.ctx.run(this.#giveDevicesBack())
    if (this.#isMade) this.#host.ctx.run(this.#stopAndReleaseAddress())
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
