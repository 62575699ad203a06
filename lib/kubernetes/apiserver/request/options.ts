// Validates the query parameters of a request before its verb handler runs.
//
// Upstream first decodes the query into the verb's options and validates them (endpoints/handlers;
// apis/meta/v1/validation). This file checks only the parameters that the verb handlers ignore or would misread, and
// each handler checks the rest itself. As upstream, unknown parameters are ignored.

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

/** Parses a parameter such as `timeout=1m30s`. Returns infinity if it is missing or not positive. */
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
