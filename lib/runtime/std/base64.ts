// Encodes and decodes Base64 in the standard and URL-safe alphabets (RFC 4648, sections 4 and 5).
//
// For ASCII text such as PEM, `btoa` and `atob` can be used directly.

import { base64, base64url, binary } from '@peculiar/utils/encoding'

/** A string argument is treated as one byte per character. */
export const encodeBase64 = (bytes: Uint8Array | string): string =>
  typeof bytes === 'string' ? btoa(bytes) : base64.encode(bytes)

/** Encodes with the URL-safe alphabet and without padding, as tokens require. */
export const encodeBase64Url = (bytes: Uint8Array | string): string =>
  base64url.encode(typeof bytes === 'string' ? binary.decode(bytes) : bytes)

/** Throws if the text is not valid Base64. Padding is optional, and whitespace is ignored. */
export const decodeBase64 = (text: string): Uint8Array => binary.decode(atob(text))

export const decodeBase64Url = (text: string): Uint8Array =>
  decodeBase64(text.replaceAll('-', '+').replaceAll('_', '/'))

/** Works like `atob`, but returns undefined if the text is not valid Base64. */
export function tryAtob(text: string): string | undefined {
  try {
    return atob(text)
  } catch {
    return undefined
  }
}
