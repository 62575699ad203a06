// Flattens the objects at one moment into fields by path, with random values replaced, so that two runs can be
// compared.
//
// Only the presence of a timestamp counts, and list order is ignored. Objects that Kubernetes derives from others are
// left out, because they add no information and depend on the order of events.

import { type ApiObject, controllerOf, isCustomResource, isMap } from '../../../kubernetes/object/index.js'
import { getOwn, tryAtob } from '../../../runtime/std/index.js'
import type { NameNormalizer } from './name-normalizer.js'
import type { StoreChange } from './recorded-run.js'

/** The objects of a cluster, indexed by a key such as `Secret default/web`. */
export type NormalizedState = ReadonlyMap<string, ObjectGroup>

/** The objects that share a key. There is only one, unless their names are generated. */
export interface ObjectGroup {
  readonly objects: readonly ApiObject[]
  /**
   * The field values, keyed by a path such as `.spec.containers[main].image`. If the objects differ, their distinct
   * values are joined.
   */
  readonly fields: FlatFields
}

export type FlatFields = ReadonlyMap<string, string>
type Field = readonly [path: string, value: string]

export function normalizeState(
  objects: readonly ApiObject[],
  names: NameNormalizer,
  isIgnored?: (text: string) => boolean
): NormalizedState {
  const existingUids = new Set(objects.map(({ metadata }) => metadata.uid ?? ''))
  const byKey = new Map<string, ApiObject[]>()
  for (const object of objects) if (!isDerived(object, names)) byKey.getOrInsert(names.key(object), []).push(object)
  const state = new Map<string, ObjectGroup>()
  for (const [key, group] of [...byKey].sort(byFirst)) {
    if (isIgnored?.(key)) continue
    const fields = mergeFields(
      group.map(object => normalizedFieldsOf(object, text => names.normalizeText(text, existingUids)))
    )
    state.set(key, {
      objects: group,
      fields: isIgnored ? new Map([...fields].filter(([path]) => !isIgnored(`${key} ${path}`))) : fields
    })
  }
  return state
}

function mergeFields(all: readonly FlatFields[]): FlatFields {
  if (all.length === 1) return all[0] as FlatFields
  const values = new Map<string, string[]>()
  for (const fields of all) for (const [path, value] of fields) values.getOrInsert(path, []).push(value)
  return new Map(
    [...values].sort(byFirst).map(([path, pathValues]) => [path, [...new Set(pathValues)].sort().join(' | ')])
  )
}

/**
 * Returns whether the object is bookkeeping of a Kubernetes controller, or was created by a CronJob and so depends on
 * the time of day.
 */
export function isDerived(object: ApiObject, names: NameNormalizer): boolean {
  const { metadata } = object
  // A custom kind can have a built-in kind's name, such as Cluster API's IPAddress.
  const kind = isCustomResource(object) ? undefined : object.kind
  const owner = controllerOf(object)
  if (kind === 'Event' || kind === 'Lease' || kind === 'IPAddress' || kind === 'VolumeAttachment') return true
  if (kind === 'ReplicaSet' || kind === 'ControllerRevision') return owner?.apiVersion === 'apps/v1'
  if (kind === 'ConfigMap') return metadata.name === 'kube-root-ca.crt'
  if (kind === 'Endpoints') return metadata.labels?.['endpoints.kubernetes.io/managed-by'] === 'endpoint-controller'
  if (kind === 'EndpointSlice')
    return metadata.labels?.['endpointslice.kubernetes.io/managed-by']?.endsWith('controller.k8s.io') === true
  if (kind === 'PersistentVolume') return metadata.annotations?.['pv.kubernetes.io/provisioned-by'] !== undefined
  if (owner?.apiVersion !== 'batch/v1') return false
  const job = names.object(owner.uid)
  return owner.kind === 'CronJob' || (job !== undefined && isDerived(job, names))
}

/** Returns whether a field indicates if the operator's work is done. Runs that differ in it do not agree. */
export function isProgressField(path: string, value = ''): boolean {
  if (/^(true|false)$/.test(value) || /^\.metadata\.(deletionTimestamp|finalizers)$/.test(path)) return true
  const isSimpleValue = /^([A-Za-z]*|\d{1,4})$/.test(value)
  return (
    isSimpleValue &&
    /(conditions\[.*\]\.status|replicas|members|\.size|ready|phase|\.state|observedGeneration)$/i.test(path)
  )
}

/** A list whose items have no stable names changes as a whole. */
export const wholeListOf = (path: string): string =>
  path.replace(/\[[^\]]*(<time>|\*|\d{5})[^\]]*\].*|\[\].*|#\d.*/, '')

/**
 * Fields ignored in all objects. A condition's reason and message are ignored because they depend on the order of
 * events.
 */
const ignoredPaths = [
  /^\.(kind|apiVersion|metadata\.(name|namespace|generateName|uid|resourceVersion|generation|creationTimestamp|managedFields))$/,
  /^\.metadata\.(deletionGracePeriodSeconds|labels\.pod-template-generation)$/,
  /^\.metadata\.annotations\.(kabuki\.dev\/port-|deployment\.kubernetes\.io\/|deprecated\.daemonset\.|control-plane\.alpha\.kubernetes\.io\/leader)/,
  /^\.status\b.*[cC]onditions\[[^\]]*\]\.(?!status$|observedGeneration$)/
]
/**
 * The fields that are ignored in each built-in kind. A workload's status is ignored because it only summarizes the
 * pods.
 */
