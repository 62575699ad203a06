// Verifies a peer's certificate chain by its signatures, in the order in which the peer presented it.
//
// OpenSSL finds issuers by name, so it rejects a chain whose subjects are all empty. Go accepts such chains, and
// upstream's test signer for pod certificates creates them. Name constraints, path lengths and usages are not checked,
// so use this for stand-in images only.

import { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { formatPem, readPem } from '../../runtime/std/index.js'

const chainLengthMax = 8

/** Returns the peer's own certificate if its chain leads to one of these authorities. */
export function verifyPeerChain(socket: TLSSocket, caPem: string): X509Certificate | undefined {
  try {
    const roots = readPem(caPem).map(block => new X509Certificate(formatPem(block)))
    const leadsToRoot = (certificate: X509Certificate, stepsLeft: number): boolean => {
      const signs = (issuer: X509Certificate): boolean =>
        issuer.ca && isCurrent(issuer) && certificate.verify(issuer.publicKey)
      const next = certificate.issuerCertificate
      return (
        roots.some(signs) || (stepsLeft > 0 && next !== undefined && signs(next) && leadsToRoot(next, stepsLeft - 1))
      )
    }
    const leaf = socket.getPeerX509Certificate()
    return leaf !== undefined && isCurrent(leaf) && leadsToRoot(leaf, chainLengthMax) ? leaf : undefined
  } catch {
    return undefined // A certificate or its key cannot be read.
  }
}

const isCurrent = ({ validFrom, validTo }: X509Certificate): boolean =>
  Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo)
