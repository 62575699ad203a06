// Decides how a pod ends, whatever has stopped it. The functions are pure, and follow upstream's generateAPIPodStatus,
// getPhase and TerminatePod.
//
// The exit codes decide: a pod whose regular containers have all exited with 0 has succeeded, even if it was evicted.
// The kubelet's reason for stopping it shows only if it has failed. Only a deadline overrides the exit codes.

import type { ContainerStatus, Pod, PodStatus } from '../../kinds/index.js'
import { deadlineExceeded, isSidecar, type PodView } from '../container-state-snapshot.js'
import { deadlineOf, isFinished, isIdle } from '../pod-sync-plan.js'

export type PodOutcome = Required<Pick<PodStatus, 'phase'>> & {
  readonly reason?: string | undefined
  readonly message?: string | undefined
}

export const isTerminal = ({ status }: Pick<Pod, 'status'>): boolean =>
  status?.phase === 'Succeeded' || status?.phase === 'Failed'

const hasRun = ({ state, lastState }: ContainerStatus): boolean =>
  state?.waiting === undefined || lastState?.terminated !== undefined

/** Returns the phase of a pod that has not ended, from the statuses of its regular containers. */
export const activePhaseOf = (main: readonly ContainerStatus[]): string => (main.every(hasRun) ? 'Running' : 'Pending')

/** Returns undefined while the outcome is open. `isStopped` is true if no container runs or will run again. */
export function outcomeOf(
  pod: Pod,
  view: PodView,
  main: readonly ContainerStatus[],
  { isStopped, nowMs }: { readonly isStopped: boolean; readonly nowMs: number }
): PodOutcome | undefined {
  if (isTerminal(pod)) return pod.status as PodOutcome
  const { reason, message } = view.termination ?? {}
  const isPastDeadline = reason === deadlineExceeded.reason || nowMs >= deadlineOf(pod, view.startedAtMs)
  if (isPastDeadline) return { ...deadlineExceeded, phase: 'Failed' }
  const hasCompleted = isFinished(pod, view) && isIdle(pod, view)
  if (!isStopped && !hasCompleted) return undefined
  if (main.every(({ state }) => state?.terminated?.exitCode === 0)) return { phase: 'Succeeded' }
  return hasCompleted || reason !== undefined || main.every(hasRun) ? { phase: 'Failed', reason, message } : undefined
}

const unknownExit = {
  exitCode: 137,
  reason: 'ContainerStatusUnknown',
  message: 'The container could not be located when the pod was terminated'
}

const withExit = (status: ContainerStatus): ContainerStatus =>
  status.state?.terminated === undefined ? { ...status, state: { terminated: unknownExit } } : status

/**
 * Returns the last status of a pod that has been cleaned up. It has failed unless it has succeeded, and each container
 * whose turn had come has an exit code.
 */
export function finalStatus({ spec }: Pod, status: PodStatus): PodStatus {
  const { initContainerStatuses: init, containerStatuses: main } = status
  const final = isTerminal({ status }) ? { ...status } : { ...status, phase: 'Failed' }
  const lastInit = spec.initContainers?.at(-1)
  const { state, lastState } = init?.at(-1) ?? {}
  const hasSucceeded = [state, lastState].some(candidate => candidate?.terminated?.exitCode === 0)
  const isInitialized = lastInit === undefined || main?.some(hasRun) === true || (!isSidecar(lastInit) && hasSucceeded)
  if (main !== undefined && isInitialized) final.containerStatuses = main.map(withExit)
  if (init === undefined) return final
  const lastTried = Math.max(0, init.findLastIndex(hasRun))
  final.initContainerStatuses = init.map((container, index) => (index <= lastTried ? withExit(container) : container))
  return final
}
