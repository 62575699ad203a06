// Determines which of several trusted CAs issued a certificate that OpenSSL has already verified.

import { X509Certificate } from 'node:crypto'
import { readPem } from '../../../runtime/std/index.js'

const chainLengthMax = 8

/**
 * Returns true if a CA in `caPem` issued the certificate, directly or through intermediates that the client presented.
 */
export function isIssuedBy(presented: X509Certificate | undefined, caPem = ''): boolean {
  const authorities = readPem(caPem).flatMap(({ type, bytes }) =>
    type === 'CERTIFICATE' ? new X509Certificate(bytes) : []
  )
  let certificate = presented
  for (let steps = 0; certificate !== undefined && steps < chainLengthMax; steps++) {
    const current = certificate
    if (
      authorities.some(
        authority =>
          authority.fingerprint256 === current.fingerprint256 ||
          (current.checkIssued(authority) && current.verify(authority.publicKey))
      )
    )
      return true
    certificate = current.issuerCertificate
  }
  return false
}
