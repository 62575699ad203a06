// secrets: the real secrets port: scrypt, in threads of libuv's, and the system's own chance.

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  randomBytes,
  randomInt,
  scrypt,
  sign,
  timingSafeEqual,
  verify
} from 'node:crypto'
import { type Actor, type AnyActor, type Later, type PortFactory, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { type CryptoProtocol, hashesMax, type IssuedCertificate, type PublicKey, tokenLength, tokenLetters } from '../index.js'
import { forms } from './ciphers.js'
import { isSignedBy } from './jws.js'
import { certify, examine, type Issued, isForged, issue, makeAuthority, makeLeaf } from './x509/index.js'

interface SecretsEvents {
  made(event: { readonly later: Later<unknown>; readonly outcome: Outcome }): void
}

interface State {
  making: number
}

/** As node's defaults, named: 16 MiB and some 50 ms. What a hash says of itself decides how it is compared. */
const cost = { N: 16_384, r: 8, p: 1 }
const costMax = { N: 1 << 17, r: 16, p: 4 }
const memoryBytesMax = 512 << 20 // 128 * N * r at the most, and a little.
const saltBytes = 16
const keyBytes = 32
const sealingKeyBytes = 32
const form = /^scrypt\$(\d{1,6})\$(\d{1,2})\$(\d)\$([\w+/=]{1,64})\$([\w+/=]{1,128})$/

type Outcome = string | boolean | IssuedCertificate | Refusal
type Done = (outcome: Outcome) => void

export const secrets = (): PortFactory => (_owner, post) => {
  const port: Actor<CryptoProtocol & SecretsEvents, undefined, State> = {
    name: 'secrets',
    guarded: true,
    init: () => ({ making: 0 }),
    on: {
      hash: (ctx, state, { password }) => make(ctx.defer(), state, done => hash(password, done)),
      matches: (ctx, state, secret) => make(ctx.defer(), state, done => compare(secret, done)),
      token: () => Array.from({ length: tokenLength }, () => tokenLetters.charAt(randomInt(tokenLetters.length))).join(''),
      key: () => randomBytes(sealingKeyBytes).toString('base64'),
      sign: (_ctx, _state, { keyPem, text }) =>
        attempt(() => sign('sha256', Buffer.from(text), { key: keysOf(keyPem).own, dsaEncoding: 'ieee-p1363' }).toString('base64url')),
      certificate: (_ctx, _state, { hosts }) => selfSigned(hosts),
      issue: (ctx, state, order) =>
        make(ctx.defer(), state, done => issue(order, (error, issued) => done(issued ?? refuse('invalid', error?.message ?? '')))),
      examine: (_ctx, _state, of) => attempt(() => examine(of)),
      isSigned: (_ctx, _state, { keyPem, text, signature }) => {
        const open = keyPem.includes('PUBLIC KEY') ? createPublicKey(keyPem) : keysOf(keyPem).open
        const key = { key: open, dsaEncoding: 'ieee-p1363' as const }
        return verify('sha256', Buffer.from(text), key, Buffer.from(signature, 'base64url'))
      },
      isSignedBy: (_ctx, _state, order) => isSignedBy(order),
      publicKey: (_ctx, _state, { keyPem }) => {
        try {
          const key = keysOf(keyPem).open
          const jwk = key.export({ format: 'jwk' }) as Record<string, string>
          const algorithm = algorithms[jwk.crv ?? jwk.kty ?? '']
          if (algorithm === undefined) return refuse('invalid', 'it is neither of RSA nor on P-256')
          const der = key.export({ type: 'spki', format: 'der' })
          return { id: createHash('sha256').update(der).digest('base64url'), algorithm, jwk }
        } catch (error) {
          return refuse('invalid', (error as Error).message)
        }
      },
      isForged: (_ctx, _state, { requestPem }) => isForged(requestPem),
      certify: (_ctx, _state, order) => attempt(() => certify(order)),
      seal: (_ctx, _state, { cipher, secret, pieces }) => attempt(() => pieces.map(piece => forms[cipher].seal(bytesOf(secret), piece))),
      unseal: (_ctx, _state, { cipher, secret, pieces }) =>
        attempt(() => pieces.map(piece => forms[cipher].unseal(bytesOf(secret), piece))),
      made(ctx, state, { later, outcome }) {
        state.making--
        ctx.answer(later, outcome)
      }
    }
  }

  function make<V>(later: Later<V>, state: State, begin: (done: Done) => void): Later<V> {
    state.making++
    const done: Done = outcome => post('made', { later, outcome })
    if (state.making > hashesMax) done(refuse('overloaded', `${hashesMax} hashes or keys are being made`))
    else begin(done)
    return later
  }

  return port as AnyActor
}

const bytesOf = (secret: string): Buffer => Buffer.from(secret, 'base64')

function attempt<V>(body: () => V): V | Refusal {
  try {
    return body()
  } catch (error) {
    return refuse('invalid', (error as Error).message)
  }
}

const algorithms: Readonly<Record<string, PublicKey['algorithm']>> = { 'P-256': 'ES256', RSA: 'RS256' }

interface Keys {
  readonly own: KeyObject
  readonly open: KeyObject
}

const keysMax = 16
const keys = new Map<string, Keys>()

/** To read a key from its text takes ten times as long as to sign with it. */
function keysOf(pem: string): Keys {
  const known = keys.get(pem)
  if (known !== undefined) return known
  const own = createPrivateKey(pem)
  const made = { own, open: createPublicKey(own) }
  if (keys.size >= keysMax) keys.clear()
  keys.set(pem, made)
  return made
}

const certificateMs = 365 * 86_400_000

function selfSigned(hosts: readonly string[]): Issued {
  const period = { notBefore: new Date(Date.now() - certificateMs), notAfter: new Date(Date.now() + certificateMs) }
  return makeLeaf(makeAuthority(period), { commonName: hosts[0] ?? '', organizations: [], hosts: [...hosts] }, period)
}

function hash(password: string, done: Done): void {
  const salt = randomBytes(saltBytes)
  scrypt(password, salt, keyBytes, { ...cost, maxmem: memoryBytesMax }, (error, key) => {
    const { N, r, p } = cost
    done(error === null ? `scrypt$${N}$${r}$${p}$${salt.toString('base64')}$${key.toString('base64')}` : refuse('invalid', error.message))
  })
}

function compare({ password, hash: known }: { readonly password: string; readonly hash: string }, done: Done): void {
  const [, N, r, p, salt = '', key = ''] = form.exec(known) ?? []
  const how = { N: Number(N), r: Number(r), p: Number(p) }
  // A snapshot of somebody else's may say anything.
  if (!(how.N <= costMax.N && how.r <= costMax.r && how.p <= costMax.p)) return done(false)
  const expected = Buffer.from(key, 'base64')
  scrypt(password, Buffer.from(salt, 'base64'), expected.length, { ...how, maxmem: memoryBytesMax }, (error, found) => {
    done(error === null && found.length > 0 && timingSafeEqual(found, expected))
  })
}
