// Derives the zones and the pools of labelled nodes that the manifests select.

import { getOwn, setOwn } from '../../../../runtime/std/index.js'
import type { ManifestObject } from '../../../manifests/index.js'
import { podSpecOf } from '../application.js'

export type Labels = Readonly<Record<string, string>>

interface Requirement {
  readonly key: string
  readonly operator: string
  values?: string[]
}

const hostnameKey = 'kubernetes.io/hostname'
export const isZoneKey = (key: string): boolean => /^(topology|failure-domain\.beta)\.kubernetes\.io\/zone$/.test(key)
const isPlatformKey = (key: string): boolean => /^(beta\.)?kubernetes\.io\/(os|arch)$/.test(key)
const platformValueOf = (key: string): string => (key.endsWith('os') ? 'linux' : 'amd64')
const isBuiltInKey = (key: string): boolean => key === hostnameKey || isZoneKey(key) || isPlatformKey(key)

/** A node has to match only one term, so the first is enough. */
function expressionsOf(object: ManifestObject): Requirement[] {
  const affinity = podSpecOf(object)?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  return (
    (object.kind === 'PersistentVolume' ? object.spec.nodeAffinity?.required : affinity)?.nodeSelectorTerms?.[0]
      ?.matchExpressions ?? []
  )
}

const requirementsOf = (object: ManifestObject): Requirement[] => [
  ...Object.entries<string>(podSpecOf(object)?.nodeSelector ?? {}).map(([key, value]) => ({
    key,
    operator: 'In',
    values: [value]
  })),
  ...expressionsOf(object)
]

/** A DaemonSet for another platform just has no pods, as in a real cluster. */
export const needsOtherPlatform = (object: ManifestObject): boolean =>
  object.kind !== 'DaemonSet' &&
  requirementsOf(object).some(
    ({ key, operator, values }) => isPlatformKey(key) && operator === 'In' && !values?.includes(platformValueOf(key))
  )

/**
 * A kubelet sets the name and the platform of its node, so the objects are changed to select those. Returns the new
 * name of each node that they named.
 */
export function adaptToKubelets(
  objects: readonly ManifestObject[],
  otherPlatform: readonly ManifestObject[]
): ReadonlyMap<string, string> {
  const names = new Map<string, string>()
  for (const object of objects) {
    const adapt = (key: string, value: string): string => {
      if (isPlatformKey(key) && otherPlatform.includes(object)) return platformValueOf(key)
      if (key !== hostnameKey || /^worker-[1-3]$/.test(value)) return value
      return names.set(value, names.get(value) ?? `worker-${names.size + 1}`).get(value) as string
    }
    const spec = podSpecOf(object)
    if (spec?.nodeName) spec.nodeName = adapt(hostnameKey, spec.nodeName)
    for (const [key, value] of Object.entries<string>(spec?.nodeSelector ?? {}))
      if (isBuiltInKey(key)) setOwn(spec.nodeSelector, key, adapt(key, value))
    for (const each of expressionsOf(object))
      if (each.operator === 'In') each.values = each.values?.map(value => adapt(each.key, value)) ?? []
  }
  return names
}

export const selectedZones = (objects: readonly ManifestObject[]): string[] => [
  ...new Set(
    objects
      .flatMap(requirementsOf)
      .flatMap(({ key, operator, values = [] }) => (isZoneKey(key) && operator === 'In' ? values : []))
  )
]

/** Returns the topology keys that nodes do not have by default, such as a rack. */
export function customTopologyKeys(objects: readonly ManifestObject[]): string[] {
  const matches = JSON.stringify(objects.map(podSpecOf)).matchAll(/"topologyKey":"([\w./-]+)"/g)
  return [...new Set([...matches].map(([, key = '']) => key))].filter(
    key => !isBuiltInKey(key) && !key.endsWith('.io/region')
  )
}

/** Returns the labels of each pool. Workloads share a pool unless their requirements conflict. */
export function nodePools(objects: readonly ManifestObject[]): Labels[] {
  const pools: Requirement[][] = [[]]
  for (const object of objects) {
    const own = requirementsOf(object).filter(({ key }) => !isBuiltInKey(key))
    const pool = pools.find(others => labelsFor([...others, ...own]) !== undefined)
    if (pool !== undefined) pool.push(...own)
    else pools.push(own)
  }
  return pools.map(labelsFor).filter(labels => labels !== undefined)
}

/**
 * Whether the pod's requirements contradict each other. Only one term of an affinity is read, so it must be the only
 * one.
 */
export function fitsNoNode(object: ManifestObject): boolean {
  const terms =
    podSpecOf(object)?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  return terms.length <= 1 && labelsFor(requirementsOf(object)) === undefined
}

function labelsFor(requirements: readonly Requirement[]): Labels | undefined {
  const entries = [...new Set(requirements.map(({ key }) => key))].flatMap(key => {
    const own = requirements.filter(requirement => requirement.key === key)
    const values = own.flatMap(({ values: all = [] }) =>
      all.flatMap(value => [value, `${Number(value) + 1}`, `${Number(value) - 1}`])
    )
    const value = [undefined, 'true', ...values].find(candidate =>
      own.every(requirement => isMet(requirement, candidate))
    )
    return value === undefined ? [] : [[key, value] as const]
  })
  const labels = Object.fromEntries(entries)
  return requirements.every(requirement => isMet(requirement, getOwn(labels, requirement.key))) ? labels : undefined
}

function isMet({ operator, values = [] }: Requirement, value: string | undefined): boolean {
  if (value === undefined) return operator === 'NotIn' || operator === 'DoesNotExist'
  const [isListed, difference] = [values.includes(value), Number(value) - Number(values[0])]
  return (
    getOwn({ In: isListed, NotIn: !isListed, Exists: true, Gt: difference > 0, Lt: difference < 0 }, operator) === true
  )
}
