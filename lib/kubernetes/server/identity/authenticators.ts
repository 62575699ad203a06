// Authenticators: all that say whose a token is, in upstream's order. Each is there if its settings ask for it.

import { bootstrapTokens } from '../access/bootstrap-tokens.js'
import { accountTokens } from '../access/tokens.js'
import type { ApiserverSettings, ServerContext } from '../serving.js'
import { holderFor, type TokenAuthenticator } from './authenticator.js'
import { oidcAuthenticator } from './issued-tokens.js'
import { webhookTokens } from './webhook-tokens.js'

/** `--token-auth-file` */
const listedTokens: TokenAuthenticator = {
  name: 'listed',
  // biome-ignore lint/correctness/useYield: it never has to wait.
  *holderOf(serving, token, audiences) {
    return holderFor(serving, serving.listedTokens.get(token), audiences)
  }
}

type Make = (ctx: ServerContext, settings: ApiserverSettings) => TokenAuthenticator | undefined

const all: readonly Make[] = [() => listedTokens, () => accountTokens, bootstrapTokens, oidcAuthenticator, webhookTokens]

export const authenticatorsOf = (ctx: ServerContext, settings: ApiserverSettings): readonly TokenAuthenticator[] =>
  all.flatMap(make => make(ctx, settings) ?? [])
