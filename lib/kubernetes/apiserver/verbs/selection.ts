// Selection: which objects of a cacher a list or a watch is about: a namespace, a name, labels, fields.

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
  /** Keys of all that may be selected start with it. */
  readonly prefix: string
  readonly labels: Selector | undefined
  readonly fields: FieldSelector | undefined
  /** Only what is tied to something else, and of changes those of its ties (`Heads` in client/api-protocol.ts). */
  readonly tied: boolean
  /** Those with the same key select the same. */
  readonly key: string
}

export function selectionOf({ resource, target, query, accepted }: Call): Selection {
  const labelText = query.get('labelSelector') ?? ''
  const labels = parseLabelSelector(labelText)
  if (!labels.ok) throw errors.badRequest(labelWording(labels.fault, resource.kind.gates))
  const fieldText = query.get('fieldSelector') ?? ''
  const { selectableFields, schema, fieldRefusal } = resource.kind
  const namespaced = resource.kind.namespaced && !resource.kind.refusesNamespaceField
  const hasOwn = selectableFields.length > 0 || schema !== undefined // Custom kinds may have some, and refuse others as if they had.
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

/** Whether a list shows it. */
export const isListed = (selection: Selection, presentation: Presentation, entry: Entry): boolean =>
  (!selection.tied || entry.isTied) && isSelected(selection, presentation, entry)

/** By its labels and fields. */
export function isSelected({ labels, fields }: Selection, presentation: Presentation, entry: Entry): boolean {
  if (labels === undefined && fields === undefined) return true
  const selectable = presentation.selectable(entry)
  if (labels !== undefined && !matchesLabels(labels, selectable.labels)) return false
  return fields === undefined || matchesFields(fields, selectable)
}

/** As upstream's: kubelets list and watch the pods of their node. */
export const indexedFields: readonly string[] = ['spec.nodeName']

/** A value of a field or label that all selected objects have, and by which an index finds them. */
interface Equality {
  readonly by: Indexed
  readonly value: string
  /** The selection asks for nothing else. */
  readonly isAll: boolean
}

function equalityOf({ prefix, labels, fields, tied }: Selection, { resource }: Presentation): Equality | undefined {
  if (resource.convert !== undefined) return undefined // Indexes know objects as they are stored.
  const isAll = !tied && (labels?.requirements.length ?? 0) + (fields?.requirements.length ?? 0) === 1
  for (const name of indexedFields) {
    const value = fields && exactField(fields, name)
    if (value !== undefined) return { by: { prefix, of: 'field', name }, value, isAll }
  }
  const label = labels?.requirements.find(({ operator, values }) => equalities.includes(operator) && values.length === 1)
  return label && { by: { prefix, of: 'label', name: label.key }, value: label.values[0] as string, isAll }
}

const equalities: readonly string[] = ['=', '==', 'in']

/** What of objects nobody has asked about is read at once: about 10 ms. */
const readBytesMax = 512 << 10

/** Reads what they are selected by, of all that may be, and lets others have their turn: 50,000 new objects take a second. */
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
    // What an index has to catch up with is bounded by the history, and only fields that it does not go by can take a parse.
    if (equality === undefined || !cacher.hasIndex(equality.by)) cacher.visit(prefix, from, read)
    else if (fields !== undefined && !equality.isAll) cacher.visitWith(equality.by, equality.value, from, read)
    if (format.readBytes < until) return
  }
}

/** Those selected, in order, from a key on; until `visit` returns false. */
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
    if (name !== undefined && entry.name !== name) return undefined // Its key tells: nobody has to read it.
    return isListed(selection, presentation, entry) && visit(entry) === false ? false : undefined
  }
  const equality = name === undefined ? equalityOf(selection, presentation) : undefined
  if (equality === undefined) cacher.visit(selection.prefix, from, visitListed)
  else cacher.visitWith(equality.by, equality.value, from, equality.isAll ? visit : visitListed)
}
