// Decides which containers of a pod to start or stop. It is pure and level-triggered: it compares the spec with the
// current container states, and does not depend on past events.
//
// The rules follow upstream's `computePodActions`:
// - Init containers run one after another. Sidecars among them keep running and are restarted.
// - Regular containers start when initialization is complete.
// - A container that fails its liveness or startup probe is stopped.
// - An exited container is restarted according to its restart policy, after its backoff.
// - Sidecars are stopped when the last regular container has finished for good.
//
// An exit that matches a RestartAllContainers rule takes precedence. The other containers are stopped, and the pod
// starts over in its existing sandbox.

import type { Container, Pod } from '../kinds/index.js'
import { parseTime } from '../object/index.js'
import {
  type ContainerView,
  causeOfRestart,
  containersOf,
  isEphemeral,
  isFollowed,
  isOutdated,
  isSidecar,
  type PodView,
  viewOf
} from './container-view.js'

export interface Plan {
  readonly start: readonly Container[]
  readonly stop: readonly Stop[]
  /** No container runs or will run again. */
  readonly over: boolean
  /** The pod has exceeded its active deadline and must be failed. */
  readonly overdue: boolean
  /** All containers have stopped for a restart of the whole pod, and must be removed. */
  readonly reset?: true
  /** When to plan again even if nothing changes, or Infinity for never. */
  readonly wakeAtMs: number
}

export interface Stop {
  readonly container: Container
  /**
   * `hook` means that the postStart hook failed, `image` that the spec names a new image, and `all` that all containers
   * are being restarted.
   */
  readonly why: 'liveness' | 'startup' | 'hook' | 'image' | 'resize' | 'all' | 'pod'
}

interface Draft {
  readonly start: Container[]
  readonly stop: Stop[]
  wakeAtMs: number
}

/**
 * A restart of all containers has no backoff. Upstream's kubelet polls its runtime at this interval, which limits the
 * restart rate there.
 */
const restartAllMs = 1_000
const never = Number.POSITIVE_INFINITY
const planOf = ({ start, stop, wakeAtMs }: Draft, overdue: boolean, over: boolean): Plan => ({ start, stop, wakeAtMs, overdue, over })

export function planPod(pod: Pod, view: PodView, nowMs: number): Plan {
  const draft: Draft = { start: [], stop: [], wakeAtMs: never }
  const deadlineMs = deadlineOf(pod, view)
  const overdue = view.ending === undefined && nowMs >= deadlineMs
  if (view.ending === undefined && !overdue) {
    const cause = causeOfRestart(pod, view.containers)
    if (cause !== undefined) return planRestart(pod, view, nowMs, (cause.finishedAtMs ?? cause.startedAtMs) + restartAllMs)
    const finished = isFinished(pod, view)
    if (finished) stopAll(pod, view, draft)
    else planRunning(pod, view, nowMs, draft)
    if (deadlineMs !== never) draft.wakeAtMs = Math.min(draft.wakeAtMs, deadlineMs)
    return planOf(draft, overdue, finished && isIdle(pod, view))
  }
  if (overdue) return planOf(draft, overdue, false)
  stopAll(pod, view, draft)
  return planOf(draft, overdue, isIdle(pod, view))
}

function planRestart(pod: Pod, view: PodView, nowMs: number, dueMs: number): Plan {
  const left = containersOf(pod).filter(({ name }) => {
    const { run, busy } = viewOf(view, name)
    return (busy !== undefined || run?.phase === 'running') && !isEphemeral(pod, name)
  })
  const stop = left.filter(({ name }) => viewOf(view, name).busy === undefined).map((container): Stop => ({ container, why: 'all' }))
  const plan = planOf({ start: [], stop, wakeAtMs: dueMs > nowMs ? dueMs : deadlineOf(pod, view) }, false, false)
  return left.length === 0 && dueMs <= nowMs ? { ...plan, reset: true } : plan
}

/** Returns whether no container of the pod is running, starting or stopping. */
export function isIdle(pod: Pod, view: PodView): boolean {
  return containersOf(pod).every(({ name }) => {
    const { run, busy } = viewOf(view, name)
    return busy === undefined && run?.phase !== 'running'
  })
}

