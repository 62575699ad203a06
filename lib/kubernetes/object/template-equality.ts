// Decides whether two pod templates describe the same pods.
//
// Controllers have no schemas, and they encounter templates that were stored without Go's zero values: those of earlier
// releases, and the raw JSON in a ControllerRevision. The little schema information that they need is therefore listed
// here, and a test checks it against every field of the schema.

import { isMap } from './compare-clone-and-validate-metadata.js'
import { sameQuantity, semanticEqual } from './equality.js'

/** The zero values of the non-pointer Go fields that a valid template may omit, keyed by `parent.field`. */
const zeros = new Map<string, unknown>([
  ...[
    'template.metadata',
    'volumeClaimTemplate.metadata',
    'preferredDuringSchedulingIgnoredDuringExecution.preference'
  ].map(zero({})),
  ...['containers.resources', 'initContainers.resources', 'metadata.labels', 'metadata.annotations'].map(zero({})),
  ...['ownerReferences.apiVersion', 'ownerReferences.kind', 'ownerReferences.name', 'ownerReferences.uid'].map(
    zero('')
  ),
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
 * The ways to compare templates:
 * - `semantic` is how upstream compares a Deployment with its ReplicaSets.
 * - `serialized` is how upstream compares ControllerRevisions, where the spelling of a quantity matters.
 * - `legacy` is how earlier releases of kabuki compared both. It treats an empty struct as a missing one.
 */
export type TemplateEquality = 'semantic' | 'serialized' | 'legacy'

export const templatesEqual = (a: object, b: object, equality: TemplateEquality): boolean =>
  equal(a, b, '', 'template', equality)

function equal(a: unknown, b: unknown, parent: string, name: string, equality: TemplateEquality): boolean {
  if (a === b) return true
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, at) => equal(item, b[at], parent, name, equality))
  if (isMap(a) && isMap(b)) {
    for (const key in a)
      if (!equal(a[key], Object.hasOwn(b, key) ? b[key] : undefined, name, key, equality)) return false
    for (const key in b) if (!Object.hasOwn(a, key) && !equal(undefined, b[key], name, key, equality)) return false
    return true
  }
  const field = `${parent}.${name}`
  if (typeof a === 'string' && typeof b === 'string') {
    return equality === 'semantic' && (quantityMaps.has(parent) || quantities.has(field)) && sameQuantity(a, b)
  }
  if (semanticEqual(a, b)) return true
  const zeroValue = zeros.get(field) ?? (equality === 'legacy' ? {} : undefined)
  const isOneMissing = a === undefined || a === null || b === undefined || b === null
  return zeroValue !== undefined && isOneMissing && equal(a ?? zeroValue, b ?? zeroValue, parent, name, equality)
}
