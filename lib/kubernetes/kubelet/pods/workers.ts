// Holds one worker for each pod of a node, keyed by UID, and schedules their syncs.

import { type Flow, unattributed } from '../../../runtime/actor/index.js'
import { type ClientContext, lastChangeOf, WorkQueue } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { type AdmissionVerdict, PodAdmission } from '../admission/pod-admission.js'
import { preemptionFailure } from '../admission/preemption.js'
import type { ContainerReport, ContainerRuntime } from '../container-runtime-interface.js'
import type { NodePressure } from '../eviction/node-pressure.js'
import type { DevicePlugins } from '../plugins/device-plugins/device-plugins.js'
import type { PodFault } from '../pod-faults.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { ProbeMetrics } from '../probes/probe-metrics.js'
import { isTerminal } from '../status/phase.js'
import { reportUnregisteredSources } from '../volumes/unregistered-sources.js'
import { PodWorker } from './worker.js'

export class PodWorkers {
  readonly probeMetrics = new ProbeMetrics()
  readonly #ctx: ClientContext
  readonly #workers = new Map<string, PodWorker>()
  readonly #queue: WorkQueue
  readonly #host: PodHost
  readonly #admission: PodAdmission
  readonly #setTimer: (delayMs: number) => void
  #armedForMs = Number.POSITIVE_INFINITY

