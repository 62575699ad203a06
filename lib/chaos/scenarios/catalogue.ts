// Lists the standard scenarios, and writes each as an experiment file. That text is what runs, so a saved file behaves
// as its scenario did.

import { isMap } from '../../kubernetes/object/index.js'
import { formatYaml } from '../../kubernetes/yaml/index.js'
import { type Application, clusterFor, needsOwnNodes, nodeCountFor, readyWithinMs, type ScenarioSettings } from './application.js'
import { drainNodes, killPods, loseNodes, restartEverything, rollOut, type StepContext, seconds, splitNodes, stopDns } from './steps.js'

export interface Scenario {
  readonly name: string
  readonly question: string
  /** Returns no steps if the scenario does not apply to the application. */
  steps(context: StepContext): object[]
  /** Short scenarios start last, so that parallel jobs end at about the same time. */
  readonly isShort?: boolean
  readonly serviceProbeFields?: object
  /** True if a pod that needs a node for itself has to start before the pod that it replaces stops. */
  readonly needsSpareNode?: boolean
}

export const scenarios: readonly Scenario[] = [
  { name: 'pod-dies', question: 'Does the application survive when one pod of each workload dies?', steps: killPods, isShort: true },
  { name: 'rollout', question: 'Does the application survive a rollout?', steps: rollOut, needsSpareNode: true },
  { name: 'drain', question: 'Does the application survive a drain of each node?', steps: drainNodes },
  {
    name: 'node-dies',
    question: 'Does the application survive when each node in turn loses power?',
    steps: context => loseNodes(context, { action: 'kill', power: true, stayDown: true })
  },
  {
    name: 'partition',
    question: 'Does the application survive when each node in turn is partitioned?',
    steps: context => loseNodes(context, { action: 'partition' })
  },
  { name: 'split-brain', question: 'Does the data survive when each node in turn is cut off from the other workers?', steps: splitNodes },
  { name: 'dns-down', question: 'Does the application survive a DNS outage?', steps: stopDns, serviceProbeFields: { dns: false } },
  {
    name: 'restart-all',
    question: 'Does the application return after all machines lose power at once?',
    steps: restartEverything,
    isShort: true
  }
]

export const manifestsFile = 'manifests.yaml'

/** Returns undefined if the scenario does not apply to the application. */
export function formatScenarioFile(scenario: Scenario, application: Application, settings: ScenarioSettings): string | undefined {
  const { manifests, workloads, probes } = application
  const hasSpareNode = scenario.needsSpareNode === true && settings.nodes === undefined && workloads.some(needsOwnNodes)
  const spareNodes = hasSpareNode ? 1 : 0
  const nodes = Array.from({ length: nodeCountFor(manifests, settings) + spareNodes }, (_, index) => `worker-${index + 1}`)
  const steps = scenario.steps({ ...application, ...settings, nodes, spareNodes })
  if (steps.length === 0) return undefined
  const fields = {
    question: scenario.question,
    seed: settings.seed,
    cluster: clusterFor(manifests, settings, nodes.length),
    manifests: manifestsFile,
    readyWithin: seconds(readyWithinMs(workloads, settings) + 3 * application.startupMs),
    diagnose: true,
    ...(probes.length > 0 && { probes: probes.map(probe => ('command' in probe ? probe : { ...probe, ...scenario.serviceProbeFields })) }),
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
