// Reads and validates DeleteOptions from the request body, or from the query if there is no body
// (endpoints/handlers/delete.go, ValidateDeleteOptions).

import { type DeleteOptions, decodeErrorText, errors, type FieldError, field } from '../../object/index.js'
import type { Scheme } from '../apply/cross-version-ownership.js'
import { parseBody } from '../request/decoding.js'
import { type Query, queryFlag } from '../request/request-info.js'
import { addWarnings, type ResourceCall } from '../request/resource-request-and-response.js'
import { queryInteger } from './list-options.js'

const schemaName = 'io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions'
const policies = ['Foreground', 'Background', 'Orphan']
const unsafeOption = 'ignoreStoreReadErrorWithClusterBreakingPotential'

export function deleteOptionsOf(scheme: Scheme, call: ResourceCall): DeleteOptions {
  const options = parseDeleteOptions(scheme, call)
  // Upstream's audit log records the options with this internal version.
  if (call.body.length > 0)
    call.auditRecord?.recordPatch({ ...options, kind: 'DeleteOptions', apiVersion: 'meta.k8s.io/__internal' })
  const { orphanWarning } = call.resource.kind
  const hasNoPolicy = options.propagationPolicy === undefined && options.orphanDependents === undefined
  if (orphanWarning !== undefined && hasNoPolicy) addWarnings(call, [orphanWarning])
  if (!scheme.gates.has('AllowUnsafeMalformedObjectDeletion')) return validateDeleteOptions(options)
  if (call.body.length === 0 && queryFlag(call.query, unsafeOption)) options[unsafeOption] = true
  return validateDeleteOptions(options, options[unsafeOption] ? validateUnsafeDelete(options, call) : [])
}

export const isUnsafeDelete = ({ gates }: Scheme, options: DeleteOptions): boolean =>
  options[unsafeOption] === true && gates.has('AllowUnsafeMalformedObjectDeletion')

function validateUnsafeDelete(options: DeleteOptions, { target }: ResourceCall): FieldError[] {
  const others = ['propagationPolicy', 'orphanDependents', 'gracePeriodSeconds', 'preconditions'] as const
  const messages = others.flatMap(name => (options[name] === undefined ? [] : `cannot be set together with .${name}`))
  if (messages.length === 0 && target.name === '')
    messages.push('is not allowed with DELETECOLLECTION, try again after removing the option')
  return messages.map(message => field.invalid(unsafeOption, true, message))
}

type DeleteRequest = Pick<ResourceCall, 'body' | 'contentType' | 'query' | 'target'>

export const parseDeleteOptions = (scheme: Pick<Scheme, 'decoders'>, call: DeleteRequest): DeleteOptions =>
  call.body.length > 0 ? bodyOptions(scheme, call) : queryOptions(call.query, call.target.name !== '')

/** Returns the normalized options, or throws if they are invalid. */
export function validateDeleteOptions(options: DeleteOptions, extraErrors: readonly FieldError[] = []): DeleteOptions {
  const { propagationPolicy: policy, orphanDependents, dryRun = [] } = options
  const fieldErrors: FieldError[] = []
  if (policy !== undefined && orphanDependents !== undefined) {
    fieldErrors.push(
      field.invalid('propagationPolicy', policy, 'orphanDependents and deletionPropagation cannot be both set')
    )
  }
  if (policy !== undefined && !policies.includes(policy)) {
    fieldErrors.push(field.notSupported('propagationPolicy', policy, [...policies, 'nil']))
  }
  if (dryRun.some(value => value !== 'All')) fieldErrors.push(field.notSupported('dryRun', dryRun, ['All']))
  fieldErrors.push(...extraErrors)
  if (fieldErrors.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind: 'DeleteOptions' }, '', fieldErrors)
  // Upstream treats a negative grace period as one second.
  return (options.gracePeriodSeconds ?? 0) < 0 ? { ...options, gracePeriodSeconds: 1 } : options
}

function bodyOptions({ decoders }: Pick<Scheme, 'decoders'>, { body, contentType }: DeleteRequest): DeleteOptions {
  const { value } = parseBody(body, contentType, 'DeleteOptions')
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw errors.badRequest('the body of a deletion must be DeleteOptions')
  const { kind } = value as { kind?: unknown }
  if (kind !== undefined && kind !== 'DeleteOptions') {
    throw errors.badRequest(`the body of a deletion must be DeleteOptions, not ${JSON.stringify(kind)}`)
  }
  const checked = decoders.get(schemaName)?.(value)
  if (checked?.failure !== undefined) {
    throw errors.badRequest(decodeErrorText('DeleteOptions', 'v1', 'DeleteOptions', checked.failure.message))
  }
  return (checked?.object ?? value) as DeleteOptions
}

function queryPreconditions(query: Query, isSingleObject: boolean): Pick<DeleteOptions, 'preconditions'> {
  const uid = query.get('uid') ?? ''
  // For a collection, the resource version is a list option rather than a precondition.
  const resourceVersion = isSingleObject ? (query.get('resourceVersion') ?? '') : ''
  if (uid === '' && resourceVersion === '') return {}
  return { preconditions: { ...(uid === '' ? {} : { uid }), ...(resourceVersion === '' ? {} : { resourceVersion }) } }
}

function queryOptions(query: Query, isSingleObject: boolean): DeleteOptions {
  const grace = queryInteger(query, 'gracePeriodSeconds')
  const policy = query.get('propagationPolicy')
  return {
    ...(query.get('dryRun') === undefined ? {} : { dryRun: [...query.all('dryRun')] }),
    ...queryPreconditions(query, isSingleObject),
    ...(grace === undefined ? {} : { gracePeriodSeconds: grace }),
    ...(policy === undefined ? {} : { propagationPolicy: policy }),
    ...(query.get('orphanDependents') === undefined ? {} : { orphanDependents: queryFlag(query, 'orphanDependents') })
  }
}
