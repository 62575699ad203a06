// Lets an experiment that specifies its own cluster run in the dashboard's existing cluster instead.
//
// The experiment replaces no existing object, and deletes the objects that it applied. Its clock changes are not
// undone.

import { semanticEqual } from '../../../kubernetes/object/index.js'
import type { ClusterConfig } from '../../../kubernetes/topology/index.js'
import { describeApiError, type ExperimentApiClient, selectionOf } from './api-client.js'
import { ExperimentRunError, type Task } from './cluster-interface.js'
import type { ConditionResult, ObjectSelection } from './expected-condition.js'
import {
  type Experiment,
  ExperimentError,
  flattenSteps,
  formatProblemAt,
  type Manifest,
  manifestsOf
} from './experiment.js'
import type { ExperimentContext } from './preparation.js'

const deleteTimeoutMs = 30_000
const comparedOptions = [
  'kubernetesVersion',
  'nodes',
  'zones',
  'stores',
  'apiservers',
  'controllerManagers',
  'schedulers',
  'nodeGraceMs'
] as const

/**
 * Throws an `ExperimentError` if the actual cluster does not match the experiment's `cluster` field. Extra nodes are
 * allowed. `defaults` holds the defaults of `kabuki up`.
 */
export function adaptToSharedCluster(
  experiment: Experiment,
  actual: ClusterConfig,
  defaults: ClusterConfig
): Experiment {
  const { cluster } = experiment
  if (cluster === undefined) return experiment
  const nodeStep = flattenSteps(experiment.steps).find(({ verb }) => verb === 'addNodes' || verb === 'removeNode')
  if (nodeStep !== undefined) {
    const message = "it would change this cluster's nodes for good: use `kabuki chaos run`, or the simulator"
    throw new ExperimentError(formatProblemAt(experiment, nodeStep.path, message))
  }
  for (const [name, value] of Object.entries(cluster)) {
    if (
      name === 'seed' ||
      comparedOptions.some(field => field === name) ||
      semanticEqual(value, actual[name as keyof ClusterConfig])
    )
      continue
    const message = 'the dashboard cannot apply it to this cluster: use `kabuki chaos run`'
    throw new ExperimentError(formatProblemAt(experiment, `cluster.${name}`, message))
  }
  const requested = { ...defaults, ...cluster }
  const differing = comparedOptions.filter(field => String(requested[field]) !== String(actual[field]))
  const isNeeded = (field: (typeof comparedOptions)[number]): boolean =>
    field === 'nodes' ? actual.nodes < (cluster.nodes ?? 0) : String(cluster[field] ?? '') !== ''
  const needed = differing.filter(isNeeded)
  if (needed.length > 0) {
    const message = `it needs \`kabuki up ${flagsOf(requested, needed).join(' ')}\`, and this cluster has ${flagsOf(actual, needed).join(', ')}`
    throw new ExperimentError(
      formatProblemAt(experiment, 'cluster', `${message}: start such a cluster, or run it in the simulator`)
    )
  }
  const difference =
    differing.length === 0
      ? ''
      : ` This cluster differs from the one that it asks for: ${flagsOf(actual, differing).join(', ')}.`
  return { ...experiment, sharedClusterNote: `It ran here instead of in a cluster of its own.${difference}` }
}

function flagsOf(config: ClusterConfig, names: readonly (typeof comparedOptions)[number][]): string[] {
  const flagOf = (field: (typeof comparedOptions)[number]): string => {
    if (field === 'nodeGraceMs') return `--node-grace ${config[field] / 1000}s`
    return String(config[field]) === ''
      ? `no ${field}`
      : `--${field.replace(/[A-Z]/, '-$&').toLowerCase()} ${config[field]}`
  }
  return names.map(flagOf)
}

/**
 * Returns the manifests that the experiment will create. Throws `ExperimentRunError` if one of those objects already
 * exists.
 */
export function* claimObjects(experiment: Experiment, objects: ExperimentApiClient): Task<readonly Manifest[]> {
  const all = manifestsOf(experiment)
  yield* objects.discover(true)
  for (const manifest of all) {
    const name = selectionOf(manifest)
    if (!objects.isServed(name.resource)) continue
    const list = yield* objects.list(name)
    if (!list.ok) throw new ExperimentRunError(describeApiError(list.error), manifest.path)
    if (list.value.items.length === 0) continue
    const message = `${manifest.object.kind} ${name.name} already exists, and the experiment would replace it`
    throw new ExperimentRunError(`${message}: delete it, or run the experiment in the simulator`, manifest.path)
  }
  return all
}

export function* deleteObjects(manifests: readonly Manifest[], { objects, observer }: ExperimentContext): Task<void> {
  for (const manifest of manifests.toReversed()) {
    const name = selectionOf(manifest)
    if (!objects.isServed(name.resource)) continue
    const { holds, text } = yield* observer.pollUntil(() => tryDelete(objects, name), true, deleteTimeoutMs)
    if (!holds)
      throw new ExperimentRunError(`${manifest.object.kind} ${name.name} was not deleted: ${text}`, manifest.path)
  }
}

function* tryDelete(objects: ExperimentApiClient, name: ObjectSelection): Task<ConditionResult> {
  const response = yield* objects.delete(name)
  return response.ok || response.error.code === 404
    ? { holds: true, text: '' }
    : { holds: false, text: describeApiError(response.error) }
}
