// Authenticates tokens with the webhook of `--authentication-token-webhook-config-file`, and caches its responses
// (apiserver, plugin/pkg/authenticator/token/webhook).

import type { Flow } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import { type ConfiguredServer, postReview } from '../remote/configured.js'
import type { Authenticating, AuthenticatorSettings, Holder, TokenAuthenticator } from './token-authenticator.js'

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

interface Known {
  readonly holder: Holder | undefined
  readonly untilMs: number
}

const knownMax = 4096

export const webhookTokens = (ctx: ServerContext, { tokenWebhook }: AuthenticatorSettings): TokenAuthenticator | undefined =>
  tokenWebhook === undefined ? undefined : new WebhookTokens(ctx, tokenWebhook)

class WebhookTokens implements TokenAuthenticator {
  readonly name = 'webhook'
  readonly #ctx: ServerContext
  readonly #settings: TokenWebhookSettings
  readonly #known = new Map<string, Known>()

  constructor(ctx: ServerContext, settings: TokenWebhookSettings) {
    this.#ctx = ctx
    this.#settings = settings
  }

  *holderOf(authentication: Authenticating, token: string, audiences: readonly string[]): Flow<Holder | undefined> {
    const name = JSON.stringify([token, audiences])
    const known = this.#known.get(name)
    if (known !== undefined && known.untilMs > this.#ctx.nowMs) return known.holder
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
    const holder = holderIn(status, audiences, authentication.issuers)
    if (this.#known.size >= knownMax) this.#known.clear()
    this.#known.set(name, { holder, untilMs: this.#ctx.nowMs + this.#settings.keptMs })
    return holder
  }
}

/** A response without audiences means that the token is valid for the API server's audiences. */
function holderIn(status: ReviewStatus, audiences: readonly string[], issuers: readonly string[]): Holder | undefined {
  const { authenticated: isKnown, user: { username: name = '', uid = '', groups = [], extra } = {}, audiences: given = [] } = status
  const meant = audiences.filter(one => (given.length === 0 ? issuers : given).includes(one))
  if (isKnown !== true || meant.length === 0) return undefined
  return { name, groups, ...(uid !== '' && { uid }), ...(extra !== undefined && { extra }), audiences: meant }
}
