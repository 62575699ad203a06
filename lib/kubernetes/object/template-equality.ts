// Template equality: whether two pod templates ask for the same pods.
//
// Controllers have no schemas, and they meet templates that were stored without their zeros: those of earlier releases, and the raw JSON in
// a ControllerRevision. So the few facts that they need stand here, and a test checks them against every field of the schema.

import { sameQuantity, semanticEqual } from './equality.js'
import { isMap } from './meta.js'

/** The fields that a valid template may leave out although they are no pointers in Go, as `parent.field`, with their zero values. */
const zeros = new Map<string, unknown>([
  ...['template.metadata', 'volumeClaimTemplate.metadata', 'preferredDuringSchedulingIgnoredDuringExecution.preference'].map(zero({})),
  ...['containers.resources', 'initContainers.resources', 'metadata.labels', 'metadata.annotations'].map(zero({})),
  ...['ownerReferences.apiVersion', 'ownerReferences.kind', 'ownerReferences.name', 'ownerReferences.uid'].map(zero('')),
  ...['httpHeaders.value', 'sysctls.value'].map(zero('')),
  ...['iscsi.lun', 'sleep.seconds'].map(zero(0)),
  ['resourceFieldRef.divisor', '0']
])

function zero(value: unknown): (field: string) => [string, unknown] {
  return field => [field, value]
}

const quantityMaps = new Set(['limits', 'requests', 'overhead'])
const quantities = new Set(['emptyDir.sizeLimit', 'resourceFieldRef.divisor'])

/**
 * - `semantic`: as upstream compares a Deployment with its ReplicaSets.
 * - `serialized`: as it compares ControllerRevisions, where the spelling of a quantity counts.
 * - `legacy`: as earlier releases of kabuki compared both, for which an empty struct was no struct.
 */
export type TemplateEquality = 'semantic' | 'serialized' | 'legacy'

export const templatesEqual = (a: object, b: object, equality: TemplateEquality): boolean => equal(a, b, '', 'template', equality)

function equal(a: unknown, b: unknown, parent: string, name: string, equality: TemplateEquality): boolean {
  if (a === b) return true
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => equal(item, b[at], parent, name, equality))
  if (isMap(a) && isMap(b)) {
    for (const key in a) if (!equal(a[key], Object.hasOwn(b, key) ? b[key] : undefined, name, key, equality)) return false
    for (const key in b) if (!Object.hasOwn(a, key) && !equal(undefined, b[key], name, key, equality)) return false
    return true
  }
  const field = `${parent}.${name}`
  if (typeof a === 'string' && typeof b === 'string') {
    return equality === 'semantic' && (quantityMaps.has(parent) || quantities.has(field)) && sameQuantity(a, b)
  }
  if (semanticEqual(a, b)) return true
  const missing = zeros.get(field) ?? (equality === 'legacy' ? {} : undefined)
  const isOneMissing = a === undefined || a === null || b === undefined || b === null
  return missing !== undefined && isOneMissing && equal(a ?? missing, b ?? missing, parent, name, equality)
}
