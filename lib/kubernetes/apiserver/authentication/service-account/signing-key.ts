// Signs and verifies service account tokens. The key is that of the API's certificate, so every apiserver of the
// cluster accepts the tokens, even after a restart.
//
// A client sends the same token with every request, so valid signatures are cached. No other result of checking a token
// is cached.

import { cryptoPort, type PublicKey } from '../../../../io/crypto/index.js'
import { ask, type Flow } from '../../../../runtime/actor/index.js'
import type { ServerContext } from '../../context/context.js'

const timeoutMs = 5_000
const knownMax = 4096

export class SigningKey {
  readonly #ctx: ServerContext
  readonly #keyPem: string
  readonly #known = new Set<string>()
  #public: PublicKey | undefined

  constructor(ctx: ServerContext, keyPem: string) {
    this.#ctx = ctx
    this.#keyPem = keyPem
  }

  /** Returns undefined if the key is unusable. */
  *publicKey(): Flow<PublicKey | undefined> {
    if (this.#public !== undefined) return this.#public
    const answer = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'publicKey', { keyPem: this.#keyPem })
    if (answer.ok) this.#public = answer.value
    return this.#public
  }

  /** Returns the text followed by a dot and its signature. */
  *signed(text: string): Flow<string | undefined> {
    const answer = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'sign', { keyPem: this.#keyPem, text })
    return answer.ok ? `${text}.${answer.value}` : undefined
  }

  *isGenuine(token: string): Flow<boolean> {
    if (this.#known.has(token)) return true
    const at = token.lastIndexOf('.')
    const order = { keyPem: this.#keyPem, text: token.slice(0, at), signature: token.slice(at + 1) }
    const answer = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'isSigned', order)
    if (!answer.ok || !answer.value) return false
    if (this.#known.size >= knownMax) this.#known.clear()
    this.#known.add(token)
    return true
  }
}
