// Lists the standard scenarios, and writes each as an experiment file. That text is what runs, so a saved file behaves
// as its scenario did.

import { isMap } from '../../../kubernetes/object/index.js'
import { formatYaml } from '../../../kubernetes/yaml/index.js'
import { objectName } from '../diagnosis/index.js'
import { type Application, readyWithinMs } from './application.js'
import { lagThenKillPrimary, pausePrimary, splitNodes, stopApi } from './failover-steps.js'
import type { Activity } from './patches/patch.js'
import { hasFixedPlacement, nodesThatHitAll } from './placement.js'
import { clusterFields, nodeNamesOf, nodesForLargeZones } from './setup/cluster-plan.js'
import type { Setup } from './setup/setup.js'
import { manifestsOfOnly, type SmallCluster, smallClustersOf } from './small-clusters.js'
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
  /** The time between two calls in the simulator, where calls are most of a run's cost. Longer outages need fewer. */
  readonly callEveryMs?: number
  /** True if its outages last a minute. With a workload, it starts first. */
  readonly hasLongOutages?: boolean
  /** True if the simulated cluster needs two nodes in each zone. */
  readonly needsLargeZones?: boolean
  /** True if a spare node can hide its findings. */
  readonly needsTightCluster?: boolean
  /** True if it cannot go on after the loss of one node, and so runs once for each. */
  readonly losesOneNode?: boolean
  /** What it does besides starting pods. A patch that concerns only something else cannot change its result. */
  readonly activities?: readonly Activity[]
}

export interface ScenarioRun {
  readonly scenario: Scenario
  /** The name of its file and its folder, such as `rollout-2`. */
  readonly name: string
  readonly lostNode?: string
  /** If this is present, only a part of the application runs. */
  readonly smallCluster?: SmallCluster
}

const callEveryMsDefault = 250

export const scenarios: readonly Scenario[] = [
  {
    name: 'pod-dies',
    question: 'Does the application survive when one pod of each workload dies?',
    steps: killPods,
    isShort: true
  },
  {
    name: 'rollout',
    question: 'Does the application survive a rollout?',
    steps: rollOut,
    callEveryMs: 100,
    needsTightCluster: true,
    activities: ['rollout', 'stop']
  },
  {
    name: 'drain',
    question: 'Does the application survive a drain of each node?',
    steps: drainNodes,
    needsTightCluster: true,
    activities: ['eviction', 'stop']
  },
  {
    name: 'upgrade',
    question: 'Does the application survive a node upgrade that waits only for disruption budgets?',
    steps: context => drainNodes(context, true),
    activities: ['eviction', 'stop']
  },
  {
    name: 'node-dies',
    question: 'Does the application survive when each node in turn loses power?',
    steps: context => loseNodes(context, powerLoss),
    callEveryMs: 1_000,
    hasLongOutages: true
  },
  {
    name: 'node-lost',
    question: 'Does the application recover when a node never returns?',
    steps: loseNodeForGood,
    callEveryMs: 5_000,
    hasLongOutages: true,
    losesOneNode: true
  },
  {
    name: 'zone-dies',
    question: 'Does the application survive when each zone in turn loses power?',
    steps: loseZones,
    callEveryMs: 1_000,
    hasLongOutages: true,
    needsLargeZones: true
  },
  {
    name: 'partition',
    question: 'Does the application survive when each node in turn is partitioned?',
    steps: context => loseNodes(context, { action: 'partition' }),
    callEveryMs: 1_000,
    hasLongOutages: true
  },
  {
    name: 'split-brain',
    question: 'Does the data survive when each node in turn is cut off from the other workers?',
    steps: splitNodes,
    hasLongOutages: true
  },
  {
    name: 'replica-lag',
    question: 'Does the data survive when replication lags and then the primary dies?',
    steps: lagThenKillPrimary
  },
  {
    name: 'pod-pauses',
    question: 'Does the data survive when the primary is paused beyond its lease?',
    steps: pausePrimary
  },
  { name: 'api-down', question: 'Does the data survive an outage of the API?', steps: stopApi },
  {
    name: 'dns-down',
    question: 'Does the application survive a DNS outage?',
    steps: stopDns,
    serviceProbeFields: { dns: false }
  },
  {
    name: 'restart-all',
    question: 'Does the application return after all machines lose power at once?',
    steps: restartEverything,
    callEveryMs: 1_000,
    isShort: true
  },
  {
    name: 'replace-all',
    question: 'Does the application return after all its pods are deleted at once?',
    steps: replaceAllPods,
    callEveryMs: 1_000,
    activities: ['stop'],
    hasLongOutages: true,
    isShort: true
  },
  {
    name: 'reapply',
    question: 'Does applying the manifests again keep the pods that an autoscaler added?',
    steps: applyAfterScaling,
    activities: ['apply', 'stop'],
    isShort: true
  }
]

