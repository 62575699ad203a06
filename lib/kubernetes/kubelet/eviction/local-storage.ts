// Pure checks for pods that exceed their local storage limits (upstream's localStorageEviction).

import type { Pod, Volume } from '../../kinds/index.js'
import { formatQuantity, type Quantity, quantity, unitValue } from '../../object/index.js'
import { podLimits } from '../../usage/index.js'

const resource = 'ephemeral-storage'

/** Returns the names of the pod's disk-backed volumes that have a size limit or count towards the pod's limit. */
export function limitedVolumes(pod: Pod): readonly string[] {
  const isLimited = podLimits(pod.spec).has(resource)
  return diskBackedVolumes(pod, emptyDir => isLimited || emptyDir.sizeLimit !== undefined)
}

/** Returns the names of the pod's emptyDir volumes that use space on the node's disk. */
export const diskBackedVolumes = (
  { metadata, spec }: Pod,
  filter: (emptyDir: NonNullable<Volume['emptyDir']>) => boolean = () => true
): readonly string[] =>
  (spec.volumes ?? []).flatMap(({ name, emptyDir }) =>
    emptyDir === undefined || emptyDir.medium === 'Memory' || !filter(emptyDir) ? [] : [`${metadata.uid}/${name}`]
  )

/**
 * Returns the eviction message if the pod exceeds a storage limit, and undefined otherwise. `bytes` is the usage by
 * volume name. `containers` is each container's usage outside its volumes.
 */
export function checkStorageLimits(
  { metadata, spec }: Pod,
  bytes: Readonly<Record<string, number>>,
  containers: ReadonlyMap<string, { readonly disk: number }> = new Map()
): string | undefined {
  let sum = containers.values().reduce((total, { disk }) => total + disk, 0)
  for (const { name, emptyDir } of spec.volumes ?? []) {
    if (emptyDir === undefined || emptyDir.medium === 'Memory') continue
    const used = bytes[`${metadata.uid}/${name}`] ?? 0
    sum += used
    const limit = quantity(emptyDir.sizeLimit ?? '0')
    if (exceedsLimit(used, limit))
      return `Usage of EmptyDir volume ${JSON.stringify(name)} exceeds the limit "${formatQuantity(limit)}". `
  }
  const podLimit = podLimits(spec).get(resource)
  if (podLimit !== undefined && sum > unitValue(podLimit))
    return `Pod ephemeral local storage usage exceeds the total limit of containers ${formatQuantity(podLimit)}. `
  for (const { name, resources } of spec.containers) {
    const limit = quantity(resources?.limits?.[resource] ?? '0')
    if (exceedsLimit(containers.get(name)?.disk ?? 0, limit))
      return `Container ${name} exceeded its local ephemeral storage limit "${formatQuantity(limit)}". `
  }
  return undefined
}

/** A limit of 0 means no limit. */
const exceedsLimit = (used: number, limit: Quantity): boolean => limit.nano > 0n && used > unitValue(limit)
