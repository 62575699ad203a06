// ContainerView: what a kubelet knows of one container of a pod: its latest run, the one before, and why it waits.
//
// Times are milliseconds of the cluster's clock. Values are replaced, never changed: a planner may keep what it was given.

import { type Container, type ContainerStatus, isToRestart, mayRestartAll, type Pod, restartsAll } from '../kinds/index.js'
import type { PodAllocation } from './pods/resize.js'

/** One run of a container, from its start to its removal. */
export interface ContainerRun {
  readonly id: string // `kabuki://<64 hex digits>`
  readonly attempt: number // 0 for the first: what restartCount shows.
  readonly phase: 'running' | 'exited'
  readonly image: string // Normalised.
  readonly imageId: string
  readonly imageAsked?: string // As the pod's spec had it.
  readonly user?: ContainerStatus['user'] // Absent: its runtime does not tell.
  readonly startedAtMs: number
  readonly finishedAtMs?: number
  readonly exitCode?: number
  readonly signal?: number
  readonly reason?: string // Completed, Error, OOMKilled, ContainerStatusUnknown
  readonly message?: string
}

export interface ContainerView {
  readonly run: ContainerRun | undefined
  readonly last: ContainerRun | undefined // The one before `run`; it has exited.
  readonly restartCount: number
  /** Why it does not run, if there is more to say than that it has not started or has exited. */
  readonly waiting: { readonly reason: string; readonly message?: string } | undefined
  /** An operation is under way: nothing else is to be started. */
  readonly busy: 'starting' | 'stopping' | undefined
  /** It is not to be started before this. */
  readonly retryAtMs: number
  readonly started: boolean // The startup probe passed, or there is none.
  readonly ready: boolean // The readiness probe says so, or there is none.
  readonly unhealthy: 'liveness' | 'startup' | undefined // Its probe gave up on this run.
}

export const newContainerView: ContainerView = {
  run: undefined,
  last: undefined,
  restartCount: 0,
  waiting: undefined,
  busy: undefined,
  retryAtMs: 0,
  started: false,
  ready: false,
  unhealthy: undefined
}

/** Written out, so that all views have one shape: V8 gives a spread's result a new one, and is slow to make it. */
export const copyOfView = (view: ContainerView): ContainerView => ({
  run: view.run,
  last: view.last,
  restartCount: view.restartCount,
  waiting: view.waiting,
  busy: view.busy,
  retryAtMs: view.retryAtMs,
  started: view.started,
  ready: view.ready,
  unhealthy: view.unhealthy
})

export interface PodView {
  readonly containers: ReadonlyMap<string, ContainerView> // Init containers too: names are unique in a pod.
  readonly podIp: string | undefined
  readonly startedAtMs: number | undefined // When this kubelet first took it: status.startTime.
  /** What its containers have of the node, and why that is not what they ask for. Absent: they have it. */
  readonly allocation?: Pick<PodAllocation, 'given' | 'givenSpec' | 'refusal' | 'keptBy'>
  /** The pod as a whole is over or being ended: nothing is started any more. */
  readonly ending: PodEnding | undefined
}

export interface PodEnding {
  readonly why: 'deleted' | 'failed' // failed: by the kubelet's own judgement, for `reason`.
  readonly reason?: string // DeadlineExceeded, Preempting, OutOfcpu
  readonly message?: string
  readonly isRejected?: true // It was never admitted: it has no containers to tell of.
  readonly disruption?: string // What its condition DisruptionTarget says; absent: it has none.
  readonly graceSeconds?: number // In place of its own.
}

/** Why its kubelet ends a pod that was admitted. */
export type Eviction = Omit<PodEnding, 'why' | 'isRejected'> & Required<Pick<PodEnding, 'reason' | 'message'>>

/** An init container that stays: a sidecar. */
export const isSidecar = (container: Container): boolean => container.restartPolicy === 'Always'

export const viewOf = (view: PodView, name: string): ContainerView => view.containers.get(name) ?? newContainerView

/** Those that are added to a pod to look into it run once, and nobody waits for them. */
export const containersOf = ({ spec }: Pod): readonly Container[] =>
  spec.initContainers === undefined && spec.ephemeralContainers === undefined
    ? spec.containers
    : [...(spec.initContainers ?? []), ...spec.containers, ...(spec.ephemeralContainers ?? [])]

export const isEphemeral = ({ spec }: Pod, name: string): boolean => spec.ephemeralContainers?.some(one => one.name === name) === true

/** Its spec names another image than the one it runs. */
export const isOutdated = ({ image = '' }: Container, { imageAsked = image }: ContainerRun): boolean => imageAsked !== image

/** Whether that run, now exited, is to be followed by another, as the pod stands. */
export function isFollowed(pod: Pod, container: Container, exitCode: number): boolean {
  if (isEphemeral(pod, container.name)) return false
  const isInit = pod.spec.initContainers?.some(({ name }) => name === container.name) === true
  // An init container that succeeded is done.
  return !(isInit && !isSidecar(container) && exitCode === 0) && isToRestart(pod.spec, container, exitCode)
}

/** What the status says of a container that was removed for a restart of all. */
export const removedForRestart = {
  reason: 'RestartingAllContainers',
  message: 'The container is removed because RestartAllContainers in place'
}

/** Returns the run whose exit has all containers restarted, until they are removed. */
export function causeOfRestart(pod: Pod, views: PodView['containers']): ContainerRun | undefined {
  if (!mayRestartAll(pod.spec)) return undefined
  for (const container of containersOf(pod)) {
    const run = views.get(container.name)?.run
    if (run?.phase === 'exited' && restartsAll(container, run.exitCode ?? 0) && !isEphemeral(pod, container.name)) return run
  }
  return undefined
}
