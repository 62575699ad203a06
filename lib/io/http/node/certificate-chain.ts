// Determines which of several trusted CAs issued a certificate that OpenSSL has already verified.

import { X509Certificate } from 'node:crypto'

const chainMax = 8

/** Returns true if a CA in `caPem` issued the certificate, directly or through intermediates that the client presented. */
export function isIssuedBy(shown: X509Certificate | undefined, caPem = ''): boolean {
  const authorities = (caPem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map(pem => new X509Certificate(pem))
  let certificate = shown
  for (let steps = 0; certificate !== undefined && steps < chainMax; steps++) {
    const one = certificate
    if (authorities.some(by => by.fingerprint256 === one.fingerprint256 || (one.checkIssued(by) && one.verify(by.publicKey)))) return true
    certificate = one.issuerCertificate
  }
  return false
}
