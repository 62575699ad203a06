// Lists all token authenticators in upstream's order. Those for bootstrap tokens, OpenID Connect and the webhook are
// only active if the settings enable them.

import type { ServerContext } from '../context/actor-protocol.js'
import { bootstrapTokens } from './bootstrap-tokens.js'
import { oidcAuthenticator } from './oidc/oidc-authenticator.js'
import { accountTokens } from './service-account/tokens.js'
import type { AuthenticatorSettings } from './token-authenticator.js'
import { type TokenAuthenticator, withApiAudiences } from './token-authenticator.js'
import { webhookTokens } from './token-webhook.js'
import { programTokens } from './tokens-for-programs-on-host.js'

/** Authenticates the static tokens from `--token-auth-file`. */
const staticTokens: TokenAuthenticator = {
  name: 'listed',
  // biome-ignore lint/correctness/useYield: it never has to wait.
  *authenticateToken(authentication, token, audiences) {
    return withApiAudiences(authentication, authentication.listedTokens.get(token), audiences)
  }
}

type AuthenticatorFactory = (ctx: ServerContext, settings: AuthenticatorSettings) => TokenAuthenticator | undefined

const factories: readonly AuthenticatorFactory[] = [
  () => staticTokens,
  () => programTokens,
  () => accountTokens,
  bootstrapTokens,
  oidcAuthenticator,
  webhookTokens
]

export const authenticatorsOf = (ctx: ServerContext, settings: AuthenticatorSettings): readonly TokenAuthenticator[] =>
  factories.flatMap(create => create(ctx, settings) ?? [])
