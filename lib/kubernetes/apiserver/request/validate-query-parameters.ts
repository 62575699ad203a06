// Validates the query parameters of a request before its verb handler runs.
//
// Upstream first decodes the query into the verb's options and validates them (endpoints/handlers;
// apis/meta/v1/validation). This file checks only the parameters that the verb handlers ignore or would misread, and
// each handler checks the rest itself. As upstream, unknown parameters are ignored.

import { goDurationMs } from '../../../runtime/std/index.js'
import { errors, type FieldError, field, validateFieldManager } from '../../object/index.js'
import { isApply } from './content-negotiation.js'
import { type Query, queryFlag, type ResourceRequest, type ResourceVerb } from './request-info.js'

const optionsKindByVerb: Partial<Record<ResourceVerb, string>> = {
  create: 'CreateOptions',
  update: 'UpdateOptions',
  patch: 'PatchOptions'
}

export function checkQuery({ verb }: ResourceRequest, query: Query, contentType: string | undefined): void {
  if (verb === 'get' && queryFlag(query, 'export')) {
    throw errors.badRequest('the export parameter, deprecated since v1.14, is no longer supported')
  }
  const options = optionsKindByVerb[verb]
  if (options === undefined) return
  const fieldErrors = validateWriteOptions(verb, query, contentType)
  if (fieldErrors.length > 0) throw errors.invalid({ group: 'meta.k8s.io', kind: options }, '', fieldErrors)
}

function validateWriteOptions(
  verb: ResourceVerb,
  query: Query,
  contentType: string | undefined
): readonly FieldError[] {
  const manager = query.get('fieldManager') ?? ''
  const fieldErrors = manager === '' ? [] : validateFieldManager(manager, 'fieldManager')
  if (verb !== 'patch') return fieldErrors
  if (isApply({ contentType })) {
    return manager === '' ? [field.required('fieldManager', 'is required for apply patch')] : fieldErrors
  }
  return query.get('force') === undefined
    ? fieldErrors
    : [field.forbidden('force', 'may not be specified for non-apply patch'), ...fieldErrors]
}

/** Parses a parameter such as `timeout=1m30s`. Returns infinity if it is missing or not positive. */
export function parseTimeoutMs(query: Query): number {
  const text = query.get('timeout')
  if (text === undefined || text === '') return Number.POSITIVE_INFINITY
  const ms = goDurationMs(text)
  if (ms === undefined) {
    const problem = /\d$/.test(text) ? 'missing unit in' : 'invalid'
    throw errors.badRequest(
      `invalid timeout specified in the request URL - time: ${problem} duration ${JSON.stringify(text)}`
    )
  }
  return ms > 0 ? ms : Number.POSITIVE_INFINITY
}
