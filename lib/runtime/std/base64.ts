// Encodes and decodes Base64 in the standard and URL-safe alphabets (RFC 4648, sections 4 and 5).
//
// For ASCII text such as PEM, `btoa` and `atob` can be used directly.

import { toBinaryString } from './bytes.js'

/** A string argument is treated as one byte per character. */
export const encodeBase64 = (bytes: Uint8Array | string): string =>
  btoa(typeof bytes === 'string' ? bytes : toBinaryString(bytes))

/** Encodes with the URL-safe alphabet and without padding, as tokens require. */
export const encodeBase64Url = (bytes: Uint8Array | string): string =>
  encodeBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')

/** Throws if the text is not valid Base64. Padding is optional, and whitespace is ignored. */
export function decodeBase64(text: string): Uint8Array {
  const binary = atob(text)
  // `Uint8Array.from` with a callback is many times slower.
  const bytes = new Uint8Array(binary.length)
  for (let index = 0; index < bytes.length; index++) bytes[index] = binary.charCodeAt(index)
  return bytes
}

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
