// Reads the extensions of certificates and certificate requests. Both functions throw if an extension is malformed.

import type { CertificationRequestInfo } from '@peculiar/asn1-csr'
import { type Extension, Extensions, type TBSCertificate } from '@peculiar/asn1-x509'
import { decodeDer } from './der.js'

/** The attribute in which a request lists its extensions (RFC 2985, section 5.4.2). */
const extensionRequestId = '1.2.840.113549.1.9.14'

export function findExtension<T>({ extensions }: TBSCertificate, id: string, type: new () => T): T | undefined {
  const extension = extensions?.find(({ extnID }) => extnID === id)
  return extension && decodeDer(extension.extnValue.buffer, type)
}

export function requestedExtensions({ attributes }: CertificationRequestInfo): Extension[] {
  const lists = [...attributes].flatMap(({ type, values }) => (type === extensionRequestId ? values : []))
  return lists.flatMap(list => [...decodeDer(list, Extensions)])
}
