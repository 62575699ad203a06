// Starts, probes and stops the containers of one pod, and records their exits and back-offs. The pod worker decides
// which containers should run.
//
// A container is started only after its previous run is known to have exited.

import type { Delay, Flow } from '../../../runtime/actor/index.js'
import type { Container, Pod } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'
import type { ContainerExit, ContainerReport, VolumeFiles } from '../container-runtime-interface.js'
import {
  type ContainerView,
  copyView,
  findRestartAllCause,
  isEphemeral,
  newContainerView,
  type PodTermination,
  type PodView,
  removedForRestart,
  willRestart
} from '../container-state-snapshot.js'
import { addRecords, type ContainerRecord, updateRecord } from '../containers/container-spec-and-back-offs.js'
import { applyCpuAnnotations, cpuAnnotationsOf } from '../containers/cpu-annotations.js'
import { runHook } from '../containers/grace-periods-hooks-and-deletion.js'
import { ContainerPauses } from '../containers/pause-containers-during-faults.js'
import { exitOf, recoverContainerViews, viewsForNewSandbox } from '../containers/pod-state-recovery.js'
import { crashBackOffText, startContainer } from '../containers/start-container.js'
import { ContainerStops, type ContainerStopsOwner } from '../containers/stop-containers.js'
import { nextBackOffEntry, retryAtMs } from '../crash-back-off.js'
import { refusal } from '../node/runtime-health.js'
import type { ContainerStop } from '../pod-sync-plan.js'
import { eventReferenceOf, type PodHost } from '../pod-worker-dependencies.js'
import { PodProbes, type PodProbesOwner } from '../probes/pod-probes.js'
import { restartAtMs } from '../sync-retries.js'

export interface PodContainersOwner extends PodProbesOwner, ContainerStopsOwner {
  readonly ending: PodTermination | undefined
  /** Called when something that appears in the pod's status has changed. */
  markStatusStale(): void
  /** Delays status writes, so that the status does not show the gap before a stopped container restarts. */
  holdStatus(): void
}

const hookTimeoutMs = 600_000

export class PodContainers {
  readonly #host: PodHost
  readonly #owner: PodContainersOwner
  readonly #probes: PodProbes
  readonly #stops: ContainerStops
  readonly #records = new Map<string, ContainerRecord>()
  readonly views: Map<string, ContainerView>
  /** Exits that were reported before the runtime replied to the start request. */
  #earlyExits: Map<string, ContainerReport> | undefined
  #retainedIds: string[] = []
  #pauses: ContainerPauses | undefined // This is created when the first fault is injected.

  constructor(host: PodHost, owner: PodContainersOwner, reports: readonly ContainerReport[]) {
    this.#host = host
    this.#owner = owner
    this.#probes = new PodProbes(host, owner)
    this.#stops = new ContainerStops(host, owner)
    this.views = recoverContainerViews(this.#pod, reports, this.#nowMs, host.runtime)
    addRecords(this.#records, this.#pod)
  }

  get #pod(): Pod {
    return this.#owner.pod
  }

  get #nowMs(): number {
    return this.#host.ctx.clusterMs
  }

  set(name: string, change: Partial<ContainerView>): void {
    this.views.set(name, Object.assign(copyView(this.views.get(name) ?? newContainerView), change))
    this.#owner.markStatusStale()
  }

  /** The views for the pod's status. A container counts as started only at the relist after its postStart hook. */
  get reportedViews(): ReadonlyMap<string, ContainerView> {
    let reported: Map<string, ContainerView> | undefined
    for (const [name, view] of this.views) {
      if (!this.#isUnseen(name)) continue
      const before = this.#owner.ending === undefined ? this.#records.get(name)?.unseenRun?.viewBefore : undefined
      reported ??= new Map(this.views)
      reported.set(name, before ?? { ...view, started: false, ready: false })
    }
    return reported ?? this.views
  }

  #isUnseen(name: string): boolean {
    const run = this.views.get(name)?.run
    return run?.phase === 'running' && run.id === this.#records.get(name)?.unseenRun?.id
  }

