// Builds the steps of each standard scenario, as an experiment file has them. The application recovers between any two
// failures, and its time limits follow from its own probes, grace periods and startup time.

import { isSelectedBy } from '../diagnosis/index.js'
import { durationMsMax } from '../experiment/index.js'
import { type Application, containersOf, replicasOf, type ScenarioSettings, templateOf, type Workload } from './application.js'

export interface StepContext extends Omit<Application, 'probes'>, Omit<ScenarioSettings, 'nodes' | 'probes'> {
  readonly nodes: readonly string[]
  /** How many of the nodes were missing when the application was surveyed. */
  readonly spareNodes: number
}

/** Real programs need time to fail over, whereas stand-ins only need to be called a few more times. */
const faultMsDefault = { 'stand-in': 6_000, runc: 20_000 }
const dnsOutageMsMax = 60_000
/** This covers the first three crash back-offs for real programs, and the first two for stand-ins. */
const recoveryMsMin = { 'stand-in': 45_000, runc: 120_000 }
const blockedDrainMs = 10_000
/** A workload's status is stale right after a fault. */
const statusLag = { wait: '2s' }

export const seconds = (ms: number): string => `${Math.ceil(Math.min(ms, durationMsMax) / 1_000)}s`

const namespaceOf = ({ metadata: { namespace } }: Workload): object => (namespace === 'default' ? {} : { namespace })
const labelsOf = (workload: Workload) => templateOf(workload).metadata?.labels ?? {}
const selectorOf = (workload: Workload): string =>
  Object.entries(labelsOf(workload))
    .map(([key, value]) => `${key}=${value}`)
    .join(',')
export const nameOf = ({ kind, metadata }: Pick<Workload, 'kind' | 'metadata'>): string => `${kind.toLowerCase()}/${metadata.name}`
const distinct = (steps: readonly object[]): object[] => [...new Map(steps.map(step => [JSON.stringify(step), step])).values()]
const recoveryMs = ({ runtime, startupMs }: StepContext): number => recoveryMsMin[runtime] + 2 * startupMs

/** The time to replace the pods one after another. */
const replacementMs = ({ startupMs }: StepContext, workload: Workload, pods: number): number =>
  pods * (startupMs + 1_000 * ((templateOf(workload).spec?.terminationGracePeriodSeconds ?? 30) + (workload.spec.minReadySeconds ?? 0)))

function awaitRecovery(context: StepContext, workloads = context.workloads): object[] {
  const within = seconds(recoveryMs(context))
  const waits = workloads.map(workload => {
    const get = workload.kind === 'Pod' ? nameOf(workload) : `${workload.kind.toLowerCase()}s`
    return { wait: { get, ...namespaceOf(workload), healthy: true }, within }
  })
  return [statusLag, ...distinct(waits), ...(context.workload === undefined ? [] : [{ wait: { writes: 5 }, within }])]
}

/** Workloads behind the same Service take turns, because they may be each other's replicas. */
export function killPods(context: StepContext): object[] {
  const shareService = (...pair: Workload[]): boolean =>
    context.services.some(service => pair.every(workload => isSelectedBy(service, workload.metadata.namespace, labelsOf(workload))))
  const turns: Workload[][] = []
  for (const workload of context.workloads) {
    const turn = turns.find(others => !others.some(other => shareService(workload, other)))
    if (turn === undefined) turns.push([workload])
    else turn.push(workload)
  }
  const kill = (workload: Workload): object => {
    const { namespace, name } = workload.metadata
    return { fault: { action: 'kill', targets: [`pod/${namespace}/${workload.kind === 'Pod' ? name : selectorOf(workload)}`], pick: 1 } }
  }
  return turns.flatMap(turn => [...turn.map(kill), ...awaitRecovery(context)])
}

export const canRollOut = ({ kind, spec }: Workload): boolean =>
  ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind) &&
  spec.paused !== true &&
  spec.updateStrategy?.type !== 'OnDelete' &&
  (spec.updateStrategy?.rollingUpdate?.partition ?? 0) === 0

