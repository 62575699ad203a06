// Hashes passwords with scrypt in libuv's thread pool, and generates tokens from the system's random source.

import { randomBytes, randomInt, scrypt, timingSafeEqual } from 'node:crypto'
import { type Refusal, refuse } from '../../../runtime/actor/index.js'
import { tokenLength, tokenLetters } from '../index.js'

/** These are Node's defaults, which take 16 MiB and about 50 ms. Verification uses the parameters stored in the hash instead. */
const cost = { N: 16_384, r: 8, p: 1 }
const costMax = { N: 1 << 17, r: 16, p: 4 }
const memoryBytesMax = 512 << 20 // scrypt needs slightly more than 128 * N * r bytes.
const saltBytes = 16
const keyBytes = 32
const form = /^scrypt\$(\d{1,6})\$(\d{1,2})\$(\d)\$([\w+/=]{1,64})\$([\w+/=]{1,128})$/

type Done = (outcome: string | boolean | Refusal) => void

export const newToken = (): string =>
  Array.from({ length: tokenLength }, () => tokenLetters.charAt(randomInt(tokenLetters.length))).join('')

export function hash(password: string, done: Done): void {
  const salt = randomBytes(saltBytes)
  scrypt(password, salt, keyBytes, { ...cost, maxmem: memoryBytesMax }, (error, key) => {
    const { N, r, p } = cost
    done(error === null ? `scrypt$${N}$${r}$${p}$${salt.toString('base64')}$${key.toString('base64')}` : refuse('invalid', error.message))
  })
}

export function compare({ password, hash: known }: { readonly password: string; readonly hash: string }, done: Done): void {
  const [, N, r, p, salt = '', key = ''] = form.exec(known) ?? []
  const how = { N: Number(N), r: Number(r), p: Number(p) }
  // Limit the cost, because the hash may come from an untrusted snapshot.
  if (!(how.N <= costMax.N && how.r <= costMax.r && how.p <= costMax.p)) return done(false)
  const expected = Buffer.from(key, 'base64')
  scrypt(password, Buffer.from(salt, 'base64'), expected.length, { ...how, maxmem: memoryBytesMax }, (error, found) => {
    done(error === null && found.length > 0 && timingSafeEqual(found, expected))
  })
}
