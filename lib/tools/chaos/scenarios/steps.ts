// Builds the steps of each standard scenario, as an experiment file has them. The application recovers between any two
// failures, and its time limits follow from its own probes, grace periods and startup time.

import { hookMs, ignoresStopSignal } from '../../../kubernetes/container-environment/index.js'
import type { Service } from '../../../kubernetes/kinds/index.js'
import { isSelectedBy, objectName } from '../diagnosis/index.js'
import { durationMsMax, evictionMs, isWebhookConfiguration } from '../experiment/index.js'
import {
  type Application,
  containersOf,
  hasClaims,
  labelsOf,
  objectsOf,
  replicasOf,
  type ScenarioSettings,
  templateOf,
  type Workload
} from './application.js'
import { isAutoscalerOf } from './manifests.js'
import { familiesOf, hasFixedPlacement, nodesThatHitAll, selectedBy } from './placement.js'
import { upgradeTurnsOf } from './upgrade-turns.js'

export interface StepContext extends Application, Omit<ScenarioSettings, 'nodes' | 'zones' | 'probes'> {
  readonly nodes: readonly string[]
  readonly zones: readonly string[]
  /** The node that this run of the scenario loses for good. */
  readonly lostNode?: string | undefined
}

/** Real programs need time to fail over, whereas stand-ins only need to be called a few more times. */
const faultMsDefault = { 'stand-in': 6_000, runc: 20_000 }
export const failoverMs = 60_000
const dnsOutageMsMax = 60_000
/** This covers the first three crash back-offs for real programs, and the first two for stand-ins. */
const recoveryMsMin = { 'stand-in': 45_000, runc: 120_000 }
const simulatedStopMs = 5_000
/** Kubernetes notices a lost node no sooner: its grace period of 50 s counts from a heartbeat of up to 10 s ago. */
export const nodeDetectionMsMin = 40_000
const blockedDrainMs = 10_000
/** A workload's status is stale right after a fault. */
const statusLag = { wait: '2s' }

export const seconds = (ms: number): string => `${Math.ceil(Math.min(ms, durationMsMax) / 1_000)}s`

export const namespaceOf = ({ metadata: { namespace = 'default' } }: Pick<Workload, 'metadata'>): object =>
  namespace === 'default' ? {} : { namespace }
export const selectorOf = (workload: Workload): string =>
  Object.entries(labelsOf(workload))
    .map(([key, value]) => `${key}=${value}`)
    .join(',')
export const nameOf = ({ kind, metadata }: Pick<Workload, 'kind' | 'metadata'>): string =>
  `${kind.toLowerCase()}/${metadata.name}`
export const podTargetOf = (workload: Workload): string =>
  `pod/${workload.metadata.namespace}/${workload.kind === 'Pod' ? workload.metadata.name : selectorOf(workload)}`
const distinct = (steps: readonly object[]): object[] => [
  ...new Map(steps.map(step => [JSON.stringify(step), step])).values()
]
const recoveryMs = ({ runtime, startupMs }: StepContext): number => recoveryMsMin[runtime] + 2 * startupMs

/** After a webhook has rejected its pods, a controller may wait this long before it tries again. */
const backOffMs = ({ host, manifests }: StepContext): number =>
  host === 'simulator' && manifests.some(isWebhookConfiguration) ? 1_000_000 : 0

/**
 * The time to replace the pods one after another. A simulated container stops soon after its hook, unless it ignores
 * SIGTERM.
 */
function replacementMs({ startupMs, host }: StepContext, workload: Workload, pods: number): number {
  const { spec } = templateOf(workload)
  const graceMs = 1_000 * (spec?.terminationGracePeriodSeconds ?? 30)
  const lingers = containersOf(workload).some(container => ignoresStopSignal(spec ?? {}, container))
  const hooksMs = containersOf(workload)
    .flatMap(({ lifecycle }) => lifecycle?.preStop ?? [])
    .map(hookMs)
  const simulatedMs = lingers ? graceMs : Math.min(graceMs, Math.max(0, ...hooksMs))
  const stopMs = host === 'simulator' ? simulatedMs + simulatedStopMs : graceMs
  return pods * (startupMs + stopMs + 1_000 * (workload.spec.minReadySeconds ?? 0))
}

