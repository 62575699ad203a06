// Plans the runs of the scenarios for an export, and writes each as an experiment file that refers to it.

import type { Pod } from '../../../../kubernetes/kinds/index.js'
import { controllerOf, isBeingDeleted, isConditionTrue } from '../../../../kubernetes/object/index.js'
import type { NodeSpec } from '../../../../kubernetes/topology/index.js'
import type { ClusterExport } from '../../../exports/index.js'
import { objectName, workloadName } from '../../diagnosis/index.js'
import { isWorkload, replicasOf } from '../application.js'
import { formatExperimentFields } from '../catalogue.js'
import { podTargetOf, powerLoss } from '../steps.js'
import { findFullestNodes } from './fullest-nodes.js'

export interface ExportRun {
  readonly scenario: string
  /** The name of its file, such as `zone-dies-a`. */
  readonly name: string
  /** What happens, in a table and in a sentence. */
  readonly label: string
  readonly title: string
  readonly steps: readonly object[]
  readonly lostNodes: readonly string[]
  /** The workloads whose containers it kills. */
  readonly killed?: readonly string[]
}

type Planner = (cluster: ClusterExport) => Omit<ExportRun, 'scenario'>[]

const settle = { wait: { settled: true } }
/** An experiment has a limited number of steps. */
const killsPerRunMax = 500

const planners: ReadonlyMap<string, Planner> = new Map([
  ['zone-dies', loseZones],
  ['node-lost', loseFullestNodes],
  ['drain', drainPools],
  ['pod-dies', killPods]
])
const scenariosDefault = ['zone-dies', 'node-lost', 'drain']

/** Throws if a scenario does not work on an export. */
export function planExportRuns(cluster: ClusterExport, scenarios: readonly string[] = scenariosDefault): ExportRun[] {
  const other = scenarios.find(name => !planners.has(name))
  if (other !== undefined)
    throw new Error(
      `the scenario ${other} does not run on an export: choose from ${[...planners.keys()].join(', ')}, or write an experiment with \`cluster: { from: FILE }\``
    )
  return [...planners]
    .filter(([scenario]) => scenarios.includes(scenario))
    .flatMap(([scenario, plan]) => plan(cluster).map(run => ({ ...run, scenario })))
}

/** `from` has the paths of the export, relative to the file. */
export const formatExportRunFile = ({ title, steps }: ExportRun, from: readonly string[], seed: number): string =>
  formatExperimentFields({
    question: `What do the workloads lose in ${title}?`,
    seed,
    cluster: { from: from.length === 1 ? from[0] : from, stores: 1 },
    losses: true,
    steps: [settle, ...steps, settle]
  })

const sortedGroups = (nodes: readonly NodeSpec[], keyOf: (node: NodeSpec) => string): [string, NodeSpec[]][] =>
  [...Map.groupBy(nodes, keyOf)].sort(([a], [b]) => (a < b ? -1 : 1))

/** The loss of the only zone leaves nothing to ask. */
function loseZones({ nodes }: ClusterExport): ReturnType<Planner> {
  return sortedGroups(nodes, ({ zone = '' }) => zone)
    .filter(([zone, own]) => zone !== '' && own.length < nodes.length)
    .map(([zone, own]) => ({
      name: `zone-dies-${zone}`,
      label: `zone ${zone}`,
      title: `the loss of zone ${zone}`,
      steps: [{ fault: { ...powerLoss, targets: [`zone/${zone}`] } }],
      lostNodes: own.map(({ name }) => name)
    }))
}

function loseFullestNodes(cluster: ClusterExport): ReturnType<Planner> {
  return sortedGroups(findFullestNodes(cluster), ({ pool }) => pool).flatMap(([pool, own]) =>
    own.map(({ name }) => ({
      name: `node-lost-${pool}`,
      label: `node of ${pool}`,
      title: `the loss of node ${name}`,
      steps: [{ fault: { ...powerLoss, targets: [name] } }],
      lostNodes: [name]
    }))
  )
}

/** It goes on after a node that is blocked, so that one run shows all the blockers. */
function drainPools({ nodes }: ClusterExport): ReturnType<Planner> {
  const steps = [{ drain: '$node', within: '1h', continueOnFailure: true }, { uncordon: '$node' }]
  return sortedGroups(nodes, ({ pool }) => pool).map(([pool]) => ({
    name: `drain-${pool}`,
    label: `drain ${pool}`,
    title: `the drain of pool ${pool}`,
    steps: [{ each: { pool }, steps }],
    lostNodes: []
  }))
}

function killPods(cluster: ClusterExport): ReturnType<Planner> {
  const victims = [...chooseVictims(cluster)]
  return Array.from({ length: Math.ceil(victims.length / killsPerRunMax) }, (_, index) => {
    const own = victims.slice(index * killsPerRunMax, (index + 1) * killsPerRunMax)
    return {
      name: index === 0 ? 'pod-dies' : `pod-dies-${index + 1}`,
      label: 'pod dies',
      title: 'the death of one pod of each workload',
      steps: [{ together: own.map(([, target]) => ({ fault: { action: 'kill', targets: [target], pick: 1 } })) }],
      lostNodes: [],
      killed: own.map(([workload]) => workload)
    }
  })
}

/** Returns a target for each workload: a Ready pod or, if the export has no pods, any that the workload creates. */
function chooseVictims({ objects, kinds }: ClusterExport): Map<string, string> {
  if (!kinds.includes('Pod')) {
    const workloads = objects
      .filter(isWorkload)
      .filter(each => controllerOf(each) === undefined && replicasOf(each) > 0)
    return new Map(workloads.map(workload => [objectName(workload), podTargetOf(workload)]))
  }
  const ready = (objects.filter(({ kind }) => kind === 'Pod') as Pod[]).filter(
    pod => isOfLastingWorkload(pod) && !isBeingDeleted(pod) && isConditionTrue(pod.status?.conditions, 'Ready')
  )
  return new Map(ready.map(pod => [workloadName(pod), `pod/${pod.metadata.namespace}/${pod.metadata.name}`]))
}

/** Jobs end by themselves, and a mirror pod only shows what its node runs. */
const isOfLastingWorkload = (pod: Pod): boolean => !['Job', 'Node'].includes(controllerOf(pod)?.kind ?? '')

/** Returns the names of the workloads, such as `deployment/web`. */
export function workloadNamesOf({ objects }: ClusterExport): string[] {
  const names = objects.filter(isWorkload).flatMap(object => {
    if (object.kind !== 'Pod') return controllerOf(object)?.kind === 'Deployment' ? [] : objectName(object)
    return isOfLastingWorkload(object as unknown as Pod) ? workloadName(object as unknown as Pod) : []
  })
  return [...new Set(names)].sort()
}
