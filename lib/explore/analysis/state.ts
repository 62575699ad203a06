// Flattens the objects at one moment into fields by path, with random values replaced, so that two runs can be compared.
//
// Only the presence of a timestamp counts, and list order is ignored. Objects that Kubernetes derives from others are left out, because
// they add no information and depend on the order of events.

import { type ApiObject, controllerOf, isCustom, isMap } from '../../kubernetes/object/index.js'
import { addTo, binaryOfBase64, getOwn } from '../../runtime/std/index.js'
import type { Names } from './names.js'

/** The objects of a cluster, indexed by a key such as `Secret default/web`. */
export type State = ReadonlyMap<string, Group>

/** The objects that share a key. There is only one, unless their names are generated. */
export interface Group {
  readonly objects: readonly ApiObject[]
  /**
   * The field values, keyed by a path such as `.spec.containers[main].image`. If the objects differ, their distinct
   * values are joined.
   */
  readonly fields: Fields
}

export type Fields = ReadonlyMap<string, string>
type Field = readonly [path: string, value: string]

export function stateOf(objects: readonly ApiObject[], names: Names, isIgnored?: (text: string) => boolean): State {
  const living = new Set(objects.map(({ metadata }) => metadata.uid ?? ''))
  const byKey = new Map<string, ApiObject[]>()
  for (const object of objects) if (!isDerived(object, names)) addTo(byKey, names.key(object), object)
  const state = new Map<string, Group>()
  for (const [key, group] of [...byKey].sort(byFirst)) {
    if (isIgnored?.(key)) continue
    const fields = joined(group.map(object => fieldsOf(object, text => names.text(text, living))))
    state.set(key, { objects: group, fields: isIgnored ? new Map([...fields].filter(([path]) => !isIgnored(`${key} ${path}`))) : fields })
  }
  return state
}

function joined(all: readonly Fields[]): Fields {
  if (all.length === 1) return all[0] as Fields
  const values = new Map<string, string[]>()
  for (const fields of all) for (const [path, value] of fields) addTo(values, path, value)
  return new Map([...values].sort(byFirst).map(([path, its]) => [path, [...new Set(its)].sort().join(' | ')]))
}

/**
 * Returns whether the object is bookkeeping of a Kubernetes controller, or was created by a CronJob and so depends on
 * the time of day.
 */
export function isDerived(object: ApiObject, names: Names): boolean {
  const { metadata } = object
  // A custom kind can have a built-in kind's name, such as Cluster API's IPAddress.
  const kind = isCustom(object) ? undefined : object.kind
  const owner = controllerOf(object)
  if (kind === 'Event' || kind === 'Lease' || kind === 'IPAddress' || kind === 'VolumeAttachment') return true
  if (kind === 'ReplicaSet' || kind === 'ControllerRevision') return owner?.apiVersion === 'apps/v1'
  if (kind === 'ConfigMap') return metadata.name === 'kube-root-ca.crt'
  if (kind === 'Endpoints') return metadata.labels?.['endpoints.kubernetes.io/managed-by'] === 'endpoint-controller'
  if (kind === 'EndpointSlice') return metadata.labels?.['endpointslice.kubernetes.io/managed-by']?.endsWith('controller.k8s.io') === true
  if (kind === 'PersistentVolume') return metadata.annotations?.['pv.kubernetes.io/provisioned-by'] !== undefined
  if (owner?.apiVersion !== 'batch/v1') return false
  const job = names.object(owner.uid)
  return owner.kind === 'CronJob' || (job !== undefined && isDerived(job, names))
}

/**
 * Returns whether a field indicates if the operator's work is done. Such a field is never masked, and runs that differ
 * in it do not agree.
 */
export function isVital(path: string, value = ''): boolean {
  if (/^(true|false)$/.test(value) || /^\.metadata\.(deletionTimestamp|finalizers)$/.test(path)) return true
  const isPlain = /^([A-Za-z]*|\d{1,4})$/.test(value)
  return isPlain && /(conditions\[.*\]\.status|replicas|members|\.size|ready|phase|\.state|observedGeneration)$/i.test(path)
}