const manifestsFile = 'manifests.yaml'

/** One run is enough for most scenarios, because neither the seed nor another workload decides where a pod runs. */
export function runsOf(scenario: Scenario, application: Application, { plan, settings }: Setup): ScenarioRun[] {
  const lostNodes =
    scenario.losesOneNode === true && hasFixedPlacement(settings) ? nodesThatHitAll(application, nodeNamesOf(plan)) : []
  const smallClusters =
    scenario.needsTightCluster === true ? smallClustersOf(application.manifests, plan, settings) : []
  const variants = [
    ...(lostNodes.length === 0 ? [{}] : lostNodes.map(lostNode => ({ lostNode }))),
    ...smallClusters.map(smallCluster => ({ smallCluster }))
  ]
  return variants.map((variant, index) => ({
    ...variant,
    scenario,
    name: index === 0 ? scenario.name : `${scenario.name}-${index + 1}`
  }))
}

export const manifestsFileOf = ({ name, smallCluster }: ScenarioRun): string =>
  smallCluster === undefined ? manifestsFile : `${name}-${manifestsFile}`

/** Returns what the run installs. A small cluster only shows what is stuck, so it needs no calls. */
export function applicationOf({ smallCluster }: ScenarioRun, whole: Application): Application {
  if (smallCluster === undefined) return whole
  const workloads = whole.workloads.filter(workload => smallCluster.workloads.includes(objectName(workload)))
  return {
    ...whole,
    manifests: manifestsOfOnly(smallCluster.workloads, whole.manifests),
    workloads,
    probes: [],
    placement: undefined
  }
}

function planOf({ scenario, smallCluster }: ScenarioRun, { plan, settings }: Setup): Setup['plan'] {
  if (smallCluster !== undefined) return smallCluster.plan
  return scenario.needsLargeZones === true ? { ...plan, nodes: nodesForLargeZones(plan, settings) } : plan
}

/** Returns undefined if the scenario does not apply to the application. */
export function formatScenarioFile(run: ScenarioRun, whole: Application, setup: Setup): string | undefined {
  const { scenario, lostNode } = run
  const { settings } = setup
  const application = applicationOf(run, whole)
  const { workloads, probes, startupMs } = application
  if (workloads.length === 0) return undefined
  const plan = planOf(run, setup)
  const steps = scenario.steps({ ...settings, ...application, nodes: nodeNamesOf(plan), zones: plan.zones, lostNode })
  if (steps.length === 0) return undefined
  const { manifests: nodes, ...cluster } = clusterFields(plan, settings)
  // The user's probes come last, and keep their own rate.
  const isPaced = (index: number): boolean =>
    settings.host === 'simulator' && index < probes.length - settings.probes.length
  const every = `${scenario.callEveryMs ?? callEveryMsDefault}ms`
  const adapt = (probe: object, index: number): object =>
    'command' in probe ? probe : { ...probe, ...scenario.serviceProbeFields, ...(isPaced(index) && { every }) }
  const created = workloads.filter(({ isCreated }) => isCreated)
  const fields = {
    question: scenario.question,
    seed: settings.seed,
    ...cluster,
    manifests: nodes.length === 0 ? manifestsFileOf(run) : [...nodes, manifestsFileOf(run)],
    readyWithin: seconds(readyWithinMs(workloads, settings) + 3 * startupMs),
    ...(created.length > 0 && { ready: created.map(healthOf) }),
    diagnose: true,
    ...(probes.length > 0 && { probes: probes.map(adapt) }),
    steps: [settings.workload === undefined ? { wait: '1s' } : { wait: { writes: 10 } }, ...steps, { wait: '3s' }]
  }
  const workload = settings.workload === undefined ? '' : formatYaml({ workload: settings.workload })
  return formatExperimentFields(fields) + workload
}

export function formatExperimentFields(fields: object): string {
  const lines = Object.entries(fields).flatMap(([key, value]) =>
    Array.isArray(value)
      ? [`${key}:`, ...value.map(item => `  - ${formatInline(item)}`)]
      : `${key}: ${formatInline(value)}`
  )
  return `${lines.join('\n')}\n`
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
