// Parses and validates the query of a list, watch or deletecollection request, as upstream does (apimachinery's runtime
// conversions, and ValidateListOptions in meta/internalversion/validation).

import { errors, type FieldError, field } from '../../object/index.js'
import { type Query, queryFlag } from '../request/request-info.js'

export interface ListOptions {
  readonly watch: boolean
  readonly version: string // The `resourceVersion` parameter, or '' if it is absent.
  readonly match: string // The `resourceVersionMatch` parameter.
  readonly limit: number // 0 means no limit.
  readonly continueToken: string // The continue token, or '' for the first page.
  readonly sendInitialEvents: boolean | undefined
  readonly bookmarks: boolean
  readonly timeoutSeconds: number // 0 means that the client set none, so a watch gets the default timeout.
}

const exact = 'Exact'
const notOlderThan = 'NotOlderThan'

export function parseListOptions(query: Query): ListOptions {
  const options: ListOptions = {
    watch: queryFlag(query, 'watch'),
    version: query.get('resourceVersion') ?? '',
    match: query.get('resourceVersionMatch') ?? '',
    limit: Math.max(0, queryInteger(query, 'limit') ?? 0),
    continueToken: query.get('continue') ?? '',
    sendInitialEvents: query.get('sendInitialEvents') === undefined ? undefined : queryFlag(query, 'sendInitialEvents'),
    bookmarks: queryFlag(query, 'allowWatchBookmarks'),
    timeoutSeconds: Math.max(0, queryInteger(query, 'timeoutSeconds') ?? 0)
  }
  const fieldErrors = options.watch ? validateWatchOptions(options) : validateListOptions(options)
  if (fieldErrors.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind: 'ListOptions' }, '', fieldErrors)
  return options
}

/**
 * Parses an integer query parameter, or returns undefined if it is absent. As upstream, an invalid value gets the error
 * of Go's ParseInt.
 */
export function queryInteger(query: Query, name: string): number | undefined {
  const text = query.get(name)
  if (text === undefined) return undefined
  const problem = /^[-+]?\d+$/.test(text) ? 'value out of range' : 'invalid syntax'
  const value = problem === 'invalid syntax' ? Number.NaN : Number(text)
  if (!Number.isSafeInteger(value))
    throw errors.badRequest(`strconv.ParseInt: parsing ${JSON.stringify(text)}: ${problem}`)
  return value
}

const matchField = 'resourceVersionMatch'
const eventsField = 'sendInitialEvents'

function validateListOptions({ match, version, continueToken, sendInitialEvents }: ListOptions): FieldError[] {
  const fieldErrors: FieldError[] = []
  if (match !== '') {
    if (version === '')
      fieldErrors.push(
        field.forbidden(matchField, 'resourceVersionMatch is forbidden unless resourceVersion is provided')
      )
    if (continueToken !== '')
      fieldErrors.push(field.forbidden(matchField, 'resourceVersionMatch is forbidden when continue is provided'))
    if (match !== exact && match !== notOlderThan)
      fieldErrors.push(field.notSupported(matchField, match, [exact, notOlderThan, '']))
    if (match === exact && version === '0') {
      fieldErrors.push(field.forbidden(matchField, 'resourceVersionMatch "exact" is forbidden for resourceVersion "0"'))
    }
  }
  if (sendInitialEvents !== undefined)
    fieldErrors.push(field.forbidden(eventsField, 'sendInitialEvents is forbidden for list'))
  return fieldErrors
}

function validateWatchOptions({ match, version, continueToken, sendInitialEvents }: ListOptions): FieldError[] {
  const fieldErrors: FieldError[] = []
  // For a watch without a specific resource version, upstream defaults `resourceVersionMatch` and `sendInitialEvents`.
  const isDefaulted = match === '' && sendInitialEvents === undefined && (version === '' || version === '0')
  if (isDefaulted && continueToken !== '')
    return [field.forbidden(matchField, 'resourceVersionMatch is forbidden when continue is provided')]
  if (sendInitialEvents !== undefined && match !== notOlderThan) {
    fieldErrors.push(
      field.forbidden(matchField, `sendInitialEvents requires setting resourceVersionMatch to ${notOlderThan}`)
    )
  }
  if (match !== '') {
    if (sendInitialEvents === undefined) {
      fieldErrors.push(
        field.forbidden(matchField, 'resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided')
      )
    }
    if (match !== notOlderThan) fieldErrors.push(field.notSupported(matchField, match, [notOlderThan]))
    if (continueToken !== '')
      fieldErrors.push(field.forbidden(matchField, 'resourceVersionMatch is forbidden when continue is provided'))
  }
  return fieldErrors
}
