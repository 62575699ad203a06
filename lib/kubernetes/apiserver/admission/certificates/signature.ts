// The CertificateSignature plugin checks that a certificate request is signed by its own key. Upstream does this during
// validation. Here it is a plugin because it needs the crypto port.

import { cryptoPort } from '../../../../io/crypto/index.js'
import { ask } from '../../../../runtime/actor/index.js'
import type { CertificateSigningRequest } from '../../../kinds/index.js'
import { errors, field } from '../../../object/index.js'
import type { AdmissionPlugin } from '../plugin.js'

const timeoutMs = 10_000

export const certificateSignature: AdmissionPlugin = {
  name: 'CertificateSignature',
  handles: [{ operations: ['CREATE'], group: 'certificates.k8s.io', resources: ['certificatesigningrequests'] }],
  *validate({ ctx }, { call, object }) {
    const { metadata, spec } = object as CertificateSigningRequest
    const request = spec.request ?? ''
    const forged = yield* ask(ctx.port(cryptoPort), timeoutMs, 'isForged', { requestPem: atob(request) })
    if (!forged.ok) throw errors.internalError(`the signature of the request cannot be checked: ${forged.error.detail}`)
    if (!forged.value) return
    const fieldError = field.invalid('spec.request', request, 'x509: the request is not signed by its own key')
    throw errors.invalid(call.resource.groupKind, metadata.name ?? '', [fieldError])
  }
}
