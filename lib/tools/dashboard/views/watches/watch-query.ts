// Parses the request of a watch, and decides as an API server does whether the watch selects a change.

import { matchesLabels, parseLabelSelector, type Selector } from '../../../../kubernetes/object/index.js'
import { percentDecode } from '../../../../runtime/std/index.js'
import type { TracedObject } from '../../../../runtime/trace/index.js'

/** In traces of 0.9.0 and earlier, this marks a watch of the garbage collector. */
const ownershipOnlySuffix = ' (ties only)'

export interface WatchQuery {
  /** The plural name, such as `pods`. */
  readonly resource: string
  /** This is undefined if it is unknown. */
  readonly group: string | undefined
  readonly namespace: string
  readonly labelText: string
  readonly labels: Selector | undefined
  readonly fields: readonly FieldTerm[]
  /** Whether the watch only tracks owners and deletions. It then receives few updates, but every deletion. */
  readonly isOwnershipOnly: boolean
  /** Whether the record lacks the request or a part of it. The watch may then select less than this query does. */
  readonly isIncomplete: boolean
  /** Two queries with the same key select the same changes. */
  readonly key: string
}

interface FieldTerm {
  readonly text: string
  readonly path: readonly string[]
  readonly value: string
  readonly isEqual: boolean
}

export interface QueryParts {
  readonly resource: string
  readonly group?: string | undefined
  readonly namespace?: string | undefined
  readonly labelText?: string | undefined
  readonly fieldText?: string | undefined
  readonly isOwnershipOnly?: boolean | undefined
  readonly isIncomplete?: boolean | undefined
}

/** Parsed queries are cached, because the view reads the same requests again whenever the history grows. */
const queryCache = new Map<string, WatchQuery>()
const queryCacheMax = 20_000

export function watchQueryOf(parts: QueryParts): WatchQuery {
  const { resource, group, namespace = '', labelText = '', fieldText = '' } = parts
  const { isOwnershipOnly = false, isIncomplete = false } = parts
  const key = [resource, group, namespace, labelText, fieldText, isOwnershipOnly, isIncomplete].join('\n')
  const cached = queryCache.get(key)
  if (cached !== undefined) return cached
  const parsed = labelText === '' ? undefined : parseLabelSelector(labelText)
  const labels = parsed?.ok === true ? parsed.selector : undefined
  const fields = parseFieldTerms(fieldText)
  const query = { resource, group, namespace, labelText, labels, fields, isOwnershipOnly, isIncomplete, key }
  if (queryCache.size >= queryCacheMax) queryCache.clear()
  queryCache.set(key, query)
  return query
}

const parseFieldTerms = (selector: string): FieldTerm[] =>
  [...selector.matchAll(/([^,=!]+)(!=|==?)([^,]*)/g)].map(([text, field = '', operator, value = '']) => ({
    text,
    path: field.split('.'),
    value,
    isEqual: operator !== '!='
  }))

export interface WatchRequest {
  readonly query: WatchQuery
  /** The watch asks for the changes after this revision. It is 0 if it starts at the present, or if it is unknown. */
  readonly afterRevision: number
}

const requestPattern = /^GET \/(?:api\/[^/]+|apis\/([^/]+)\/[^/]+)\/(?:namespaces\/([^/]+)\/)?([^/?]+)\?([^…\s]*)(…?)/

/** Parses the summary of a request. Returns undefined if it is not a watch. */
export function parseWatchRequest(text: string): WatchRequest | undefined {
  const [, group = '', namespace, resource, search = '', ellipsis] = requestPattern.exec(text) ?? []
  if (resource === undefined) return undefined
  const isTruncated = ellipsis !== ''
  // A long URL may be truncated before `watch=`, because clients sort their parameters.
  const isWatch = /\bwatch=(?:true|1)/.test(search) || (isTruncated && !search.includes('limit='))
  if (!isWatch) return undefined
  const wholeParameters = search.split('&').slice(0, isTruncated ? -1 : undefined)
  const parameterOf = (name: string): string => {
    const parameter = wholeParameters.find(part => part.startsWith(`${name}=`)) ?? ''
    return percentDecode(parameter.slice(name.length + 1).replaceAll('+', ' ')) ?? ''
  }
  const query = watchQueryOf({
    resource,
    group,
    namespace,
    labelText: parameterOf('labelSelector'),
    fieldText: parameterOf('fieldSelector'),
    isOwnershipOnly: text.endsWith(ownershipOnlySuffix),
    // Clients put these parameters after the selectors.
    isIncomplete: isTruncated && !/(^|&)(resourceVersion|timeoutSeconds)=/.test(search)
  })
  return { query, afterRevision: Number(parameterOf('resourceVersion')) || 0 }
}

// Selecting -------------------------------------------------------------------------------------------

/** Returns the part of the query that excludes the object, such as `spec.nodeName=worker-1`, if there is one. */
export function exclusionOf({ namespace, labels, labelText, fields }: WatchQuery, object: TracedObject) {
  if (namespace !== '' && object.metadata.namespace !== namespace) return `the namespace ${namespace}`
  const field = fields.find(({ path, value, isEqual }) => (valueAt(object, path) === value) !== isEqual)
  if (field !== undefined) return field.text
  const objectLabels = object.metadata.labels as Record<string, string> | undefined
  return labels === undefined || matchesLabels(labels, objectLabels) ? undefined : labelText
}

const valueAt = (object: TracedObject, path: readonly string[]): string =>
  String(path.reduce((part: any, step) => part?.[step], object) ?? '')

/** An object before and after a write. It has no `before` if it was created, and no `after` if it was deleted. */
export interface ObjectChange {
  readonly before: TracedObject | undefined
  readonly after: TracedObject | undefined
}

/**
 * Returns the filter that keeps a change from a watch, or undefined if the watch gets it. An object that stops matching
 * is sent too, as a deletion.
 */
export function filterOf(query: WatchQuery, { before, after }: ObjectChange): string | undefined {
  const wasSelected = before !== undefined && exclusionOf(query, before) === undefined
  if (after === undefined) return wasSelected || before === undefined ? undefined : exclusionOf(query, before)
  const exclusion = exclusionOf(query, after)
  if (exclusion !== undefined) return wasSelected ? undefined : exclusion
  const isSkipped = query.isOwnershipOnly && ownershipOf(after) === ownershipOf(wasSelected ? before : undefined)
  return isSkipped ? 'changes of owners and deletions' : undefined
}

function ownershipOf(object: TracedObject | undefined): string {
  const { ownerReferences = [], finalizers = [], deletionTimestamp } = object?.metadata ?? { name: '' }
  return JSON.stringify([ownerReferences, finalizers, deletionTimestamp])
}

// Kinds and resources ---------------------------------------------------------------------------------

const resourceCacheMax = 10_000
const resourceCache = new Map<string, string>()

/** Returns the resource name of a kind by forming its English plural, as all built-in resources do. */
export function resourceOf(kind: string): string {
  let resource = resourceCache.get(kind)
  if (resource !== undefined) return resource
  resource = kind === '' || kind === 'Endpoints' ? kind.toLowerCase() : pluralOf(kind.toLowerCase())
  if (resourceCache.size >= resourceCacheMax) resourceCache.clear()
  resourceCache.set(kind, resource)
  return resource
}

export function pluralOf(noun: string): string {
  if (/(?:s|x|ch|sh)$/.test(noun)) return `${noun}es`
  return /[^aeiou]y$/.test(noun) ? `${noun.slice(0, -1)}ies` : `${noun}s`
}
