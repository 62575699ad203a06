// The simulated crypto port. Its chance is the seed's, and its hashes are cheap: they take time, but
// no processor, and say nothing of how hard a password is to guess.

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
      isForged: () => false, // A simulated world has no keys to check by.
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
