// A `ContainerView` is the kubelet's state for one container of a pod. It holds the latest run, the previous run, and
// the reason why the container is waiting.
//
// Times are in milliseconds on the cluster clock. Views are immutable and are replaced on change, so the planner may
// retain them.

import type { Attribution } from '../../runtime/actor/index.js'
import {
  type Container,
  type ContainerStatus,
  mayRestartAll,
  type Pod,
  restartsAll,
  shouldRestart
} from '../kinds/index.js'
import type { PodAllocation } from './pods/resize.js'

/** One run of a container, from its start to its removal. */
export interface ContainerRun {
  readonly id: string // The ID has the form `kabuki://<64 hex digits>`.
  readonly attempt: number // This is 0 for the first run, and is reported as `restartCount`.
  readonly phase: 'running' | 'exited'
  readonly image: string // The normalised image name.
  readonly imageId: string
  readonly imageAsked?: string // The image name as written in the pod's spec.
  readonly user?: ContainerStatus['user'] // This is absent if the runtime does not report the user.
  readonly startedAtMs: number
  readonly finishedAtMs?: number
  readonly exitCode?: number
  readonly signal?: number
  readonly reason?: string // Completed, Error, OOMKilled, ContainerStatusUnknown
  readonly message?: string
}

export interface ContainerView {
  readonly run: ContainerRun | undefined
  readonly previousRun: ContainerRun | undefined // The run before `run`, which has exited.
  readonly restartCount: number
  /**
   * The reason why the container is waiting, such as CrashLoopBackOff. This is undefined if there is no specific reason
   * to report.
   */
  readonly waiting: { readonly reason: string; readonly message?: string } | undefined
  /** The operation in progress. No other operation may start until it has finished. */
  readonly pendingOperation: 'starting' | 'stopping' | undefined
  /** The earliest time at which the container may be started. */
  readonly retryAtMs: number
  readonly started: boolean // True if the startup probe has passed, or the container has none.
  readonly ready: boolean // True if the readiness probe passes, or the container has none.
  /** The probe that has reached its failure threshold during this run. */
  readonly failedProbe: 'liveness' | 'startup' | undefined
}

export const newContainerView: ContainerView = {
  run: undefined,
  previousRun: undefined,
  restartCount: 0,
  waiting: undefined,
  pendingOperation: undefined,
  retryAtMs: 0,
  started: false,
  ready: false,
  failedProbe: undefined
}

/**
 * The fields are listed explicitly so that all views share one hidden class. V8 gives the result of a spread a new
 * hidden class, which is slow to create.
 */
export const copyView = (view: ContainerView): ContainerView => ({
  run: view.run,
  previousRun: view.previousRun,
  restartCount: view.restartCount,
  waiting: view.waiting,
  pendingOperation: view.pendingOperation,
  retryAtMs: view.retryAtMs,
  started: view.started,
  ready: view.ready,
  failedProbe: view.failedProbe
})

export interface PodView {
  /** The views by container name, including init containers. Names are unique within a pod. */
  readonly containers: ReadonlyMap<string, ContainerView>
  readonly podIp: string | undefined
  /** When this kubelet first accepted the pod, which is reported as `status.startTime`. */
  readonly startedAtMs: number | undefined
  /**
   * The resources allocated to the pod's containers, and why they differ from the requested ones. This is absent if
   * they do not differ.
   */
  readonly allocation?: Pick<PodAllocation, 'allocatedTo' | 'allocatedSpec' | 'rejection' | 'resourcesBeforeResize'>
  /** Set if the whole pod has terminated or is terminating. No more containers are started. */
  readonly termination: PodTermination | undefined
}

export interface PodTermination {
  readonly cause: 'deleted' | 'finished' | 'failed' // `failed` means that the kubelet stops the pod for `reason`.
  readonly reason?: string // For example DeadlineExceeded, Preempting or OutOfcpu.
  readonly message?: string
  readonly isRejected?: true // The pod was never admitted, so it has no container statuses.
  /** The message of the pod's DisruptionTarget condition. If it is absent, the condition is not set. */
  readonly disruption?: string
  readonly graceSeconds?: number // Overrides the pod's own termination grace period.
}

/** The failure that is reported for a pod that has exceeded `activeDeadlineSeconds`. */
export const deadlineExceeded = {
  cause: 'failed',
  reason: 'DeadlineExceeded',
  message: 'Pod was active on the node longer than the specified deadline'
} as const

/** The reason why the kubelet terminates a pod that it had admitted. */
export type PodEviction = Omit<PodTermination, 'cause' | 'isRejected'> &
  Required<Pick<PodTermination, 'reason' | 'message'>> & { readonly why?: Partial<Attribution> }

/** A sidecar is an init container that keeps running. */
export const isSidecar = (container: Container): boolean => container.restartPolicy === 'Always'

export const viewOf = (view: PodView, name: string): ContainerView => view.containers.get(name) ?? newContainerView

/**
 * Returns the init, regular and ephemeral containers. Ephemeral containers run only once, and the pod does not wait for
 * them.
 */
export const containersOf = ({ spec }: Pod): readonly Container[] =>
  spec.initContainers === undefined && spec.ephemeralContainers === undefined
    ? spec.containers
    : [...(spec.initContainers ?? []), ...spec.containers, ...(spec.ephemeralContainers ?? [])]

export const isEphemeral = ({ spec }: Pod, name: string): boolean =>
  spec.ephemeralContainers?.some(container => container.name === name) === true

/** Returns whether the spec names a different image than the one that the container is running. */
export const isImageOutdated = ({ image = '' }: Container, { imageAsked = image }: ContainerRun): boolean =>
  imageAsked !== image

/** Returns whether the container is restarted after exiting with this code, under the pod's current spec. */
export function willRestart(pod: Pod, container: Container, exitCode: number): boolean {
  if (isEphemeral(pod, container.name)) return false
  const isInit = pod.spec.initContainers?.some(({ name }) => name === container.name) === true
  // An init container that succeeded is done.
  return !(isInit && !isSidecar(container) && exitCode === 0) && shouldRestart(pod.spec, container, exitCode)
}

/** The reason and message in the status of a container that was removed by a RestartAllContainers rule. */
export const removedForRestart = {
  reason: 'RestartingAllContainers',
  message: 'The container is removed because RestartAllContainers in place'
}

/**
 * Returns the exited run that has triggered a restart of all containers, if any. The run is returned on every call
 * until the containers have been removed.
 */
export function findRestartAllCause(pod: Pod, views: PodView['containers']): ContainerRun | undefined {
  if (!mayRestartAll(pod.spec)) return undefined
  for (const container of containersOf(pod)) {
    const run = views.get(container.name)?.run
    if (run?.phase === 'exited' && restartsAll(container, run.exitCode ?? 0) && !isEphemeral(pod, container.name))
      return run
  }
  return undefined
}
