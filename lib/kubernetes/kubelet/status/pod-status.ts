// Computes the status that a kubelet reports for a pod: its container states, phase and conditions. The functions are
// pure and deterministic.
//
// The conditions, reasons and messages follow upstream (getPhase in kubelet_pods.go, status/generate.go). Fields that
// other components wrote, such as readiness gates, the scheduler's condition and nominatedNodeName, are preserved.

import { utf8Text } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import { type Container, type ContainerState, type ContainerStatus, mayRestartAll, type Pod, type PodStatus } from '../../kinds/index.js'
import { withTwin } from '../../network/index.js'
import { type Condition, findCondition, formatTime } from '../../object/index.js'
import { type ContainerRun, causeOfRestart, isSidecar, type PodEnding, type PodView, viewOf } from '../container-view.js'
import { isInitialized } from '../plan.js'
import { setPodResources } from './pod-resources.js'

export interface StatusFacts {
  readonly hostIp: string
  readonly twinPrefix?: string | undefined
  readonly nowMs: number
  /** True if no container will run again. The exit codes then decide between Succeeded and Failed. */
  readonly over: boolean
  readonly gates?: Gates
}

export function podStatus(pod: Pod, view: PodView, facts: StatusFacts): PodStatus {
  const old = pod.status ?? {}
  if (view.ending?.isRejected === true) return rejectedStatus(pod, view.ending, facts.nowMs)
  const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec
  const count = containers.length + initContainers.length
  const waitingReason = initContainers.length > 0 && !isInitialized(pod, view) ? 'PodInitializing' : 'ContainerCreating'
  const init = initContainers.map(one => containerStatus(one, view, { waitingReason: 'PodInitializing', runsOnce: !isSidecar(one), count }))
  const shared = { waitingReason, runsOnce: false, count }
  const main = containers.map(one => containerStatus(one, view, shared))
  // As in upstream's status manager, a terminal phase and its reason are withheld while a container may still be running.
  const failed = view.ending?.why === 'failed' && facts.over ? view.ending : undefined
  const phase = failed !== undefined ? 'Failed' : phaseOf(pod, init, main, facts.over)
  const podIp = pod.spec.hostNetwork === true ? facts.hostIp : view.podIp
  const allOf = (address: string) => withTwin(address, facts.twinPrefix).map(ip => ({ ip }))
  const status = keptOf(old)
  if (pod.metadata.generation !== undefined) status.observedGeneration = pod.metadata.generation
  status.phase = phase
  if (failed?.reason !== undefined) status.reason = failed.reason
  if (failed?.message !== undefined) status.message = failed.message
  status.hostIP = facts.hostIp
  status.hostIPs = allOf(facts.hostIp)
  if (podIp !== undefined) {
    status.podIP = podIp
    status.podIPs = allOf(podIp)
  }
  if (view.startedAtMs !== undefined) status.startTime ??= formatTime(view.startedAtMs)
  if (init.length > 0) status.initContainerStatuses = init
  status.containerStatuses = main
  if (ephemeralContainers.length > 0)
    status.ephemeralContainerStatuses = ephemeralContainers.map(one => ({ ...containerStatus(one, view, shared), ready: false }))
  status.conditions = podConditions(pod, view, { phase, init, main, nowMs: facts.nowMs, gates: facts.gates })
  if (facts.gates?.has('InPlacePodLevelResourcesVerticalScaling')) {
    setPodResources(status, view.allocation?.givenSpec(pod.spec) ?? pod.spec)
    if (old.resources !== undefined && isBeingResized(view)) status.resources = old.resources
  }
  return status
}

/** Copies the status without `reason` and `message`, which are set again only if they still apply. */
function keptOf(old: PodStatus): PodStatus {
  const kept: Record<string, unknown> = {}
  for (const name in old) if (name !== 'reason' && name !== 'message') kept[name] = old[name as keyof PodStatus]
  return kept
}

/** Like upstream's rejectPod, this reports the reason and adds no container statuses. */
function rejectedStatus({ metadata, status }: Pod, { reason = '', message = '' }: PodEnding, nowMs: number): PodStatus {
  const { generation } = metadata
  const observed = generation === undefined ? {} : { observedGeneration: generation }
  return { ...status, ...observed, phase: 'Failed', reason, message, startTime: status?.startTime ?? formatTime(nowMs) }
}

// Containers -------------------------------------------------------------------------------------------

interface ContainerFacts {
  readonly waitingReason: string
  readonly runsOnce: boolean
  readonly count: number // The number of containers in the pod.
}

