// Verifies token signatures with the keys of an OpenID Connect provider. The keys are fetched on first use, and again
// when a token matches none of them (openid-connect-discovery-1_0, RFC 7517).

import { cryptoPort } from '../../../../io/crypto/index.js'
import { ask, type Flow, sleep } from '../../../../runtime/actor/index.js'
import type { ServerContext } from '../../context/context.js'
import { getConfigured } from '../../remote/configured.js'
import { parseUrl } from '../../remote/url.js'
import type { IssuerSettings } from '../configuration.js'

interface Key {
  readonly kid?: string
  readonly use?: string
  readonly [field: string]: unknown
}

export interface TokenParts {
  readonly text: string
  readonly signature: string
  readonly algorithm: string
  readonly keyId: string | undefined
}

type Context = Pick<ServerContext, 'port' | 'nowMs' | 'log'>

const timeoutMs = 5_000
const readTimeoutMs = 10_000
/** Refreshes are rate-limited, because any client can send tokens with made-up keys. */
const readAgainMs = 10_000
const waitMs = 20
const decoder = new TextDecoder()

export class Issuer {
  readonly #ctx: Context
  readonly #settings: IssuerSettings
  #keys: readonly Key[] = []
  #readMs = Number.NEGATIVE_INFINITY
  #isReading = false

  constructor(ctx: Context, settings: IssuerSettings) {
    this.#ctx = ctx
    this.#settings = settings
  }

  *hasSigned(parts: TokenParts): Flow<boolean> {
    if (!this.#settings.algorithms.includes(parts.algorithm)) return false
    if (yield* this.#isSigned(parts)) return true
    while (this.#isReading) yield* sleep('real', waitMs)
    if (this.#ctx.nowMs - this.#readMs >= readAgainMs) yield* this.#read()
    return yield* this.#isSigned(parts)
  }

  *#isSigned({ text, signature, algorithm, keyId }: TokenParts): Flow<boolean> {
    for (const jwk of this.#keys) {
      if (keyId !== undefined && jwk.kid !== keyId) continue
      const answer = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'isSignedBy', { jwk, algorithm, text, signature })
      if (answer.ok && answer.value) return true
    }
    return false
  }

  *#read(): Flow<void> {
    this.#isReading = true
    this.#readMs = this.#ctx.nowMs
    try {
      const found = yield* this.#found()
      if (typeof found === 'string') this.#ctx.log('keys of an issuer of tokens not read', { issuer: this.#settings.url, why: found })
      else this.#keys = found
    } finally {
      this.#isReading = false
    }
  }

  /** Returns the provider's signing keys, or an error message. */
  *#found(): Flow<readonly Key[] | string> {
    const { url, discoveryUrl } = this.#settings
    const own = yield* this.#json(discoveryUrl || `${url.replace(/\/$/, '')}/.well-known/openid-configuration`)
    if (typeof own === 'string') return own
    if (own.issuer !== url) return `it says to be ${JSON.stringify(own.issuer)}`
    if (typeof own.jwks_uri !== 'string') return 'it does not say where its keys are'
    const set = yield* this.#json(own.jwks_uri)
    if (typeof set === 'string') return set
    return Array.isArray(set.keys) ? (set.keys as Key[]).filter(({ use = 'sig' }) => use === 'sig') : 'it has no keys'
  }

  *#json(url: string): Flow<Readonly<Record<string, unknown>> | string> {
    const place = parseUrl(url)
    if (place?.scheme !== 'https') return `${JSON.stringify(url)} is no https URL`
    const trust = { serverName: place.host, caPem: this.#settings.caPem }
    const said = yield* getConfigured(this.#ctx, { ...place, trust }, readTimeoutMs)
    if (typeof said === 'string') return said
    if (said.status !== 200) return `${url} answers ${said.status}`
    try {
      return JSON.parse(decoder.decode(said.body)) as Readonly<Record<string, unknown>>
    } catch {
      return `${url} answers no JSON`
    }
  }
}
