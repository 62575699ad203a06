// Lists the standard scenarios, and writes each as an experiment file. That text is what runs, so a saved file behaves
// as its scenario did.

import { isMap } from '../../kubernetes/object/index.js'
import { formatYaml } from '../../kubernetes/yaml/index.js'
import { type Application, hasClaims, readyWithinMs, replicasOf, type ScenarioSettings, templateOf, type Workload } from './application.js'
import { lagThenKillPrimary, pausePrimary, splitNodes, stopApi } from './failover-steps.js'
import { clusterFields, nodeNamesOf, nodesForLargeZones } from './setup/cluster-plan.js'
import type { Setup } from './setup/setup.js'
import {
  applyAfterScaling,
  drainNodes,
  healthOf,
  killPods,
  loseNodeForGood,
  loseNodes,
  loseZones,
  powerLoss,
  replaceAllPods,
  restartEverything,
  rollOut,
  type StepContext,
  seconds,
  stopDns
} from './steps.js'

export interface Scenario {
  readonly name: string
  readonly question: string
  /** Returns no steps if the scenario does not apply to the application. */
  steps(context: StepContext): object[]
  /** Short scenarios start last, so that parallel jobs end at about the same time. */
  readonly isShort?: boolean
  readonly serviceProbeFields?: object
  /** True if its outages last a minute in the simulator, so that fewer calls show them. With a workload, it starts first. */
  readonly hasLongOutages?: boolean
  /** True if the simulated cluster needs two nodes in each zone. */
  readonly needsLargeZones?: boolean
  /** Whether the result depends on where this workload's pods land. The simulator then tries several seeds. */
  dependsOnPlacement?(workload: Workload): boolean
  /** The scenario runs once for each of these. */
  subjects?(workloads: readonly Workload[]): Workload[]
}

export interface ScenarioRun {
  readonly scenario: Scenario
  /** The name of its file and its folder, such as `rollout-2`. */
  readonly name: string
  readonly seed: number
  readonly subject: Workload | undefined
}

const runsMax = { threads: 1, simulator: 3 }

const hasSeveralPods = (workload: Workload): boolean => workload.kind !== 'DaemonSet' && replicasOf(workload) > 1

/** Returns what may keep a new pod from running on another node. */
const tiesOf = (workload: Workload): string[] => [
  ...(hasClaims(workload) ? ['claim'] : []),
  ...new Set(
    JSON.stringify(templateOf(workload).spec).match(/"(requiredDuring\w+|DoNotSchedule|hostPort|nodeName|nodeSelector|tolerations)"/g)
  )
]

/** Returns one workload of each sort, beginning with those that are least likely to return. */
function distinctWorkloads(workloads: readonly Workload[]): Workload[] {
  const traitsOf = (workload: Workload): string[] => [...tiesOf(workload), ...(workload.kind === 'StatefulSet' ? ['stateful'] : [])]
  const candidates = workloads.filter(({ kind }) => kind !== 'Pod' && kind !== 'DaemonSet')
  candidates.sort((a, b) => Number(hasSeveralPods(a)) - Number(hasSeveralPods(b)) || traitsOf(b).length - traitsOf(a).length)
  return candidates.filter(
    (workload, index) => candidates.findIndex(other => String(traitsOf(other)) === String(traitsOf(workload))) === index
  )
}

