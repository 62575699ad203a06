// Validates a CertificateSigningRequest against the rules of the built-in Kubernetes signers. The rules come from
// upstream's pkg/controller/certificates/signer and pkg/apis/certificates/helpers.go.

import { getOwn } from '../../../runtime/std/index.js'
import { type CertificateSigningRequest, parseCertificateRequest } from '../../kinds/index.js'

interface Signer {
  /** The key usage that every request for this signer must include. */
  readonly requiredUsage: string
  readonly description: string
  /** Whether the certificate's subject must identify a node. */
  readonly requiresNodeSubject: boolean
}

const signers: Readonly<Record<string, Signer>> = {
  'kubernetes.io/kube-apiserver-client': {
    requiredUsage: 'client auth',
    description: 'client certificate',
    requiresNodeSubject: false
  },
  'kubernetes.io/kube-apiserver-client-kubelet': {
    requiredUsage: 'client auth',
    description: 'kubelet client certificate',
    requiresNodeSubject: true
  },
  'kubernetes.io/kubelet-serving': {
    requiredUsage: 'server auth',
    description: 'kubelet serving certificate',
    requiresNodeSubject: true
  }
}
const alwaysAllowedUsages = ['digital signature', 'key encipherment']

/** Returns the reason why the request cannot be signed, or undefined if it is valid. */
export function validateSigningRequest({ spec }: CertificateSigningRequest): string | undefined {
  const signer = getOwn(signers, spec.signerName)
  if (signer === undefined) return 'another signer'
  const { requiredUsage, description, requiresNodeSubject } = signer
  const usages = spec.usages ?? []
  const invalidUsage = usages.find(usage => usage !== requiredUsage && !alwaysAllowedUsages.includes(usage))
  if (invalidUsage !== undefined) return `invalid usage for ${description}: ${invalidUsage}`
  if (!usages.includes(requiredUsage)) return `missing required usage for ${description}: ${requiredUsage}`
  const subject = parseCertificateRequest(spec.request)
  if (!subject.ok) return subject.error
  if (!requiresNodeSubject) return undefined
  if (subject.organizations.join() !== 'system:nodes') return 'subject organization is not system:nodes'
  return subject.commonName.startsWith('system:node:')
    ? undefined
    : 'subject common name does not begin with system:node:'
}
