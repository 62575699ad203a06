// Selects the objects of a list or watch by namespace, name, labels and fields.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import {
  errors,
  exactField,
  type FieldSelector,
  labelWording,
  matchesFields,
  matchesLabels,
  parseFieldSelector,
  parseLabelSelector,
  type Selector
} from '../../object/index.js'
import type { Call } from '../request/call.js'
import type { Presentation } from '../request/presentation.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { Indexed } from '../storage/watch-cache/entry-index.js'
import type { Cacher } from '../storage/watch-cache/watch-cache.js'

export interface Selection {
  /** The key prefix of all objects that can match. */
  readonly prefix: string
  readonly labels: Selector | undefined
  readonly fields: FieldSelector | undefined
  /**
   * If true, this selects only objects with an owner, a finalizer or a deletion timestamp, and only changes to those
   * fields (`Heads` in client/api-protocol.ts).
   */
  readonly tied: boolean
  /** Selections with the same key match the same objects. */
  readonly key: string
}

export function selectionOf({ resource, target, query, accepted }: Call): Selection {
  const labelText = query.get('labelSelector') ?? ''
  const labels = parseLabelSelector(labelText)
  if (!labels.ok) throw errors.badRequest(labelWording(labels.fault, resource.kind.gates))
  const fieldText = query.get('fieldSelector') ?? ''
  const { selectableFields, schema, fieldRefusal } = resource.kind
  const namespaced = resource.kind.namespaced && !resource.kind.refusesNamespaceField
  // A custom kind may declare selectable fields, so it rejects unknown ones in the same way even if it declares none.
  const hasOwn = selectableFields.length > 0 || schema !== undefined
  const fields = parseFieldSelector(fieldText, hasOwn ? { names: selectableFields, namespaced, refusal: fieldRefusal } : undefined)
  if (!fields.ok) throw errors.badRequest(fields.fault)
  const name = target.name !== '' ? `metadata.name=${target.name}` : ''
  const named =
    name === ''
      ? fields.selector
      : { requirements: [...fields.selector.requirements, { field: 'metadata.name', operator: '=' as const, value: target.name }] }
  const prefix = resource.kind.namespaced && target.namespace !== '' ? `${resource.prefix}${target.namespace}/` : resource.prefix
  const { tied = false } = accepted
  return {
    prefix,
    labels: labels.selector.requirements.length === 0 ? undefined : labels.selector,
    fields: named.requirements.length === 0 ? undefined : named,
    tied,
    key: `${prefix}\n${labelText}\n${fieldText}\n${name}\n${tied}`
  }
}

/** Returns whether a list includes the entry. */
export const isListed = (selection: Selection, presentation: Presentation, entry: Entry): boolean =>
  (!selection.tied || entry.isTied) && isSelected(selection, presentation, entry)

/** Returns whether the entry matches the label and field selectors. */
export function isSelected({ labels, fields }: Selection, presentation: Presentation, entry: Entry): boolean {
  if (labels === undefined && fields === undefined) return true
  const selectable = presentation.selectable(entry)
  if (labels !== undefined && !matchesLabels(labels, selectable.labels)) return false
  return fields === undefined || matchesFields(fields, selectable)
}

/** As upstream, `spec.nodeName` is indexed because every kubelet lists and watches the pods of its node. */
export const indexedFields: readonly string[] = ['spec.nodeName']

/** A field or label value that all selected objects must have, so that an index can find them. */
interface Equality {
  readonly by: Indexed
  readonly value: string
  /** True if the selection has no other requirement. */
  readonly isAll: boolean
}

function equalityOf({ prefix, labels, fields, tied }: Selection, { resource }: Presentation): Equality | undefined {
  if (resource.convert !== undefined) return undefined // Indexes cover objects only in their stored version.
  const isAll = !tied && (labels?.requirements.length ?? 0) + (fields?.requirements.length ?? 0) === 1
  for (const name of indexedFields) {
    const value = fields && exactField(fields, name)
    if (value !== undefined) return { by: { prefix, of: 'field', name }, value, isAll }
  }
  const label = labels?.requirements.find(({ operator, values }) => equalities.includes(operator) && values.length === 1)
  return label && { by: { prefix, of: 'label', name: label.key }, value: label.values[0] as string, isAll }
}

const equalities: readonly string[] = ['=', '==', 'in']

/** How many bytes of objects are parsed before yielding. This takes about 10 ms. */
const readBytesMax = 512 << 10

/**
 * Reads and caches the labels and fields that the selectors need, for all candidate objects. It yields regularly,
 * because 50,000 new objects take a second.
 */
export function* readSelectables(cacher: Cacher, selection: Selection, presentation: Presentation): Flow<void> {
  const { labels, fields, prefix } = selection
  if (labels === undefined && fields === undefined) return
  if (presentation.resource.convert !== undefined || (fields && exactField(fields, 'metadata.name')) !== undefined) return
  const equality = equalityOf(selection, presentation)
  const { format } = cacher
  for (let from = prefix; ; yield* sleep('real', 0)) {
    const until = format.readBytes + readBytesMax
    const read = (entry: Entry): boolean => {
      if (equality?.by.of === 'field') entry.field(equality.by.name)
      else if (labels !== undefined) void entry.labels
      if (equality?.isAll !== true) isSelected(selection, presentation, entry)
      from = entry.key
      return format.readBytes < until
    }
    // An existing index catches up cheaply, because the history is bounded. Only fields other than the indexed one may
    // then need parsing.
    if (equality === undefined || !cacher.hasIndex(equality.by)) cacher.visit(prefix, from, read)
    else if (fields !== undefined && !equality.isAll) cacher.visitWith(equality.by, equality.value, from, read)
    if (format.readBytes < until) return
  }
}

/** Visits the selected entries in key order, starting at `from`, until the callback returns false. */
export function visitSelected(
  cacher: Cacher,
  selection: Selection,
  presentation: Presentation,
  from: string,
  visit: (entry: Entry) => boolean | undefined
): void {
  const name = selection.fields && exactField(selection.fields, 'metadata.name')
  if (name !== undefined && (selection.prefix !== cacher.prefix || !presentation.resource.kind.namespaced)) {
    const entry = cacher.get(selection.prefix + name)
    if (entry !== undefined && entry.key >= from && isListed(selection, presentation, entry)) visit(entry)
    return
  }
  const visitListed = (entry: Entry): false | undefined => {
    if (name !== undefined && entry.name !== name) return undefined // The name is part of the key, so the object need not be parsed.
    return isListed(selection, presentation, entry) && visit(entry) === false ? false : undefined
  }
  const equality = name === undefined ? equalityOf(selection, presentation) : undefined
  if (equality === undefined) cacher.visit(selection.prefix, from, visitListed)
  else cacher.visitWith(equality.by, equality.value, from, equality.isAll ? visit : visitListed)
}
