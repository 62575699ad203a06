// Implements the crypto port for the simulator. Its randomness comes from the seed. Its hashes take simulated time but
// almost no CPU time, so they do not make a password hard to guess.

import { type Actor, type Flow, reject, sleep } from '../../runtime/actor/index.js'
import { sha256 } from '../../runtime/std/index.js'
import { tokenAlphabet, tokenLength } from './passwords.js'
import type { CryptoProtocol } from './protocol.js'

const hashMs = 5

export function createSimulatedCryptoPort(): Actor<CryptoProtocol, void, null> {
  return {
    name: 'secrets',
    init: () => null,
    on: {
      *hash(ctx, _state, { password }): Flow<string> {
        const salt = Math.floor(ctx.random() * 2 ** 32).toString(36)
        yield* sleep('monotonic', hashMs)
        return hashOf(salt, password)
      },
      *matches(_ctx, _state, { password, hash }): Flow<boolean> {
        yield* sleep('monotonic', hashMs)
        const [, salt = ''] = hash.split('$')
        return hash === hashOf(salt, password)
      },
      certificate: () => reject('not supported', 'a simulated world makes no certificates'),
      issue: () => reject('not supported', 'a simulated world makes no certificates'),
      stubRequest: () => reject('not supported', 'a simulated world makes no keys'),
      examine: () => reject('not supported', 'a simulated world makes no certificates'),
      key: () => reject('not supported', 'a simulated world encrypts nothing'),
      seal: () => reject('not supported', 'a simulated world encrypts nothing'),
      unseal: () => reject('not supported', 'a simulated world encrypts nothing'),
      token: ctx =>
        Array.from({ length: tokenLength }, () =>
          tokenAlphabet.charAt(Math.floor(ctx.random() * tokenAlphabet.length))
        ).join(''),
      sign: (_ctx, _state, { keyPem, text }) => signatureOf(keyPem, text),
      isSigned: (_ctx, _state, { keyPem, text, signature }) => signature === signatureOf(keyPem, text),
      isSignedBy: () => false,
      isForged: () => false, // The simulator has no real keys to verify the request with.
      publicKey: (_ctx, _state, { keyPem }) => {
        const jwk = { kty: 'EC', crv: 'P-256', x: signatureOf(keyPem, 'x'), y: signatureOf(keyPem, 'y') }
        return { id: signatureOf(keyPem, 'id'), algorithm: 'ES256', jwk }
      },
      certify: (_ctx, _state, { authority, requestPem }) =>
        `-----BEGIN CERTIFICATE-----\n${btoa(signatureOf(authority.keyPem, requestPem))}\n-----END CERTIFICATE-----\n`
    }
  }
}

const signatureOf = (keyPem: string, text: string): string => hashOf(keyPem, text).replace(/^.*\$/s, '')

const hashOf = (salt: string, password: string): string => `sha256$${salt}$${sha256(`${salt} ${password}`).toHex()}`