const longestReplacementMs = (context: StepContext, pods: (workload: Workload) => number): number =>
  Math.max(...context.workloads.map(workload => replacementMs(context, workload, pods(workload))))

export const awaitRecovery = (context: StepContext, workloads = context.workloads, extraMs = 0): object[] => [
  statusLag,
  ...awaitHealth(context, workloads, extraMs)
]

/**
 * A replica that outlived a fault may stop serving once it rejoins, for example to rewind its log. It counts as ready
 * until its probe has failed often enough, so the next fault could otherwise interrupt that repair.
 */
export function awaitRejoin(context: StepContext): object[] {
  const probes = context.workloads.flatMap(containersOf).flatMap(({ readinessProbe }) => readinessProbe ?? [])
  if (context.workload === undefined || probes.length === 0) return awaitRecovery(context)
  return [
    { wait: seconds(1_000 * Math.max(...probes.map(secondsToFail))) },
    ...awaitHealth(context, context.workloads, 0)
  ]
}

/** The longest time from a container's failure until its status shows that this probe has failed. */
const secondsToFail = ({ periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 }): number =>
  Math.max(periodSeconds, timeoutSeconds) * failureThreshold + timeoutSeconds + 2

function awaitHealth(context: StepContext, workloads: readonly Workload[], extraMs: number): object[] {
  const within = seconds(recoveryMs(context) + backOffMs(context) + extraMs)
  return [
    ...distinct(workloads.map(workload => ({ wait: healthOf(workload), within }))),
    ...(context.workload === undefined ? [] : [{ wait: { writes: 5 }, within }]),
    // All pods can be ready before one of them is the primary.
    ...(context.primaryServices.length > 0 && context.probes.length > 0 ? [{ wait: { calls: 3 }, within }] : [])
  ]
}

/**
 * Returns the condition that the workload is healthy. An operator may replace its objects, so only their pods count.
 */
export function healthOf(workload: Workload): object {
  const isGroup = workload.isCreated === true && workload.kind !== 'Pod'
  const get = workload.kind === 'Pod' ? nameOf(workload) : isGroup ? 'pods' : `${workload.kind.toLowerCase()}s`
  return {
    get,
    ...namespaceOf(workload),
    healthy: true,
    ...(isGroup && { selector: selectorOf(workload), atLeast: replicasOf(workload) })
  }
}

export function dataWorkloads({ workloads }: Pick<StepContext, 'workloads'>): readonly Workload[] {
  const stateful = workloads.filter(
    workload => workload.kind === 'StatefulSet' || hasClaims(workload) || workload.isCreated
  )
  return stateful.length > 0 ? stateful : workloads
}

export const hasReplicas = (context: StepContext): boolean =>
  dataWorkloads(context).reduce((pods, each) => pods + replicasOf(each), 0) > 1

/**
 * Keeps a fault up. A data workload shows whether the application has failed over by then, and it gets longer if not.
 */
export function holdFault(context: StepContext): object[] {
  const mayFailOver = context.workload !== undefined && context.faultMs === undefined && hasReplicas(context)
  return [
    { wait: seconds(nodeLossMs(context)) },
    ...(mayFailOver ? [{ wait: { failover: true }, within: seconds(failoverMs) }] : [])
  ]
}

export const heal = (id: string): object => ({ fault: { action: 'heal', targets: [id] } })

/** Workloads behind the same Service take turns, because they may be each other's replicas. */
export function killPods(context: StepContext): object[] {
  const shareService = (...pair: Workload[]): boolean =>
    context.services.some(service =>
      pair.every(workload => isSelectedBy(service, workload.metadata.namespace, labelsOf(workload)))
    )
  const turns: Workload[][] = []
  for (const workload of context.workloads) {
    const turn = turns.find(others => !others.some(other => shareService(workload, other)))
    if (turn === undefined) turns.push([workload])
    else turn.push(workload)
  }
  const kill = (workload: Workload): object => ({
    fault: { action: 'kill', targets: [podTargetOf(workload)], pick: 1 }
  })
  return turns.flatMap(turn => [{ together: turn.map(kill) }, ...awaitRecovery(context)])
}