const ignoredPathsByKind: Readonly<Record<string, RegExp>> = {
  Pod: /^\.status\.(?!phase$|conditions$|conditions\[Ready\]($|\.status$))/,
  PersistentVolumeClaim:
    /^\.status\.(?!phase$|capacity)|^\.metadata\.annotations\.(pv|volume(\.\w+)?)\.kubernetes\.io\//,
  Job: /^\.status\.(?!conditions)/,
  ...Object.fromEntries(
    'Deployment StatefulSet DaemonSet ReplicaSet CronJob PodDisruptionBudget HorizontalPodAutoscaler ResourceQuota Node'
      .split(' ')
      .map(kind => [kind, /^\.status$/])
  )
}
/** Matches fields whose values the cluster assigns. Only their presence is compared. */
const assignedFieldPattern = /(\.nodeName|\.nodePort|\.healthCheckNodePort|\/selected-node|resource-?version)$/i
const durationPattern = /^(\d+(\.\d+)?(h|m|s|ms|µs|ns))+$/

/**
 * Caches flattened objects, because a run is checked repeatedly while few objects change. An entry is valid as long as
 * each of its strings still normalizes to the same result.
 */
const fieldCache = new WeakMap<ApiObject, { readonly texts: readonly Field[]; readonly fields: FlatFields }>()

/**
 * Flattens an object into a map from path to value. `normalize` replaces the random parts of a string (see
 * `NameNormalizer`).
 */
export function normalizedFieldsOf(object: ApiObject, normalize: (text: string) => string): FlatFields {
  const cached = fieldCache.get(object)
  if (cached?.texts.every(([text, normalized]) => normalize(text) === normalized)) return cached.fields
  const texts = new Map<string, string>()
  const normalizeAndRecord = (text: string): string =>
    texts.get(text) ?? (texts.set(text, normalize(text)).get(text) as string)
  const fields = new Map(flattenObject(object, normalizeAndRecord).sort(byFirst))
  fieldCache.set(object, { texts: [...texts], fields })
  return fields
}

export interface FieldChange {
  readonly path: string
  readonly before: string | undefined
  readonly after: string | undefined
}

export const diffFields = (before: FlatFields | undefined, after: FlatFields | undefined): FieldChange[] =>
  [...new Set([...(before?.keys() ?? []), ...(after?.keys() ?? [])])]
    .filter(path => before?.get(path) !== after?.get(path))
    .map(path => ({ path, before: before?.get(path), after: after?.get(path) }))

export const changedFieldsOf = (
  { previous, object }: StoreChange,
  normalize: (text: string) => string
): FieldChange[] => diffFields(normalizedFieldsOf(previous ?? object, normalize), normalizedFieldsOf(object, normalize))

function flattenObject(object: ApiObject, normalize: (text: string) => string): Field[] {
  const isBuiltIn = !object.apiVersion.includes('.')
  const ignoredForKind = isBuiltIn ? getOwn(ignoredPathsByKind, object.kind) : undefined
  const ignored = ignoredForKind === undefined ? ignoredPaths : [...ignoredPaths, ignoredForKind]
  const scalar = (value: unknown, path: string): string => {
    if (assignedFieldPattern.test(path)) return '<set>'
    if (path.endsWith('.observedGeneration')) return value === object.metadata.generation ? 'current' : 'behind'
    if (isBuiltIn && object.kind === 'Secret' && path.startsWith('.data.'))
      return normalize(tryAtob(String(value)) ?? '')
    return path.startsWith('.status.') && durationPattern.test(String(value)) ? '<duration>' : normalize(String(value))
  }
  const walk = (value: unknown, path: string): Field[] => {
    if (value === null || value === undefined || ignored.some(pattern => pattern.test(path))) return []
    if (typeof value !== 'object') return [[path, scalar(value, path)]]
    if (!Array.isArray(value))
      return walkChildren(Object.entries(value).map(([name, item]) => [`${path}.${normalize(name)}`, item]))
    if (value.some(item => typeof item === 'object'))
      return walkChildren(value.map(item => [`${path}[${normalize(labelOf(item))}]`, item]))
    const items = value.map(item => scalar(item, path)).sort()
    return items.length === 0 ? [] : [[path, `[${items.join(', ')}]`]]
  }
  /**
   * Flattens the children. Those that share a path are sorted by content, and all but the first get a suffix such as
   * `#2`.
   */
  const walkChildren = (children: readonly (readonly [string, unknown])[]): Field[] => {
    if (new Set(children.map(([path]) => path)).size === children.length)
      return children.flatMap(([path, child]) => walk(child, path))
    const byPath = new Map<string, Field[][]>()
    for (const [path, child] of children) byPath.getOrInsert(path, []).push(walk(child, path))
    return [...byPath].flatMap(([path, all]) => {
      const sorted = all.map(fields => [fields.toSorted(byFirst).join(), fields] as const).sort(byFirst)
      return sorted.flatMap(([, fields], index) =>
        fields.map(
          ([fieldPath, value]): Field => [
            index === 0 ? fieldPath : `${path}#${index + 1}${fieldPath.slice(path.length)}`,
            value
          ]
        )
      )
    })
  }
  return walk(object, '')
}

function labelOf(item: unknown): string {
  const label = isMap(item) ? (item.name ?? item.type ?? item.key) : undefined
  return typeof label === 'string' ? label : ''
}

const byFirst = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number =>
  a < b ? -1 : a > b ? 1 : 0
