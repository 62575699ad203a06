// WebSignature: whether a text was signed by a JSON Web Key (RFC 7518). A key is good for the algorithms of its own kind alone.

import { constants, createPublicKey, type JsonWebKey, type KeyObject, verify } from 'node:crypto'
import type { SignedOrder } from '../index.js'

const curves: Readonly<Record<string, string>> = { '256': 'prime256v1', '384': 'secp384r1', '512': 'secp521r1' }

export function isSignedBy({ jwk, algorithm, text, signature }: SignedOrder): boolean {
  const [, family, bits = ''] = /^(ES|RS|PS)(256|384|512)$/.exec(algorithm) ?? []
  if (family === undefined || (jwk.alg !== undefined && jwk.alg !== algorithm)) return false
  try {
    const key = createPublicKey({ key: jwk as JsonWebKey, format: 'jwk' })
    if (!isOf(key, family, bits)) return false
    const how =
      family === 'ES'
        ? { key, dsaEncoding: 'ieee-p1363' as const }
        : family === 'RS'
          ? { key, padding: constants.RSA_PKCS1_PADDING }
          : { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: constants.RSA_PSS_SALTLEN_DIGEST }
    return verify(`sha${bits}`, Buffer.from(text), how, Buffer.from(signature, 'base64url'))
  } catch {
    return false // It is no key.
  }
}

const isOf = ({ asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject, family: string, bits: string): boolean =>
  family === 'ES' ? type === 'ec' && details?.namedCurve === curves[bits] : type === 'rsa'
