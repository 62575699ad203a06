// Reads objects through the API for `kabuki why`, which also has to answer while the API is down. So every function
// here gives up soon, and then finds nothing.

import { setTimeout as sleep } from 'node:timers/promises'
import { tryParseTarget } from '../../../faults/index.js'
import type { CustomResourceDefinition } from '../../../kubernetes/kinds/index.js'
import { type KindNames, names, zoneLabel } from '../../../kubernetes/names/index.js'
import { type ApiObject, formatHistoryKind } from '../../../kubernetes/object/index.js'
import type { MachineSpec } from '../../../kubernetes/topology/index.js'
import { parseKindAndName, parseObjectName, type Question } from '../../../observability/history/why/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import type { ClusterActors } from '../read-only-cluster-views.js'
import { callApi } from '../root-api-client.js'

type ServedKind = Pick<KindNames, 'group' | 'version' | 'kind' | 'plural' | 'shortNames' | 'namespaced'>

const timeoutMs = 3_000

async function get<T>(cluster: ClusterActors, path: string): Promise<T | undefined> {
  const response = await Promise.race([callApi(cluster, 'GET', path), sleep(timeoutMs, undefined, { ref: false })])
  return response?.status === 200 ? (response.body as T) : undefined
}

const list = async <T = ApiObject>(cluster: ClusterActors, path: string): Promise<readonly T[]> =>
  (await get<{ readonly items: readonly T[] }>(cluster, path))?.items ?? []

async function findKind(
  cluster: ClusterActors,
  matches: (kind: ServedKind) => boolean
): Promise<ServedKind | undefined> {
  const builtIn = Object.values(names).find(matches)
  if (builtIn !== undefined) return builtIn
  const path = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
  const definitions = await list<CustomResourceDefinition>(cluster, path)
  return definitions.map(servedKindOf).find(matches)
}

const servedKindOf = ({ spec }: CustomResourceDefinition): ServedKind => ({
  group: spec.group ?? '',
  version: spec.versions?.find(({ served }) => served)?.name ?? '',
  kind: spec.names?.kind ?? '',
  plural: spec.names?.plural ?? '',
  shortNames: spec.names?.shortNames ?? [],
  namespaced: spec.scope === 'Namespaced'
})

function collectionPath({ group, version, plural, namespaced }: ServedKind, namespace: string): string {
  const prefix = group === '' ? `/api/${version}` : `/apis/${group}/${version}`
  return `${prefix}${namespaced ? `/namespaces/${encodeURIComponent(namespace)}` : ''}/${plural}`
}

const read = (cluster: ClusterActors, kind: ServedKind, namespace: string, name: string) =>
  get<ApiObject>(cluster, `${collectionPath(kind, namespace)}/${encodeURIComponent(name)}`)

/** `object` is a name in the history. */
export async function readExistingObject(cluster: ClusterActors, object: string): Promise<ApiObject | undefined> {
  const { kind, group, namespace, name } = parseObjectName(object)
  const served = await findKind(cluster, candidate => candidate.kind === kind && candidate.group === group)
  return served && read(cluster, served, namespace, name)
}

/** Returns the objects or machines that a target matches now, or undefined if there are none. */
export async function findExistingTargets(cluster: ClusterActors, question: Question): Promise<string[] | undefined> {
  const found = await findMatches(cluster, question.target.trim(), question.namespace ?? 'default')
  return found.length === 0 ? undefined : found
}

async function findMatches(cluster: ClusterActors, target: string, namespace: string): Promise<string[]> {
  if (target.startsWith('pool/')) {
    const isInPool = ({ pool }: MachineSpec) => pool !== undefined && matchesGlob(target, `pool/${pool}`)
    return cluster.topology.machines.filter(isInPool).map(({ name }) => name)
  }
  if (target.startsWith('zone/')) {
    const nodes = await list(cluster, `/api/v1/nodes?labelSelector=${zoneLabel}`)
    const isInZone = ({ metadata }: ApiObject) => matchesGlob(target, `zone/${metadata.labels?.[zoneLabel]}`)
    return nodes.filter(isInZone).map(({ metadata }) => metadata.name ?? '')
  }
  const parsed = tryParseTarget(target, namespace)
  const pod = parsed?.of === 'pods' && parsed.pods.length === 1 ? parsed.pods[0] : undefined
  if (pod !== undefined) {
    const query =
      'name' in pod
        ? `fieldSelector=metadata.name=${encodeURIComponent(pod.name)}`
        : `labelSelector=${encodeURIComponent(pod.selector)}`
    const items = await list(cluster, `/api/v1/namespaces/${encodeURIComponent(pod.namespace)}/pods?${query}`)
    return items.map(({ metadata }) => `Pod/${pod.namespace}/${metadata.name}`)
  }
  const words = parseKindAndName(target)
  const kind = words && (await findKind(cluster, candidate => isSpelledAs(candidate, words.kind.toLowerCase())))
  const object = kind && words && (await read(cluster, kind, namespace, words.name))
  if (kind === undefined || object === undefined) return []
  return [`${formatHistoryKind(kind.kind, kind.group)}/${object.metadata.namespace ?? ''}/${object.metadata.name}`]
}

const isSpelledAs = ({ kind, group, plural, shortNames }: ServedKind, word: string): boolean =>
  [kind.toLowerCase(), plural, ...shortNames].some(spelling => [spelling, `${spelling}.${group}`].includes(word))
