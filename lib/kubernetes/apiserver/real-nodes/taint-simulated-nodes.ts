// Once real nodes are expected, kabuki's own nodes are tainted, so that real workloads are not scheduled on a stand-in
// node.

import { configMapKind, type Node } from '../../kinds/index.js'
import { isStandIn, standInSettings, standInTaint, standInTaintedMarker } from '../../names/index.js'
import { cachedEntry } from '../storage/cache-lookup.js'
import type { CacheReader } from '../storage/storage-dependencies.js'

/** Returns undefined if no real node is expected yet, and false if an administrator has disabled the taint. */
export function isStandInTaintEnabled(reader: CacheReader): boolean | undefined {
  const entry = cachedEntry(reader, configMapKind, standInSettings.name, standInSettings.namespace)
  return entry && (entry.object() as { readonly data?: { readonly taint?: string } }).data?.taint !== 'false'
}

export const needsStandInTaint = (node: Node): boolean =>
  isStandIn(node) && node.metadata.annotations?.[standInTaintedMarker] === undefined

export function withStandInTaint({ metadata, spec }: Node) {
  const others = (spec?.taints ?? []).filter(
    ({ key, effect }) => key !== standInTaint.key || effect !== standInTaint.effect
  )
  return {
    annotations: { ...metadata.annotations, [standInTaintedMarker]: 'true' },
    taints: [...others, { ...standInTaint }]
  }
}
