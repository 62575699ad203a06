// Implements the crypto port with node:crypto.

import { attempt, type Later, type PortFactory, portOf, refuse } from '../../../runtime/actor/index.js'
import { type CryptoProtocol, cryptoPort, hashesMax } from '../index.js'
import { newKey, seal, unseal } from './ciphers.js'
import { isSigned, isSignedBy, publicKeyOf, signatureOf } from './jws.js'
import { compare, hash, newToken } from './passwords.js'
import { certify, examine, isForged, issue, selfSigned, stubRequestOf, withKey } from './x509/index.js'

interface CryptoEvents {
  made(event: { readonly later: Later<unknown>; readonly outcome: unknown }): void
}

export const secrets = (): PortFactory => (_owner, post) => {
  let making = 0

  /** Starts a job in libuv's thread pool, or rejects it if too many are in progress. */
  function make<V>(later: Later<V>, begin: (done: (outcome: unknown) => void) => void): Later<V> {
    const done = (outcome: unknown): void => post('made', { later, outcome })
    if (++making > hashesMax) done(refuse('overloaded', `${hashesMax} hashes or keys are being made`))
    else begin(done)
    return later
  }

  return portOf<CryptoProtocol & CryptoEvents>({
    name: cryptoPort.name,
    on: {
      hash: (ctx, _state, { password }) => make(ctx.defer(), done => hash(password, done)),
      matches: (ctx, _state, secret) => make(ctx.defer(), done => compare(secret, done)),
      token: newToken,
      sign: (_ctx, _state, { keyPem, text }) => attempt('invalid', () => signatureOf(keyPem, text)),
      isSigned: (_ctx, _state, { keyPem, text, signature }) => isSigned(keyPem, text, signature),
      isSignedBy: (_ctx, _state, order) => isSignedBy(order),
      publicKey: (_ctx, _state, { keyPem }) => attempt('invalid', () => publicKeyOf(keyPem)),
      key: newKey,
      seal: (_ctx, _state, order) => attempt('invalid', () => seal(order)),
      unseal: (_ctx, _state, order) => attempt('invalid', () => unseal(order)),
      certificate: (_ctx, _state, { hosts }) => selfSigned(hosts),
      issue: (ctx, _state, order) =>
        make(ctx.defer(), done => issue(order, (error, issued) => done(issued ?? refuse('invalid', error?.message ?? '')))),
      examine: (_ctx, _state, of) => attempt('invalid', () => examine(of)),
      certify: (_ctx, _state, order) => attempt('invalid', () => certify(order)),
      isForged: (_ctx, _state, { requestPem, needsProof }) => isForged(requestPem, needsProof),
      stubRequest: (ctx, _state, key) =>
        make(ctx.defer(), done => withKey(key, stubRequestOf, (error, stub) => done(stub ?? refuse('invalid', error?.message ?? '')))),
      made(ctx, _state, { later, outcome }) {
        making--
        ctx.answer(later, outcome)
      }
    }
  })
}
