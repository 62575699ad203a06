// Pure functions that rebuild the state of a pod when the kubelet starts, from the runtime's containers and the pod's
// status in the API.
//
// A container that is running according to the status but is missing from the runtime exited while the kubelet was
// down. If the node's disk has a record of it, it gets code 255 and reason Unknown, as containerd reports after a
// reboot. Otherwise it gets the kubelet's code 137 and ContainerStatusUnknown. If no container of the pod is left, its
// sandbox is gone too, and its init containers run again.

import { type Container, type ContainerStatus, type Pod, shouldRestart } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'
import type { ContainerExit, ContainerReport, ContainerRuntime, RunOnDisk } from '../container-runtime-interface.js'
import {
  type ContainerRun,
  type ContainerView,
  containersOf,
  isEphemeral,
  isSidecar,
  newContainerView,
  removedForRestart
} from '../container-state-snapshot.js'

const unknownReason = 'ContainerStatusUnknown'
const rebootExit = { exitCode: 255, reason: 'Unknown' }

export function recoverContainerViews(
  pod: Pod,
  reports: readonly ContainerReport[],
  nowMs: number,
  disk: Pick<ContainerRuntime, 'isOnDisk' | 'runsOnDisk'> = { isOnDisk: () => false, runsOnDisk: () => [] }
): Map<string, ContainerView> {
  const views = new Map<string, ContainerView>()
  const runsOnDisk = disk.runsOnDisk(pod.metadata.uid ?? '')
  const statuses = [
    ...(pod.status?.initContainerStatuses ?? []),
    ...(pod.status?.containerStatuses ?? []),
    ...(pod.status?.ephemeralContainerStatuses ?? [])
  ]
  for (const container of containersOf(pod)) {
    const { name } = container
    const containerReports = reports
      .filter(({ config }) => config.name === name)
      .sort((a, b) => b.config.attempt - a.config.attempt)
    const status = statuses.find(candidate => candidate.name === name)
    views.set(
      name,
      recoverRemovedForRestart(containerReports, status, nowMs) ??
        (containerReports.length > 0
          ? fromReports(containerReports, status)
          : withUnreportedRun(
              fromStatus(status, nowMs, id => disk.isOnDisk(id)),
              container,
              runsOnDisk,
              nowMs
            ))
    )
  }
  if (reports.length === 0 && pod.metadata.deletionTimestamp === undefined)
    for (const [name, view] of viewsForNewSandbox(pod, views)) views.set(name, view)
  return views
}

/**
 * Returns the container views that change when a pod continues in a new sandbox. None of its containers is running at
 * that point.
 */
export function viewsForNewSandbox(
  pod: Pod,
  views: ReadonlyMap<string, ContainerView>
): (readonly [string, ContainerView])[] {
  const isFinished = (container: Container): boolean => {
    const run = views.get(container.name)?.run
    return run !== undefined && !willRestart(pod, container, run.exitCode ?? 0)
  }
  if (pod.spec.restartPolicy === 'Never' || pod.spec.containers.every(isFinished)) return []
  // Without init containers, nothing has to wait for its turn, and an exit that the runtime knows is an ordinary one.
  const isUnknown = views.values().some(({ run }) => run?.reason === unknownReason)
  if ((pod.spec.initContainers ?? []).length === 0 && !isUnknown) return []
  // A pod with a completed regular container counts as initialized, so only its sidecars would start.
  const inits = (pod.spec.initContainers ?? []).filter(
    candidate => isSidecar(candidate) || !pod.spec.containers.some(isFinished)
  )
  return [...inits, ...pod.spec.containers.filter(candidate => !isFinished(candidate))].flatMap(({ name }) => {
    const { run, restartCount = 0 } = views.get(name) ?? {}
    return run === undefined
      ? []
      : [[name, { ...newContainerView, previousRun: run, restartCount: restartCount + 1 }] as const]
  })
}

/**
 * Recovers a container that waits for its turn in a restart of all containers. The exit that the runtime reports is
 * already handled.
 */
function recoverRemovedForRestart(
  reports: readonly ContainerReport[],
  status: ContainerStatus | undefined,
  nowMs: number
): ContainerView | undefined {
  if (status?.state?.waiting === undefined || status.lastState?.terminated?.reason !== removedForRestart.reason)
    return undefined
  const { restartCount, lastState } = status
  if (reports.some(({ config }) => config.attempt >= restartCount)) return undefined
  return {
    ...newContainerView,
    previousRun: exitedRun(lastState, status, nowMs),
    restartCount,
    waiting: removedForRestart
  }
}

function fromReports(reports: readonly ContainerReport[], status: ContainerStatus | undefined): ContainerView {
  const run = runOf(reports[0] as ContainerReport)
  const previousReport = reports[1]
  return {
    ...newContainerView,
    run,
    previousRun: previousReport === undefined ? exitedRun(status?.lastState, status, 0) : runOf(previousReport),
    restartCount: run.attempt,
    // A ready container stays ready until a probe fails, so that a kubelet restart does not interrupt traffic.
    started: run.phase === 'running' && status?.started === true,
    ready: run.phase === 'running' && status?.ready === true
  }
}