/** Fields ignored in all objects. A condition's reason and message are ignored because they depend on the order of events. */
const bookkeeping = [
  /^\.(kind|apiVersion|metadata\.(name|namespace|generateName|uid|resourceVersion|generation|creationTimestamp|managedFields))$/,
  /^\.metadata\.(deletionGracePeriodSeconds|labels\.pod-template-generation)$/,
  /^\.metadata\.annotations\.(kabuki\.dev\/port-|deployment\.kubernetes\.io\/|deprecated\.daemonset\.|control-plane\.alpha\.kubernetes\.io\/leader)/,
  /^\.status\b.*[cC]onditions\[[^\]]*\]\.(?!status$|observedGeneration$)/
]
/** The fields that are ignored in each built-in kind. A workload's status is ignored because it only summarizes the pods. */
const ofBuiltInKinds: Readonly<Record<string, RegExp>> = {
  Pod: /^\.status\.(?!phase$|conditions$|conditions\[Ready\]($|\.status$))/,
  PersistentVolumeClaim: /^\.status\.(?!phase$|capacity)|^\.metadata\.annotations\.(pv|volume(\.\w+)?)\.kubernetes\.io\//,
  Job: /^\.status\.(?!conditions)/,
  ...Object.fromEntries(
    'Deployment StatefulSet DaemonSet ReplicaSet CronJob PodDisruptionBudget HorizontalPodAutoscaler ResourceQuota Node'
      .split(' ')
      .map(kind => [kind, /^\.status$/])
  )
}
/** Matches fields whose values the cluster assigns. Only their presence is compared. */
const assigned = /(\.nodeName|\.nodePort|\.healthCheckNodePort|\/selected-node|resource-?version)$/i
const duration = /^(\d+(\.\d+)?(h|m|s|ms|µs|ns))+$/

/**
 * Caches flattened objects, because a run is checked repeatedly while few objects change. An entry is valid as long as
 * each of its strings still normalizes to the same result.
 */
const known = new WeakMap<ApiObject, { readonly texts: readonly Field[]; readonly fields: Fields }>()

/** Flattens an object into a map from path to value. `plain` replaces the random parts of a string (see `Names`). */
export function fieldsOf(object: ApiObject, plain: (text: string) => string): Fields {
  const old = known.get(object)
  if (old?.texts.every(([text, read]) => plain(text) === read)) return old.fields
  const texts = new Map<string, string>()
  const noted = (text: string): string => texts.get(text) ?? (texts.set(text, plain(text)).get(text) as string)
  const fields = new Map(flattened(object, noted).sort(byFirst))
  known.set(object, { texts: [...texts], fields })
  return fields
}

function flattened(object: ApiObject, plain: (text: string) => string): Field[] {
  const isBuiltIn = !object.apiVersion.includes('.')
  const ofKind = isBuiltIn ? getOwn(ofBuiltInKinds, object.kind) : undefined
  const leftOut = ofKind === undefined ? bookkeeping : [...bookkeeping, ofKind]
  const scalar = (value: unknown, path: string): string => {
    if (assigned.test(path)) return '<set>'
    if (path.endsWith('.observedGeneration')) return value === object.metadata.generation ? 'current' : 'behind'
    if (isBuiltIn && object.kind === 'Secret' && path.startsWith('.data.')) return plain(binaryOfBase64(String(value)) ?? '')
    return path.startsWith('.status.') && duration.test(String(value)) ? '<duration>' : plain(String(value))
  }
  const walk = (value: unknown, path: string): Field[] => {
    if (value === null || value === undefined || leftOut.some(pattern => pattern.test(path))) return []
    if (typeof value !== 'object') return [[path, scalar(value, path)]]
    if (!Array.isArray(value)) return numbered(Object.entries(value).map(([name, one]) => [`${path}.${plain(name)}`, one]))
    if (value.some(one => typeof one === 'object')) return numbered(value.map(one => [`${path}[${plain(labelOf(one))}]`, one]))
    const items = value.map(one => scalar(one, path)).sort()
    return items.length === 0 ? [] : [[path, `[${items.join(', ')}]`]]
  }
  /** Flattens the children. Those that share a path are sorted by content, and all but the first get a suffix such as `#2`. */
  const numbered = (children: readonly (readonly [string, unknown])[]): Field[] => {
    if (new Set(children.map(([path]) => path)).size === children.length) return children.flatMap(([path, child]) => walk(child, path))
    const byPath = new Map<string, Field[][]>()
    for (const [path, child] of children) addTo(byPath, path, walk(child, path))
    return [...byPath].flatMap(([path, all]) => {
      const sorted = all.map(fields => [fields.toSorted(byFirst).join(), fields] as const).sort(byFirst)
      return sorted.flatMap(([, fields], at) =>
        fields.map(([its, value]): Field => [at === 0 ? its : `${path}#${at + 1}${its.slice(path.length)}`, value])
      )
    })
  }
  return walk(object, '')
}

function labelOf(item: unknown): string {
  const label = isMap(item) ? (item.name ?? item.type ?? item.key) : undefined
  return typeof label === 'string' ? label : ''
}

const byFirst = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : a > b ? 1 : 0)
