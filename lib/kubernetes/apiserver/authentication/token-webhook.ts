// Authenticates tokens with the webhook of `--authentication-token-webhook-config-file`, and caches its responses
// (apiserver, plugin/pkg/authenticator/token/webhook).

import type { Flow } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { type ConfiguredServer, postReview } from '../remote/kubeconfig-webhook-client.js'
import type {
  AuthenticationContext,
  AuthenticatorSettings,
  TokenAuthenticator,
  TokenUser
} from './token-authenticator.js'

export interface TokenWebhookSettings {
  readonly server: ConfiguredServer
  readonly version: 'v1' | 'v1beta1'
  readonly keptMs: number
}

interface ReviewStatus {
  readonly authenticated?: boolean
  readonly audiences?: readonly string[]
  readonly error?: string
  readonly user?: {
    readonly username?: string
    readonly uid?: string
    readonly groups?: readonly string[]
    readonly extra?: Readonly<Record<string, readonly string[]>>
  }
}

interface CachedReview {
  readonly user: TokenUser | undefined
  readonly untilMs: number
}

const cacheEntriesMax = 4096

export const webhookTokens = (
  ctx: ServerContext,
  { tokenWebhook }: AuthenticatorSettings
): TokenAuthenticator | undefined => (tokenWebhook === undefined ? undefined : new WebhookTokens(ctx, tokenWebhook))

class WebhookTokens implements TokenAuthenticator {
  readonly name = 'webhook'
  readonly #ctx: ServerContext
  readonly #settings: TokenWebhookSettings
  readonly #cache = new Map<string, CachedReview>()

  constructor(ctx: ServerContext, settings: TokenWebhookSettings) {
    this.#ctx = ctx
    this.#settings = settings
  }

  *authenticateToken(
    authentication: AuthenticationContext,
    token: string,
    audiences: readonly string[]
  ): Flow<TokenUser | undefined> {
    const cacheKey = JSON.stringify([token, audiences])
    const cached = this.#cache.get(cacheKey)
    if (cached !== undefined && cached.untilMs > this.#ctx.nowMs) return cached.user
    const { server, version } = this.#settings
    const review = {
      kind: 'TokenReview',
      apiVersion: `authentication.k8s.io/${version}`,
      metadata: {},
      spec: { token, audiences },
      status: { user: {} }
    }
    const status = yield* postReview<ReviewStatus>(this.#ctx, server, review)
    if (typeof status === 'string') {
      this.#ctx.log('token webhook failed', { why: status })
      return undefined
    }
    const user = userFromStatus(status, audiences, authentication.issuers)
    if (this.#cache.size >= cacheEntriesMax) this.#cache.clear()
    this.#cache.set(cacheKey, { user, untilMs: this.#ctx.nowMs + this.#settings.keptMs })
    return user
  }
}

/** A response without audiences means that the token is valid for the API server's audiences. */
function userFromStatus(
  status: ReviewStatus,
  audiences: readonly string[],
  issuers: readonly string[]
): TokenUser | undefined {
  const {
    authenticated: isAuthenticated,
    user: { username: name = '', uid = '', groups = [], extra } = {},
    audiences: tokenAudiences = []
  } = status
  const matching = audiences.filter(audience =>
    (tokenAudiences.length === 0 ? issuers : tokenAudiences).includes(audience)
  )
  if (isAuthenticated !== true || matching.length === 0) return undefined
  return { name, groups, ...(uid !== '' && { uid }), ...(extra !== undefined && { extra }), audiences: matching }
}
