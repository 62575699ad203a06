// Computes the status that a kubelet reports for a pod: its container states, phase and conditions. The functions are
// pure and deterministic.
//
// The conditions, reasons and messages follow upstream (kubelet_pods.go, status/generate.go). Fields that
// other components wrote, such as readiness gates, the scheduler's condition and nominatedNodeName, are preserved.

import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
import {
  type Container,
  type ContainerState,
  type ContainerStatus,
  mayRestartAll,
  type Pod,
  type PodStatus
} from '../../kinds/index.js'
import { withSecondaryAddress } from '../../network/index.js'
import { type Condition, findCondition, formatTime, isBeingDeleted } from '../../object/index.js'
import {
  type ContainerRun,
  findRestartAllCause,
  isSidecar,
  type PodTermination,
  type PodView,
  viewOf
} from '../container-state-snapshot.js'
import { isInitialized } from '../pod-sync-plan.js'
import { activePhaseOf, isTerminal, outcomeOf } from './phase.js'
import { setPodResources } from './pod-resources.js'

export interface PodStatusInput {
  readonly hostIp: string
  readonly twinPrefix?: string | undefined
  readonly nowMs: number
  /** True if no container will run again. */
  readonly isFinished: boolean
  readonly gates?: Gates
}

export function podStatus(pod: Pod, view: PodView, input: PodStatusInput): PodStatus {
  const old = pod.status ?? {}
  if (view.termination?.isRejected === true) return rejectedStatus(pod, view.termination, input.nowMs)
  const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec
  const count = containers.length + initContainers.length
  const waitingReason = initContainers.length > 0 && !isInitialized(pod, view) ? 'PodInitializing' : 'ContainerCreating'
  const shared = { waitingReason, runsOnce: false, count, isDeleted: isBeingDeleted(pod) }
  const init = initContainers.map(container =>
    containerStatus(container, view, { ...shared, waitingReason: 'PodInitializing', runsOnce: !isSidecar(container) })
  )
  const main = containers.map(container => containerStatus(container, view, shared))
  const { nowMs, gates, isFinished } = input
  const outcome = outcomeOf(pod, view, main, { isStopped: isFinished, nowMs })
  // While a container may still be running, only the conditions show the outcome.
  const reported = isFinished || isTerminal(pod) ? outcome : undefined
  const podIp = pod.spec.hostNetwork === true ? input.hostIp : view.podIp
  const ipsOf = (address: string) => withSecondaryAddress(address, input.twinPrefix).map(ip => ({ ip }))
  const status = withoutReason(old)
  if (pod.metadata.generation !== undefined) status.observedGeneration = pod.metadata.generation
  status.phase = reported?.phase ?? activePhaseOf(main)
  if (reported?.reason !== undefined) status.reason = reported.reason
  if (reported?.message !== undefined) status.message = reported.message
  status.hostIP = input.hostIp
  status.hostIPs = ipsOf(input.hostIp)
  if (podIp !== undefined) {
    status.podIP = podIp
    status.podIPs = ipsOf(podIp)
  }
  if (view.startedAtMs !== undefined) status.startTime ??= formatTime(view.startedAtMs)
  if (init.length > 0) status.initContainerStatuses = init
  status.containerStatuses = main
  if (ephemeralContainers.length > 0)
    status.ephemeralContainerStatuses = ephemeralContainers.map(container => ({
      ...containerStatus(container, view, shared),
      ready: false
    }))
  const phase = outcome?.phase ?? status.phase
  status.conditions = podConditions(pod, view, { phase, init, main, nowMs, gates, isFinished })
  if (input.gates?.has('InPlacePodLevelResourcesVerticalScaling')) {
    setPodResources(status, view.allocation?.allocatedSpec(pod.spec) ?? pod.spec)
    if (old.resources !== undefined && isBeingResized(view)) status.resources = old.resources
  }
  return status
}

/** Copies the status without `reason` and `message`, which are set again only if they still apply. */
function withoutReason(old: PodStatus): PodStatus {
  const copy: Record<string, unknown> = {}
  for (const name in old) if (name !== 'reason' && name !== 'message') copy[name] = old[name as keyof PodStatus]
  return copy
}

/** Like upstream's rejectPod, this reports the reason and adds no container statuses. */
function rejectedStatus(
  { metadata, status }: Pod,
  { reason = '', message = '' }: PodTermination,
  nowMs: number
): PodStatus {
  const { generation } = metadata
  const observed = generation === undefined ? {} : { observedGeneration: generation }
  return { ...status, ...observed, phase: 'Failed', reason, message, startTime: status?.startTime ?? formatTime(nowMs) }
}

// Containers -------------------------------------------------------------------------------------------

interface ContainerStatusInput {
  readonly waitingReason: string
  readonly runsOnce: boolean
  readonly count: number // The number of containers in the pod.
  readonly isDeleted: boolean // A container of such a pod no longer waits for a restart.
}