function containerStatus(container: Container, pod: PodView, { waitingReason, runsOnce, count }: ContainerFacts): ContainerStatus {
  const view = viewOf(pod, container.name)
  const { run, last, restartCount } = view
  const running = run?.phase === 'running'
  const given = pod.allocation?.given(container.name) ?? container.resources
  const kept = running ? pod.allocation?.keptBy(container.name, run.id) : undefined
  const actual = kept === undefined ? given : kept.resources
  const waits = view.waiting !== undefined && !running
  const before = waits && run !== undefined ? run : last
  const status: ContainerStatus = {
    name: container.name,
    state: waits ? { waiting: { ...view.waiting } } : run === undefined ? { waiting: { reason: waitingReason } } : stateOf(run, count),
    lastState: before === undefined ? {} : stateOf(before, count),
    ready: runsOnce ? run?.phase === 'exited' && run.exitCode === 0 && !waits : running && view.ready,
    restartCount,
    image: run?.image ?? container.image ?? '',
    imageID: run?.imageId ?? ''
  }
  if (run !== undefined) status.containerID = run.id
  status.started = running && view.started
  if (run !== undefined && container.lifecycle?.stopSignal !== undefined) status.stopSignal = container.lifecycle.stopSignal
  if (run?.user !== undefined) status.user = run.user
  if (actual !== undefined) status.resources = actual
  if (given?.requests !== undefined) status.allocatedResources = given.requests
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
      ...(message === undefined ? {} : { message: cutMessage(message, count) }),
      startedAt,
      finishedAt: formatTime(run.finishedAtMs ?? run.startedAtMs),
      containerID: run.id
    }
  }
}

// Phase --------------------------------------------------------------------------------------------------

function phaseOf(pod: Pod, init: readonly ContainerStatus[], main: readonly ContainerStatus[], over: boolean): string {
  const count = { running: 0, waiting: 0, stopped: 0, succeeded: 0 }
  for (const { state, lastState } of main) {
    const ended = state?.terminated ?? (state?.waiting === undefined ? undefined : lastState?.terminated)
    if (state?.running !== undefined) count.running++
    else if (ended === undefined) count.waiting++
    else {
      count.stopped++
      if (state?.terminated?.exitCode === 0) count.succeeded++
    }
  }
  const begun = count.running + count.stopped > 0
  const initState = initPhase(pod, init)
  if (initState === 'failed' && over) return 'Failed'
  if (initState !== 'done' && !begun) return over && count.stopped === 0 && initState !== 'pending' ? 'Failed' : 'Pending'
  if (count.waiting > 0) return over && count.stopped > 0 ? 'Failed' : 'Pending'
  if (count.running > 0) return 'Running'
  if (count.stopped === 0) return 'Pending'
  if (!over) return 'Running' // The phase is not terminal while a container is about to restart or a sidecar is still running.
  return count.stopped === count.succeeded ? 'Succeeded' : 'Failed'
}

function initPhase(pod: Pod, statuses: readonly ContainerStatus[]): 'done' | 'pending' | 'failed' {
  let pending = false
  for (const [index, container] of (pod.spec.initContainers ?? []).entries()) {
    const status = statuses[index]
    if (isSidecar(container)) {
      if (status?.started !== true) pending = true
      continue
    }
    const exit = status?.state?.terminated ?? (status?.state?.waiting === undefined ? undefined : status.lastState?.terminated)
    if (exit === undefined) pending = true
    else if (exit.exitCode !== 0) return 'failed'
  }
  return pending ? 'pending' : 'done'
}

// Conditions ---------------------------------------------------------------------------------------------

interface ConditionFacts {
  readonly gates: Gates | undefined
  readonly phase: string
  readonly init: readonly ContainerStatus[]
  readonly main: readonly ContainerStatus[]
  readonly nowMs: number
}

type Judgement = Pick<Condition, 'status'> & { readonly reason?: string; readonly message?: string }

const yes: Judgement = { status: 'True' }
const no: Judgement = { status: 'False' }

/**
 * Returns the kubelet's conditions, followed by those of other components. Resize conditions are dropped when the
 * resize has finished.
 */
function podConditions(pod: Pod, view: PodView, facts: ConditionFacts): Condition[] {
  const { nowMs } = facts
  const containersReady = judgeReady(pod, facts)
  const ours = [
    judged(pod, 'PodReadyToStartContainers', judgeSandbox(pod, view, facts), nowMs),
    judged(pod, 'Initialized', judgeInitialized(pod, view, facts), nowMs),
    judged(pod, 'Ready', judgeGates(pod, containersReady), nowMs),
    judged(pod, 'ContainersReady', containersReady, nowMs),
    judged(pod, 'PodScheduled', yes, nowMs)
  ]
  if (mayRestartAll(pod.spec)) ours.push(judged(pod, 'AllContainersRestarting', judgeRestart(pod, view, facts), nowMs))
  const message = view.ending?.disruption
  const refusal = view.allocation?.refusal
  if (message !== undefined) ours.push(judged(pod, 'DisruptionTarget', { status: 'True', reason: 'TerminationByKubelet', message }, nowMs))
  if (refusal !== undefined) ours.push(judged(pod, 'PodResizePending', { status: 'True', ...refusal }, nowMs))
  if (isBeingResized(view)) ours.push(judged(pod, 'PodResizeInProgress', yes, nowMs))
  const isOthers = ({ type }: Condition): boolean => findCondition(ours, type) === undefined && !type.startsWith('PodResize')
  return ours.concat(pod.status?.conditions?.filter(isOthers) ?? [])
}

