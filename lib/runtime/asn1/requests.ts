// Reads certificate requests (PKCS #10, RFC 2986), without verifying their signature.

import { CertificationRequest, type CertificationRequestInfo } from '@peculiar/asn1-csr'
import { type Extension, Extensions } from '@peculiar/asn1-x509'
import { decodeDer, tryDecodeDer } from './der.js'

/** The attribute in which a request lists its extensions (RFC 2985, section 5.4.2). */
const extensionRequestId = '1.2.840.113549.1.9.14'

/** Returns the signed part of a DER-encoded request, or undefined if the request is malformed. */
export const requestInfoOf = (bytes: Uint8Array): CertificationRequestInfo | undefined =>
  tryDecodeDer(bytes, CertificationRequest)?.certificationRequestInfo

/** Throws if a list of extensions is malformed. */
export function requestedExtensions({ attributes }: CertificationRequestInfo): Extension[] {
  const lists = [...attributes].flatMap(({ type, values }) => (type === extensionRequestId ? values : []))
  return lists.flatMap(list => [...decodeDer(list, Extensions)])
}
