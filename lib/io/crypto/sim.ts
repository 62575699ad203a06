// Implements the crypto port for the simulator. Its randomness comes from the seed. Its hashes take simulated time but
// almost no CPU time, so they do not make a password hard to guess.

import { type Actor, type Flow, refuse, sleep } from '../../runtime/actor/index.js'
import { hexOf, sha256 } from '../../runtime/std/index.js'
import { tokenLength, tokenLetters } from './passwords.js'
import type { CryptoProtocol } from './protocol.js'

const hashMs = 5

export function secretsPortOf(): Actor<CryptoProtocol, void, null> {
  return {
    name: 'secrets',
    init: () => null,
    on: {
      *hash(ctx, _state, { password }): Flow<string> {
        const salt = Math.floor(ctx.random() * 2 ** 32).toString(36)
        yield* sleep('real', hashMs)
        return hashOf(salt, password)
      },
      *matches(_ctx, _state, { password, hash }): Flow<boolean> {
        yield* sleep('real', hashMs)
        const [, salt = ''] = hash.split('$')
        return hash === hashOf(salt, password)
      },
      certificate: () => refuse('not supported', 'a simulated world makes no certificates'),
      issue: () => refuse('not supported', 'a simulated world makes no certificates'),
      stubRequest: () => refuse('not supported', 'a simulated world makes no keys'),
      examine: () => refuse('not supported', 'a simulated world makes no certificates'),
      key: () => refuse('not supported', 'a simulated world encrypts nothing'),
      seal: () => refuse('not supported', 'a simulated world encrypts nothing'),
      unseal: () => refuse('not supported', 'a simulated world encrypts nothing'),
      token: ctx => Array.from({ length: tokenLength }, () => tokenLetters.charAt(Math.floor(ctx.random() * tokenLetters.length))).join(''),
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

const hashOf = (salt: string, password: string): string => `sha256$${salt}$${hexOf(sha256(`${salt} ${password}`))}`
