// Checks a password against an htpasswd hash. The supported formats are apr1 (the default), SHA-1 (`-s`) and plain text
// (`-p`).
//
// The bcrypt (`-B`) and crypt (`-d`) formats are not supported, because neither Node nor OpenSSL provides them. The
// correct password does not match such a hash.

import { createHash, timingSafeEqual } from 'node:crypto'

/** A crypt hash has 13 characters. A plain password of that form needs the prefix `{PLAIN}`. */
const unsupportedHash = /^(\$|\{SSHA\}|[./\dA-Za-z]{12}[.26AEIMQUYcgkosw]$)/

export function verifyPassword(password: string, hash: string): boolean {
  const [, salt] = /^\$apr1\$([^$]{0,8})\$/.exec(hash) ?? []
  if (salt !== undefined) return isSame(apr1(password, salt), hash)
  if (hash.startsWith('{SHA}')) return isSame(`{SHA}${createHash('sha1').update(password).digest('base64')}`, hash)
  return !unsupportedHash.test(hash) && isSame(password, hash.replace(/^\{PLAIN\}/, ''))
}

function isSame(text: string, other: string): boolean {
  const [a, b] = [Buffer.from(text), Buffer.from(other)]
  return a.length === b.length && timingSafeEqual(a, b)
}

const md5 = (...parts: readonly (string | Buffer)[]): Buffer =>
  parts.reduce((hash, part) => hash.update(part), createHash('md5')).digest()
const alphabet = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz'
const rounds = 1000

/** Implements apr_md5_encode of the Apache Portable Runtime. */
function apr1(password: string, salt: string): string {
  const passwordBytes = Buffer.from(password)
  const mixed = md5(passwordBytes, salt, passwordBytes)
  const first: Buffer[] = [passwordBytes, Buffer.from(`$apr1$${salt}`)]
  for (let remaining = passwordBytes.length; remaining > 0; remaining -= 16)
    first.push(mixed.subarray(0, Math.min(16, remaining)))
  for (let bits = passwordBytes.length; bits > 0; bits >>= 1)
    first.push((bits & 1) === 1 ? Buffer.from([0]) : passwordBytes.subarray(0, 1))
  let last = md5(...first)
  for (let round = 0; round < rounds; round++) {
    const isOdd = (round & 1) === 1
    last = md5(
      isOdd ? passwordBytes : last,
      round % 3 === 0 ? '' : salt,
      round % 7 === 0 ? '' : passwordBytes,
      isOdd ? last : passwordBytes
    )
  }
  let text = ''
  const appendBase64 = (value: number, length: number): void => {
    for (let remaining = length, rest = value; remaining > 0; remaining--, rest >>= 6) text += alphabet[rest & 63]
  }
  for (const [a, b, c] of [
    [0, 6, 12],
    [1, 7, 13],
    [2, 8, 14],
    [3, 9, 15],
    [4, 10, 5]
  ] as const)
    appendBase64((byte(last, a) << 16) | (byte(last, b) << 8) | byte(last, c), 4)
  appendBase64(byte(last, 11), 2)
  return `$apr1$${salt}$${text}`
}

const byte = (bytes: Buffer, at: number): number => bytes[at] ?? 0