export const scenarios: readonly Scenario[] = [
  { name: 'pod-dies', question: 'Does the application survive when one pod of each workload dies?', steps: killPods, isShort: true },
  {
    name: 'rollout',
    question: 'Does the application survive a rollout?',
    steps: rollOut,
    dependsOnPlacement: workload => workload.kind === 'Deployment' && tiesOf(workload).length > 0
  },
  { name: 'drain', question: 'Does the application survive a drain of each node?', steps: drainNodes },
  {
    name: 'upgrade',
    question: 'Does the application survive a node upgrade that waits only for disruption budgets?',
    steps: context => drainNodes(context, true),
    dependsOnPlacement: hasSeveralPods
  },
  {
    name: 'node-dies',
    question: 'Does the application survive when each node in turn loses power?',
    steps: context => loseNodes(context, powerLoss),
    hasLongOutages: true
  },
  {
    name: 'node-lost',
    question: 'Does the application recover when a node never returns?',
    steps: loseNodeForGood,
    hasLongOutages: true,
    subjects: distinctWorkloads
  },
  {
    name: 'zone-dies',
    question: 'Does the application survive when each zone in turn loses power?',
    steps: loseZones,
    hasLongOutages: true,
    needsLargeZones: true,
    dependsOnPlacement: hasSeveralPods
  },
  {
    name: 'partition',
    question: 'Does the application survive when each node in turn is partitioned?',
    steps: context => loseNodes(context, { action: 'partition' }),
    hasLongOutages: true
  },
  {
    name: 'split-brain',
    question: 'Does the data survive when each node in turn is cut off from the other workers?',
    steps: splitNodes,
    hasLongOutages: true
  },
  { name: 'replica-lag', question: 'Does the data survive when replication lags and then the primary dies?', steps: lagThenKillPrimary },
  { name: 'pod-pauses', question: 'Does the data survive when the primary is paused beyond its lease?', steps: pausePrimary },
  { name: 'api-down', question: 'Does the data survive an outage of the API?', steps: stopApi },
  { name: 'dns-down', question: 'Does the application survive a DNS outage?', steps: stopDns, serviceProbeFields: { dns: false } },
  {
    name: 'restart-all',
    question: 'Does the application return after all machines lose power at once?',
    steps: restartEverything,
    isShort: true
  },
  {
    name: 'replace-all',
    question: 'Does the application return after all its pods are deleted at once?',
    steps: replaceAllPods,
    hasLongOutages: true,
    isShort: true
  },
  {
    name: 'reapply',
    question: 'Does applying the manifests again keep the pods that an autoscaler added?',
    steps: applyAfterScaling,
    isShort: true
  }
]

export const manifestsFile = 'manifests.yaml'

export function runsOf(scenario: Scenario, { workloads }: Application, { host, seed }: ScenarioSettings): ScenarioRun[] {
  const seeds = workloads.some(workload => scenario.dependsOnPlacement?.(workload)) ? runsMax[host] : 1
  const subjects = scenario.subjects?.(workloads).slice(0, runsMax[host]) ?? Array.from({ length: seeds }, () => undefined)
  return subjects.map((subject, index) => ({
    scenario,
    subject,
    seed: (seed + index) % 2 ** 32,
    name: index === 0 ? scenario.name : `${scenario.name}-${index + 1}`
  }))
}

/** Returns undefined if the scenario does not apply to the application. */
export function formatScenarioFile({ scenario, seed, subject }: ScenarioRun, application: Application, setup: Setup): string | undefined {
  const [{ workloads, probes, startupMs }, { settings }] = [application, setup]
  const isSimulated = settings.host === 'simulator'
  const plan = scenario.needsLargeZones === true ? { ...setup.plan, nodes: nodesForLargeZones(setup.plan, settings) } : setup.plan
  const steps = scenario.steps({ ...settings, ...application, nodes: nodeNamesOf(plan), zones: plan.zones, subject })
  if (steps.length === 0) return undefined
  const { manifests: nodes, ...cluster } = clusterFields(plan, settings)
  // The user's probes come last, and keep their own rate.
  const isSlowed = (index: number): boolean =>
    isSimulated && scenario.hasLongOutages === true && index < probes.length - settings.probes.length
  const adapt = (probe: object, index: number): object =>
    'command' in probe ? probe : { ...probe, ...scenario.serviceProbeFields, ...(isSlowed(index) && { every: '500ms' }) }
  const created = workloads.filter(({ isCreated }) => isCreated)
  const fields = {
    question: scenario.question,
    seed,
    ...cluster,
    manifests: nodes.length === 0 ? manifestsFile : [...nodes, manifestsFile],
    readyWithin: seconds(readyWithinMs(workloads, settings) + 3 * startupMs),
    ...(created.length > 0 && { ready: created.map(healthOf) }),
    diagnose: true,
    ...(probes.length > 0 && { probes: probes.map(adapt) }),
    steps: [settings.workload === undefined ? { wait: '1s' } : { wait: { writes: 10 } }, ...steps, { wait: '3s' }]
  }
  const lines = Object.entries(fields).flatMap(([key, value]) =>
    Array.isArray(value) ? [`${key}:`, ...value.map(item => `  - ${formatInline(item)}`)] : `${key}: ${formatInline(value)}`
  )
  return `${lines.join('\n')}\n${settings.workload === undefined ? '' : formatYaml({ workload: settings.workload })}`
}

/** Writes a value on one line and keeps the order of its keys, as people write steps. */
function formatInline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(formatInline).join(', ')}]`
  if (isMap(value)) {
    const members = Object.entries(value).map(([key, member]) => `${formatInline(key)}: ${formatInline(member)}`)
    return `{ ${members.join(', ')} }`
  }
  return /^\w[\w./=-]*$/.test(String(value)) ? formatYaml(value).trim() : JSON.stringify(value)
}
