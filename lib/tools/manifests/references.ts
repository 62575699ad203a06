// Finds the Secrets and ConfigMaps without which a pod cannot start.

import type { ManifestObject } from './manifest.js'

interface Reference {
  readonly name?: string
  readonly secretName?: string
  readonly optional?: boolean
  readonly key?: string
  readonly items?: readonly { readonly key?: string }[]
}

export function referencesOf(spec: ManifestObject['spec'], source: 'secret' | 'configMap'): Reference[] {
  const containers: ManifestObject[] = [...(spec.initContainers ?? []), ...spec.containers]
  const volumes: ManifestObject[] = spec.volumes ?? []
  return [
    ...containers.flatMap(({ env }) => env ?? []).map(({ valueFrom }) => valueFrom?.[`${source}KeyRef`]),
    ...containers.flatMap(({ envFrom }) => envFrom ?? []).map(from => from[`${source}Ref`]),
    ...volumes.flatMap(volume => volume.projected?.sources ?? volume).map(volume => volume[source])
  ].filter(reference => reference && reference.optional !== true)
}
