// Lets an experiment that specifies its own cluster run in the dashboard's existing cluster instead.
//
// The experiment replaces no existing object, and deletes the objects that it applied. Its clock changes are not
// undone.

import { semanticEqual } from '../../kubernetes/object/index.js'
import type { ClusterShape } from '../../topology/index.js'
import type { Judgement, ObjectName } from './condition.js'
import { type Experiment, ExperimentError, type Manifest, problemAt, singlesOf } from './experiment.js'
import { Obstacle, type Task } from './host.js'
import { type Objects, whyOf } from './objects.js'
import type { Crew } from './preparation.js'

const deleteMs = 30_000
const fields = ['kubernetesVersion', 'nodes', 'zones', 'stores', 'apiservers', 'controllerManagers', 'schedulers', 'nodeGraceMs'] as const

/**
 * Throws an `ExperimentError` if the actual cluster does not match the experiment's `cluster` field. Extra nodes are
 * allowed. `usual` holds the defaults of `kabuki up`.
 */
export function asGuest(experiment: Experiment, actual: ClusterShape, usual: ClusterShape): Experiment {
  const { cluster } = experiment
  if (cluster === undefined) return experiment
  for (const [name, value] of Object.entries(cluster)) {
    if (name === 'seed' || fields.some(field => field === name) || semanticEqual(value, actual[name as keyof ClusterShape])) continue
    const why = 'the dashboard cannot apply it to this cluster: use `kabuki chaos run`'
    throw new ExperimentError(problemAt(experiment, `cluster.${name}`, why))
  }
  const wanted = { ...usual, ...cluster }
  const differing = fields.filter(field => String(wanted[field]) !== String(actual[field]))
  const isNeeded = (field: (typeof fields)[number]): boolean =>
    field === 'nodes' ? actual.nodes < (cluster.nodes ?? 0) : String(cluster[field] ?? '') !== ''
  const needed = differing.filter(isNeeded)
  if (needed.length > 0) {
    const why = `it needs \`kabuki up ${flagsOf(wanted, needed).join(' ')}\`, and this cluster has ${flagsOf(actual, needed).join(', ')}`
    throw new ExperimentError(problemAt(experiment, 'cluster', `${why}: start such a cluster, or run it in the simulator`))
  }
  const difference =
    differing.length === 0 ? '' : ` This cluster differs from the one that it asks for: ${flagsOf(actual, differing).join(', ')}.`
  return { ...experiment, guestNote: `It ran here instead of in a cluster of its own.${difference}` }
}

function flagsOf(shape: ClusterShape, named: readonly (typeof fields)[number][]): string[] {
  const flagOf = (field: (typeof fields)[number]): string => {
    if (field === 'nodeGraceMs') return `--node-grace ${shape[field] / 1000}s`
    return String(shape[field]) === '' ? `no ${field}` : `--${field.replace(/[A-Z]/, '-$&').toLowerCase()} ${shape[field]}`
  }
  return named.map(flagOf)
}

/** Returns the manifests that the experiment will create. Throws `Obstacle` if one of those objects already exists. */
export function* claimObjects({ manifests, steps }: Experiment, objects: Objects): Task<readonly Manifest[]> {
  const all = [...manifests, ...singlesOf(steps).flatMap(step => (step.verb === 'apply' ? step.manifests : []))]
  yield* objects.discover(true)
  for (const manifest of all) {
    const name = nameOf(manifest)
    if (!objects.isServed(name.resource)) continue
    const list = yield* objects.list(name)
    if (!list.ok) throw new Obstacle(whyOf(list.error), manifest.path)
    if (list.value.items.length === 0) continue
    const why = `${manifest.object.kind} ${name.name} already exists, and the experiment would replace it`
    throw new Obstacle(`${why}: delete it, or run the experiment in the simulator`, manifest.path)
  }
  return all
}

export function* deleteObjects(manifests: readonly Manifest[], { objects, observer }: Crew): Task<void> {
  for (const manifest of manifests.toReversed()) {
    const name = nameOf(manifest)
    if (!objects.isServed(name.resource)) continue
    const { holds, text } = yield* observer.until(() => deleted(objects, name), true, deleteMs)
    if (!holds) throw new Obstacle(`${manifest.object.kind} ${name.name} was not deleted: ${text}`, manifest.path)
  }
}

function* deleted(objects: Objects, name: ObjectName): Task<Judgement> {
  const answer = yield* objects.delete(name)
  return answer.ok || answer.error.code === 404 ? { holds: true, text: '' } : { holds: false, text: whyOf(answer.error) }
}

function nameOf({ path, object: { apiVersion, kind, metadata } }: Manifest): ObjectName {
  const [, group = ''] = apiVersion.split('/').reverse()
  return { path, resource: `${kind.toLowerCase()}.${group}`, name: metadata.name, namespace: metadata.namespace ?? 'default', selector: '' }
}
