// Creates and verifies JSON Web Signatures (RFC 7518), with PEM keys or JSON Web Keys.

import {
  constants,
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  verify,
  type webcrypto
} from 'node:crypto'
import { getOwn } from '../../../runtime/std/index.js'
import type { JwkVerifyRequest, PublicKey } from '../index.js'

export const signText = (keyPem: string, text: string): string =>
  sign('sha256', Buffer.from(text), { key: parseKeyPair(keyPem).privateKey, dsaEncoding: 'ieee-p1363' }).toString(
    'base64url'
  )

export function isSigned(keyPem: string, text: string, signature: string): boolean {
  const key = keyPem.includes('PUBLIC KEY') ? createPublicKey(keyPem) : parseKeyPair(keyPem).publicKey
  return verify('sha256', Buffer.from(text), { key, dsaEncoding: 'ieee-p1363' }, Buffer.from(signature, 'base64url'))
}

export function publicKeyOf(keyPem: string): PublicKey {
  const key = parseKeyPair(keyPem).publicKey
  const jwk = key.export({ format: 'jwk' }) as Record<string, string>
  const algorithm = getOwn(algorithms, jwk.crv ?? jwk.kty ?? '')
  if (algorithm === undefined) throw new Error('it is not an RSA or P-256 key')
  const der = key.export({ type: 'spki', format: 'der' })
  return { id: createHash('sha256').update(der).digest('base64url'), algorithm, jwk }
}

const algorithms: Readonly<Record<string, PublicKey['algorithm']>> = { 'P-256': 'ES256', RSA: 'RS256' }

interface ParsedKeyPair {
  readonly privateKey: KeyObject
  readonly publicKey: KeyObject
}

const cachedKeysMax = 16
const keyCache = new Map<string, ParsedKeyPair>()

/** Parsed keys are cached, because parsing a key takes ten times as long as signing with it. */
function parseKeyPair(pem: string): ParsedKeyPair {
  const cached = keyCache.get(pem)
  if (cached !== undefined) return cached
  const privateKey = createPrivateKey(pem)
  const pair = { privateKey, publicKey: createPublicKey(privateKey) }
  if (keyCache.size >= cachedKeysMax) keyCache.clear()
  keyCache.set(pem, pair)
  return pair
}

const curves: Readonly<Record<string, string>> = { '256': 'prime256v1', '384': 'secp384r1', '512': 'secp521r1' }

/** Verifies a signature with a JSON Web Key. Returns false if the algorithm does not match the type of the key. */
export function isSignedBy({ jwk, algorithm, text, signature }: JwkVerifyRequest): boolean {
  const [, family, bits = ''] = /^(ES|RS|PS)(256|384|512)$/.exec(algorithm) ?? []
  if (family === undefined || (jwk.alg !== undefined && jwk.alg !== algorithm)) return false
  try {
    const key = createPublicKey({ key: jwk as webcrypto.JsonWebKey, format: 'jwk' })
    if (!isKeyForAlgorithm(key, family, bits)) return false
    const options =
      family === 'ES'
        ? { key, dsaEncoding: 'ieee-p1363' as const }
        : family === 'RS'
          ? { key, padding: constants.RSA_PKCS1_PADDING }
          : { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
    return verify(`sha${bits}`, Buffer.from(text), options, Buffer.from(signature, 'base64url'))
  } catch {
    return false // The JSON Web Key is malformed.
  }
}

const isKeyForAlgorithm = (
  { asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject,
  family: string,
  bits: string
): boolean => (family === 'ES' ? type === 'ec' && details?.namedCurve === curves[bits] : type === 'rsa')
