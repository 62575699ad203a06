// Token webhook: asks another server whose a token is: `--authentication-token-webhook-config-file` (apiserver,
// plugin/pkg/authenticator/token/webhook). What it says counts for a while.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import type { ApiserverSettings } from '../options.js'
import { type ConfiguredServer, postConfigured } from '../remote/configured.js'
import type { Serving } from '../serving.js'
import type { Holder, TokenAuthenticator } from './token-authenticator.js'

export interface TokenWebhookSettings {
  readonly server: ConfiguredServer
  readonly version: 'v1' | 'v1beta1'
  readonly keptMs: number
}

interface Review {
  readonly status?: {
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
}

interface Known {
  readonly holder: Holder | undefined
  readonly untilMs: number
}

const knownMax = 4096
const triesMax = 5
const retryMs = 500
const growth = 1.5
const decoder = new TextDecoder()

export const webhookTokens = (ctx: ServerContext, { tokenWebhook }: ApiserverSettings): TokenAuthenticator | undefined =>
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

  *holderOf(serving: Serving, token: string, audiences: readonly string[]): Flow<Holder | undefined> {
    const name = JSON.stringify([token, audiences])
    const known = this.#known.get(name)
    if (known !== undefined && known.untilMs > this.#ctx.nowMs) return known.holder
    const review = yield* this.#asked(token, audiences)
    if (typeof review === 'string') {
      this.#ctx.log('token webhook failed', { why: review })
      return undefined
    }
    const holder = holderIn(review, audiences, serving.issuers)
    if (this.#known.size >= knownMax) this.#known.clear()
    this.#known.set(name, { holder, untilMs: this.#ctx.nowMs + this.#settings.keptMs })
    return holder
  }

  /** A text says why nobody answers. */
  *#asked(token: string, audiences: readonly string[]): Flow<Review | string> {
    const { server, version } = this.#settings
    const apiVersion = `authentication.k8s.io/${version}`
    const body = JSON.stringify({ kind: 'TokenReview', apiVersion, metadata: {}, spec: { token, audiences }, status: { user: {} } })
    for (let tries = 1; ; tries++) {
      const said = yield* postConfigured(this.#ctx, server, body)
      const isOver = typeof said !== 'string' && said.status < 500 && said.status !== 429
      if (isOver) return said.status < 300 ? parsed(said.body) : `it answers ${said.status}`
      if (tries === triesMax) return typeof said === 'string' ? said : `it answers ${said.status}`
      yield* sleep('real', retryMs * growth ** (tries - 1))
    }
  }
}

function parsed(body: Uint8Array): Review | string {
  try {
    return (JSON.parse(decoder.decode(body)) ?? {}) as Review
  } catch {
    return 'it answers no JSON'
  }
}

/** One that says nothing of audiences means the API's. */
function holderIn({ status = {} }: Review, audiences: readonly string[], issuers: readonly string[]): Holder | undefined {
  const { authenticated: isKnown, user: { username: name = '', uid = '', groups = [], extra } = {}, audiences: given = [] } = status
  const meant = audiences.filter(one => (given.length === 0 ? issuers : given).includes(one))
  if (isKnown !== true || meant.length === 0) return undefined
  return { name, groups, ...(uid !== '' && { uid }), ...(extra !== undefined && { extra }), audiences: meant }
}
