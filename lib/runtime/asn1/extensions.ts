// Reads the extensions of a certificate.

import type { TBSCertificate } from '@peculiar/asn1-x509'
import { decodeDer } from './der.js'

/** Throws if the extension is malformed. */
export function findExtension<T>({ extensions }: TBSCertificate, id: string, type: new () => T): T | undefined {
  const extension = extensions?.find(({ extnID }) => extnID === id)
  return extension && decodeDer(extension.extnValue.buffer, type)
}
