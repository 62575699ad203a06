// Computes the pod template hash that is part of a ReplicaSet's name, so that the same template always maps to the same
// ReplicaSet.
//
// The hash is FNV-1a over the template's JSON with sorted keys, encoded with upstream's safe alphabet. Upstream hashes
// a dump of Go structs, so the values differ from those of a real cluster. Only names and the hash label depend on
// them.

import type { PodTemplateSpec } from '../../kinds/index.js'
import { safeEncode, templatesEqual, withSortedKeys } from '../../object/index.js'

export const hashLabel = 'pod-template-hash'

const encoder = new TextEncoder()

/** Hashes the template. After two templates collide, a higher `collisionCount` produces a different hash. */
export function templateHash(template: PodTemplateSpec, collisionCount: number | undefined): string {
  let hash = 0x811c9dc5
  const text =
    JSON.stringify(withSortedKeys(template)) + (collisionCount === undefined ? '' : `\u0000${collisionCount}`)
  for (const byte of encoder.encode(text)) hash = Math.imul(hash ^ byte, 0x01000193)
  return safeEncode(String(hash >>> 0))
}

/** Returns whether two templates are semantically equal, ignoring the `pod-template-hash` label. */
export function sameTemplate(a: PodTemplateSpec, b: PodTemplateSpec): boolean {
  return templatesEqual(withoutHashLabel(a), withoutHashLabel(b), 'semantic')
}

export function withoutHashLabel(template: PodTemplateSpec): PodTemplateSpec {
  const { [hashLabel]: _, ...labels } = template.metadata?.labels ?? {}
  return { ...template, metadata: { ...template.metadata, labels } }
}