function isBeingResized({ allocation, containers }: PodView): boolean {
  for (const [name, { run }] of containers) if (run?.phase === 'running' && allocation?.keptBy(name, run.id) !== undefined) return true
  return false
}

// The kubelet owns the whole condition, so an earlier reason or message is not carried over.
function judged(pod: Pod, type: string, { status, reason, message }: Judgement, nowMs: number): Condition {
  const { generation } = pod.metadata
  const old = findCondition(pod.status?.conditions, type)
  const condition: Condition = generation === undefined ? { type, status } : { type, observedGeneration: generation, status }
  if (reason !== undefined) condition.reason = reason
  if (message !== undefined) condition.message = message
  condition.lastTransitionTime = (old?.status === status ? old.lastTransitionTime : undefined) ?? formatTime(nowMs)
  return condition
}

const isSandboxed = (pod: Pod, view: PodView): boolean => {
  if (view.podIp === undefined && pod.spec.hostNetwork !== true) return false
  return view.ending === undefined || [...view.containers.values()].some(({ run, busy }) => busy !== undefined || run?.phase === 'running')
}

function judgeSandbox(pod: Pod, view: PodView, { gates }: ConditionFacts): Judgement {
  if (isSandboxed(pod, view)) return yes
  const message = view.podIp === undefined ? 'no pod sandbox exists' : 'pod sandbox is not ready'
  return gates?.has('SandboxConditionReason') ? { status: 'False', reason: 'PodSandboxNotReady', message } : no
}

function judgeRestart(pod: Pod, view: PodView, facts: ConditionFacts): Judgement {
  if (facts.phase === 'Succeeded' || facts.phase === 'Failed') return judgeReady(pod, facts)
  if (view.ending !== undefined || causeOfRestart(pod, view.containers) === undefined) return no
  return { status: 'True', reason: 'RestartAllContainersStarted', message: 'container exited with restart policy rule' }
}

function judgeInitialized(pod: Pod, view: PodView, { phase, init, gates }: ConditionFacts): Judgement {
  if ((pod.spec.initContainers ?? []).length === 0 || isInitialized(pod, view)) return yes
  if (phase === 'Succeeded') return { status: 'True', reason: 'PodCompleted' }
  if (gates?.has('RestartAllContainersOnContainerExits') && findCondition(pod.status?.conditions, 'Initialized')?.status === 'True')
    return yes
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

function judgeReady(pod: Pod, { phase, init, main }: ConditionFacts): Judgement {
  if (phase === 'Succeeded') return { status: 'False', reason: 'PodCompleted' }
  if (phase === 'Failed') return { status: 'False', reason: 'PodFailed' }
  const sidecars = init.filter((_, index) => isSidecar(pod.spec.initContainers?.[index] as Container))
  const unready = [...sidecars, ...main].filter(({ ready }) => !ready).map(({ name }) => name)
  if (unready.length === 0) return yes
  return { status: 'False', reason: 'ContainersNotReady', message: `containers with unready status: [${unready.join(' ')}]` }
}

function judgeGates(pod: Pod, containersReady: Judgement): Judgement {
  if (containersReady.status !== 'True') return containersReady
  const messages: string[] = []
  for (const { conditionType } of pod.spec.readinessGates ?? []) {
    const gate = findCondition(pod.status?.conditions, conditionType)
    if (gate === undefined) messages.push(`corresponding condition of pod readiness gate "${conditionType}" does not exist.`)
    else if (gate.status !== 'True') {
      messages.push(`the status of pod readiness gate "${conditionType}" is not "True", but ${gate.status}`)
    }
  }
  return messages.length === 0 ? yes : { status: 'False', reason: 'ReadinessGatesNotReady', message: messages.join(', ') }
}

export const isTerminal = (pod: Pod): boolean => pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed'

const messagesBytesMax = 12 << 10 // The termination messages of a pod share this limit equally, as in upstream's normalizeStatus.

/** Truncates a termination message to one container's share of `messagesBytesMax`. */
export function cutMessage(message: string, containers: number): string {
  const bytesMax = Math.floor(messagesBytesMax / Math.max(1, containers))
  if (message.length * 3 <= bytesMax) return message
  const bytes = new TextEncoder().encode(message)
  if (bytes.length <= bytesMax) return message
  let end = bytesMax
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  return utf8Text(bytes.subarray(0, end))
}
