// Finds the issuer of a Certificate and decides whether it is ready. This follows cert-manager's pkg/issuer/selfsigned
// and pkg/issuer/ca.

import type { CertificateInfo } from '../../../io/crypto/index.js'
import type { Condition } from '../../../kubernetes/object/index.js'
import type { InformerMetadata } from '../in-cluster-informer.js'
import type { ConditionReason, IssuerRef, TlsSecret } from './certificates.js'

export interface Issuer {
  readonly metadata: InformerMetadata
  readonly spec: {
    readonly selfSigned?: object
    readonly ca?: { readonly secretName: string }
  }
  readonly status?: { readonly conditions?: readonly Condition[] }
}

export const issuerLists = {
  Issuer: '/apis/cert-manager.io/v1/issuers',
  ClusterIssuer: '/apis/cert-manager.io/v1/clusterissuers'
} as const

/** Returns undefined for an external issuer from another API group, which has its own controller. */
export function resolveIssuerRef({ name, kind = 'Issuer', group = '' }: IssuerRef, namespace: string | undefined) {
  if ((group !== '' && group !== 'cert-manager.io') || !Object.hasOwn(issuerLists, kind)) return undefined
  const list = issuerLists[kind as keyof typeof issuerLists]
  return { list, meta: kind === 'Issuer' && namespace !== undefined ? { namespace, name } : { name } }
}

export interface IssuerReadiness extends ConditionReason {
  readonly isReady: boolean
}

/** `secret` is the CA's Secret. `facts` is its parsed certificate, or an error message. */
export function issuerReadinessOf(
  { spec }: Pick<Issuer, 'spec'>,
  secret: TlsSecret | undefined,
  facts: CertificateInfo | string | undefined
): IssuerReadiness {
  if (spec.selfSigned !== undefined) return { isReady: true, reason: 'IsReady', message: '' }
  if (spec.ca === undefined) {
    const [kind = 'its'] = Object.keys(spec)
    const message = `kabuki's cert-manager does not simulate ${kind} issuers: use a selfSigned or ca issuer`
    return { isReady: false, reason: 'NotSimulated', message }
  }
  const failed = (reason: string, cause: string): IssuerReadiness => ({
    isReady: false,
    reason,
    message: `Error getting keypair for CA issuer: ${cause}`
  })
  if (secret === undefined) return failed('ErrGetKeyPair', `secrets ${JSON.stringify(spec.ca.secretName)} not found`)
  if (typeof facts !== 'object') return failed('ErrGetKeyPair', facts ?? 'the secret has no tls.crt and tls.key')
  if (!facts.isAuthority) return failed('ErrInvalidKeyPair', 'certificate is not a CA')
  return { isReady: true, reason: 'KeyPairVerified', message: 'Signing CA verified' }
}
