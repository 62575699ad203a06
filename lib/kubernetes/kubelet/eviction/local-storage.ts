// StorageEviction: pods that have more on their node's disk than they may (upstream's localStorageEviction). Pure.

import type { Pod, Volume } from '../../kinds/index.js'
import { formatQuantity, type Quantity, quantity, unitValue } from '../../object/index.js'
import { podLimits } from '../../usage/index.js'

const resource = 'ephemeral-storage'

/** Names of the pod's volumes on disk that have a limit, or count for one. */
export function limitedVolumes(pod: Pod): readonly string[] {
  const isLimited = podLimits(pod.spec).has(resource)
  return storedVolumes(pod, emptyDir => isLimited || emptyDir.sizeLimit !== undefined)
}

/** Names of the pod's volumes that take room on its node's disk and go with it. */
export const storedVolumes = (
  { metadata, spec }: Pod,
  counts: (emptyDir: NonNullable<Volume['emptyDir']>) => boolean = () => true
): readonly string[] =>
  (spec.volumes ?? []).flatMap(({ name, emptyDir }) =>
    emptyDir === undefined || emptyDir.medium === 'Memory' || !counts(emptyDir) ? [] : [`${metadata.uid}/${name}`]
  )

/** Why it has to go; undefined: it may stay. `bytes`: by the name of a volume. `containers`: what each has beside its volumes. */
export function storageExcess(
  { metadata, spec }: Pod,
  bytes: Readonly<Record<string, number>>,
  containers: ReadonlyMap<string, { readonly disk: number }> = new Map()
): string | undefined {
  let sum = [...containers.values()].reduce((total, { disk }) => total + disk, 0)
  for (const { name, emptyDir } of spec.volumes ?? []) {
    if (emptyDir === undefined || emptyDir.medium === 'Memory') continue
    const used = bytes[`${metadata.uid}/${name}`] ?? 0
    sum += used
    const limit = quantity(emptyDir.sizeLimit ?? '0')
    if (isOver(used, limit)) return `Usage of EmptyDir volume ${JSON.stringify(name)} exceeds the limit "${formatQuantity(limit)}". `
  }
  const whole = podLimits(spec).get(resource)
  if (whole !== undefined && sum > unitValue(whole))
    return `Pod ephemeral local storage usage exceeds the total limit of containers ${formatQuantity(whole)}. `
  for (const { name, resources } of spec.containers) {
    const limit = quantity(resources?.limits?.[resource] ?? '0')
    if (isOver(containers.get(name)?.disk ?? 0, limit))
      return `Container ${name} exceeded its local ephemeral storage limit "${formatQuantity(limit)}". `
  }
  return undefined
}

/** A limit of 0 is none. */
const isOver = (used: number, limit: Quantity): boolean => limit.nano > 0n && used > unitValue(limit)