function containerStatus(
  container: Container,
  pod: PodView,
  { waitingReason, runsOnce, count, isDeleted }: ContainerStatusInput
): ContainerStatus {
  const view = viewOf(pod, container.name)
  const { run, previousRun: last, restartCount } = view
  const running = run?.phase === 'running'
  const allocated = pod.allocation?.allocatedTo(container.name) ?? container.resources
  const beforeResize = running ? pod.allocation?.resourcesBeforeResize(container.name, run.id) : undefined
  const actual = beforeResize === undefined ? allocated : beforeResize.resources
  const isWaiting = view.waiting !== undefined && !running && !isDeleted
  const previousRun = isWaiting && run !== undefined ? run : last
  const status: ContainerStatus = {
    name: container.name,
    state: isWaiting
      ? { waiting: { ...view.waiting } }
      : run === undefined
        ? { waiting: { reason: waitingReason } }
        : stateOf(run, count),
    lastState: previousRun === undefined ? {} : stateOf(previousRun, count),
    ready: runsOnce ? run?.phase === 'exited' && run.exitCode === 0 && !isWaiting : running && view.ready,
    restartCount,
    image: run?.image ?? container.image ?? '',
    imageID: run?.imageId ?? ''
  }
  if (run !== undefined) status.containerID = run.id
  status.started = running && view.started
  if (run !== undefined && container.lifecycle?.stopSignal !== undefined)
    status.stopSignal = container.lifecycle.stopSignal
  if (run?.user !== undefined) status.user = run.user
  if (actual !== undefined) status.resources = actual
  if (allocated?.requests !== undefined) status.allocatedResources = allocated.requests
  return status
}

function stateOf(run: ContainerRun, count: number): ContainerState {
  const startedAt = formatTime(run.startedAtMs)
  if (run.phase === 'running') return { running: { startedAt } }
  const { exitCode = 0, signal, message } = run
  return {
    terminated: {
      exitCode,
      ...(signal === undefined ? {} : { signal }),
      reason: run.reason ?? (exitCode === 0 ? 'Completed' : 'Error'),
      ...(message === undefined ? {} : { message: truncateTerminationMessage(message, count) }),
      startedAt,
      finishedAt: formatTime(run.finishedAtMs ?? run.startedAtMs),
      containerID: run.id
    }
  }
}

// Conditions ---------------------------------------------------------------------------------------------

interface ConditionInput {
  readonly gates: Gates | undefined
  readonly phase: string
  readonly isFinished: boolean
  readonly init: readonly ContainerStatus[]
  readonly main: readonly ContainerStatus[]
  readonly nowMs: number
}

type ConditionState = Pick<Condition, 'status'> & { readonly reason?: string; readonly message?: string }

const conditionTrue: ConditionState = { status: 'True' }
const conditionFalse: ConditionState = { status: 'False' }

/**
 * Returns the kubelet's conditions, followed by those of other components. Resize conditions are dropped when the
 * resize has finished.
 */
function podConditions(pod: Pod, view: PodView, input: ConditionInput): Condition[] {
  const { nowMs } = input
  const containersReady = containersReadyCondition(pod, input)
  const kubeletConditions = [
    buildCondition(pod, 'PodReadyToStartContainers', sandboxCondition(pod, view, input), nowMs),
    buildCondition(pod, 'Initialized', initializedCondition(pod, view, input), nowMs),
    buildCondition(pod, 'Ready', readyCondition(pod, containersReady), nowMs),
    buildCondition(pod, 'ContainersReady', containersReady, nowMs),
    buildCondition(pod, 'PodScheduled', conditionTrue, nowMs)
  ]
  if (mayRestartAll(pod.spec))
    kubeletConditions.push(buildCondition(pod, 'AllContainersRestarting', restartCondition(pod, view, input), nowMs))
  const message = input.isFinished ? view.termination?.disruption : undefined
  const rejection = view.allocation?.rejection
  if (message !== undefined)
    kubeletConditions.push(
      buildCondition(pod, 'DisruptionTarget', { status: 'True', reason: 'TerminationByKubelet', message }, nowMs)
    )
  if (rejection !== undefined)
    kubeletConditions.push(buildCondition(pod, 'PodResizePending', { status: 'True', ...rejection }, nowMs))
  if (isBeingResized(view)) kubeletConditions.push(buildCondition(pod, 'PodResizeInProgress', conditionTrue, nowMs))
  const isExternal = ({ type }: Condition): boolean =>
    findCondition(kubeletConditions, type) === undefined && !type.startsWith('PodResize')
  return kubeletConditions.concat(pod.status?.conditions?.filter(isExternal) ?? [])
}

