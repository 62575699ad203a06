// Options: what a query says to its verb, checked before anything happens.
//
// Upstream decodes a query into the options of the verb first, and validates them (endpoints/handlers; apis/meta/v1/validation). What is checked
// here is what no verb looks at, or would misread; what a verb reads itself it checks itself. Parameters that no verb of upstream's has are
// passed over, as there.

import { goDurationMs } from '../../../runtime/std/index.js'
import { errors, type FieldError, field, validateFieldManager } from '../../object/index.js'
import { isApply } from './negotiation.js'
import { flag, type Query, type ResourceRequest, type ResourceVerb } from './request-info.js'

const optionsOf: Partial<Record<ResourceVerb, string>> = { create: 'CreateOptions', update: 'UpdateOptions', patch: 'PatchOptions' }

export function checkQuery({ verb }: ResourceRequest, query: Query, contentType: string | undefined): void {
  if (verb === 'get' && flag(query, 'export')) {
    throw errors.badRequest('the export parameter, deprecated since v1.14, is no longer supported')
  }
  const options = optionsOf[verb]
  if (options === undefined) return
  const faults = writeFaults(verb, query, contentType)
  if (faults.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind: options }, '', faults)
}

function writeFaults(verb: ResourceVerb, query: Query, contentType: string | undefined): readonly FieldError[] {
  const manager = query.get('fieldManager') ?? ''
  const faults = manager === '' ? [] : validateFieldManager(manager, 'fieldManager')
  if (verb !== 'patch') return faults
  if (isApply({ contentType })) {
    return manager === '' ? [field.required('fieldManager', 'is required for apply patch')] : faults
  }
  return query.get('force') === undefined ? faults : [field.forbidden('force', 'may not be specified for non-apply patch'), ...faults]
}

/** How long the client still waits, by `timeout=1m30s`; without a limit if it says nothing, or nothing above 0. */
export function timeoutOf(query: Query): number {
  const text = query.get('timeout')
  if (text === undefined || text === '') return Number.POSITIVE_INFINITY
  const ms = goDurationMs(text)
  if (ms === undefined) {
    const why = /\d$/.test(text) ? 'missing unit in' : 'invalid'
    throw errors.badRequest(`invalid timeout specified in the request URL - time: ${why} duration ${JSON.stringify(text)}`)
  }
  return ms > 0 ? ms : Number.POSITIVE_INFINITY
}
