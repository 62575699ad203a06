// Plan: what is to be done now about the containers of one pod. Pure and level-triggered: it looks at what the pod should be
// and what its containers are, never at what happened.
//
// As upstream's computePodActions: init containers one after the other, sidecars among them stay and are restarted; regular
// containers once all that is done; what failed its liveness or startup probe is stopped; what exited is started again as the
// restart policy says, not before its back-off; sidecars are stopped when the last regular container is over for good.
// An exit whose rule restarts all containers comes before all that: the others are stopped, and the pod begins again in its sandbox.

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
  /** The deadline of the pod has passed: it is to fail. */
  readonly overdue: boolean
  /** All containers have ended for a restart, and are to be removed. */
  readonly reset?: true
  /** When to plan again though nothing happened; Infinity if never. */
  readonly wakeAtMs: number
}

export interface Stop {
  readonly container: Container
  /** hook: its postStart failed. image: it is to run another one. all: all containers are restarted. */
  readonly why: 'liveness' | 'startup' | 'hook' | 'image' | 'resize' | 'all' | 'pod'
}

interface Draft {
  readonly start: Container[]
  readonly stop: Stop[]
  wakeAtMs: number
}

/** No back-off slows a restart of all containers. Upstream's kubelet looks at its runtime this often, which does. */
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

/** Nothing of it runs or is being started or stopped. */
export function isIdle(pod: Pod, view: PodView): boolean {
  return containersOf(pod).every(({ name }) => {
    const { run, busy } = viewOf(view, name)
    return busy === undefined && run?.phase !== 'running'
  })
}

/** Every regular container is over for good, or an init container failed for good. */
export function isFinished(pod: Pod, view: PodView): boolean {
  const { spec } = pod
  const isOver = (container: Container): boolean => {
    const { run, busy } = viewOf(view, container.name)
    return busy === undefined && run?.phase === 'exited' && !isFollowed(pod, container, run.exitCode ?? 0)
  }
  const inits = spec.initContainers ?? []
  return inits.some(one => isOver(one) && viewOf(view, one.name).run?.exitCode !== 0) || spec.containers.every(isOver)
}

/** All init containers are done, and all sidecars are started; or a regular container has run, which says the same. */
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
    if (!initialized && !isPassed(container, viewOf(view, container.name))) return // The next one waits for it.
  }
  for (const container of pod.spec.containers) planOne(pod, container, view, nowMs, draft)
}

function planOne(pod: Pod, container: Container, view: PodView, nowMs: number, draft: Draft, runsOnce = false): void {
  const state = viewOf(view, container.name)
  const { run, busy, unhealthy } = state
  if (busy !== undefined) return
  if (run?.phase === 'running') {
    // As upstream, an init container that is at work is left alone.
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
 * Whether a container of a pod that ends is to be signalled. All are stopped at once, and their preStop hooks run; but a sidecar
 * keeps working until every regular container has ended, and every sidecar that began after it (upstream's terminationOrdering).
 */
export function isNextToEnd(pod: Pod, view: PodView, container: Container): boolean {
  if (!isSidecar(container)) return true
  const inits = pod.spec.initContainers ?? []
  const later = inits.slice(inits.findIndex(({ name }) => name === container.name) + 1).filter(isSidecar)
  return [...pod.spec.containers, ...later].every(({ name }) => viewOf(view, name).run?.phase !== 'running')
}

/** When the pod has been active for too long. */
function deadlineOf(pod: Pod, view: PodView): number {
  const seconds = pod.spec.activeDeadlineSeconds
  if (seconds === undefined) return never
  const started = pod.status?.startTime === undefined ? undefined : parseTime(pod.status.startTime)
  const fromMs = started ?? view.startedAtMs
  return fromMs === undefined ? never : fromMs + seconds * 1000
}