/** Returns the reason why a changed template would not replace all pods of the workload, if it would not. */
export function rolloutObstacleOf({ kind, spec, isCreated }: Workload): string | undefined {
  if (isCreated === true) return 'an operator owns the pod template'
  if (!['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind)) return `a ${kind} has no rollouts`
  if (spec.paused === true) return 'rollouts are paused'
  if (spec.updateStrategy?.type === 'OnDelete') return 'the update strategy is OnDelete'
  return (spec.updateStrategy?.rollingUpdate?.partition ?? 0) > 0 ? 'the update strategy has a partition' : undefined
}

const canRollOut = (workload: Workload): boolean => rolloutObstacleOf(workload) === undefined

const versionLabels = ['app.kubernetes.io/version', 'helm.sh/chart']

/**
 * Changes all pod templates at once, as `helm upgrade` does. That includes the version labels that a Service selects.
 */
export function rollOut(context: StepContext): object[] {
  const workloads = context.workloads.filter(canRollOut)
  const families = familiesOf(context)
  // A workload's own selector is immutable, so a label in it never changes.
  const canChange = (key: string, workload: Workload): boolean =>
    canRollOut(workload) && !JSON.stringify(workload.spec.selector).includes(key)
  const newLabels = (old: object = {}, workload?: Workload): object => {
    const family = families.find(members => workload !== undefined && members.includes(workload))
    const changing = versionLabels.filter(key => key in old && family?.every(member => canChange(key, member)))
    return Object.fromEntries(changing.map(key => [key, 'next']))
  }
  const newSelector = (service: Service): object =>
    newLabels(service.spec.selector, selectedBy(service, context.workloads)[0])
  const services = context.services.filter(service => Object.keys(newSelector(service)).length > 0)
  const changeOf = (workload: Workload): object => {
    const isRelabelled = services.some(service => selectedBy(service, [workload]).length > 0)
    const labels = isRelabelled && { labels: newLabels(labelsOf(workload), workload) }
    return { spec: { template: { metadata: { annotations: { rollout: 'by-kabuki' }, ...labels } } } }
  }
  // All have the same limit, so that a rollout is never merely slow when another one is given up.
  const within = seconds(recoveryMs(context) + backOffMs(context) + longestReplacementMs(context, replicasOf))
  const awaitRollout = (workload: Workload): object => {
    const [{ kind }, pods] = [workload, replicasOf(workload)]
    // Only a Deployment's health includes its rollout.
    const where = { [kind === 'DaemonSet' ? 'status.updatedNumberScheduled' : 'status.updatedReplicas']: pods }
    return {
      wait: { get: nameOf(workload), ...namespaceOf(workload), healthy: true, ...(kind !== 'Deployment' && { where }) },
      within
    }
  }
  return [
    ...workloads.map(workload => ({ patch: nameOf(workload), ...namespaceOf(workload), with: changeOf(workload) })),
    ...services.map(service => ({
      patch: nameOf(service),
      ...namespaceOf(service),
      with: { spec: { selector: newSelector(service) } }
    })),
    ...workloads.map(awaitRollout)
  ]
}

/** An upgrade takes the next node as soon as one is empty, so only budgets make it wait for the application. */
export function drainNodes(context: StepContext, isUpgrade = false): object[] {
  const { workloads, budgets, nodes, host } = context
  // A budget that allows nothing while all pods are healthy never will, so there is no point in waiting long.
  const isBlocked = budgets.some(
    ({ status }) => (status?.expectedPods ?? 0) > 0 && (status?.desiredHealthy ?? 0) >= (status?.expectedPods ?? 0)
  )
  const podsPerNode = (workload: Workload): number =>
    Math.min(replicasOf(workload), 1 + Math.ceil(replicasOf(workload) / 2))
  const withinMs =
    isBlocked && host === 'threads'
      ? blockedDrainMs + longestReplacementMs(context, () => 1)
      : recoveryMs(context) + longestReplacementMs(context, podsPerNode)
  const recovery = awaitRecovery(
    context,
    workloads.filter(({ kind, isCreated }) => kind !== 'Pod' || isCreated)
  )
  const hasTurns = isUpgrade && hasFixedPlacement(context) && context.workload === undefined
  const turns = hasTurns ? upgradeTurnsOf(context, nodes) : [{ workloads, nodes }]
  return turns.flatMap(turn => {
    const fields = {
      ...(turns.length > 1 && { workloads: turn.workloads.map(objectName) }),
      within: seconds(withinMs),
      ...(host === 'simulator' && { continueOnFailure: true })
    }
    return turn.nodes.flatMap(node => [
      { drain: node, ...fields },
      { patch: `node/${node}`, with: { spec: { unschedulable: false } } },
      ...(isUpgrade && node !== turn.nodes.at(-1) ? [] : recovery)
    ])
  })
}

export const powerLoss = { action: 'kill', power: true, stayDown: true }

/**
 * On threads, the probes see the start and the end of the wait, and the cluster's clock skips the rest. Real programs
 * and the clients of a data workload would not follow it.
 */
function awaitDetection({ host, runtime, workload }: StepContext, nodes: object): object[] {
  const maySkip = host === 'threads' && runtime !== 'runc' && workload === undefined
  const skip = [statusLag, { clock: seconds(nodeDetectionMsMin) }]
  return [...(maySkip ? skip : []), { wait: { ...nodes, condition: 'Ready=Unknown' }, within: '90s' }]
}

const lose = (context: StepContext, fault: object, id: string, nodes: object): object[] => [
  { fault: { ...fault, id } },
  ...awaitDetection(context, nodes),
  ...holdFault(context),
  heal(id),
  { wait: { ...nodes, condition: 'Ready' } },
  ...('power' in fault ? awaitRecovery(context) : awaitRejoin(context))
]

/** A simulated pod has no role, such as the primary, so the loss of further nodes would show nothing new. */
const nodesToLose = (context: StepContext): readonly string[] =>
  context.host === 'simulator' ? nodesThatHitAll(context, context.nodes) : context.nodes

export const loseNodes = (context: StepContext, fault: object): object[] =>
  nodesToLose(context).flatMap(node =>
    lose(context, { ...fault, targets: [node] }, `lose-${node}`, { get: `node/${node}` })
  )

/** With one node in each zone, this would only repeat the loss of each node. */
export function loseZones(context: StepContext): object[] {
  const { zones, nodes } = context
  if (zones.length < 2 || zones.length >= nodes.length) return []
  // The zones take turns.
  const lost = new Set(nodesToLose(context).map(node => zones[nodes.indexOf(node) % zones.length]))
  return [...lost].flatMap((zone, index) =>
    lose(context, { ...powerLoss, targets: [`zone/${zone}`] }, `lose-zone-${index + 1}`, {
      get: 'nodes',
      selector: `topology.kubernetes.io/zone=${zone}`
    })
  )
}

/** On threads, the cluster's clock skips the wait for the eviction. Real programs would not follow it. */
export function loseNodeForGood(context: StepContext): object[] {
  const { lostNode, host, runtime, startupMs } = context
  if (lostNode === undefined || runtime === 'runc' || context.workload !== undefined) return []
  // Nothing replaces such pods on another node, so only a probe could notice their loss.
  if (context.probes.length === 0 && context.workloads.every(({ kind }) => kind === 'DaemonSet' || kind === 'Pod'))
    return []
  const fault = { ...powerLoss, targets: [lostNode] }
  const skip = [...awaitDetection(context, { get: 'nodes', atLeast: 1 }), statusLag, { clock: seconds(evictionMs) }]
  return [
    { fault },
    ...(host === 'simulator' ? [{ wait: seconds(evictionMs) }] : skip),
    { wait: seconds((host === 'simulator' ? 15_000 : 5_000) + 2 * startupMs) }
  ]
}

export function replaceAllPods(context: StepContext): object[] {
  const workloads = context.workloads.filter(({ kind }) => kind !== 'Pod')
  if (workloads.length === 0) return []
  const deletions = distinct(
    workloads.map(workload => ({ delete: 'pods', selector: selectorOf(workload), ...namespaceOf(workload) }))
  )
  // Otherwise, the old pods of a webhook could still admit the new ones, which they cannot do when their nodes are
  // gone.
  const pause = { fault: { action: 'pause', targets: ['replicaset-controller'], for: '2s' } }
  return [
    ...(context.manifests.some(isWebhookConfiguration)
      ? [pause, { together: deletions }, statusLag]
      : [{ together: deletions }]),
    {
      wait: seconds(context.host === 'simulator' ? longestReplacementMs({ ...context, startupMs: 0 }, () => 1) : 3_000)
    },
    ...awaitRecovery(context, workloads, context.host === 'simulator' ? 0 : longestReplacementMs(context, () => 1))
  ]
}

/** Returns the workloads to which an autoscaler can add a pod. */
export const scalableWorkloads = ({ manifests }: Application) =>
  objectsOf(manifests, 'HorizontalPodAutoscaler').flatMap(autoscaler => {
    const { object, written } =
      manifests.find(manifest => isAutoscalerOf(autoscaler, objectName(manifest.object))) ?? {}
    if (object === undefined || written === undefined) return []
    const { replicas: initial = 1, ...spec } = object.spec
    const replicas = Math.min(autoscaler.spec.maxReplicas, (initial ?? 1) + 1)
    if (replicas <= (written.replicas ?? initial)) return []
    const manifest = { ...object, spec: written.replicas === undefined ? spec : { ...spec, ...written } }
    return { autoscaler, manifest, replicas, target: { get: nameOf(object), ...namespaceOf(object) } }
  })

/** A higher minimum stands for the load that makes an autoscaler add pods. */
export function applyAfterScaling(context: StepContext): object[] {
  const scaled = scalableWorkloads(context)
  if (scaled.length === 0) return []
  return [
    ...scaled.map(({ autoscaler, replicas }) => ({
      patch: nameOf(autoscaler),
      ...namespaceOf(autoscaler),
      with: { spec: { minReplicas: replicas } }
    })),
    ...scaled.map(({ target, replicas }) => ({ wait: { ...target, where: { 'spec.replicas': replicas } } })),
    { wait: seconds(context.startupMs + 3_000) },
    { apply: scaled.map(({ manifest }) => manifest) },
    { wait: '15s' }
  ]
}

type FaultTiming = Pick<ScenarioSettings, 'runtime' | 'faultMs'>

export const nodeLossMs = ({ faultMs, runtime }: FaultTiming): number => faultMs ?? faultMsDefault[runtime]

/** The longest time that a liveness probe of a new pod can take to give up. */
export function livenessMs(workloads: readonly Workload[]): number {
  const times = workloads
    .flatMap(containersOf)
    .flatMap(({ livenessProbe }) => livenessProbe ?? [])
    .map(probe => (probe.initialDelaySeconds ?? 0) + secondsToFail(probe))
  return 1_000 * Math.max(0, ...times)
}

/** The outage is long enough to trip a liveness probe that depends on another Service. */
export const dnsOutageMs = (workloads: readonly Workload[], { faultMs, runtime }: FaultTiming): number =>
  faultMs ?? Math.min(dnsOutageMsMax, Math.max(10_000, faultMsDefault[runtime], livenessMs(workloads)))

/** Simulated containers look up no names. */
export function stopDns(context: StepContext): object[] {
  if (context.host === 'simulator') return []
  const duration = seconds(dnsOutageMs(context.workloads, context))
  return [{ fault: { action: 'kill', targets: ['dns'], for: duration } }, { wait: duration }, ...awaitRecovery(context)]
}

export function restartEverything(context: StepContext): object[] {
  const podsOf = (workload: Workload): object =>
    workload.kind === 'Pod' ? { get: nameOf(workload) } : { get: 'pods', selector: selectorOf(workload) }
  const staleStatus = { condition: 'Ready', where: { 'status.containerStatuses[0].restartCount': 0 }, count: 0 }
  return [
    { fault: { action: 'kill', targets: [['control-0', ...context.nodes].join(',')], power: true, for: '2s' } },
    { wait: '2s' },
    ...distinct(
      context.workloads.map(workload => ({ wait: { ...podsOf(workload), ...namespaceOf(workload), ...staleStatus } }))
    ),
    // The workloads keep their old status until the controller manager has waited for its old Lease.
    { wait: { parts: 'controller-manager', where: { leads: true }, atLeast: 1 } },
    ...awaitRecovery(context)
  ]
}
