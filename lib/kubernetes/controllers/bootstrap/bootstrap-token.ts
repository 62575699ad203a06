// Pure functions that read Secrets of type `bootstrap.kubernetes.io/token` and sign content with these tokens. They
// follow upstream's k8s.io/cluster-bootstrap.

import { concatBytes, encodeBase64Url, sha256 } from '../../../runtime/std/index.js'
import type { Secret } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'

const bootstrapTokenType = 'bootstrap.kubernetes.io/token'
const bootstrapTokenNamespace = 'kube-system'
const namePrefix = 'bootstrap-token-'
const encoder = new TextEncoder()

export const isBootstrapToken = ({ metadata, type }: Secret): boolean =>
  metadata.namespace === bootstrapTokenNamespace && type === bootstrapTokenType

export interface BootstrapToken {
  readonly id: string
  readonly secret: string
}

const decodeField = ({ data = {} }: Secret, name: string): string => atob(data[name] ?? '')

/**
 * Returns the expiry time in Unix milliseconds, or Infinity if the token never expires. Like upstream, this treats an
 * unparsable time as expired.
 */
export function tokenExpiresAtMs(secret: Secret): number {
  const text = decodeField(secret, 'expiration')
  return text === '' ? Number.POSITIVE_INFINITY : (parseTime(text) ?? 0)
}

/** Returns the token in the Secret, or undefined if it is malformed, expired or not enabled for signing. */
export function parseSigningToken(secret: Secret, nowMs: number): BootstrapToken | undefined {
  const id = decodeField(secret, 'token-id')
  const tokenSecret = decodeField(secret, 'token-secret')
  const isValid = id !== '' && tokenSecret !== '' && secret.metadata.name === namePrefix + id
  return isValid && tokenExpiresAtMs(secret) > nowMs && decodeField(secret, 'usage-bootstrap-signing') === 'true'
    ? { id, secret: tokenSecret }
    : undefined
}

/** Returns an HMAC-SHA256 JSON Web Signature with detached content (RFC 7515, appendix F). */
export function detachedSignature(content: string, { id, secret }: BootstrapToken): string {
  const header = encodeBase64Url(encoder.encode(JSON.stringify({ alg: 'HS256', kid: id })))
  const text = `${header}.${encodeBase64Url(encoder.encode(content))}`
  return `${header}..${encodeBase64Url(hmac(encoder.encode(secret), encoder.encode(text)))}`
}

const blockBytes = 64

/** Computes HMAC-SHA256 as specified in RFC 2104. Bootstrap tokens, which serve as keys, are shorter than one block. */
function hmac(key: Uint8Array, text: Uint8Array): Uint8Array {
  const padded = new Uint8Array(blockBytes)
  padded.set(key.length > blockBytes ? sha256(key) : key)
  const inner = sha256(concatBytes([padded.map(byte => byte ^ 0x36), text]))
  return sha256(concatBytes([padded.map(byte => byte ^ 0x5c), inner]))
}