/** Returns whether all regular containers have exited, or an init container has failed, with no restart to follow. */
export function isFinished(pod: Pod, view: PodView): boolean {
  const { spec } = pod
  const isOver = (container: Container): boolean => {
    const { run, busy } = viewOf(view, container.name)
    return busy === undefined && run?.phase === 'exited' && !isFollowed(pod, container, run.exitCode ?? 0)
  }
  const inits = spec.initContainers ?? []
  return inits.some(one => isOver(one) && viewOf(view, one.name).run?.exitCode !== 0) || spec.containers.every(isOver)
}

/**
 * Returns whether all init containers have succeeded and all sidecars have started. This is implied once a regular
 * container has run.
 */
export function isInitialized(pod: Pod, view: PodView): boolean {
  if (pod.spec.containers.some(({ name }) => viewOf(view, name).run !== undefined)) return true
  return (pod.spec.initContainers ?? []).every(one => isPassed(one, viewOf(view, one.name)))
}

function isPassed(container: Container, { run, started }: ContainerView): boolean {
  if (isSidecar(container)) return run?.phase === 'running' && started
  return run?.phase === 'exited' && run.exitCode === 0
}

function planRunning(pod: Pod, view: PodView, nowMs: number, draft: Draft): void {
  for (const container of pod.spec.ephemeralContainers ?? []) planOne(pod, container, view, nowMs, draft)
  const initialized = pod.spec.containers.some(({ name }) => viewOf(view, name).run !== undefined)
  for (const container of pod.spec.initContainers ?? []) {
    const sidecar = isSidecar(container)
    if (initialized && !sidecar) continue
    planOne(pod, container, view, nowMs, draft, !sidecar)
    if (!initialized && !isPassed(container, viewOf(view, container.name))) return // The following containers must wait for this one.
  }
  for (const container of pod.spec.containers) planOne(pod, container, view, nowMs, draft)
}

function planOne(pod: Pod, container: Container, view: PodView, nowMs: number, draft: Draft, runsOnce = false): void {
  const state = viewOf(view, container.name)
  const { run, busy, unhealthy } = state
  if (busy !== undefined) return
  if (run?.phase === 'running') {
    // As in upstream, a running init container is not restarted when its image changes.
    const why = isOutdated(container, run) && !runsOnce ? 'image' : unhealthy
    if (why !== undefined) draft.stop.push({ container, why })
    return
  }
  if (run !== undefined && !isFollowed(pod, container, run.exitCode ?? 0)) return
  if (state.retryAtMs > nowMs) draft.wakeAtMs = Math.min(draft.wakeAtMs, state.retryAtMs)
  else draft.start.push(container)
}

function stopAll(pod: Pod, view: PodView, draft: Draft): void {
  for (const container of containersOf(pod)) {
    const { run, busy } = viewOf(view, container.name)
    if (busy === undefined && run?.phase === 'running') draft.stop.push({ container, why: 'pod' })
  }
}

/**
 * Returns whether a container of a terminating pod may be sent its stop signal. The preStop hooks of all containers run
 * at once, but a sidecar keeps running until all regular containers and all later sidecars have exited (upstream's
 * `terminationOrdering`).
 */
export function isNextToEnd(pod: Pod, view: PodView, container: Container): boolean {
  if (!isSidecar(container)) return true
  const inits = pod.spec.initContainers ?? []
  const later = inits.slice(inits.findIndex(({ name }) => name === container.name) + 1).filter(isSidecar)
  return [...pod.spec.containers, ...later].every(({ name }) => viewOf(view, name).run?.phase !== 'running')
}

/** Returns the time at which the pod exceeds its `activeDeadlineSeconds`. */
function deadlineOf(pod: Pod, view: PodView): number {
  const seconds = pod.spec.activeDeadlineSeconds
  if (seconds === undefined) return never
  const started = pod.status?.startTime === undefined ? undefined : parseTime(pod.status.startTime)
  const fromMs = started ?? view.startedAtMs
  return fromMs === undefined ? never : fromMs + seconds * 1000
}
