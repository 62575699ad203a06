// A pod worker manages one pod on its node, from the moment the pod is bound until it has been fully cleaned up.
//
// The worker is level-triggered. Every event (a pod update, a container exit, a probe result or a timer) leads to
// `sync`, which examines the whole pod, carries out the result of `planPod`, and writes the status if it changed. A
// deleted pod's object is removed only when none of its containers is running.

import { type Delay, delay, type Flow, type Running } from '../../../runtime/actor/index.js'
import type { Container, Pod, PodStatus } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { Rejection } from '../admission/predicates.js'
import type { ContainerView, Eviction, PodEnding, PodView } from '../container-view.js'
import { overdue, removePod } from '../containers/termination.js'
import { planPod } from '../plan.js'
import { type PodHost, subjectOf } from '../pod-host.js'
import type { Health } from '../probes/probe.js'
import type { ContainerReport, ContainerRuntime } from '../runtime.js'
import { withDeviceHealth } from '../status/device-health.js'
import { isTerminal, podStatus } from '../status/pod-status.js'
import { StatusWriter } from '../status/writer.js'
import { PodContainers } from './containers.js'
import { PodAllocation } from './resize.js'
import { attachLookMs, PodSandbox } from './sandbox.js'

const passesMax = 16

export class PodWorker {
  readonly uid: string
  readonly containers: PodContainers
  readonly #host: PodHost
  readonly #writer: StatusWriter
  readonly #sandbox: PodSandbox
  readonly #allocation: PodAllocation
  #runs: Set<Running> | undefined
  #pod: Pod
  #startedAtMs: number
  #startDelayMs: number // This delay applies only before the pod's first container.
  #ending: PodEnding | undefined
  #starting: Running | undefined
  #finishing: Running | undefined
  #over = false
  #terminal: boolean // True once the API has the pod's final phase. The status is not written after that.
  #gone = false // True once the Pod object has been removed from the API.
  #admitted: boolean
  #stale = true // True if the status must be recomputed.
  #syncing = false
  #again = false

