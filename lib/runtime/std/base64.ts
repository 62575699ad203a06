// Base64 as tokens use it (RFC 4648, section 5), and decoding that does not throw.

import { binary } from '@peculiar/utils/encoding'

/** Encodes with the URL-safe alphabet and without padding. A string is treated as one byte per character. */
export function encodeBase64Url(data: Uint8Array | string): string {
  const bytes = typeof data === 'string' ? binary.decode(data) : data
  return bytes.toBase64({ alphabet: 'base64url', omitPadding: true })
}

/** Also accepts the standard alphabet. Throws if the text is not valid Base64. */
export const decodeBase64Url = (text: string): Uint8Array =>
  Uint8Array.fromBase64(text.replaceAll('-', '+').replaceAll('_', '/'))

/** Works like `atob`, but returns undefined if the text is not valid Base64. */
export function tryAtob(text: string): string | undefined {
  try {
    return atob(text)
  } catch {
    return undefined
  }
}
