// PodStatus: what a kubelet reports of a pod: container states, phase, conditions. Pure, and the same input gives the same status.
//
// Conditions, reasons and texts are upstream's (kubelet_pods.go getPhase, status/generate.go). What others wrote into the status
// (readiness gates, the scheduler's condition, nominatedNodeName) is kept.

import { utf8Text } from '../../../runtime/std/index.js'
import type { Container, ContainerState, ContainerStatus, Pod, PodStatus } from '../../kinds/index.js'
import { withTwin } from '../../network/index.js'
import { type Condition, findCondition, formatTime, setCondition } from '../../object/index.js'
import { type ContainerRun, type ContainerView, isSidecar, type PodEnding, type PodView, viewOf } from '../container-view.js'
import { isInitialized } from '../plan.js'

export interface StatusFacts {
  readonly hostIp: string
  readonly twinPrefix?: string | undefined
  readonly nowMs: number
  /** Nothing of it will run again: what stopped decides between Succeeded and Failed. */
  readonly over: boolean
}

export function podStatus(pod: Pod, view: PodView, facts: StatusFacts): PodStatus {
  const old = pod.status ?? {}
  if (view.ending?.isRejected === true) return rejectedStatus(pod, view.ending, facts.nowMs)
  const given = (container: Container): Container => {
    const resources = view.allocation?.given.get(container.name)
    return resources === undefined ? container : { ...container, resources }
  }
  const initialized = isInitialized(pod, view)
  const hasInit = (pod.spec.initContainers ?? []).length > 0
  const count = pod.spec.containers.length + (pod.spec.initContainers ?? []).length
  const shared = { count, allocation: view.allocation }
  const init = (pod.spec.initContainers ?? []).map(one =>
    containerStatus(given(one), viewOf(view, one.name), { waitingReason: 'PodInitializing', runsOnce: !isSidecar(one), ...shared })
  )
  const waitingReason = hasInit && !initialized ? 'PodInitializing' : 'ContainerCreating'
  const main = pod.spec.containers.map(one =>
    containerStatus(given(one), viewOf(view, one.name), { waitingReason, runsOnce: false, ...shared })
  )
  const ephemeral = (pod.spec.ephemeralContainers ?? []).map(one => ({
    ...containerStatus(one, viewOf(view, one.name), { waitingReason, runsOnce: false, ...shared }),
    ready: false
  }))
  // As upstream's status manager: no final phase, and no reason for it, while a container may still run.
  const failed = view.ending?.why === 'failed' && facts.over ? view.ending : undefined
  const phase = failed !== undefined ? 'Failed' : phaseOf(pod, init, main, facts.over)
  const { phase: _phase, message: _message, reason: _reason, ...kept } = old
  const { reason, message } = failed ?? {}
  const startTime = old.startTime ?? (view.startedAtMs === undefined ? undefined : formatTime(view.startedAtMs))
  const podIp = pod.spec.hostNetwork === true ? facts.hostIp : view.podIp
  const allOf = (address: string) => withTwin(address, facts.twinPrefix).map(ip => ({ ip }))
  return {
    ...kept,
    ...(pod.metadata.generation === undefined ? {} : { observedGeneration: pod.metadata.generation }),
    phase,
    ...(reason === undefined ? {} : { reason }),
    ...(message === undefined ? {} : { message }),
    hostIP: facts.hostIp,
    hostIPs: allOf(facts.hostIp),
    ...(podIp === undefined ? {} : { podIP: podIp, podIPs: allOf(podIp) }),
    ...(startTime === undefined ? {} : { startTime }),
    ...(hasInit ? { initContainerStatuses: init } : {}),
    containerStatuses: main,
    ...(ephemeral.length > 0 && { ephemeralContainerStatuses: ephemeral }),
    conditions: podConditions(pod, view, { phase, init, main, nowMs: facts.nowMs })
  }
}

/** As upstream's rejectPod: the reason, and nothing of containers. */
function rejectedStatus({ metadata, status }: Pod, { reason = '', message = '' }: PodEnding, nowMs: number): PodStatus {
  const { generation } = metadata
  const observed = generation === undefined ? {} : { observedGeneration: generation }
  return { ...status, ...observed, phase: 'Failed', reason, message, startTime: status?.startTime ?? formatTime(nowMs) }
}

// Containers -------------------------------------------------------------------------------------------

interface ContainerFacts {
  readonly waitingReason: string
  readonly runsOnce: boolean
  readonly count: number // Of the pod's containers.
  readonly allocation: PodView['allocation'] | undefined
}