  constructor(host: PodHost, pod: Pod, reports: readonly ContainerReport[]) {
    this.#host = host
    this.#pod = pod
    this.uid = pod.metadata.uid ?? ''
    this.#startedAtMs = host.ctx.clusterMs
    this.#startDelayMs = reports.length === 0 ? host.podDelayMs : 0
    this.#terminal = isTerminal(pod)
    this.containers = new PodContainers(host, this, reports)
    this.#writer = new StatusWriter(host, pod, () => this.#status())
    this.#sandbox = new PodSandbox(host, this)
    this.#allocation = new PodAllocation(host, pod, () => this.#resized())
    // A terminated pod has released its address, which may belong to another pod by now.
    if (!this.#terminal || reports.some(({ phase }) => phase === 'running')) this.#sandbox.adopt(reports)
    this.containers.adopt(reports)
    if ([...this.containers.views.values()].some(({ run }) => run?.phase === 'running')) this.track(host.ctx.run(this.#sandbox.resume()))
    this.#admitted = this.#terminal || reports.length > 0 || pod.status?.startTime !== undefined || isBeingDeleted(pod)
    if (this.#admitted && !this.#terminal) host.load.add(pod)
  }

  /** Whether the pod has not been through admission yet. */
  get isNew(): boolean {
    return !this.#admitted
  }

  get pod(): Pod {
    return this.#pod
  }

  get ending(): PodEnding | undefined {
    return this.#ending
  }

  get isGone(): boolean {
    return this.#gone
  }

  get #view(): PodView {
    return {
      containers: this.containers.views,
      podIp: this.podIp || undefined,
      startedAtMs: this.#startedAtMs,
      allocation: this.#allocation,
      ending: this.#ending
    }
  }

  get podIp(): string {
    return this.#sandbox.podIp
  }

  get runtime(): ContainerRuntime {
    return this.#host.runtime
  }

  get networkNamespace(): string | undefined {
    return this.#sandbox.networkNamespace
  }

  /** Retries containers that have not started, because what they were waiting for may have become available. */
  retry(): void {
    for (const [name, { run, retryAtMs }] of [...this.containers.views])
      if (run === undefined && retryAtMs > 0) this.containers.set(name, { retryAtMs: 0 })
    this.sync()
  }

  /**
   * Returns the delays that the pod is waiting for. A pod that is gone from the API has none, because no client can
   * observe its progress.
   */
  delays(): Delay[] {
    if (this.#gone) return []
    return this.#sandbox.isAttaching && this.#ending === undefined
      ? [{ inMs: attachLookMs, skip: () => this.retry() }]
      : this.containers.delays()
  }

  view(name: string): ContainerView | undefined {
    return this.containers.views.get(name)
  }

  health(name: string, health: Health): void {
    this.containers.set(name, health)
    this.sync()
  }

  // Events -------------------------------------------------------------------------------------------

  update(pod: Pod): void {
    this.#pod = pod
    this.#stale = true
    this.containers.update()
    this.#sandbox.changed()
    this.#writer.saw(pod)
    if (isTerminal(pod)) this.#terminal = true
    this.sync()
  }

  /** Applies the result of admission. A rejected pod fails and never runs. */
  admit(rejection?: Rejection): void {
    this.#admitted = true
    if (rejection !== undefined) {
      this.#end({ why: 'failed', ...rejection, message: `Pod was rejected: ${rejection.message}`, isRejected: true })
      this.#host.recorder.event(subjectOf({ pod: this.#pod }), 'Warning', rejection.reason, rejection.message)
    }
    this.sync()
  }

  /** Terminates the pod because of node pressure, shutdown or preemption. Returns false if it is already terminating. */
  evict(ending: Eviction, isTold = true): boolean {
    if (this.#ending !== undefined) return false
    this.#end({ why: 'failed', ...ending })
    if (isTold) this.#host.recorder.event(subjectOf({ pod: this.#pod }), 'Warning', ending.reason, ending.message)
    this.sync()
    return true
  }

  /** Called when the Pod object has been removed from the API. Containers that are still running are stopped promptly. */
  deleted(last: Pod): void {
    this.#pod = last
    this.#gone = true
    this.#host.load.remove(this.uid) // The scheduler already considers the pod's resources free.
    this.#writer.stop()
    this.sync()
  }

  /** Called when the runtime's thread has died, together with all containers in it. */
  lost(reason: string): void {
    this.#syncing = true // Syncs are suppressed here, so that no container starts before the init containers have run again.
    this.containers.lost(reason)
    this.#sandbox.lost()
    if (this.#ending === undefined && !this.#over) this.containers.startOver()
    this.#syncing = false
    this.sync()
  }

  #resized(): void {
    this.#stale = true
    if (!this.#syncing) this.sync()
  }

  // Sync ---------------------------------------------------------------------------------------------

  sync(): void {
    this.#again = true
    if (this.#syncing || !this.#admitted) return
    this.#syncing = true
    for (let pass = 0; this.#again && pass < passesMax; pass++) {
      this.#again = false
      this.#pass()
    }
    this.#syncing = false
    if (this.#again) this.#host.wakeAt(this.uid, this.#nowMs)
    // Most syncs only run a probe that is due. Recomputing an unchanged status would dominate their cost.
    if (this.#gone || !this.#stale) return
    this.#stale = false
    this.#writer.changed()
  }

  #pass(): void {
    if (this.#ending === undefined && (this.#gone || isBeingDeleted(this.#pod))) this.#end({ why: 'deleted' })
    if (this.#ending === undefined && this.#terminal) this.#end({ why: 'failed' })
    for (const container of this.#allocation.settle(this.#pod, this.#view)) this.containers.stop({ container, why: 'resize' })
    const nowMs = this.#nowMs
    const plan = planPod(this.#pod, this.#view, nowMs)
    if (plan.overdue) return this.#deadlineExceeded()
    if (plan.reset && this.#starting === undefined) return this.containers.reset()
    if (plan.start.length > 0 && this.#starting === undefined) this.#start(plan.start)
    for (const stop of plan.stop) this.containers.stop(stop)
    const wakeAtMs = Math.min(plan.wakeAtMs, this.containers.run(this.#view, nowMs))
    if (wakeAtMs !== Number.POSITIVE_INFINITY) this.#host.wakeAt(this.uid, wakeAtMs)
    if (plan.over && this.#starting === undefined) this.#tearDown()
    else if (this.#over) this.#setOver(false)
  }

  #setOver(over: boolean): void {
    this.#over = over
    this.#stale = true
  }

  #end(ending: PodEnding): void {
    this.#ending = ending
    this.#stale = true
  }

  #deadlineExceeded(): void {
    this.#end(overdue)
    this.#host.recorder.event(subjectOf({ pod: this.#pod }), 'Normal', overdue.reason, overdue.message)
    this.#again = true
  }

  #status(): PodStatus | undefined {
    if (this.#terminal) return undefined
    const { hostIp, twinPrefix } = this.#host.facts
    const facts = { hostIp, twinPrefix, nowMs: this.#nowMs, over: this.#over, gates: this.#host.gates }
    return withDeviceHealth(this.#host, this.#writer.pod, podStatus(this.#writer.pod, this.#view, facts))
  }

  // Starting -------------------------------------------------------------------------------------------

  #start(containers: readonly Container[]): void {
    const run = this.#host.ctx.run(this.#startAll(containers))
    this.#starting = run.done ? undefined : run
  }

  *#startAll(containers: readonly Container[]): Flow<void> {
    const isDelayed = this.#startDelayMs > 0
    if (isDelayed) yield* delay(this.#startDelayMs)
    this.#startDelayMs = 0
    const delayMs = isDelayed && this.#ending !== undefined ? undefined : yield* this.#sandbox.prepare()
    for (const container of containers) {
      if (delayMs !== undefined) this.containers.set(container.name, { retryAtMs: this.#nowMs + delayMs })
      else if (this.#ending === undefined) yield* this.containers.start(container, this.#sandbox)
    }
    this.#starting = undefined
    this.sync()
    this.#writer.goOn()
  }

  // Termination ----------------------------------------------------------------------------------------

  #tearDown(): void {
    if (!this.#over) {
      this.#setOver(true)
      this.#sandbox.release()
      this.#host.load.remove(this.uid)
    }
    if (this.#gone) return this.#release()
    if (isBeingDeleted(this.#pod) && this.#finishing === undefined) {
      this.#writer.changed()
      const removal = removePod(
        this.#host,
        this.#pod,
        () => this.#writer.idle && this.#sandbox.isFree,
        () => this.#gone
      )
      this.#finishing = this.#host.ctx.run(removal)
    }
  }

  #release(): void {
    for (const run of this.#runs ?? []) run.cancel()
    this.containers.removeAll()
    this.#sandbox.remove()
    this.runtime.removePodFiles?.(this.uid)
    this.#host.released(this.uid)
  }

  // State ----------------------------------------------------------------------------------------------

  get #nowMs(): number {
    return this.#host.ctx.clusterMs
  }

  changed(): void {
    this.#stale = true
  }

  holdStatus(): void {
    this.#writer.hold()
  }

  track(run: Running): void {
    if (run.done) return
    this.#runs ??= new Set()
    for (const old of this.#runs) if (old.done) this.#runs.delete(old)
    this.#runs.add(run)
  }
}
