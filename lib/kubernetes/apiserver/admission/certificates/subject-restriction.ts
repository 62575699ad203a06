// The CertificateSubjectRestriction plugin rejects requests for API client certificates in the group system:masters.

import { type CertificateSigningRequest, parseRequest } from '../../../kinds/index.js'
import { mastersGroup } from '../../authentication/user.js'
import type { Plugin } from '../plugin.js'
import { refusal } from '../refusal.js'

const clientSigner = 'kubernetes.io/kube-apiserver-client'

export const certificateSubjectRestriction: Plugin = {
  name: 'CertificateSubjectRestriction',
  handles: [{ operations: ['CREATE'], group: 'certificates.k8s.io', resources: ['certificatesigningrequests'] }],
  validate(_context, { call, object }) {
    const request = object as CertificateSigningRequest
    if (request.spec.signerName !== clientSigner) return
    const parsed = parseRequest(request.spec.request)
    if (!parsed.ok || !parsed.organizations.includes(mastersGroup)) return
    throw refusal({ call, object }, `use of ${clientSigner} signer with ${mastersGroup} group is not allowed`)
  }
}
