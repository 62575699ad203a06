// The PodCertificateValidation plugin checks that a PodCertificateRequest is signed by its own key, that the issued
// certificate matches it, and that the issuer may `sign` for its signer. Upstream does this during validation. Here it
// is a plugin because it needs the crypto port, the clock and the authorizers.

import { cryptoPort } from '../../../../io/crypto/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { formatPem } from '../../../../runtime/std/index.js'
import { type PodCertificateRequest, validateIssuedCertificate } from '../../../kinds/index.js'
import { errors, type FieldError, field } from '../../../object/index.js'
import type { Admission, AdmissionPlugin, PluginContext } from '../plugin.js'
import { isAllowedForSigner } from './approval.js'

const group = 'certificates.k8s.io'
const timeoutMs = 10_000

export const podCertificateValidation: AdmissionPlugin = {
  name: 'PodCertificateValidation',
  gate: 'PodCertificateRequest',
  handles: [
    { operations: ['CREATE'], group, resources: ['podcertificaterequests'] },
    { operations: ['UPDATE'], group, resources: ['podcertificaterequests/status'] }
  ],
  *validate(context, admission) {
    const request = admission.object as PodCertificateRequest
    const fieldErrors = yield* admission.old === undefined
      ? validateSignature(context, request)
      : validateStatusUpdate(context, admission, request)
    if (fieldErrors.length > 0)
      throw errors.invalid(admission.call.resource.groupKind, request.metadata.name ?? '', fieldErrors)
  }
}

function* validateSignature({ ctx }: PluginContext, { spec }: PodCertificateRequest): Flow<readonly FieldError[]> {
  const requestPem = formatPem({
    type: 'CERTIFICATE REQUEST',
    bytes: Uint8Array.fromBase64(spec.stubPKCS10Request ?? '')
  })
  const forged = yield* ask(ctx.port(cryptoPort), timeoutMs, 'isForged', { requestPem, needsProof: true })
  if (!forged.ok) throw errors.internalError(`the signature of the request cannot be checked: ${forged.error.detail}`)
  return forged.value
    ? [{ reason: 'FieldValueInvalid', field: 'spec.stubPKCS10Request', message: 'Invalid value: invalid signature' }]
    : []
}

/**
 * Comparing the first condition is enough, because validation only lets the status change by adding its single
 * condition.
 */
function* validateStatusUpdate(
  context: PluginContext,
  { call, old }: Admission,
  request: PodCertificateRequest
): Flow<readonly FieldError[]> {
  const [conditionType, oldConditionType] = [request, old as PodCertificateRequest].map(
    ({ status }) => status?.conditions?.[0]?.type
  )
  if (conditionType === oldConditionType) return []
  const { signerName = '' } = request.spec
  const fieldErrors = conditionType === 'Issued' ? validateIssuedCertificate(request, context.ctx.clusterMs) : []
  if (fieldErrors.length > 0 || (yield* isAllowedForSigner(context, call, 'sign', signerName))) return fieldErrors
  const reason = `User ${field.quote(call.user.name)} is not permitted to "sign" for signer ${field.quote(signerName)}`
  return [field.forbidden('spec.signerName', reason)]
}
