// Selects the objects of a list or watch by namespace, name, labels and fields.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  adaptLabelMessage,
  errors,
  exactField,
  type FieldSelector,
  matchesFields,
  matchesLabels,
  parseFieldSelector,
  parseLabelSelector,
  type Selector
} from '../../object/index.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { ResponseSerializer } from '../request/serializer.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { IndexSpec } from '../storage/watch-cache/entry-index.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'

export interface Selection {
  /** The key prefix of all objects that can match. */
  readonly prefix: string
  readonly labels: Selector | undefined
  readonly fields: FieldSelector | undefined
  /** Selections with the same key match the same objects. */
  readonly key: string
}

export function selectionOf({ resource, target, query }: ResourceCall): Selection {
  const labelText = query.get('labelSelector') ?? ''
  const labels = parseLabelSelector(labelText)
  if (!labels.ok) throw errors.badRequest(adaptLabelMessage(labels.fault, resource.kind.gates))
  const fieldText = query.get('fieldSelector') ?? ''
  const { selectableFields, schema, unsupportedFieldMessage } = resource.kind
  const namespaced = resource.kind.namespaced && !resource.kind.rejectsNamespaceSelector
  // A custom kind rejects an unknown field with the same message as a kind that has selectable fields, even if its CRD
  // declares none.
  const hasKindFields = selectableFields.length > 0 || schema !== undefined
  const fields = parseFieldSelector(
    fieldText,
    hasKindFields ? { names: selectableFields, namespaced, unsupportedMessage: unsupportedFieldMessage } : undefined
  )
  if (!fields.ok) throw errors.badRequest(fields.fault)
  const name = target.name !== '' ? `metadata.name=${target.name}` : ''
  const fieldSelector =
    name === ''
      ? fields.selector
      : {
          requirements: [
            ...fields.selector.requirements,
            { field: 'metadata.name', operator: '=' as const, value: target.name }
          ]
        }
  const prefix =
    resource.kind.namespaced && target.namespace !== '' ? `${resource.prefix}${target.namespace}/` : resource.prefix
  return {
    prefix,
    labels: labels.selector.requirements.length === 0 ? undefined : labels.selector,
    fields: fieldSelector.requirements.length === 0 ? undefined : fieldSelector,
    key: `${prefix}\n${labelText}\n${fieldText}\n${name}`
  }
}

/** Returns whether the entry matches the label and field selectors. */
export function isSelected({ labels, fields }: Selection, serializer: ResponseSerializer, entry: CacheEntry): boolean {
  if (labels === undefined && fields === undefined) return true
  const selectable = serializer.selectable(entry)
  if (labels !== undefined && !matchesLabels(labels, selectable.labels)) return false
  return fields === undefined || matchesFields(fields, selectable)
}

/** As upstream, `spec.nodeName` is indexed because every kubelet lists and watches the pods of its node. */
export const indexedFields: readonly string[] = ['spec.nodeName']

/** Returns how many objects upstream examines in vain for a list. It has no index of labels. */
export function countSkipped(
  cacher: Cacher,
  { prefix, labels, fields }: Selection,
  listed: readonly unknown[]
): number {
  if (labels === undefined && fields === undefined) return 0
  const isIndexed = fields !== undefined && [...indexedFields, 'metadata.name'].some(name => exactField(fields, name))
  if (isIndexed) return 0
  const candidateCount = prefix === cacher.prefix ? cacher.size : cacher.count(prefix, prefix)
  return Math.max(0, candidateCount - listed.length)
}

/** A field or label value that all selected objects must have, so that an index can find them. */
interface IndexLookup {
  readonly index: IndexSpec
  readonly value: string
  /** True if the selection has no other requirement. */
  readonly isOnlyRequirement: boolean
}

function findIndexLookup(
  { prefix, labels, fields }: Selection,
  { resource }: ResponseSerializer
): IndexLookup | undefined {
  if (resource.convert !== undefined) return undefined // Indexes cover objects only in their stored version.
  const isOnlyRequirement = (labels?.requirements.length ?? 0) + (fields?.requirements.length ?? 0) === 1
  for (const name of indexedFields) {
    const value = fields && exactField(fields, name)
    if (value !== undefined) return { index: { prefix, of: 'field', name }, value, isOnlyRequirement }
  }
  const label = labels?.requirements.find(
    ({ operator, values }) => equalityOperators.includes(operator) && values.length === 1
  )
  return (
    label && { index: { prefix, of: 'label', name: label.key }, value: label.values[0] as string, isOnlyRequirement }
  )
}

const equalityOperators: readonly string[] = ['=', '==', 'in']

/** How many bytes of objects are parsed before yielding. This takes about 10 ms. */
const parsedBytesPerTurnMax = 512 << 10

/**
 * Reads and caches the labels and fields that the selectors need, for all candidate objects. It yields regularly,
 * because 50,000 new objects take a second.
 */
export function* preloadSelectorValues(
  cacher: Cacher,
  selection: Selection,
  serializer: ResponseSerializer
): Flow<void> {
  const { labels, fields, prefix } = selection
  if (labels === undefined && fields === undefined) return
  if (serializer.resource.convert !== undefined || (fields && exactField(fields, 'metadata.name')) !== undefined) return
  const lookup = findIndexLookup(selection, serializer)
  const { format } = cacher
  for (let from = prefix; ; yield* sleep('monotonic', 0)) {
    const until = format.parsedBytes + parsedBytesPerTurnMax
    const read = (entry: CacheEntry): boolean => {
      if (lookup?.index.of === 'field') entry.field(lookup.index.name)
      else if (labels !== undefined) void entry.labels
      if (lookup?.isOnlyRequirement !== true) isSelected(selection, serializer, entry)
      from = entry.key
      return format.parsedBytes < until
    }
    // An existing index catches up cheaply, because the history is bounded. Only fields other than the indexed one may
    // then need parsing.
    if (lookup === undefined || !cacher.hasIndex(lookup.index)) cacher.visit(prefix, from, read)
    else if (fields !== undefined && !lookup.isOnlyRequirement)
      cacher.visitIndexed(lookup.index, lookup.value, from, read)
    if (format.parsedBytes < until) return
  }
}

/** Visits the selected entries in key order, starting at `from`, until the callback returns false. */
export function visitSelected(
  cacher: Cacher,
  selection: Selection,
  serializer: ResponseSerializer,
  from: string,
  visit: (entry: CacheEntry) => boolean | undefined
): void {
  const name = selection.fields && exactField(selection.fields, 'metadata.name')
  if (name !== undefined && (selection.prefix !== cacher.prefix || !serializer.resource.kind.namespaced)) {
    const entry = cacher.get(selection.prefix + name)
    if (entry !== undefined && entry.key >= from && isSelected(selection, serializer, entry)) visit(entry)
    return
  }
  const visitListed = (entry: CacheEntry): false | undefined => {
    // The name is part of the key, so the object need not be parsed.
    if (name !== undefined && entry.name !== name) return undefined
    return isSelected(selection, serializer, entry) && visit(entry) === false ? false : undefined
  }
  const lookup = name === undefined ? findIndexLookup(selection, serializer) : undefined
  if (lookup === undefined) cacher.visit(selection.prefix, from, visitListed)
  else cacher.visitIndexed(lookup.index, lookup.value, from, lookup.isOnlyRequirement ? visit : visitListed)
}
