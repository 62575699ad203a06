// Determines which of several trusted CAs issued a certificate that OpenSSL has already verified.

import { X509Certificate } from 'node:crypto'

const chainLengthMax = 8

/**
 * Returns true if a CA in `caPem` issued the certificate, directly or through intermediates that the client presented.
 */
export function isIssuedBy(presented: X509Certificate | undefined, caPem = ''): boolean {
  const authorities = (caPem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(
    pem => new X509Certificate(pem)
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