function fromStatus(
  status: ContainerStatus | undefined,
  nowMs: number,
  isOnDisk: (id: string) => boolean
): ContainerView {
  if (status === undefined) return newContainerView
  const { restartCount, state } = status
  const previousRun = exitedRun(status.lastState, status, nowMs)
  const run = exitedRun(state, status, nowMs)
  if (run !== undefined) {
    const { message: _, ...withoutMessage } = run
    const isRebooted = state?.running !== undefined && isOnDisk(run.id)
    return {
      ...newContainerView,
      run: isRebooted ? { ...withoutMessage, ...rebootExit } : run,
      previousRun,
      restartCount
    }
  }
  // A container with one of these reasons is already waiting in a new sandbox, and its restart has been counted.
  if (state?.waiting?.reason === 'PodInitializing' || state?.waiting?.reason === 'ContainerCreating')
    return { ...newContainerView, previousRun, restartCount }
  return { ...newContainerView, run: state?.waiting && previousRun, restartCount }
}

/** Adds a run that the status never showed, such as one that was in its postStart hook when its machine went down. */
function withUnreportedRun(
  view: ContainerView,
  { name, image = '' }: Container,
  runsOnDisk: readonly RunOnDisk[],
  nowMs: number
): ContainerView {
  const nextAttempt = view.restartCount + (view.run === undefined ? 0 : 1)
  const unreported = runsOnDisk.filter(run => run.name === name && run.attempt >= nextAttempt)
  const [last] = unreported.sort((a, b) => b.attempt - a.attempt)
  if (last === undefined) return view
  const { id, attempt } = last
  const times = { startedAtMs: nowMs, finishedAtMs: nowMs }
  const run: ContainerRun = {
    id,
    attempt,
    phase: 'exited',
    image,
    imageId: view.run?.imageId ?? '',
    ...times,
    ...rebootExit
  }
  return { ...newContainerView, run, previousRun: view.run ?? view.previousRun, restartCount: attempt }
}

function willRestart(pod: Pod, container: Container, exitCode: number): boolean {
  if (isEphemeral(pod, container.name)) return false
  return isSidecar(container) ? pod.spec.restartPolicy !== 'Never' : shouldRestart(pod.spec, container, exitCode)
}

function exitedRun(
  state: ContainerStatus['state'],
  status: ContainerStatus | undefined,
  nowMs: number
): ContainerRun | undefined {
  if (state === undefined || status === undefined) return undefined
  const { terminated, running } = state
  const { user } = status
  const common = {
    attempt: status.restartCount,
    phase: 'exited' as const,
    image: status.image,
    imageId: status.imageID,
    ...(user !== undefined && { user })
  }
  const time = (text: string | undefined): number => (text === undefined ? undefined : parseTime(text)) ?? nowMs
  if (terminated !== undefined) {
    const { exitCode, signal, reason, message } = terminated
    return {
      ...common,
      id: terminated.containerID ?? '',
      startedAtMs: time(terminated.startedAt),
      finishedAtMs: time(terminated.finishedAt),
      exitCode,
      ...(signal === undefined ? {} : { signal }),
      ...(reason === undefined ? {} : { reason }),
      ...(message === undefined ? {} : { message })
    }
  }
  if (running === undefined) return undefined
  return {
    ...common,
    id: status.containerID ?? '',
    startedAtMs: time(running.startedAt),
    finishedAtMs: nowMs,
    exitCode: 137,
    reason: unknownReason,
    message: 'The container could not be located when the pod was deleted.  The container used to be Running'
  }
}

/** Converts a report from the container runtime to a `ContainerRun`. */
export function runOf({ config, phase, process, startedAtMs, exit }: ContainerReport): ContainerRun {
  const { id, attempt, image, imageId, imageAsked } = config
  const requestedImage = imageAsked === undefined ? {} : { imageAsked }
  const { uid, gid = 0, groups = [gid] } = process ?? {}
  const user = uid !== undefined && { user: { linux: { uid, gid, supplementalGroups: [...groups] } } }
  return {
    id,
    attempt,
    phase,
    image,
    imageId,
    ...requestedImage,
    ...user,
    startedAtMs,
    ...(exit === undefined ? {} : exitOf(exit))
  }
}

export function exitOf(exit: ContainerExit): Partial<ContainerRun> {
  const { atMs, exitCode, signal, reason, message } = exit
  return {
    finishedAtMs: atMs,
    exitCode,
    reason: reason ?? (exitCode === 0 ? 'Completed' : 'Error'),
    ...(signal === undefined ? {} : { signal }),
    ...(message === undefined ? {} : { message })
  }
}
