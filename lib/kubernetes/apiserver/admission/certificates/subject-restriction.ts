// The CertificateSubjectRestriction plugin rejects requests for API client certificates in the group system:masters.

import { type CertificateSigningRequest, parseCertificateRequest } from '../../../kinds/index.js'
import { mastersGroup } from '../../authentication/user.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { AdmissionPlugin } from '../plugin.js'

const clientSigner = 'kubernetes.io/kube-apiserver-client'

export const certificateSubjectRestriction: AdmissionPlugin = {
  name: 'CertificateSubjectRestriction',
  handles: [{ operations: ['CREATE'], group: 'certificates.k8s.io', resources: ['certificatesigningrequests'] }],
  validate(_context, { call, object }) {
    const request = object as CertificateSigningRequest
    if (request.spec.signerName !== clientSigner) return
    const parsed = parseCertificateRequest(request.spec.request)
    if (!parsed.ok || !parsed.organizations.includes(mastersGroup)) return
    throw admissionForbidden(
      { call, object },
      `use of ${clientSigner} signer with ${mastersGroup} group is not allowed`
    )
  }
}
