// Base64: bytes as text, in the standard alphabet and in that of URLs (RFC 4648, sections 4 and 5).
//
// Text that is ASCII, such as PEM, needs none of this: `btoa` and `atob` take it as it is.

import { binaryText } from './bytes.js'

/** A string is taken as one byte for each character. */
export const encodeBase64 = (bytes: Uint8Array | string): string => btoa(typeof bytes === 'string' ? bytes : binaryText(bytes))

/** Without padding, as in tokens. */
export const encodeBase64Url = (bytes: Uint8Array | string): string =>
  encodeBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')

/** Throws if the text is no base64. Padding may be missing, and white space is passed over. */
export const decodeBase64 = (text: string): Uint8Array => Uint8Array.from(atob(text), character => character.charCodeAt(0))

export const decodeBase64Url = (text: string): Uint8Array => decodeBase64(text.replaceAll('-', '+').replaceAll('_', '/'))

/** As `atob`, but undefined if the text is no base64. */
export function binaryOfBase64(text: string): string | undefined {
  try {
    return atob(text)
  } catch {
    return undefined
  }
}