function containerStatus(container: Container, view: ContainerView, facts: ContainerFacts): ContainerStatus {
  const { waitingReason, runsOnce, count, allocation } = facts
  const { run, last, restartCount } = view
  const kept = run?.phase === 'running' ? allocation?.keptBy(container.name, run.id) : undefined
  const actual = kept === undefined ? container.resources : kept.resources
  const running = run?.phase === 'running'
  const waits = view.waiting !== undefined && !running
  const before = waits && run !== undefined ? run : last
  return {
    name: container.name,
    state: waits ? { waiting: { ...view.waiting } } : run === undefined ? { waiting: { reason: waitingReason } } : stateOf(run, count),
    lastState: before === undefined ? {} : stateOf(before, count),
    ready: runsOnce ? run?.phase === 'exited' && run.exitCode === 0 && !waits : running && view.ready,
    restartCount,
    image: run?.image ?? container.image ?? '',
    imageID: run?.imageId ?? '',
    ...(run === undefined ? {} : { containerID: run.id }),
    started: running && view.started,
    ...(container.lifecycle?.stopSignal !== undefined && run !== undefined && { stopSignal: container.lifecycle.stopSignal }),
    ...(run?.user !== undefined && { user: run.user }),
    ...(actual === undefined ? {} : { resources: actual }),
    ...(container.resources?.requests === undefined ? {} : { allocatedResources: container.resources.requests })
  }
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
  if (!over) return 'Running' // Something is about to be restarted, or a sidecar has not ended yet: no phase is final before.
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
  readonly phase: string
  readonly init: readonly ContainerStatus[]
  readonly main: readonly ContainerStatus[]
  readonly nowMs: number
}

type Judgement = Pick<Condition, 'status'> & { readonly reason?: string; readonly message?: string }

function podConditions(pod: Pod, view: PodView, facts: ConditionFacts): Condition[] {
  const containersReady = judgeReady(pod, facts)
  const disruption = view.ending?.disruption
  const judgements: Record<string, Judgement> = {
    PodReadyToStartContainers: { status: isSandboxed(pod, view) ? 'True' : 'False' },
    Initialized: judgeInitialized(pod, view, facts),
    Ready: judgeGates(pod, containersReady),
    ContainersReady: containersReady,
    PodScheduled: { status: 'True' },
    ...(disruption !== undefined && { DisruptionTarget: { status: 'True', reason: 'TerminationByKubelet', message: disruption } }),
    ...(view.allocation?.refusal !== undefined && { PodResizePending: { status: 'True', ...view.allocation.refusal } }),
    ...(isBeingResized(view) && { PodResizeInProgress: { status: 'True' } })
  }
  let conditions: readonly Condition[] = (pod.status?.conditions ?? []).filter(
    ({ type }) => !type.startsWith('PodResize') || judgements[type]
  )
  for (const [type, judgement] of Object.entries(judgements)) conditions = judged(conditions, pod, type, judgement, facts.nowMs)
  const order = Object.keys(judgements)
  const ours = order.map(type => findCondition(conditions, type) as Condition)
  return [...ours, ...conditions.filter(({ type }) => !order.includes(type))]
}

const isBeingResized = ({ allocation, containers }: PodView): boolean =>
  [...containers].some(([name, { run }]) => run?.phase === 'running' && allocation?.keptBy(name, run.id) !== undefined)

// The whole condition is ours: a reason of before does not stay.
function judged(conditions: readonly Condition[], pod: Pod, type: string, judgement: Judgement, nowMs: number): readonly Condition[] {
  const { generation } = pod.metadata
  const old = findCondition(conditions, type)
  const bare: Condition = { type, ...(generation === undefined ? {} : { observedGeneration: generation }), ...judgement }
  if (old === undefined) return setCondition(conditions, bare, nowMs)
  const lastTransitionTime = old.status === judgement.status ? (old.lastTransitionTime ?? formatTime(nowMs)) : formatTime(nowMs)
  return conditions.map(one => (one.type === type ? { ...bare, lastTransitionTime } : one))
}

const isSandboxed = (pod: Pod, view: PodView): boolean => {
  if (view.podIp === undefined && pod.spec.hostNetwork !== true) return false
  return [...view.containers.values()].some(({ run, busy }) => busy !== undefined || run?.phase === 'running') || view.ending === undefined
}

function judgeInitialized(pod: Pod, view: PodView, { phase, init }: ConditionFacts): Judgement {
  if ((pod.spec.initContainers ?? []).length === 0 || isInitialized(pod, view)) return { status: 'True' }
  if (phase === 'Succeeded') return { status: 'True', reason: 'PodCompleted' }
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
  if (unready.length === 0) return { status: 'True' }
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
  return messages.length === 0 ? { status: 'True' } : { status: 'False', reason: 'ReadinessGatesNotReady', message: messages.join(', ') }
}

export const isTerminal = (pod: Pod): boolean => pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed'

const messagesBytesMax = 12 << 10 // All termination messages of a pod have equal shares of this, as in upstream's normalizeStatus.

/** The beginning of a message, as much of it as the status of a pod of so many containers has room for. */
export function cutMessage(message: string, containers: number): string {
  const bytesMax = Math.floor(messagesBytesMax / Math.max(1, containers))
  if (message.length * 3 <= bytesMax) return message
  const bytes = new TextEncoder().encode(message)
  if (bytes.length <= bytesMax) return message
  let end = bytesMax
  while (end > 0 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--
  return utf8Text(bytes.subarray(0, end))
}
