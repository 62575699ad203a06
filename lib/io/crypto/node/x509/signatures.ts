// Signs and verifies ASN.1 values with every type of key that Kubernetes accepts.

import { createPublicKey, type KeyObject, sign, verify } from 'node:crypto'
import * as asn1 from '../../../../runtime/asn1/index.js'

/** The algorithms of each type of key, by the length of their digest. Ed25519 has its digest built in. */
const algorithms = [
  { keyType: 'ec', digest: 'sha256', id: '1.2.840.10045.4.3.2' },
  { keyType: 'ec', digest: 'sha384', id: '1.2.840.10045.4.3.3' },
  { keyType: 'ec', digest: 'sha512', id: '1.2.840.10045.4.3.4' },
  { keyType: 'rsa', digest: 'sha256', id: '1.2.840.113549.1.1.11' },
  { keyType: 'rsa', digest: 'sha384', id: '1.2.840.113549.1.1.12' },
  { keyType: 'rsa', digest: 'sha512', id: '1.2.840.113549.1.1.13' }
] as const
const ed25519 = { keyType: 'ed25519', digest: null, id: '1.3.101.112' } as const

/** Chooses the digest as Go does, with a longer one for a longer key. */
function digestFor(key: KeyObject): string {
  const { namedCurve, modulusLength = 0 } = key.asymmetricKeyDetails ?? {}
  if (namedCurve === 'secp521r1' || modulusLength >= 4096) return 'sha512'
  return namedCurve === 'secp384r1' || modulusLength >= 3072 ? 'sha384' : 'sha256'
}

export function signerOf(key: KeyObject): { algorithm: asn1.AlgorithmIdentifier; sign(value: object): ArrayBuffer } {
  const { id, digest, keyType } =
    algorithms.find(({ keyType, digest }) => keyType === key.asymmetricKeyType && digest === digestFor(key)) ?? ed25519
  return {
    // For RSA, the parameters must be present and NULL (RFC 4055).
    algorithm: new asn1.AlgorithmIdentifier({ algorithm: id, ...(keyType === 'rsa' && { parameters: null }) }),
    sign: value => Uint8Array.from(sign(digest, asn1.encodeDer(value), key)).buffer
  }
}

/** Throws if the algorithm is not supported. */
export function isSignedByOwnKey(request: asn1.CertificationRequest): boolean {
  const algorithm = [...algorithms, ed25519].find(({ id }) => id === request.signatureAlgorithm.algorithm)
  if (algorithm === undefined) throw new Error('the request is signed with an unsupported algorithm')
  const keyInfo = Buffer.from(asn1.encodeDer(request.certificationRequestInfo.subjectPKInfo))
  const key = createPublicKey({ key: keyInfo, type: 'spki', format: 'der' })
  const content = new Uint8Array(request.certificationRequestInfoRaw as ArrayBuffer)
  return verify(algorithm.digest, content, key, new Uint8Array(request.signature))
}

export const publicKeyInfoOf = (privateKey: KeyObject): asn1.SubjectPublicKeyInfo =>
  asn1.decodeDer(createPublicKey(privateKey).export({ type: 'spki', format: 'der' }), asn1.SubjectPublicKeyInfo)
