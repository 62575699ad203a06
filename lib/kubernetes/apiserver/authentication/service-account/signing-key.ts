// Signs and verifies service account tokens. The key is that of the API's certificate, so every apiserver of the
// cluster accepts the tokens, even after a restart.
//
// A client sends the same token with every request, so valid signatures are cached. No other result of checking a token
// is cached.

import { cryptoPort, type PublicKey } from '../../../../io/crypto/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'

const timeoutMs = 5_000
const verifiedTokensMax = 4096

export class SigningKey {
  readonly #ctx: ServerContext
  readonly #keyPem: string
  readonly #verifiedTokens = new Set<string>()
  #public: PublicKey | undefined

  constructor(ctx: ServerContext, keyPem: string) {
    this.#ctx = ctx
    this.#keyPem = keyPem
  }

  /** Returns undefined if the key is unusable. */
  *publicKey(): Flow<PublicKey | undefined> {
    if (this.#public !== undefined) return this.#public
    const result = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'publicKey', { keyPem: this.#keyPem })
    if (result.ok) this.#public = result.value
    return this.#public
  }

  /** Returns the text followed by a dot and its signature. */
  *sign(text: string): Flow<string | undefined> {
    const result = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'sign', { keyPem: this.#keyPem, text })
    return result.ok ? `${text}.${result.value}` : undefined
  }

  *hasValidSignature(token: string): Flow<boolean> {
    if (this.#verifiedTokens.has(token)) return true
    const lastDot = token.lastIndexOf('.')
    const request = { keyPem: this.#keyPem, text: token.slice(0, lastDot), signature: token.slice(lastDot + 1) }
    const result = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'isSigned', request)
    if (!result.ok || !result.value) return false
    if (this.#verifiedTokens.size >= verifiedTokensMax) this.#verifiedTokens.clear()
    this.#verifiedTokens.add(token)
    return true
  }
}