  /** `setTimer` must schedule a call of `wake` after the given delay in cluster time, replacing any earlier timer. */
  constructor(
    ctx: ClientContext,
    host: Omit<PodHost, 'runtime' | 'load' | 'startedMs' | 'probeCounts' | 'resize' | 'wakeAt' | 'released'>,
    pressure: NodePressure,
    setTimer: (delayMs: number) => void
  ) {
    this.#ctx = ctx
    this.#queue = new WorkQueue(ctx)
    this.#setTimer = setTimer
    this.#admission = new PodAdmission(host, pressure)
    this.#host = {
      ...host,
      runtime: host.runtimes.defaultRuntime,
      load: this.#admission.load,
      startedMs: host.ctx.clusterMs,
      probeCounts: this.probeMetrics,
      resize: pod => this.#admission.resize(pod),
      wakeAt: (uid, atMs) => this.#wakeAt(uid, atMs),
      released: uid => {
        this.#workers.delete(uid)
        this.probeMetrics.forget(uid)
      }
    }
  }

  get size(): number {
    return this.#workers.size
  }

  uids(): ReadonlySet<string> {
    return new Set(this.#workers.keys())
  }

  values(): IterableIterator<PodWorker> {
    return this.#workers.values()
  }

  get(uid: string): PodWorker | undefined {
    return this.#workers.get(uid)
  }

  /** Finds a worker by namespace and name. If two match, it returns the newer one, whose pod is still in the API. */
  find(namespace: string, name: string): PodWorker | undefined {
    let found: PodWorker | undefined
    for (const worker of this.#workers.values()) {
      if (worker.pod.metadata.name === name && worker.pod.metadata.namespace === namespace) found = worker
    }
    return found
  }

  /**
   * Adopts the pods that existed before the kubelet started. All of them reclaim their existing resources before any
   * pod is allocated new ones.
   */
  takeOver(pods: readonly Pod[]): void {
    const workers = pods.toSorted(byAge).map(pod => this.#newWorker(pod))
    const adopted = workers.filter(worker => !worker.awaitsAdmission)
    for (const worker of this.#host.inheritsPods ? [] : adopted) {
      const rejection = isTerminal(worker.pod) ? undefined : this.#admission.readmit(worker.pod)
      if (rejection !== undefined) worker.rejectAdopted(rejection)
    }
    for (const worker of workers) this.#start(worker)
    reportUnregisteredSources(this.#host, adopted)
  }

  add(pod: Pod): void {
    const existing = this.#workers.get(pod.metadata.uid ?? '')
    if (existing !== undefined) return existing.update(pod)
    this.#start(this.#newWorker(pod))
  }

  #newWorker(pod: Pod): PodWorker {
    const runtime = this.#host.runtimes.findExisting(pod)
    // With several runtimes, each pod gets its own copy of the `PodHost`, because its sandbox may change
    // `host.runtime`.
    const host = this.#host.runtimes.all.length === 1 ? this.#host : { ...this.#host, runtime }
    const worker = new PodWorker(host, pod, runtime.recoveredContainers(pod))
    this.#workers.set(worker.uid, worker)
    return worker
  }

  #start(worker: PodWorker): void {
    if (!worker.awaitsAdmission) return worker.sync()
    const verdict = this.#admission.decide(worker.pod, () => this.#admittedPods())
    if (verdict === undefined) this.#ctx.run(this.#admitWithFreshNode(worker))
    else this.#applyVerdict(worker, verdict)
  }

  *#admitWithFreshNode(worker: PodWorker): Flow<void> {
    this.#applyVerdict(worker, yield* this.#admission.fetchNodeAndDecide(worker.pod, () => this.#admittedPods()))
  }

  #applyVerdict(worker: PodWorker, { rejection, occupants, preempted = [] }: AdmissionVerdict): void {
    for (const { metadata } of preempted) {
      const why = {
        reason: `the critical pod ${worker.pod.metadata.name} needed its resources`,
        causes: [lastChangeOf(worker.pod, 'node')]
      }
      this.#workers.get(metadata.uid ?? '')?.evict({ ...preemptionFailure, why })
    }
    const { devicePlugins } = this.#host
    if (rejection !== undefined || devicePlugins?.needsDevices(worker.pod) !== true)
      return worker.admit(rejection, occupants)
    this.#ctx.run(this.#allocateDevices(worker, devicePlugins))
  }

  *#allocateDevices(worker: PodWorker, plugins: DevicePlugins): Flow<void> {
    const error = yield* plugins.allocate(worker.pod)
    const message = `Allocate failed due to ${error}, which is unexpected`
    worker.admit(error === undefined ? undefined : { reason: 'UnexpectedAdmissionError', message })
  }

  #admittedPods(): readonly Pod[] {
    return [...this.#workers.values()].filter(({ uid }) => this.#admission.load.has(uid)).map(({ pod }) => pod)
  }

  delete(pod: Pod): void {
    this.#workers.get(pod.metadata.uid ?? '')?.handleDeleted(pod)
  }

  handleExit(report: ContainerReport): void {
    this.#workers.get(report.config.pod.uid)?.containers.handleExit(report)
  }

  deviceHealthChanged(): void {
    for (const worker of this.#host.gates.has('ResourceHealthStatus') ? this.values() : []) {
      worker.markStatusStale()
      worker.sync()
    }
  }

  setFaults(faults: readonly PodFault[] | undefined): void {
    this.#host.faults.set(faults)
    this.syncAll()
  }

  syncAll(): void {
    for (const worker of [...this.#workers.values()]) worker.sync()
  }

  /** Called when the shim of a runtime has died, together with all its containers. */
  handleRuntimeLost(runtime: ContainerRuntime, reason: string): void {
    for (const worker of this.#workersOf(runtime)) worker.handleRuntimeLost(reason)
  }

  reconcile(runtime: ContainerRuntime, asOfMs: number): void {
    for (const worker of this.#workersOf(runtime))
      worker.containers.reconcile(runtime.recoveredContainers(worker.pod), asOfMs)
  }

  #workersOf(runtime: ContainerRuntime): readonly PodWorker[] {
    return [...this.#workers.values()].filter(worker => worker.runtime === runtime)
  }

  wake(): void {
    this.#armedForMs = Number.POSITIVE_INFINITY
    for (let uid = this.#queue.take(); uid !== undefined; uid = this.#queue.take()) {
      this.#queue.done(uid)
      // Probes repeat forever, so whatever first queued the pod is not their cause.
      this.#ctx.attribution = unattributed
      this.#workers.get(uid)?.sync()
    }
    this.#rearm()
  }

  #wakeAt(uid: string, atMs: number): void {
    // The delay is at least 1 ms, so that a pod that always has work due cannot starve the rest of the thread.
    this.#queue.addAfter(uid, Math.max(1, atMs - this.#ctx.clusterMs), 'cluster')
    this.#rearm()
  }

  #rearm(): void {
    const dueMs = this.#queue.dueMs('cluster')
    if (dueMs >= this.#armedForMs) return
    this.#armedForMs = dueMs
    this.#setTimer(Math.max(0, dueMs - this.#ctx.clusterMs))
  }
}

const byAge = (a: Pod, b: Pod): number =>
  (a.metadata.creationTimestamp ?? '') < (b.metadata.creationTimestamp ?? '') ? -1 : 1
