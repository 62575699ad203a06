// CertificateChain: who stands behind a certificate that OpenSSL has found good: where several authorities are trusted, by which of them.

import { X509Certificate } from 'node:crypto'

const chainMax = 8

/** By one of these authorities, or by somebody in between whom the client showed, too. */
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