/** Changes all pod templates at once, as `helm upgrade` does. */
export function rollOut(context: StepContext): object[] {
  const workloads = context.workloads.filter(canRollOut)
  const change = { spec: { template: { metadata: { annotations: { rollout: 'by-kabuki' } } } } }
  const awaitRollout = (workload: Workload): object => {
    const { kind } = workload
    const isOnEveryNode = kind === 'DaemonSet' && replicasOf(workload) + context.spareNodes === context.nodes.length
    const pods = isOnEveryNode ? context.nodes.length : replicasOf(workload)
    // Only a Deployment's health includes its rollout.
    const where = { [kind === 'DaemonSet' ? 'status.updatedNumberScheduled' : 'status.updatedReplicas']: pods }
    return {
      wait: { get: nameOf(workload), ...namespaceOf(workload), healthy: true, ...(kind !== 'Deployment' && { where }) },
      within: seconds(recoveryMs(context) + replacementMs(context, workload, pods))
    }
  }
  return [
    ...workloads.map(workload => ({ patch: nameOf(workload), ...namespaceOf(workload), with: change })),
    ...workloads.map(awaitRollout)
  ]
}

export function drainNodes(context: StepContext): object[] {
  const { workloads, budgets, nodes } = context
  // A budget that allows nothing while all pods are healthy never will, so there is no point in waiting long.
  const isBlocked = budgets.some(
    ({ status }) => (status?.expectedPods ?? 0) > 0 && (status?.desiredHealthy ?? 0) >= (status?.expectedPods ?? 0)
  )
  const longestMs = (pods: (workload: Workload) => number): number =>
    Math.max(...workloads.map(workload => replacementMs(context, workload, pods(workload))))
  const withinMs = isBlocked
    ? blockedDrainMs + longestMs(() => 1)
    : recoveryMs(context) + longestMs(workload => Math.ceil(replicasOf(workload) / (nodes.length - 1)))
  const replaceable = workloads.filter(({ kind }) => kind !== 'Pod')
  return nodes.flatMap(node => [
    { drain: node, within: seconds(withinMs) },
    { patch: `node/${node}`, with: { spec: { unschedulable: false } } },
    ...awaitRecovery(context, replaceable)
  ])
}

export const loseNodes = (context: StepContext, fault: object): object[] =>
  context.nodes.flatMap(node => [
    { fault: { ...fault, targets: [node], id: `lose-${node}` } },
    { wait: { get: `node/${node}`, condition: 'Ready=Unknown' } },
    { wait: seconds(nodeLossMs(context)) },
    { fault: { action: 'heal', targets: [`lose-${node}`] } },
    { wait: { get: `node/${node}`, condition: 'Ready' } },
    ...awaitRecovery(context)
  ])

/** Each side keeps DNS and its clients, so both can accept writes. Only a workload can show what that does. */
export const splitNodes = (context: StepContext): object[] =>
  (context.workload === undefined ? [] : context.nodes).flatMap(node => {
    const [others, duration] = [context.nodes.filter(other => other !== node).join(','), seconds(nodeLossMs(context))]
    return [{ fault: { action: 'partition', targets: [node, others], for: duration } }, { wait: duration }, ...awaitRecovery(context)]
  })

type FaultTiming = Pick<ScenarioSettings, 'runtime' | 'faultMs'>

export const nodeLossMs = ({ faultMs, runtime }: FaultTiming): number => faultMs ?? faultMsDefault[runtime]

/** The longest time that a liveness probe of a new pod can take to give up. */
export function livenessMs(workloads: readonly Workload[]): number {
  const times = workloads
    .flatMap(containersOf)
    .flatMap(({ livenessProbe }) => livenessProbe ?? [])
    .map(
      ({ initialDelaySeconds = 0, periodSeconds = 10, timeoutSeconds = 1, failureThreshold = 3 }) =>
        initialDelaySeconds + Math.max(periodSeconds, timeoutSeconds) * failureThreshold + timeoutSeconds + 2
    )
  return 1_000 * Math.max(0, ...times)
}

/** The outage is long enough to trip a liveness probe that depends on another Service. */
export const dnsOutageMs = (workloads: readonly Workload[], { faultMs, runtime }: FaultTiming): number =>
  faultMs ?? Math.min(dnsOutageMsMax, Math.max(10_000, faultMsDefault[runtime], livenessMs(workloads)))

export function stopDns(context: StepContext): object[] {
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
    ...distinct(context.workloads.map(workload => ({ wait: { ...podsOf(workload), ...namespaceOf(workload), ...staleStatus } }))),
    ...awaitRecovery(context)
  ]
}
