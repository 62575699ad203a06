// PodWorker: one pod on its node, from the moment it is bound until nothing of it is left.
//
// Level-triggered: whatever happens (the pod changed, a container exited, a probe answered, a time has come) leads to `sync`,
// which looks at the whole pod, does what `planPod` says, and has the status written if it changed.
// Guarantee: a container is started only when the one before it is known to have ended; a deleted pod's object is removed only
// when none of its containers runs.

import type { Flow, Running } from '../../../runtime/actor/index.js'
import type { Container, Pod, PodStatus } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { Rejection } from '../admission/predicates.js'
import { retryAtMs, tried } from '../containers/crash-back-off.js'
import { addRecords, type ContainerRecord, renewed } from '../containers/record.js'
import { crashBackOffText, startContainer } from '../containers/start.js'
import { ContainerStops } from '../containers/stops.js'
import { type ContainerView, type Eviction, isFollowed, newContainerView, type PodEnding, type PodView } from '../containers/view.js'
import { PodProbes } from '../probes/pod-probes.js'
import type { Health } from '../probes/probe.js'
import type { ContainerExit, ContainerReport } from '../runtime.js'
import { isTerminal, podStatus } from '../status/pod-status.js'
import { StatusWriter } from '../status/writer.js'
import { type PodHost, subjectOf } from './host.js'
import { KeptRuns } from './kept-runs.js'
import { planPod, type Stop } from './plan.js'
import { exitOf, recovered } from './recovery.js'
import { PodAllocation } from './resize.js'
import { PodSandbox } from './sandbox.js'
import { overdue, removePod, runHook } from './termination.js'

const passesMax = 16
const hookTimeoutMs = 600_000

export class PodWorker {
  readonly uid: string
  readonly #host: PodHost
  readonly #writer: StatusWriter
  readonly #probes: PodProbes
  readonly #stops: ContainerStops
  readonly #sandbox: PodSandbox
  readonly #cells = new Map<string, ContainerRecord>()
  readonly #views: Map<string, ContainerView>
  readonly #early = new Map<string, ContainerReport>() // Exits heard of before their start was answered.
  readonly #kept: KeptRuns
  readonly #allocation: PodAllocation
  readonly #runs = new Set<Running>()
  #pod: Pod
  #startedAtMs: number
  #ending: PodEnding | undefined
  #starting: Running | undefined
  #finishing: Running | undefined
  #over = false
  #terminal: boolean // Its final phase is in the API: the status is not touched any more.
  #gone = false // The object is no longer in the API.
  #admitted: boolean
  #stale = true // Something that its status tells of has changed.
  #syncing = false
  #again = false

