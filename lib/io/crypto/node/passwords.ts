// Hashes passwords with scrypt in libuv's thread pool, and generates tokens from the system's random source.

import { randomBytes, randomInt, scrypt, timingSafeEqual } from 'node:crypto'
import { type Rejection, reject } from '../../../runtime/actor/index.js'
import { tokenAlphabet, tokenLength } from '../index.js'

/**
 * These are Node's defaults, which take 16 MiB and about 50 ms. Verification uses the parameters stored in the hash
 * instead.
 */
const cost = { N: 16_384, r: 8, p: 1 }
const costMax = { N: 1 << 17, r: 16, p: 4 }
const memoryBytesMax = 512 << 20 // scrypt needs slightly more than 128 * N * r bytes.
const saltBytes = 16
const keyBytes = 32
const hashPattern = /^scrypt\$(\d{1,6})\$(\d{1,2})\$(\d)\$([\w+/=]{1,64})\$([\w+/=]{1,128})$/

type ResultCallback = (outcome: string | boolean | Rejection) => void

export const newToken = (): string =>
  Array.from({ length: tokenLength }, () => tokenAlphabet.charAt(randomInt(tokenAlphabet.length))).join('')

export function hashPassword(password: string, done: ResultCallback): void {
  const salt = randomBytes(saltBytes)
  scrypt(password, salt, keyBytes, { ...cost, maxmem: memoryBytesMax }, (error, key) => {
    const { N, r, p } = cost
    done(
      error === null
        ? `scrypt$${N}$${r}$${p}$${salt.toString('base64')}$${key.toString('base64')}`
        : reject('invalid', error.message)
    )
  })
}

export function verifyPassword(
  { password, hash: storedHash }: { readonly password: string; readonly hash: string },
  done: ResultCallback
): void {
  const [, N, r, p, salt = '', key = ''] = hashPattern.exec(storedHash) ?? []
  const parameters = { N: Number(N), r: Number(r), p: Number(p) }
  // Limit the cost, because the hash may come from an untrusted snapshot.
  if (!(parameters.N <= costMax.N && parameters.r <= costMax.r && parameters.p <= costMax.p)) return done(false)
  const expected = Buffer.from(key, 'base64')
  scrypt(
    password,
    Buffer.from(salt, 'base64'),
    expected.length,
    { ...parameters, maxmem: memoryBytesMax },
    (error, actual) => {
      done(error === null && actual.length > 0 && timingSafeEqual(actual, expected))
    }
  )
}
