// Parses the fields of an X.509 certificate that validation needs (RFC 5280). The signature is not verified.

import * as asn1 from '../../../runtime/asn1/index.js'
import type { PemBlock } from '../../../runtime/std/index.js'

export interface ParsedCertificate {
  readonly notBeforeMs: number
  readonly notAfterMs: number
  /** The DER-encoded SubjectPublicKeyInfo. */
  readonly key: Uint8Array
  readonly isAuthority: boolean
  readonly dnsNames: readonly string[]
  readonly emailAddresses: readonly string[]
}

/** Returns undefined if the block holds no certificate. */
export function parseCertificate({ bytes }: PemBlock): ParsedCertificate | undefined {
  try {
    const content = asn1.decodeDer(bytes, asn1.Certificate).tbsCertificate
    const names = [...(asn1.findExtension(content, asn1.id_ce_subjectAltName, asn1.SubjectAlternativeName) ?? [])]
    return {
      notBeforeMs: content.validity.notBefore.getTime().valueOf(),
      notAfterMs: content.validity.notAfter.getTime().valueOf(),
      key: asn1.encodeDer(content.subjectPublicKeyInfo),
      isAuthority: asn1.findExtension(content, asn1.id_ce_basicConstraints, asn1.BasicConstraints)?.cA === true,
      dnsNames: names.flatMap(name => name.dNSName ?? []),
      emailAddresses: names.flatMap(name => name.rfc822Name ?? [])
    }
  } catch {
    return undefined
  }
}
