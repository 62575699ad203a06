// Pure functions for the downward API, through which a pod reads its own fields with fieldRef and resourceFieldRef.

import { getOwn } from '../../runtime/std/index.js'
import type { Container, Pod, ResourceList } from '../kinds/index.js'
import { withSecondaryAddress } from '../network/index.js'
import { parseQuantity, quantity } from '../object/index.js'

export interface DownwardApiContext {
  readonly nodeName: string
  readonly hostIp: string
  readonly podIp: string
  readonly twinPrefix?: string | undefined
  readonly allocatable: ResourceList
}

/** Returns the value of a pod field, or undefined if the path is not supported. */
export function fieldValue(pod: Pod, path: string, facts: DownwardApiContext): string | undefined {
  const { metadata, spec } = pod
  const keyed = /^metadata\.(labels|annotations)\['(.*)'\]$/.exec(path)
  if (keyed !== null) return getOwn(metadata[keyed[1] as 'labels' | 'annotations'], keyed[2] as string) ?? ''
  switch (path) {
    case 'metadata.name':
      return metadata.name ?? ''
    case 'metadata.namespace':
      return metadata.namespace ?? ''
    case 'metadata.uid':
      return metadata.uid ?? ''
    case 'metadata.labels':
      return formatMap(metadata.labels)
    case 'metadata.annotations':
      return formatMap(metadata.annotations)
    case 'spec.nodeName':
      return facts.nodeName
    case 'spec.serviceAccountName':
      return spec.serviceAccountName ?? ''
    case 'status.hostIP':
      return facts.hostIp
    case 'status.hostIPs':
      return withSecondaryAddress(facts.hostIp, facts.twinPrefix).join()
    case 'status.podIP':
      return facts.podIp
    case 'status.podIPs':
      return withSecondaryAddress(facts.podIp, facts.twinPrefix).join()
    default:
      return undefined
  }
}

/** Formats a map as downward API files do: sorted by key, with one `key="value"` per line. */
function formatMap(map: Readonly<Record<string, string>> | undefined): string {
  return Object.keys(map ?? {})
    .sort()
    .map(key => `${key}=${JSON.stringify(map?.[key])}`)
    .join('\n')
}

/**
 * Returns the limits for a container that sets none: the pod-level limits, or else the node's allocatable resources.
 */
export const fallbackLimits = (
  { spec }: Pod,
  { allocatable }: Pick<DownwardApiContext, 'allocatable'>
): ResourceList => ({
  ...allocatable,
  ...spec.resources?.limits
})

/**
 * Resolves `limits.cpu`, `requests.memory` and so on. An unset limit is taken from `fallback`. The value is divided by
 * the divisor and rounded up, as upstream does.
 */
export function resourceValue(
  container: Container,
  resource: string,
  divisor: string | undefined,
  fallback: ResourceList
): string | undefined {
  const [kind, ...rest] = resource.split('.')
  const name = rest.join('.')
  if ((kind !== 'limits' && kind !== 'requests') || name === '') return undefined
  const amount = getOwn(container.resources?.[kind], name) ?? (kind === 'limits' ? getOwn(fallback, name) : '0')
  if (amount === undefined) return undefined
  const parsed = parseQuantity(divisor === undefined || divisor === '0' ? '1' : divisor)
  if (!parsed.ok || parsed.quantity.nano <= 0n) return undefined
  const { nano } = quantity(amount)
  const divisorNano = parsed.quantity.nano
  return String((nano + divisorNano - 1n) / divisorNano)
}
