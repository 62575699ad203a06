// Verifies token signatures with the keys of an OpenID Connect provider. The keys are fetched on first use, and again
// when a token matches none of them (openid-connect-discovery-1_0, RFC 7517).

import { cryptoPort } from '../../../../io/crypto/index.js'
import { ask, type Flow, sleep } from '../../../../runtime/actor/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import { getFromConfiguredServer } from '../../remote/kubeconfig-webhook-client.js'
import { parseUrl } from '../../remote/url.js'
import type { IssuerSettings } from '../configuration.js'

interface Jwk {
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
const refreshIntervalMsMin = 10_000
const waitMs = 20
const decoder = new TextDecoder()

export class OidcIssuer {
  readonly #ctx: Context
  readonly #settings: IssuerSettings
  #keys: readonly Jwk[] = []
  #lastRefreshMs = Number.NEGATIVE_INFINITY
  #isRefreshing = false

  constructor(ctx: Context, settings: IssuerSettings) {
    this.#ctx = ctx
    this.#settings = settings
  }

  *hasSigned(parts: TokenParts): Flow<boolean> {
    if (!this.#settings.algorithms.includes(parts.algorithm)) return false
    if (yield* this.#isSigned(parts)) return true
    while (this.#isRefreshing) yield* sleep('monotonic', waitMs)
    if (this.#ctx.nowMs - this.#lastRefreshMs >= refreshIntervalMsMin) yield* this.#refreshKeys()
    return yield* this.#isSigned(parts)
  }

  *#isSigned({ text, signature, algorithm, keyId }: TokenParts): Flow<boolean> {
    for (const jwk of this.#keys) {
      if (keyId !== undefined && jwk.kid !== keyId) continue
      const result = yield* ask(this.#ctx.port(cryptoPort), timeoutMs, 'isSignedBy', {
        jwk,
        algorithm,
        text,
        signature
      })
      if (result.ok && result.value) return true
    }
    return false
  }

  *#refreshKeys(): Flow<void> {
    this.#isRefreshing = true
    this.#lastRefreshMs = this.#ctx.nowMs
    try {
      const keys = yield* this.#fetchKeys()
      if (typeof keys === 'string')
        this.#ctx.log('keys of an issuer of tokens not read', { issuer: this.#settings.url, why: keys })
      else this.#keys = keys
    } finally {
      this.#isRefreshing = false
    }
  }

  /** Returns the provider's signing keys, or an error message. */
  *#fetchKeys(): Flow<readonly Jwk[] | string> {
    const { url, discoveryUrl } = this.#settings
    const discovery = yield* this.#fetchJson(
      discoveryUrl || `${url.replace(/\/$/, '')}/.well-known/openid-configuration`
    )
    if (typeof discovery === 'string') return discovery
    if (discovery.issuer !== url) return `it says to be ${JSON.stringify(discovery.issuer)}`
    if (typeof discovery.jwks_uri !== 'string') return 'it does not say where its keys are'
    const set = yield* this.#fetchJson(discovery.jwks_uri)
    if (typeof set === 'string') return set
    return Array.isArray(set.keys) ? (set.keys as Jwk[]).filter(({ use = 'sig' }) => use === 'sig') : 'it has no keys'
  }

  *#fetchJson(url: string): Flow<Readonly<Record<string, unknown>> | string> {
    const parsedUrl = parseUrl(url)
    if (parsedUrl?.scheme !== 'https') return `${JSON.stringify(url)} is no https URL`
    const trust = { serverName: parsedUrl.host, caPem: this.#settings.caPem }
    const response = yield* getFromConfiguredServer(this.#ctx, { ...parsedUrl, trust }, readTimeoutMs)
    if (typeof response === 'string') return response
    if (response.status !== 200) return `${url} answers ${response.status}`
    try {
      return JSON.parse(decoder.decode(response.body)) as Readonly<Record<string, unknown>>
    } catch {
      return `${url} answers no JSON`
    }
  }
}
