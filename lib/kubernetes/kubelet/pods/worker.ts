// A pod worker manages one pod on its node, from the moment the pod is bound until it has been fully cleaned up.
//
// The worker is level-triggered. Every event (a pod update, a container exit, a probe result or a timer) leads to
// `sync`, which examines the whole pod, carries out the result of `planPod`, and reports the status if it changed. A
// deleted pod's object is removed only when none of its containers is running.
//
// Upstream syncs a pod less often: at a relist that shows a change, at an edit, and periodically. Only those occasions
// update its volumes and trigger its readiness probes (`#resync`).
//
// While a container runtime does not respond, the worker is blocked, and the pod keeps its last status. Only its
// probes and the retries of its mounts go on.

import { type Delay, delay, type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { Container, Pod, PodStatus } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { PodRejection } from '../admission/predicates.js'
import type { ContainerReport, ContainerRuntime } from '../container-runtime-interface.js'
import {
  type ContainerView,
  deadlineExceeded,
  type PodEviction,
  type PodTermination,
  type PodView
} from '../container-state-snapshot.js'
import type { RuntimeOutage } from '../node/runtime-health.js'
import { PodHistory, toClause } from '../pod-history.js'
import { deadlineOf, planPod } from '../pod-sync-plan.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import type { ContainerHealth } from '../probes/probe-state.js'
import { withDeviceHealth } from '../status/device-health.js'
import { isTerminal } from '../status/phase.js'
import { podStatus } from '../status/pod-status.js'
import { StatusReporter } from '../status/reporter.js'
import { withSyncJitter } from '../sync-retries.js'
import { untilNextTickMs } from '../timing.js'
import { PodContainers } from './container-lifecycle.js'
import { PodAllocation } from './resize.js'
import { attachPollMs, PodSandbox } from './sandbox.js'

const passesMax = 16
const releasePollMs = 10
/** A restarted kubelet reports what it has found of a pod, and checks its volumes, before it starts a container. */
const adoptionDelayMs = 300

export class PodWorker {
  readonly uid: string
  readonly history: PodHistory
  readonly containers: PodContainers
  readonly #host: PodHost
  readonly #writer: StatusReporter
  readonly #sandbox: PodSandbox
  readonly #allocation: PodAllocation
  #flows: Set<FlowHandle> | undefined
  #pod: Pod
  #startedAtMs: number
  #startDelayMs: number // This delay applies only before the pod's first container.
  readonly #startsFromMs: number
  #ending: PodTermination | undefined
  #starting: FlowHandle | undefined
  #periodicSync: FlowHandle | undefined
  #resyncedAtMs: number
  /** A pod whose containers have all exited by themselves ends one relist later. */
  #completion: 'none' | 'awaited' | 'confirmed' = 'none'
  #isFinished = false
  #isTerminal: boolean // True once the API has the pod's final phase.
  #isGone = false // True once the Pod object has been removed from the API.
  #isAdmitted: boolean
  #isStatusStale = true // True if the status must be recomputed.
  #isSyncing = false
  #needsSync = false
  #hasRuntimeRefused = false // True if a call has failed during the runtime's present outage.

  constructor(host: PodHost, pod: Pod, reports: readonly ContainerReport[]) {
    this.#host = host
    this.#pod = pod
    this.uid = pod.metadata.uid ?? ''
    this.#startedAtMs = host.ctx.clusterMs
    this.#resyncedAtMs = this.#startedAtMs
    const mountMs = pod.spec.volumes === undefined ? 0 : host.timing.mountPollMs
    this.#startDelayMs = reports.length === 0 ? host.podDelayMs + mountMs : 0
    this.#startsFromMs = pod.status?.startTime === undefined ? 0 : this.#startedAtMs + adoptionDelayMs
    this.#isTerminal = isTerminal(pod)
    this.history = new PodHistory(host, this)
    this.containers = new PodContainers(host, this, reports)
    this.#writer = new StatusReporter(host, this, known => this.#status(known))
    this.#sandbox = new PodSandbox(host, this)
    this.#allocation = new PodAllocation(host, pod, () => this.#handleResized())
    // A terminated pod has released its address, which may belong to another pod by now.
    if (!this.#isTerminal || reports.some(({ phase }) => phase === 'running')) this.#sandbox.adopt(reports)
    this.containers.adopt(reports)
    if ([...this.containers.views.values()].some(({ run }) => run?.phase === 'running'))
      this.track(host.ctx.run(this.#sandbox.resume()))
    this.#isAdmitted =
      this.#isTerminal || reports.length > 0 || pod.status?.startTime !== undefined || isBeingDeleted(pod)
    if (this.#isAdmitted && !this.#isTerminal) host.load.add(pod)
  }

  /** Whether no container of the pod runs or will run again. */
  get isFinished(): boolean {
    return this.#isFinished
  }

  /** Whether all containers have exited by themselves, for good. */
  get hasCompleted(): boolean {
    return this.#completion !== 'none'
  }

  /** Whether the pod has not been through admission yet. */
  get awaitsAdmission(): boolean {
    return !this.#isAdmitted
  }

  get pod(): Pod {
    return this.#pod
  }

  get ending(): PodTermination | undefined {
    return this.#ending
  }

  get isGone(): boolean {
    return this.#isGone
  }

  get #view(): PodView {
    return {
      containers: this.containers.views,
      podIp: this.podIp || undefined,
      startedAtMs: this.#startedAtMs,
      allocation: this.#allocation,
      termination: this.#ending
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

  /** Retries containers that have not started within `withinMs`, because what they wait for may have appeared. */
  retry(withinMs = 0): void {
    const latestMs = this.#nowMs + withinMs
    for (const [name, { run, retryAtMs }] of [...this.containers.views])
      if (run === undefined && retryAtMs > latestMs) this.containers.set(name, { retryAtMs: latestMs })
    this.sync()
  }

  /** Called when the source of a mounted volume has changed. Periodic syncs take place only then. */
  awaitPeriodicSync(): void {
    if (this.#periodicSync?.done !== false) this.#periodicSync = this.#host.ctx.run(this.#syncPeriodically())
  }

  *#syncPeriodically(): Flow<void> {
    const periodMs = withSyncJitter(this.#host, this.#host.timing.syncPeriodMs)
    const waitMs = untilNextTickMs(this.#nowMs - this.#resyncedAtMs, periodMs)
    if (waitMs > 0) yield* delay(waitMs)
    this.#periodicSync = undefined
    this.#refreshVolumes()
  }

  #refreshVolumes(): void {
    this.#resyncedAtMs = this.#nowMs
    this.#periodicSync?.cancel()
    this.#sandbox.refreshVolumes()
  }

  #resync(): void {
    this.#refreshVolumes()
    this.containers.triggerReadiness()
  }

  /**
   * Returns the delays that the pod is waiting for. A pod that is gone from the API has none, because no client can
   * observe its progress. Nor has a pod whose syncs are skipped.
   */
  delays(): Delay[] {
    if (this.#isGone || this.#outage !== undefined) return []
    return this.#sandbox.isAttaching && this.#ending === undefined
      ? [{ inMs: attachPollMs, skip: () => this.retry() }]
      : this.containers.delays()
  }

  view(name: string): ContainerView | undefined {
    return this.containers.views.get(name)
  }

  setHealth(name: string, health: ContainerHealth): void {
    const before = this.view(name)
    const isReadinessChange = before?.started === true && before.ready !== health.ready && this.#ending === undefined
    if (isReadinessChange) this.history.readinessChanged(name, health.ready)
    this.containers.set(name, health)
    this.#resync()
    this.sync()
    // Upstream writes a probe's result without a sync.
    if (isReadinessChange && this.#isBlocked && this.#outage !== 'blocked') this.#writer.requestWrite()
  }

  // Events -------------------------------------------------------------------------------------------

  update(pod: Pod): void {
    const before = this.#pod
    const wasEdited = isEdited(before, pod)
    this.#pod = pod
    this.#isStatusStale = true
    this.containers.update(before)
    this.#sandbox.handlePodUpdate()
    if (wasEdited) this.#resync()
    this.#host.statuses.observe(this)
    if (isTerminal(pod)) this.#isTerminal = true
    this.sync()
  }

  /** Applies the result of admission. A rejected pod fails and never runs. */
  admit(rejection?: PodRejection, occupants: readonly Pod[] = []): void {
    this.#isAdmitted = true
    if (rejection !== undefined) {
      this.#terminate({
        cause: 'failed',
        ...rejection,
        message: `Pod was rejected: ${rejection.message}`,
        isRejected: true
      })
      this.history.rejected(rejection.message, occupants)
      this.#host.recorder.event(eventReferenceOf({ pod: this.#pod }), 'Warning', rejection.reason, rejection.message)
    }
    this.sync()
  }

  /** Rejects a pod from before a kubelet restart. It ends when its containers have stopped. */
  rejectAdopted({ reason, message }: PodRejection): void {
    if (!this.evict({ reason, message: `Pod was rejected: ${message}` }, false)) return
    this.#host.recorder.event(eventReferenceOf({ pod: this.#pod }), 'Warning', reason, message)
  }

  /**
   * Terminates the pod, for example because of node pressure, a storage limit, shutdown or preemption.
   * Returns false if it is already terminating.
   */
  evict({ why, ...ending }: PodEviction, recordEvent = true): boolean {
    if (this.#ending !== undefined) return false
    const action = ending.reason === 'Evicted' ? 'evicted {}' : 'terminated {}'
    this.history.decide(action, { reason: why?.reason ?? toClause(ending.message), causes: why?.causes ?? [] })
    this.#terminate({ cause: 'failed', ...ending })
    if (recordEvent)
      this.#host.recorder.event(eventReferenceOf({ pod: this.#pod }), 'Warning', ending.reason, ending.message)
    this.sync()
    return true
  }

  /**
   * Called when the Pod object has been removed from the API. Containers that are still running are stopped promptly.
   */
  handleDeleted(last: Pod): void {
    this.#pod = last
    this.#isGone = true
    this.#host.load.remove(this.uid) // The scheduler already considers the pod's resources free.
    this.#writer.stop()
    this.history.withdrawHold()
    this.sync()
  }

  /** Called when the runtime's shim has died, together with all containers. */
  handleRuntimeLost(reason: string): void {
    // Syncs are suppressed until the containers have been reset, so that no regular container restarts ahead of the
    // init containers.
    this.#isSyncing = true
    this.#hasRuntimeRefused = true
    this.#noticeEnding()
    this.containers.handleRuntimeLost(reason)
    this.#sandbox.handleRuntimeLost()
    if (this.#ending === undefined && !this.#isFinished) this.containers.resetForNewSandbox()
    this.#isSyncing = false
    this.sync()
  }

  /** Called when a call to a dead runtime has failed. */
  handleRefusal(): void {
    this.#hasRuntimeRefused = true
  }

  #handleResized(): void {
    this.#isStatusStale = true
    if (!this.#isSyncing) this.sync()
  }

  // Sync ---------------------------------------------------------------------------------------------

  sync(): void {
    this.#needsSync = true
    if (this.#isSyncing || !this.#isAdmitted) return
    if (this.#outage === undefined) this.#hasRuntimeRefused = false
    this.#isSyncing = true
    for (let pass = 0; this.#needsSync && pass < passesMax; pass++) {
      this.#needsSync = false
      if (!this.#isBlocked) this.#syncOnce()
      else this.#syncWithoutRuntime()
    }
    this.#isSyncing = false
    if (this.#needsSync) this.#host.wakeAt(this.uid, this.#nowMs)
    // Most syncs only run a probe that is due. Recomputing an unchanged status would dominate their cost.
    if (this.#isGone || !this.#isStatusStale || this.#isBlocked) return
    this.#isStatusStale = false
    this.publishHold()
    this.#writer.requestWrite()
  }

  publishHold(): void {
    if (!this.#isGone) this.history.publishHold(this.containers.views, this.#ending !== undefined)
  }

  #syncOnce(): void {
    this.#noticeEnding()
    for (const container of this.#allocation.sync(this.#pod, this.#view))
      this.containers.stop({ container, stopReason: 'resize' })
    const nowMs = this.#nowMs
    const plan = planPod(this.#pod, this.#view, nowMs)
    if (plan.reset && this.#starting === undefined) return this.containers.reset()
    if (plan.start.length > 0 && this.#starting === undefined) this.#start(plan.start)
    for (const stop of plan.stop) this.containers.stop(stop)
    this.#wakeAt(Math.min(plan.wakeAtMs, this.containers.run(this.#view, nowMs)))
    if (plan.isTerminated && this.#starting === undefined) this.#finish()
  }

  #syncWithoutRuntime(): void {
    this.#wakeAt(this.containers.runWithoutRuntime(this.#view, this.#nowMs))
    if (!this.#sandbox.isMounting || this.#starting !== undefined) return
    const { start, wakeAtMs } = planPod(this.#pod, this.#view, this.#nowMs)
    if (start.length > 0) this.#start(start)
    if (wakeAtMs > this.#nowMs) this.#wakeAt(wakeAtMs)
  }

  #finish(): void {
    if (this.#ending !== undefined || this.#completion === 'confirmed') this.#tearDown()
    else if (this.#completion === 'none') this.track(this.#host.ctx.run(this.#confirmCompletion()))
  }

  *#confirmCompletion(): Flow<void> {
    this.#completion = 'awaited'
    yield* this.#host.relist.next()
    this.#completion = 'confirmed'
    this.sync()
  }

  #noticeEnding(): void {
    if (this.#ending !== undefined) return
    if (this.#isGone || isBeingDeleted(this.#pod)) this.#terminate({ cause: 'deleted' })
    else if (this.#isTerminal) this.#terminate({ cause: 'finished' })
    else if (this.#nowMs >= deadlineOf(this.#pod, this.#startedAtMs)) this.#deadlineExceeded()
  }

  #wakeAt(atMs: number): void {
    if (atMs !== Number.POSITIVE_INFINITY) this.#host.wakeAt(this.uid, atMs)
  }

  #terminate(ending: PodTermination): void {
    this.#ending = ending
    this.#isStatusStale = true
  }

  #deadlineExceeded(): void {
    this.#terminate(deadlineExceeded)
    const reason = `it had run for longer than its activeDeadlineSeconds of ${this.#pod.spec.activeDeadlineSeconds}`
    this.history.decide('terminated {}', { reason, causes: [] })
    this.#host.recorder.event(
      eventReferenceOf({ pod: this.#pod }),
      'Normal',
      deadlineExceeded.reason,
      deadlineExceeded.message
    )
  }

  #status(stored: Pod): PodStatus {
    const { hostIp, secondaryPrefix } = this.#host.facts
    const facts = {
      hostIp,
      twinPrefix: secondaryPrefix,
      nowMs: this.#nowMs,
      isFinished: this.#isFinished,
      gates: this.#host.gates
    }
    const view = { ...this.#view, containers: this.containers.reportedViews }
    return withDeviceHealth(this.#host, stored, podStatus(stored, view, facts))
  }

  // Starting -------------------------------------------------------------------------------------------

  #start(containers: readonly Container[]): void {
    if (this.#outage !== undefined && !this.#sandbox.isMounting) return this.#failStart(containers)
    const flow = this.#host.ctx.run(this.#startAll(containers))
    this.#starting = flow.done ? undefined : flow
  }

  #failStart(containers: readonly Container[]): void {
    this.handleRefusal()
    if (!this.#sandbox.exists) return this.#sandbox.reportRefusal()
    for (const container of containers) this.containers.reportRefusal(container)
  }

  *#startAll(containers: readonly Container[]): Flow<void> {
    const startDelayMs = Math.max(this.#startDelayMs, Math.min(adoptionDelayMs, this.#startsFromMs - this.#nowMs))
    const isDelayed = startDelayMs > 0
    if (isDelayed) yield* delay(startDelayMs)
    this.#startDelayMs = 0
    const delayMs = isDelayed && this.#ending !== undefined ? undefined : yield* this.#sandbox.prepare()
    for (const container of containers) {
      if (delayMs !== undefined) this.containers.set(container.name, { retryAtMs: this.#nowMs + delayMs })
      else if (this.#ending === undefined) yield* this.containers.start(container, this.#sandbox)
    }
    if (this.containers.hasUnseenRuns) yield* this.#awaitRelist()
    this.#starting = undefined
    if (this.#outage !== undefined) this.handleRefusal()
    this.sync()
    this.#writer.releaseHold()
  }

  *#awaitRelist(): Flow<void> {
    this.#writer.prolongHold()
    yield* this.#host.relist.next()
    this.containers.noticeStarts()
    this.#resync()
  }

  // Termination ----------------------------------------------------------------------------------------

  #tearDown(): void {
    if (!this.#isFinished) {
      this.#isFinished = true
      this.#terminate(this.#ending ?? { cause: 'finished' })
      this.#periodicSync?.cancel()
      this.#sandbox.release()
      this.#host.load.remove(this.uid)
      this.track(this.#host.ctx.run(this.#reportCleanup()))
    }
    if (this.#isGone) this.#release()
  }

  /** The last status follows a relist. It lets a deleted pod's object go, so it then also waits for the volumes. */
  *#reportCleanup(): Flow<void> {
    yield* this.#host.relist.next()
    while (isBeingDeleted(this.#pod) && !this.#sandbox.isReleased) yield* sleep('monotonic', releasePollMs)
    this.#writer.finish()
  }

  #release(): void {
    for (const flow of this.#flows ?? []) flow.cancel()
    this.containers.removeAll()
    this.#sandbox.remove()
    this.runtime.removePodFiles(this.uid)
    this.#host.released(this.uid)
  }

  // State ----------------------------------------------------------------------------------------------

  get #nowMs(): number {
    return this.#host.ctx.clusterMs
  }

  get #outage(): RuntimeOutage | undefined {
    return this.#host.runtimeHealth.outageOf(this.runtime)
  }

  get #isBlocked(): boolean {
    const outage = this.#outage
    return outage !== undefined && (outage !== 'refusing' || this.#hasRuntimeRefused)
  }

  markStatusStale(): void {
    this.#isStatusStale = true
  }

  holdStatus(): void {
    this.#writer.hold()
  }

  track(flow: FlowHandle): void {
    if (flow.done) return
    this.#flows ??= new Set()
    for (const old of this.#flows) if (old.done) this.#flows.delete(old)
    this.#flows.add(flow)
  }
}

/** Whether more than the pod's status has changed. */
const isEdited = ({ metadata: before }: Pod, { metadata: after }: Pod): boolean =>
  before.generation !== after.generation ||
  JSON.stringify(before.labels) !== JSON.stringify(after.labels) ||
  JSON.stringify(before.annotations) !== JSON.stringify(after.annotations)
