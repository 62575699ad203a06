// Keeps the Services in the webhook configurations of an operator that may issue its own certificate.
//
// Such a certificate is valid only for the Service's name, so the API server must call the webhook by that name. The
// Service becomes an alias for this machine. kabuki's certificate covers the same names, so the operator can serve
// either one.

import { makeAuthority, makeLeaf } from '../../io/crypto/node/x509/index.js'
import { hooksOf } from './apply-installation.js'
import type { Installation } from './read-installation.js'

const dayMs = 86_400_000
const validityMs = 365 * dayMs

/**
 * The list is empty if the webhooks can be called by URL, because the operator has no Deployment or cert-manager is its
 * issuer.
 */
export function webhookServicesOf({ deployment, objects }: Installation): string[] {
  if (deployment === undefined || deployment.issuedSecrets.length > 0) return []
  return [
    ...new Set(
      objects.flatMap(({ object }) => hooksOf(object)).flatMap(({ clientConfig }) => clientConfig?.service?.name ?? [])
    )
  ]
}

/** `ca` also contains the cluster's CA, because programs may verify the API with the same file. */
export function certifyHosts(hosts: readonly string[], clusterCa: string): { cert: string; key: string; ca: string } {
  const period = { notBefore: new Date(Date.now() - dayMs), notAfter: new Date(Date.now() + validityMs) }
  const authority = makeAuthority(period)
  const leaf = makeLeaf(
    authority,
    { commonName: 'localhost', organizations: [], hosts: ['localhost', '127.0.0.1', ...hosts] },
    period
  )
  return { cert: leaf.certPem, key: leaf.keyPem, ca: `${authority.certPem.trimEnd()}\n${clusterCa}` }
}
