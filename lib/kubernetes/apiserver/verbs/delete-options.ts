// Reads and validates DeleteOptions from the request body, or from the query if there is no body
// (endpoints/handlers/delete.go, ValidateDeleteOptions).

import { type DeleteOptions, decodeErrorText, errors, type FieldError, field } from '../../object/index.js'
import type { Scheme } from '../apply/versions.js'
import { type Call, warn } from '../request/call.js'
import { parseBody } from '../request/decoding.js'
import { flag, type Query } from '../request/request-info.js'
import { integer } from './list-options.js'

const schemaName = 'io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions'
const policies = ['Foreground', 'Background', 'Orphan']
const unsafe = 'ignoreStoreReadErrorWithClusterBreakingPotential'

export function deleteOptionsOf(scheme: Scheme, call: Call): DeleteOptions {
  const options = statedOptions(scheme, call)
  // Upstream's audit log records the options with this internal version.
  if (call.body.length > 0) call.audited?.patches({ ...options, kind: 'DeleteOptions', apiVersion: 'meta.k8s.io/__internal' })
  const { orphanWarning } = call.resource.kind
  const isSilent = options.propagationPolicy === undefined && options.orphanDependents === undefined
  if (orphanWarning !== undefined && isSilent) warn(call, [orphanWarning])
  if (!scheme.gates.has('AllowUnsafeMalformedObjectDeletion')) return checkedOptions(options)
  if (call.body.length === 0 && flag(call.query, unsafe)) options[unsafe] = true
  return checkedOptions(options, options[unsafe] ? unsafeFaults(options, call) : [])
}

export const isUnsafe = ({ gates }: Scheme, options: DeleteOptions): boolean =>
  options[unsafe] === true && gates.has('AllowUnsafeMalformedObjectDeletion')

function unsafeFaults(options: DeleteOptions, { target }: Call): FieldError[] {
  const others = ['propagationPolicy', 'orphanDependents', 'gracePeriodSeconds', 'preconditions'] as const
  const whys = others.flatMap(name => (options[name] === undefined ? [] : `cannot be set together with .${name}`))
  if (whys.length === 0 && target.name === '') whys.push('is not allowed with DELETECOLLECTION, try again after removing the option')
  return whys.map(why => field.invalid(unsafe, true, why))
}

type Stating = Pick<Call, 'body' | 'contentType' | 'query' | 'target'>

export const statedOptions = (scheme: Pick<Scheme, 'decoders'>, call: Stating): DeleteOptions =>
  call.body.length > 0 ? bodyOptions(scheme, call) : queryOptions(call.query, call.target.name !== '')

/** Returns the normalized options, or throws if they are invalid. */
export function checkedOptions(options: DeleteOptions, more: readonly FieldError[] = []): DeleteOptions {
  const { propagationPolicy: policy, orphanDependents, dryRun = [] } = options
  const faults: FieldError[] = []
  if (policy !== undefined && orphanDependents !== undefined) {
    faults.push(field.invalid('propagationPolicy', policy, 'orphanDependents and deletionPropagation cannot be both set'))
  }
  if (policy !== undefined && !policies.includes(policy)) {
    faults.push(field.notSupported('propagationPolicy', policy, [...policies, 'nil']))
  }
  if (dryRun.some(value => value !== 'All')) faults.push(field.notSupported('dryRun', dryRun, ['All']))
  faults.push(...more)
  if (faults.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind: 'DeleteOptions' }, '', faults)
  // Upstream treats a negative grace period as one second.
  return (options.gracePeriodSeconds ?? 0) < 0 ? { ...options, gracePeriodSeconds: 1 } : options
}

function bodyOptions({ decoders }: Pick<Scheme, 'decoders'>, { body, contentType }: Stating): DeleteOptions {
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

function queryPreconditions(query: Query, isOne: boolean): Pick<DeleteOptions, 'preconditions'> {
  const uid = query.get('uid') ?? ''
  // For a collection, the resource version is a list option rather than a precondition.
  const resourceVersion = isOne ? (query.get('resourceVersion') ?? '') : ''
  if (uid === '' && resourceVersion === '') return {}
  return { preconditions: { ...(uid === '' ? {} : { uid }), ...(resourceVersion === '' ? {} : { resourceVersion }) } }
}

function queryOptions(query: Query, isOne: boolean): DeleteOptions {
  const grace = integer(query, 'gracePeriodSeconds')
  const policy = query.get('propagationPolicy')
  return {
    ...(query.get('dryRun') === undefined ? {} : { dryRun: [...query.all('dryRun')] }),
    ...queryPreconditions(query, isOne),
    ...(grace === undefined ? {} : { gracePeriodSeconds: grace }),
    ...(policy === undefined ? {} : { propagationPolicy: policy }),
    ...(query.get('orphanDependents') === undefined ? {} : { orphanDependents: flag(query, 'orphanDependents') })
  }
}