function isBeingResized({ allocation, containers }: PodView): boolean {
  for (const [name, { run }] of containers)
    if (run?.phase === 'running' && allocation?.resourcesBeforeResize(name, run.id) !== undefined) return true
  return false
}

// The kubelet owns the whole condition, so an earlier reason or message is not carried over.
function buildCondition(pod: Pod, type: string, { status, reason, message }: ConditionState, nowMs: number): Condition {
  const { generation } = pod.metadata
  const old = findCondition(pod.status?.conditions, type)
  const condition: Condition =
    generation === undefined ? { type, status } : { type, observedGeneration: generation, status }
  if (reason !== undefined) condition.reason = reason
  if (message !== undefined) condition.message = message
  condition.lastTransitionTime = (old?.status === status ? old.lastTransitionTime : undefined) ?? formatTime(nowMs)
  return condition
}

const isSandboxed = (pod: Pod, view: PodView): boolean => {
  if (view.podIp === undefined && pod.spec.hostNetwork !== true) return false
  return (
    view.termination === undefined ||
    [...view.containers.values()].some(
      ({ run, pendingOperation }) => pendingOperation !== undefined || run?.phase === 'running'
    )
  )
}

function sandboxCondition(pod: Pod, view: PodView, { gates }: ConditionInput): ConditionState {
  if (isSandboxed(pod, view)) return conditionTrue
  const message = view.podIp === undefined ? 'no pod sandbox exists' : 'pod sandbox is not ready'
  return gates?.has('SandboxConditionReason')
    ? { status: 'False', reason: 'PodSandboxNotReady', message }
    : conditionFalse
}

function restartCondition(pod: Pod, view: PodView, input: ConditionInput): ConditionState {
  if (input.phase === 'Succeeded' || input.phase === 'Failed') return containersReadyCondition(pod, input)
  if (view.termination !== undefined || findRestartAllCause(pod, view.containers) === undefined) return conditionFalse
  return { status: 'True', reason: 'RestartAllContainersStarted', message: 'container exited with restart policy rule' }
}

function initializedCondition(pod: Pod, view: PodView, { phase, init, gates }: ConditionInput): ConditionState {
  if ((pod.spec.initContainers ?? []).length === 0 || isInitialized(pod, view)) return conditionTrue
  if (phase === 'Succeeded') return { status: 'True', reason: 'PodCompleted' }
  if (
    gates?.has('RestartAllContainersOnContainerExits') &&
    findCondition(pod.status?.conditions, 'Initialized')?.status === 'True'
  )
    return conditionTrue
  const incomplete = init
    .filter((status, index) => {
      const container = pod.spec.initContainers?.[index] as Container
      return isSidecar(container) ? status.started !== true : !status.ready
    })
    .map(({ name }) => name)
  return {
    status: 'False',
    reason: 'ContainersNotInitialized',
    message: `containers with incomplete status: [${incomplete.join(' ')}]`
  }
}

function containersReadyCondition(pod: Pod, { phase, init, main }: ConditionInput): ConditionState {
  if (phase === 'Succeeded') return { status: 'False', reason: 'PodCompleted' }
  if (phase === 'Failed') return { status: 'False', reason: 'PodFailed' }
  const sidecars = init.filter((_, index) => isSidecar(pod.spec.initContainers?.[index] as Container))
  const unready = [...sidecars, ...main].filter(({ ready }) => !ready).map(({ name }) => name)
  if (unready.length === 0) return conditionTrue
  return {
    status: 'False',
    reason: 'ContainersNotReady',
    message: `containers with unready status: [${unready.join(' ')}]`
  }
}

function readyCondition(pod: Pod, containersReady: ConditionState): ConditionState {
  if (containersReady.status !== 'True') return containersReady
  const messages: string[] = []
  for (const { conditionType } of pod.spec.readinessGates ?? []) {
    const gate = findCondition(pod.status?.conditions, conditionType)
    if (gate === undefined)
      messages.push(`corresponding condition of pod readiness gate "${conditionType}" does not exist.`)
    else if (gate.status !== 'True') {
      messages.push(`the status of pod readiness gate "${conditionType}" is not "True", but ${gate.status}`)
    }
  }
  return messages.length === 0
    ? conditionTrue
    : { status: 'False', reason: 'ReadinessGatesNotReady', message: messages.join(', ') }
}

// The termination messages of a pod share this limit equally, as in upstream's normalizeStatus.
const messagesBytesMax = 12 << 10

/** Truncates a termination message to one container's share of `messagesBytesMax`. */
export function truncateTerminationMessage(message: string, containers: number): string {
  const bytesMax = Math.floor(messagesBytesMax / Math.max(1, containers))
  if (message.length * 3 <= bytesMax) return message
  const bytes = new TextEncoder().encode(message)
  if (bytes.length <= bytesMax) return message
  let end = bytesMax
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  return decodeUtf8(bytes.subarray(0, end))
}
