// Validates a CertificateSigningRequest against the rules of the built-in Kubernetes signers. The rules come from
// upstream's pkg/controller/certificates/signer and pkg/apis/certificates/helpers.go.

import { getOwn } from '../../../runtime/std/index.js'
import { type CertificateSigningRequest, parseRequest } from '../../kinds/index.js'

interface Signer {
  /** The key usage that every request for this signer must include. */
  readonly purpose: string
  readonly noun: string
  /** Whether the certificate's subject must identify a node. */
  readonly isNode: boolean
}

const signers: Readonly<Record<string, Signer>> = {
  'kubernetes.io/kube-apiserver-client': { purpose: 'client auth', noun: 'client certificate', isNode: false },
  'kubernetes.io/kube-apiserver-client-kubelet': { purpose: 'client auth', noun: 'kubelet client certificate', isNode: true },
  'kubernetes.io/kubelet-serving': { purpose: 'server auth', noun: 'kubelet serving certificate', isNode: true }
}
const usagesOfAll = ['digital signature', 'key encipherment']

/** Returns the reason why the request cannot be signed, or undefined if it is valid. */
export function faultOfRequest({ spec }: CertificateSigningRequest): string | undefined {
  const signer = getOwn(signers, spec.signerName)
  if (signer === undefined) return 'another signer'
  const { purpose, noun, isNode } = signer
  const usages = spec.usages ?? []
  const odd = usages.find(usage => usage !== purpose && !usagesOfAll.includes(usage))
  if (odd !== undefined) return `invalid usage for ${noun}: ${odd}`
  if (!usages.includes(purpose)) return `missing required usage for ${noun}: ${purpose}`
  const subject = parseRequest(spec.request)
  if (!subject.ok) return subject.fault
  if (!isNode) return undefined
  if (subject.organizations.join() !== 'system:nodes') return 'subject organization is not system:nodes'
  return subject.commonName.startsWith('system:node:') ? undefined : 'subject common name does not begin with system:node:'
}
