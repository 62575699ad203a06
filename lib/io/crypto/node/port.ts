// Implements the crypto port with node:crypto.

import {
  type DeferredReply,
  definePort,
  type PortFactory,
  reject,
  rejectOnThrow
} from '../../../runtime/actor/index.js'
import { type CryptoProtocol, concurrentHashesMax, cryptoPort } from '../index.js'
import { newKey, seal, unseal } from './ciphers.js'
import { isSigned, isSignedBy, publicKeyOf, signText } from './jws.js'
import { hashPassword, newToken, verifyPassword } from './passwords.js'
import {
  createStubCsr,
  examineCertificate,
  isForged,
  issueCertificate,
  selfSigned,
  signCsr,
  withKey
} from './x509/index.js'

interface CryptoEvents {
  made(event: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
}

export const createCryptoPort = (): PortFactory => (_owner, post) => {
  let jobsInProgress = 0

  /** Starts a job in libuv's thread pool, or rejects it if too many are in progress. */
  function startJob<V>(
    deferredReply: DeferredReply<V>,
    start: (done: (outcome: unknown) => void) => void
  ): DeferredReply<V> {
    const done = (outcome: unknown): void => post('made', { deferredReply, outcome })
    if (++jobsInProgress > concurrentHashesMax)
      done(reject('overloaded', `${concurrentHashesMax} hashes or keys are being made`))
    else start(done)
    return deferredReply
  }

  return definePort<CryptoProtocol & CryptoEvents>({
    name: cryptoPort.name,
    on: {
      hash: (ctx, _state, { password }) => startJob(ctx.defer(), done => hashPassword(password, done)),
      matches: (ctx, _state, secret) => startJob(ctx.defer(), done => verifyPassword(secret, done)),
      token: newToken,
      sign: (_ctx, _state, { keyPem, text }) => rejectOnThrow('invalid', () => signText(keyPem, text)),
      isSigned: (_ctx, _state, { keyPem, text, signature }) => isSigned(keyPem, text, signature),
      isSignedBy: (_ctx, _state, request) => isSignedBy(request),
      publicKey: (_ctx, _state, { keyPem }) => rejectOnThrow('invalid', () => publicKeyOf(keyPem)),
      key: newKey,
      seal: (_ctx, _state, request) => rejectOnThrow('invalid', () => seal(request)),
      unseal: (_ctx, _state, request) => rejectOnThrow('invalid', () => unseal(request)),
      certificate: (_ctx, _state, { hosts }) => selfSigned(hosts),
      issue: (ctx, _state, request) =>
        startJob(ctx.defer(), done =>
          issueCertificate(request, (error, issued) => done(issued ?? reject('invalid', error?.message ?? '')))
        ),
      examine: (_ctx, _state, request) => rejectOnThrow('invalid', () => examineCertificate(request)),
      certify: (_ctx, _state, request) => rejectOnThrow('invalid', () => signCsr(request)),
      isForged: (_ctx, _state, { requestPem, needsProof }) => isForged(requestPem, needsProof),
      stubRequest: (ctx, _state, key) =>
        startJob(ctx.defer(), done =>
          withKey(key, createStubCsr, (error, stub) => done(stub ?? reject('invalid', error?.message ?? '')))
        ),
      made(ctx, _state, { deferredReply, outcome }) {
        jobsInProgress--
        ctx.reply(deferredReply, outcome)
      }
    }
  })
}