  constructor(host: PodHost, pod: Pod, reports: readonly ContainerReport[]) {
    this.#host = host
    this.#pod = pod
    this.uid = pod.metadata.uid ?? ''
    this.#startedAtMs = host.ctx.clusterMs
    this.#terminal = isTerminal(pod)
    addRecords(this.#cells, pod)
    this.#views = recovered(pod, reports, host.ctx.clusterMs)
    this.#writer = new StatusWriter(host, pod, () => this.#status())
    this.#probes = new PodProbes(host, this)
    this.#stops = new ContainerStops(host, this)
    this.#sandbox = new PodSandbox(host, this)
    this.#kept = new KeptRuns(host.runtime)
    this.#allocation = new PodAllocation(host, pod)
    this.#adopt(reports)
    this.#admitted = this.#terminal || reports.length > 0 || pod.status?.startTime !== undefined || isBeingDeleted(pod)
    if (this.#admitted && !this.#terminal) host.load.add(pod)
  }

  /** It waits to be admitted. */
  get isNew(): boolean {
    return !this.#admitted
  }

  get pod(): Pod {
    return this.#pod
  }

  get #view(): PodView {
    return {
      containers: this.#views,
      podIp: this.podIp || undefined,
      startedAtMs: this.#startedAtMs,
      allocation: this.#allocation,
      ending: this.#ending
    }
  }

  get podIp(): string {
    return this.#sandbox.podIp
  }

  /** What its containers waited for is there, perhaps. */
  retry(): void {
    for (const [name, { run, retryAtMs }] of [...this.#views]) if (run === undefined && retryAtMs > 0) this.#set(name, { retryAtMs: 0 })
    this.sync()
  }

  view(name: string): ContainerView | undefined {
    return this.#views.get(name)
  }

  health(name: string, health: Health): void {
    this.#set(name, health)
    this.sync()
  }

  /** Ids of the latest run of a container, or of the one before it. */
  runId(container: string, previous: boolean): string | undefined {
    const view = this.#views.get(container)
    return previous ? view?.last?.id : view?.run?.id
  }

  // What happens to it -------------------------------------------------------------------------------

  update(pod: Pod): void {
    this.#pod = pod
    this.#stale = true
    addRecords(this.#cells, pod)
    for (const cell of this.#cells.values()) if (renewed(cell, pod)) this.#set(cell.container.name, { retryAtMs: 0, waiting: undefined })
    this.#sandbox.changed()
    this.#writer.saw(pod)
    if (isTerminal(pod)) this.#terminal = true
    this.sync()
  }

  /** It may run here, or never does. */
  admit(rejection?: Rejection): void {
    this.#admitted = true
    if (rejection !== undefined) {
      this.#end({ why: 'failed', ...rejection, message: `Pod was rejected: ${rejection.message}`, isRejected: true })
      this.#host.recorder.event(subjectOf({ pod: this.#pod }), 'Warning', rejection.reason, rejection.message)
    }
    this.sync()
  }

  /** It has to go, for its node's sake or a critical pod's. False: it ends already. */
  evict(ending: Eviction, isTold = true): boolean {
    if (this.#ending !== undefined) return false
    this.#end({ why: 'failed', ...ending })
    if (isTold) this.#host.recorder.event(subjectOf({ pod: this.#pod }), 'Warning', ending.reason, ending.message)
    this.sync()
    return true
  }

  /** The object is gone from the API: what still runs is ended, in a hurry. */
  deleted(last: Pod): void {
    this.#pod = last
    this.#gone = true
    this.#host.load.remove(this.uid) // For the scheduler its place is free.
    this.#writer.stop()
    this.sync()
  }

  exited(report: ContainerReport): void {
    const { name, id } = report.config
    const cell = this.#cells.get(name)
    const view = this.#views.get(name)
    if (cell === undefined || view === undefined || report.exit === undefined) return
    if (view.run?.id !== id) return void this.#early.set(id, report)
    if (view.run.phase === 'running') this.#ended(cell, report.exit)
  }

  #ended(cell: ContainerRecord, exit: ContainerExit): void {
    const { name } = cell.container
    const view = this.#views.get(name)
    if (view?.run === undefined) return
    const run = { ...view.run, phase: 'exited' as const, ...exitOf(exit) }
    this.#probes.end(name)
    const stopped = this.#stops.end(name)
    const why = this.#ending === undefined ? stopped : 'pod'
    if (why !== undefined && why !== 'pod') this.#writer.hold()
    this.#set(name, { run, busy: undefined, started: false, ready: false, unhealthy: undefined })
    // It starts anew whatever the restart policy says, and at once.
    if (why === 'image' || why === 'resize') this.#set(name, { run: undefined, last: run, restartCount: view.restartCount + 1 })
    else if (why !== 'pod' && isFollowed(this.#pod, cell.container, run.exitCode ?? 0)) this.#backOff(cell, run.finishedAtMs ?? this.#nowMs)
    this.sync()
  }

  /** The containers' thread died: what ran there is over. */
  lost(reason: string): void {
    for (const [name, { run }] of [...this.#views]) if (run?.phase === 'running') this.#vanished(name, `its thread ended: ${reason}`)
  }

  /** Compares with what the runtime says was there at `asOfMs`: exits nobody told of are taken note of. */
  reconcile(reports: readonly ContainerReport[], asOfMs: number): void {
    for (const report of reports) if (report.phase === 'exited') this.exited(report)
    const known = new Set(reports.map(({ config }) => config.id))
    for (const [name, { run }] of [...this.#views]) {
      if (run?.phase === 'running' && run.startedAtMs < asOfMs && !known.has(run.id)) this.#vanished(name, 'the runtime does not know it')
    }
    this.sync()
  }

  #vanished(name: string, message: string): void {
    const cell = this.#cells.get(name)
    if (cell !== undefined) this.#ended(cell, { atMs: this.#nowMs, exitCode: 137, reason: 'Error', message })
  }

  // Looking at the whole -----------------------------------------------------------------------------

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
    // Most looks are for a probe that is due: working out the same status again would be what they cost.
    if (this.#gone || !this.#stale) return
    this.#stale = false
    this.#writer.changed()
  }

  #pass(): void {
    if (this.#ending === undefined && (this.#gone || isBeingDeleted(this.#pod))) this.#end({ why: 'deleted' })
    if (this.#ending === undefined && this.#terminal) this.#end({ why: 'failed' })
    for (const container of this.#allocation.settle(this.#pod, this.#view)) this.#stop({ container, why: 'resize' })
    const nowMs = this.#nowMs
    const plan = planPod(this.#pod, this.#view, nowMs)
    if (plan.overdue) return this.#deadlineExceeded()
    let wakeAtMs = plan.wakeAtMs
    const cells = [...this.#cells.values()]
    if (plan.start.length > 0 && this.#starting === undefined) this.#start(plan.start)
    for (const stop of plan.stop) this.#stop(stop)
    wakeAtMs = Math.min(wakeAtMs, this.#stops.run(cells, this.#view, nowMs), this.#probes.run(cells, nowMs, this.#ending !== undefined))
    if (wakeAtMs !== Number.POSITIVE_INFINITY) this.#host.wakeAt(this.uid, wakeAtMs)
    if (plan.over && this.#starting === undefined) this.#tearDown()
    else if (this.#over) this.#turn(false)
  }

  #turn(over: boolean): void {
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
    const facts = { hostIp, twinPrefix, nowMs: this.#nowMs, over: this.#over }
    return podStatus(this.#writer.pod, this.#view, facts)
  }

  // Starting -------------------------------------------------------------------------------------------

  #start(containers: readonly Container[]): void {
    const run = this.#host.ctx.run(this.#startAll(containers))
    this.#starting = run.done ? undefined : run
  }

  *#startAll(containers: readonly Container[]): Flow<void> {
    const delayMs = yield* this.#sandbox.prepare()
    for (const container of containers) {
      if (delayMs !== undefined) this.#set(container.name, { retryAtMs: this.#nowMs + delayMs })
      else if (this.#ending === undefined) yield* this.#startOne(container)
    }
    this.#starting = undefined
    this.sync()
    this.#writer.goOn()
  }

  *#startOne(container: Container): Flow<void> {
    const cell = this.#cells.get(container.name) as ContainerRecord
    const view = this.#views.get(container.name) ?? newContainerView
    const { run, restartCount } = view
    const attempt = run === undefined ? restartCount : restartCount + 1
    this.#set(container.name, { busy: 'starting' })
    const { init, pullBackOff } = cell
    const request = { pod: this.#pod, container, init, attempt, podIp: this.podIp, volumes: this.#sandbox.files, pullBackOff }
    const result = yield* startContainer(this.#host, request)
    if (!result.ok) {
      const { reason, message } = result
      if (result.pullBackOff !== undefined) cell.pullBackOff = result.pullBackOff
      return this.#set(container.name, { busy: undefined, waiting: { reason, message }, retryAtMs: result.retryAtMs })
    }
    if (run !== undefined) cell.crashBackOff = tried(cell.crashBackOff, run.finishedAtMs ?? run.startedAtMs, this.#host.crashPace)
    cell.pullBackOff = undefined
    this.#kept.add(result.run.id, (run ?? view.last)?.id, this.#views.values())
    this.#began(cell, { run: result.run, last: run ?? view.last, restartCount: attempt, waiting: undefined, busy: undefined })
    if (container.lifecycle?.postStart !== undefined && result.run.phase === 'running') yield* this.#postStart(cell, result.run.id)
  }

  #began(cell: ContainerRecord, change: Partial<ContainerView>): void {
    const { name } = cell.container
    const { run } = change
    const running = run?.phase === 'running'
    const health = running ? this.#probes.begin(cell, run.startedAtMs) : { started: false, ready: false, unhealthy: undefined }
    this.#set(name, { ...change, ...health, retryAtMs: 0 })
    const early = run === undefined ? undefined : this.#early.get(run.id)
    this.#early.clear()
    if (running && early !== undefined) this.exited(early)
    else if (run?.phase === 'exited' && isFollowed(this.#pod, cell.container, run.exitCode ?? 0))
      this.#backOff(cell, run.finishedAtMs ?? this.#nowMs)
  }

  *#postStart({ container, init }: ContainerRecord, id: string): Flow<void> {
    const hook = container.lifecycle?.postStart
    const target = { pod: this.#pod, container, init, id, podIp: this.podIp }
    if (hook === undefined || (yield* runHook(this.#host, target, 'PostStart', hook, hookTimeoutMs))) return
    const view = this.#views.get(container.name)
    if (view?.run?.id !== id || view.run.phase !== 'running' || view.busy !== undefined) return
    this.#stop({ container, why: 'hook' })
    this.sync()
  }

  #backOff(cell: ContainerRecord, failedAtMs: number): void {
    const { name } = cell.container
    const dueMs = retryAtMs(cell.crashBackOff, failedAtMs, this.#host.crashPace)
    if (dueMs <= this.#nowMs) return this.#set(name, { retryAtMs: dueMs, waiting: undefined })
    const { waiting, event } = crashBackOffText(this.#pod, name, dueMs - failedAtMs)
    this.#set(name, { retryAtMs: dueMs, waiting })
    this.#host.recorder.event(subjectOf({ pod: this.#pod, ...cell }), 'Warning', 'BackOff', event)
  }

  // Ending ---------------------------------------------------------------------------------------------

  #stop({ container, why }: Stop): void {
    const { name } = container
    const id = this.#views.get(name)?.run?.id
    if (id === undefined) return
    this.#set(name, { busy: 'stopping', unhealthy: undefined })
    this.#stops.begin(this.#cells.get(name) as ContainerRecord, why, id, this.#ending)
  }

  #tearDown(): void {
    if (!this.#over) {
      this.#turn(true)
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
    for (const run of this.#runs) run.cancel()
    this.#kept.removeAll()
    this.#host.released(this.uid)
  }

  // State ----------------------------------------------------------------------------------------------

  get #nowMs(): number {
    return this.#host.ctx.clusterMs
  }

  #set(name: string, change: Partial<ContainerView>): void {
    this.#views.set(name, { ...(this.#views.get(name) ?? newContainerView), ...change })
    this.#stale = true
  }

  track(run: Running): void {
    for (const old of this.#runs) if (old.done) this.#runs.delete(old)
    if (!run.done) this.#runs.add(run)
  }

  #adopt(reports: readonly ContainerReport[]): void {
    for (const { config, phase, startedAtMs } of reports) {
      this.#kept.adopt(config.id)
      this.#sandbox.adopt(config.pod.ip)
      const cell = this.#cells.get(config.name)
      const view = this.#views.get(config.name)
      if (cell === undefined || view?.run?.id !== config.id || phase !== 'running') continue
      this.#set(config.name, this.#probes.adopt(cell, startedAtMs, view))
    }
    const runs = [...this.#views.values()].some(({ run }) => run?.phase === 'running')
    if (runs) this.track(this.#host.ctx.run(this.#sandbox.resume()))
  }
}
