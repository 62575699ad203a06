// Validates and canonicalizes base64 like Go's encoding/base64: it is padded, uses the standard alphabet, and line
// breaks are ignored.

import type { CanonicalResult } from './result-of-normalizing-string.js'

const canonicalPattern = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$/
const alphabet = /[A-Za-z0-9+/]/

export const isCanonicalBase64 = (text: string): boolean => canonicalPattern.test(text)

export function canonicalBase64(text: string): CanonicalResult {
  if (canonicalPattern.test(text)) return { text }
  const corrupt = findCorruption(text)
  if (corrupt !== undefined) return { error: `illegal base64 data at input byte ${corrupt}` }
  // Decoding and encoding again clears the unused bits of the last digit.
  return { text: btoa(atob(text.replace(/[\r\n]/g, ''))) }
}

/**
 * Returns the byte offset that Go's decoder reports in its error. Everything before it is ASCII, so it equals the
 * character offset.
 */
function findCorruption(text: string): number | undefined {
  let digits = 0
  for (let at = 0; at < text.length; at++) {
    const character = text.charAt(at)
    if (character === '\n' || character === '\r') continue
    if (alphabet.test(character)) {
      digits = (digits + 1) % 4
      continue
    }
    if (character !== '=' || digits < 2) return at
    return findPaddingCorruption(text, at, digits)
  }
  return digits === 0 ? undefined : text.length - digits
}

function findPaddingCorruption(text: string, at: number, digits: number): number | undefined {
  let next = skipLineBreaks(text, at + 1)
  if (digits === 2) {
    if (next === text.length) return text.length
    if (text.charAt(next) !== '=') return next - 1
    next = skipLineBreaks(text, next + 1)
  }
  return next < text.length ? next : undefined
}

function skipLineBreaks(text: string, start: number): number {
  let at = start
  while (text.charAt(at) === '\n' || text.charAt(at) === '\r') at++
  return at
}
