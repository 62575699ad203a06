// Builds the cluster that the manifests expect, and says what that assumes. Everything is supplied before the first fault.

import { firstNames, formatCount, formatDuration } from '../../../runtime/std/index.js'
import { objectName } from '../../diagnosis/index.js'
import { isWebhookConfiguration } from '../../experiment/index.js'
import {
  hasClaims,
  needsOwnNodes,
  objectsOf,
  type PreparedManifest,
  replicasOf,
  type ScenarioSettings,
  workloadsOf
} from '../application.js'
import { type ClusterPlan, nodesForLargeZones, planCluster } from './cluster-plan.js'
import { adaptToKubelets, needsOtherPlatform } from './node-labels.js'
import { withoutOutsideSoftware } from './outside-software.js'
import { earlierJobs, Placeholders, supplyPodInputs } from './placeholders.js'
import { supplyStorage } from './storage.js'

export interface Setup {
  readonly settings: ScenarioSettings
  readonly manifests: readonly PreparedManifest[]
  readonly plan: ClusterPlan
  readonly assumptions: readonly string[]
}

const listedNamesMax = 6

const about = (names: readonly string[], text: (list: string) => string): string[] =>
  names.length === 0 ? [] : [text(firstNames(names, listedNamesMax))]

/** It changes the objects of `prepared`. */
export function setUp(prepared: readonly PreparedManifest[], settings: ScenarioSettings): Setup {
  try {
    const { manifests, nodesMin, notes } = settings.hasPlaceholders
      ? supply(prepared, settings)
      : { manifests: prepared, nodesMin: 0, notes: [] }
    const plan = planCluster(manifests, settings, nodesMin)
    return { settings, manifests, plan, assumptions: [...describeCluster(manifests, plan, settings), ...notes] }
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    // A field has the wrong type. The API server will name it, with its file and line.
    return {
      settings,
      manifests: prepared,
      plan: planCluster([], settings),
      assumptions: ['Nothing was supplied, because a manifest is malformed.']
    }
  }
}

function supply(prepared: readonly PreparedManifest[], settings: ScenarioSettings) {
  const leftOut: string[] = []
  const kept = withoutOutsideSoftware(prepared, settings, leftOut)
  const objects = objectsOf(kept)
  const placeholders = new Placeholders(objects)
  supplyPodInputs(objects, placeholders, settings)
  const provisioned = supplyStorage(objects, placeholders, settings)
  const otherPlatform = settings.runtime === 'runc' ? [] : objects.filter(needsOtherPlatform)
  const nodeNames = adaptToKubelets(objects, otherPlatform)
  const jobs = settings.host === 'simulator' ? earlierJobs(objects) : []
  // As hooks, the placeholders exist before a chart's own hooks need them.
  const annotations = { 'helm.sh/hook': 'pre-install', 'helm.sh/hook-weight': '-1000000' }
  const early = placeholders.all.map(object => ({ ...object, metadata: { ...object.metadata, annotations } }))
  return {
    manifests: [...kept, ...[...early, ...jobs].map(object => ({ object, file: 'a placeholder' }))],
    nodesMin: nodeNames.size,
    notes: [
      ...about(
        [...nodeNames].map(([old, name]) => `${old} is ${name}`),
        list => `The node ${list}.`
      ),
      ...about(
        [...early, ...jobs].map(objectName),
        list => `These exist elsewhere, so placeholders stand for them (--no-placeholders): ${list}.`
      ),
      ...about(provisioned.map(objectName), list => `These ask for an existing volume, and got a newly provisioned one: ${list}.`),
      ...about(otherPlatform.map(objectName), list => `These select another platform, and were changed to linux/amd64: ${list}.`),
      ...about(leftOut, list => `These only work in your own cluster, so they were left out: ${list}.`)
    ]
  }
}

function describeCluster(manifests: readonly PreparedManifest[], plan: ClusterPlan, settings: ScenarioSettings): string[] {
  const [{ host, runtime }, largerCount] = [settings, nodesForLargeZones(plan, settings)]
  const { nodes, zones, pools, capacity, listenAfterMs } = plan
  const workloads = workloadsOf(manifests)
  const pairsOf = (map: object): string[] => Object.entries(map).map(pair => pair.join('='))
  const size = about(pairsOf(capacity), list => `, each with ${list} (--node-capacity)`).join('')
  const surging = workloads.filter(
    each => each.kind === 'Deployment' && needsOwnNodes(each) && replicasOf(each) > 1 && replicasOf(each) < nodes
  )
  return [
    `The cluster has ${nodes} nodes (--nodes) in ${formatCount(zones.length, 'zone')} (--zones)${size}.`,
    largerCount > nodes && `The scenario zone-dies uses ${largerCount} nodes, so that each zone has two.`,
    ...about([...pools.flatMap(pairsOf), ...plan.topologyKeys], list => `Nodes have the labels ${list}.`),
    ...about(surging.map(objectName), list => `There is a spare node for the rollout of ${list}.`),
    workloads.some(hasClaims) &&
      (host === 'simulator'
        ? 'A ReadWriteOnce disk attaches to one node of one zone.'
        : 'A volume stays on its node. For cloud disks that attach to one node at a time, add --sim.'),
    host === 'simulator' && `A container listens ${formatDuration(listenAfterMs)} after its start (--listen-after), until SIGTERM.`,
    runtime !== 'runc' && manifests.some(isWebhookConfiguration) && 'A webhook admits everything, and fails while it has no ready pod.'
  ].filter(text => text !== false)
}
