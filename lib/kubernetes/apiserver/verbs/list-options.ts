// Parses and validates the query of a list, watch or deletecollection request, as upstream does (apimachinery's runtime
// conversions, and ValidateListOptions in meta/internalversion/validation).

import { errors, type FieldError, field } from '../../object/index.js'
import { flag, type Query } from '../request/request-info.js'

export interface ListOptions {
  readonly watch: boolean
  readonly version: string // The `resourceVersion` parameter, or '' if it is absent.
  readonly match: string // The `resourceVersionMatch` parameter.
  readonly limit: number // 0 means no limit.
  readonly continued: string // The continue token, or '' for the first page.
  readonly sendInitialEvents: boolean | undefined
  readonly bookmarks: boolean
  readonly timeoutSeconds: number // 0 means no timeout.
}

const exact = 'Exact'
const notOlderThan = 'NotOlderThan'

export function listOptionsOf(query: Query): ListOptions {
  const options: ListOptions = {
    watch: flag(query, 'watch'),
    version: query.get('resourceVersion') ?? '',
    match: query.get('resourceVersionMatch') ?? '',
    limit: Math.max(0, integer(query, 'limit') ?? 0),
    continued: query.get('continue') ?? '',
    sendInitialEvents: query.get('sendInitialEvents') === undefined ? undefined : flag(query, 'sendInitialEvents'),
    bookmarks: flag(query, 'allowWatchBookmarks'),
    timeoutSeconds: Math.max(0, integer(query, 'timeoutSeconds') ?? 0)
  }
  const faults = options.watch ? watchFaults(options) : listFaults(options)
  if (faults.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind: 'ListOptions' }, '', faults)
  return options
}

/**
 * Parses an integer query parameter, or returns undefined if it is absent. As upstream, an invalid value gets the error
 * of Go's ParseInt.
 */
export function integer(query: Query, name: string): number | undefined {
  const text = query.get(name)
  if (text === undefined) return undefined
  const why = /^[-+]?\d+$/.test(text) ? 'value out of range' : 'invalid syntax'
  const value = why === 'invalid syntax' ? Number.NaN : Number(text)
  if (!Number.isSafeInteger(value)) throw errors.badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: ${why}`)
  return value
}

const matchField = 'resourceVersionMatch'
const eventsField = 'sendInitialEvents'

function listFaults({ match, version, continued, sendInitialEvents }: ListOptions): FieldError[] {
  const faults: FieldError[] = []
  if (match !== '') {
    if (version === '') faults.push(field.forbidden(matchField, 'resourceVersionMatch is forbidden unless resourceVersion is provided'))
    if (continued !== '') faults.push(field.forbidden(matchField, 'resourceVersionMatch is forbidden when continue is provided'))
    if (match !== exact && match !== notOlderThan) faults.push(field.notSupported(matchField, match, [exact, notOlderThan, '']))
    if (match === exact && version === '0') {
      faults.push(field.forbidden(matchField, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"'))
    }
  }
  if (sendInitialEvents !== undefined) faults.push(field.forbidden(eventsField, 'sendInitialEvents is forbidden for list'))
  return faults
}

function watchFaults({ match, version, continued, sendInitialEvents }: ListOptions): FieldError[] {
  const faults: FieldError[] = []
  // For a watch without a specific resource version, upstream defaults `resourceVersionMatch` and `sendInitialEvents`.
  const isDefaulted = match === '' && sendInitialEvents === undefined && (version === '' || version === '0')
  if (isDefaulted && continued !== '') return [field.forbidden(matchField, 'resourceVersionMatch is forbidden when continue is provided')]
  if (sendInitialEvents !== undefined && match !== notOlderThan) {
    faults.push(field.forbidden(matchField, `sendInitialEvents requires setting resourceVersionMatch to ${notOlderThan}`))
  }
  if (match !== '') {
    if (sendInitialEvents === undefined) {
      faults.push(field.forbidden(matchField, 'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided'))
    }
    if (match !== notOlderThan) faults.push(field.notSupported(matchField, match, [notOlderThan]))
    if (continued !== '') faults.push(field.forbidden(matchField, 'resourceVersionMatch is forbidden when continue is provided'))
  }
  return faults
}