  get hasUnseenRuns(): boolean {
    return [...this.#records.values()].some(({ unseenRun }) => unseenRun !== undefined)
  }

  /** Called at the relist that shows the containers that were started. Their probes begin. */
  noticeStarts(): void {
    for (const [name, record] of this.#records) {
      const { run, pendingOperation } = this.views.get(name) ?? newContainerView
      if (record.unseenRun === undefined || pendingOperation === 'stopping') continue
      record.unseenRun = undefined
      if (run?.phase === 'running') this.set(name, this.#probes.start(record, run.startedAtMs))
    }
  }

  triggerReadiness(): void {
    this.#probes.triggerReadiness(this.#records.values())
  }

  /** Called when the user adds or changes an image. Containers that could not start are retried immediately. */
  imagesChanged(): void {
    for (const [name, record] of this.#records) {
      record.pullBackOff = undefined
      const { waiting } = this.views.get(name) ?? {}
      if (waiting !== undefined && waiting.reason !== 'CrashLoopBackOff') this.set(name, { retryAtMs: 0 })
    }
    this.#owner.sync()
  }

  /** Whether the runtime has any container of the pod. */
  get hasRuns(): boolean {
    return this.#retainedIds.length > 0
  }

  /** Adopts the containers that were started before a kubelet restart. */
  adopt(reports: readonly ContainerReport[]): void {
    for (const { config, phase, startedAtMs, isPaused } of reports) {
      this.#retainedIds.push(config.id)
      const record = this.#records.get(config.name)
      const view = this.views.get(config.name)
      if (record === undefined || view?.run?.id !== config.id || phase !== 'running') continue
      this.set(config.name, this.#probes.adopt(record, startedAtMs, view))
      if (isPaused === true) this.#ensurePauses().adopt(config.id)
    }
    this.#recordMissedExits(reports)
    if (reports.length > 0) this.#followCpuAnnotations('')
  }

  /** Records the containers that ran according to the pod's status, but ended while the kubelet was down. */
  #recordMissedExits(reports: readonly ContainerReport[]): void {
    for (const { name, state } of this.#pod.status?.containerStatuses ?? []) {
      const run = this.views.get(name)?.run
      const container = this.#records.get(name)?.container
      if (state?.running === undefined || run?.phase === 'running' || container === undefined) continue
      if (run !== undefined && reports.some(({ config }) => config.id === run.id))
        this.#owner.history.exited(container, run)
      else this.#owner.history.missing(name, parseTime(state.running.startedAt ?? '') ?? this.#nowMs)
    }
  }

  #followCpuAnnotations(before: string): void {
    if (cpuAnnotationsOf(this.#pod) !== before) applyCpuAnnotations(this.#host, this.#pod, this.views)
  }

  /** Applies a change of the pod, which was `before` until now. */
  update(before: Pod): void {
    this.#followCpuAnnotations(cpuAnnotationsOf(before))
    addRecords(this.#records, this.#pod)
    for (const record of this.#records.values())
      if (updateRecord(record, this.#pod)) this.set(record.container.name, { retryAtMs: 0, waiting: undefined })
  }

  /** Sends the signals and runs the probes that are due. Returns the time of the next check. */
  run(view: PodView, nowMs: number): number {
    const records = [...this.#records.values()]
    if (!this.#host.faults.isEmpty) for (const { container } of records) this.#crash(container)
    const pauses = this.#host.faults.isEmpty ? this.#pauses : this.#ensurePauses()
    if (pauses !== undefined) for (const { container } of records) pauses.sync(container)
    return this.runWithoutRuntime(view, nowMs, records)
  }

  /** Does the part of `run` that goes on while the runtime does not respond. */
  runWithoutRuntime(view: PodView, nowMs: number, records = [...this.#records.values()]): number {
    return Math.min(
      this.#stops.run(records, view, nowMs),
      this.#probes.run(records, nowMs, this.#owner.ending !== undefined)
    )
  }

  #ensurePauses(): ContainerPauses {
    this.#pauses ??= new ContainerPauses(this.#host, this.#owner)
    return this.#pauses
  }

  /**
   * Returns whether the named container, or all containers if none is named, are paused or not running. Ephemeral
   * containers are ignored.
   */
  arePaused(containerName: string | undefined): boolean {
    const selected = [...this.views].filter(
      ([name]) => (containerName ?? name) === name && !isEphemeral(this.#pod, name)
    )
    return selected.every(([, { run }]) => run?.phase !== 'running' || this.#pauses?.isPaused(run.id) === true)
  }

  /** Returns the delays that the pod is waiting for: probes during startup, or grace periods during termination. */
  delays(): Delay[] {
    return (this.#owner.ending === undefined ? this.#probes : this.#stops).delays(this.#records.values(), this.#nowMs)
  }

  // Starting -------------------------------------------------------------------------------------------

  *start(container: Container, sandbox: { readonly files: readonly VolumeFiles[] }): Flow<void> {
    const record = this.#records.get(container.name) as ContainerRecord
    const view = this.views.get(container.name) ?? newContainerView
    const { run, restartCount } = view
    const attempt = run === undefined ? restartCount : restartCount + 1
    this.set(container.name, { pendingOperation: 'starting' })
    this.#probes.begin()
    const { init, pullBackOff } = record
    const isWanted = (): boolean => this.#owner.ending === undefined && record.container.image === container.image
    const latest = () => ({ pod: this.#pod, container: record.container, volumes: sandbox.files })
    const request = {
      pod: this.#pod,
      container,
      volumes: sandbox.files,
      init,
      attempt,
      podIp: this.#owner.podIp,
      pullBackOff,
      isWanted,
      latest
    }
    const result = yield* startContainer(this.#host, request)
    if (!result.ok) {
      if (result.pullBackOff !== undefined) record.pullBackOff = result.pullBackOff
      this.#owner.history.startFailed(container, result.recordedMessage)
      return this.set(container.name, {
        pendingOperation: undefined,
        waiting: result.waiting,
        retryAtMs: result.retryAtMs
      })
    }
    if (run !== undefined && run.id !== record.excusedRunId)
      record.crashBackOff = nextBackOffEntry(
        record.crashBackOff,
        run.finishedAtMs ?? run.startedAtMs,
        this.#host.crashBackOff
      )
    record.pullBackOff = undefined
    record.unseenRun = { id: result.run.id, viewBefore: view }
    this.#retainRun(container.name, result.run.id, (run ?? view.previousRun)?.id)
    this.#recordStart(record, {
      run: result.run,
      previousRun: run ?? view.previousRun,
      restartCount: attempt,
      waiting: undefined,
      pendingOperation: undefined,
      retryAtMs: 0
    })
    this.#followCpuAnnotations(cpuAnnotationsOf(request.pod))
    if (container.lifecycle?.postStart !== undefined && result.run.phase === 'running')
      yield* this.#postStart(record, result.run.id)
  }

  /** A start begins with a query for the image, so that is where it meets a dead runtime. */
  reportRefusal(container: Container): void {
    const subject = eventReferenceOf({ pod: this.#pod, ...this.#records.get(container.name) })
    const waiting = { reason: 'ImageInspectError', message: `Failed to inspect image "${container.image}": ${refusal}` }
    this.#host.recorder.event(subject, 'Warning', 'InspectFailed', waiting.message)
    this.#host.recorder.event(subject, 'Warning', 'Failed', `Error: ${waiting.reason}`)
    this.set(container.name, { waiting })
  }

  /**
   * Keeps the new run `id`, the run `previous` of the same container, and the last two runs of every other container.
   * All other runs of the pod are removed from the runtime, with their logs.
   */
  #retainRun(name: string, id: string, previous: string | undefined): void {
    const referenced = new Set([previous])
    for (const [other, { run, previousRun }] of this.views)
      if (other !== name) referenced.add(run?.id).add(previousRun?.id)
    for (const old of this.#retainedIds) if (!referenced.has(old)) this.#host.runtime.remove(old)
    this.#retainedIds = this.#retainedIds.filter(old => referenced.has(old)).concat(id)
  }

  #recordStart(record: ContainerRecord, change: Partial<ContainerView>): void {
    const { name } = record.container
    const { run } = change
    const running = run?.phase === 'running'
    this.set(name, { ...change, started: false, ready: false, failedProbe: undefined })
    this.#owner.history.started(record.container)
    if (run?.phase === 'exited') this.#owner.history.exited(record.container, run)
    const earlyExit = run === undefined ? undefined : this.#earlyExits?.get(run.id)
    this.#earlyExits = undefined
    if (running && earlyExit !== undefined) this.handleExit(earlyExit)
    else if (run?.phase === 'exited' && willRestart(this.#pod, record.container, run.exitCode ?? 0))
      this.#backOff(record, run.finishedAtMs ?? this.#nowMs)
  }

  *#postStart(record: ContainerRecord, id: string): Flow<void> {
    const { container, init } = record
    const hook = container.lifecycle?.postStart
    const target = { pod: this.#pod, container, init, id, podIp: this.#owner.podIp }
    if (hook === undefined || (yield* runHook(this.#host, target, 'PostStart', hook, hookTimeoutMs))) return
    const view = this.views.get(container.name)
    if (view?.run?.id !== id || view.run.phase !== 'running' || view.pendingOperation !== undefined) return
    this.stop({ container, stopReason: 'hook' })
    this.#owner.sync()
  }

  // Stopping -------------------------------------------------------------------------------------------

  stop({ container, stopReason }: ContainerStop): void {
    const { name } = container
    const id = this.views.get(name)?.run?.id
    if (id === undefined) return
    this.set(name, { pendingOperation: 'stopping', failedProbe: undefined })
    this.#owner.history.stopping({ container, stopReason })
    this.#stops.start(this.#records.get(name) as ContainerRecord, stopReason, id, this.#owner.ending)
  }

  handleIgnoredSignal(name: string): void {
    this.#stops.handleIgnoredSignal(name)
    this.#owner.sync()
  }

  /** Sends SIGKILL to all running containers, or to the named one, as a user on the node could. Returns their names. */
  kill(containerName: string | undefined): string[] {
    const running = [...this.views].flatMap(([name, { run }]) =>
      run?.phase === 'running' && (containerName ?? name) === name ? [{ name, id: run.id }] : []
    )
    for (const { id } of running) {
      this.#owner.history.killed(id)
      this.#host.runtime.stop(id, 'SIGKILL')
    }
    return running.map(({ name }) => name)
  }

  /**
   * Crashes a container that was already running when a crash fault was injected. Later runs receive the fault through
   * their config.
   */
  #crash(container: Container): void {
    const run = this.views.get(container.name)?.run
    if (run?.phase !== 'running') return
    const exitCode = this.#host.faults.crashCode(this.#pod, container)
    if (exitCode !== undefined) this.#host.runtime.crash(run.id, exitCode)
  }

  handleExit(report: ContainerReport): void {
    const { name, id } = report.config
    const record = this.#records.get(name)
    const view = this.views.get(name)
    if (record === undefined || view === undefined || report.exit === undefined) return
    if (view.run?.id !== id) this.#earlyExits = (this.#earlyExits ?? new Map()).set(id, report)
    else if (view.run.phase === 'running') this.#recordExit(record, report.exit)
  }

  #recordExit(record: ContainerRecord, exit: ContainerExit, isLost = false): void {
    const { name } = record.container
    const view = this.views.get(name)
    if (view?.run === undefined) return
    const run = { ...view.run, phase: 'exited' as const, ...exitOf(exit) }
    this.#probes.stop(name)
    this.#pauses?.forget(run.id)
    const stopCause = this.#stops.end(name)
    const cause = this.#owner.ending === undefined ? stopCause : 'pod'
    if (cause === undefined && isLost) this.#owner.history.lost(name, run.startedAtMs)
    else if (cause === undefined) this.#owner.history.exited(record.container, run)
    if (cause !== undefined && cause !== 'pod' && cause !== 'all') this.#owner.holdStatus()
    this.set(name, { run, pendingOperation: undefined, started: false, ready: false, failedProbe: undefined })
    // After an image change or a resize, the container restarts immediately, regardless of the restart policy.
    if (cause === 'image' || cause === 'resize')
      this.set(name, { run: undefined, previousRun: run, restartCount: view.restartCount + 1 })
    else if (cause !== 'pod' && willRestart(this.#pod, record.container, run.exitCode ?? 0)) {
      const isProbeKill = cause === 'liveness' || cause === 'startup'
      if (isProbeKill && view.previousRun === undefined) record.excusedRunId = run.id
      if (isProbeKill && this.#hasServedBackOff(record, view)) this.set(name, { retryAtMs: 0, waiting: undefined })
      else this.#backOff(record, run.finishedAtMs ?? this.#nowMs)
    }
    this.#owner.sync()
  }

  /**
   * Upstream kills and restarts a container whose probe fails in one sync. Its `doBackOff` then still sees that
   * container running, and counts the back-off from the exit before.
   */
  #hasServedBackOff({ crashBackOff }: ContainerRecord, { previousRun }: ContainerView): boolean {
    const exitedAtMs = previousRun?.finishedAtMs
    return exitedAtMs === undefined || retryAtMs(crashBackOff, exitedAtMs) <= this.#nowMs
  }

  #backOff(record: ContainerRecord, failedAtMs: number): void {
    if (findRestartAllCause(this.#pod, this.views) !== undefined) return
    const { name } = record.container
    const dueMs = retryAtMs(record.crashBackOff, failedAtMs)
    if (dueMs <= this.#nowMs) return this.set(name, { retryAtMs: dueMs, waiting: undefined })
    const { waiting, event } = crashBackOffText(this.#pod, name, dueMs - failedAtMs)
    this.set(name, { retryAtMs: restartAtMs(this.#host, Math.max(failedAtMs, this.#nowMs), dueMs), waiting })
    this.#host.recorder.event(eventReferenceOf({ pod: this.#pod, ...record }), 'Warning', 'BackOff', event)
  }

  /** Marks all running containers as exited after their shim has died. */
  handleRuntimeLost(reason: string): void {
    for (const [name, { run }] of [...this.views])
      if (run?.phase === 'running') this.#recordMissing(name, `its thread ended: ${reason}`)
  }

  /**
   * Resets the containers after the sandbox was lost. As in upstream, init containers run again, because their effects
   * were lost with it.
   */
  resetForNewSandbox(): void {
    for (const [name, view] of viewsForNewSandbox(this.#pod, this.views)) this.set(name, view)
  }

  /**
   * Resets the containers once all have exited for a pod-wide restart, so that they start as in a new pod. The old
   * containers stay in the runtime until a new one has started, which preserves the pod's volumes.
   */
  reset(): void {
    for (const [name, { run, restartCount }] of [...this.views]) {
      if (run === undefined || isEphemeral(this.#pod, name)) continue
      const previousRun = { ...run, exitCode: 137, ...removedForRestart }
      this.set(name, { ...newContainerView, previousRun, restartCount: restartCount + 1, waiting: removedForRestart })
    }
    this.#owner.sync()
  }

  /** Compares the containers with the runtime's list as of `asOfMs`, and records any exits that were not reported. */
  reconcile(reports: readonly ContainerReport[], asOfMs: number): void {
    for (const report of reports) if (report.phase === 'exited') this.handleExit(report)
    const reportedIds = new Set(reports.map(({ config }) => config.id))
    for (const [name, { run }] of [...this.views]) {
      if (run?.phase === 'running' && run.startedAtMs < asOfMs && !reportedIds.has(run.id))
        this.#recordMissing(name, 'the runtime does not know it')
    }
    this.#owner.sync()
  }

  #recordMissing(name: string, message: string): void {
    const record = this.#records.get(name)
    if (record !== undefined)
      this.#recordExit(record, { atMs: this.#nowMs, exitCode: 137, reason: 'Error', message }, true)
  }

  removeAll(): void {
    for (const id of this.#retainedIds) this.#host.runtime.remove(id)
  }
}
