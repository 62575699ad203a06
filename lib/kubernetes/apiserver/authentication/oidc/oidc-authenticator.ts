// Authenticates OpenID Connect tokens, as configured by the `--oidc-*` flags or by `jwt` in `--authentication-config`
// (apiserver, plugin/pkg/authenticator/token/oidc).
//
// No claim is trusted until the issuer's signature has been verified.

import type { Flow } from '../../../../runtime/actor/index.js'
import type { ServerContext } from '../../context/context.js'
import type { IssuerSettings } from '../configuration.js'
import type { Authenticating, AuthenticatorSettings } from '../token-authenticator.js'
import { type Holder, holderFor, jwtPartOf, type TokenAuthenticator } from '../token-authenticator.js'
import { type Claims, userOfClaims } from './claims.js'
import { Issuer } from './issuer.js'

const leewaySeconds = 60 // Allowed clock skew for a token that is not valid yet, as in upstream's library.
const tokenLengthMax = 65_536

export const oidcAuthenticator = (ctx: ServerContext, { authentication }: AuthenticatorSettings): OidcAuthenticator | undefined =>
  authentication === undefined ? undefined : new OidcAuthenticator(ctx, authentication.issuers)

export class OidcAuthenticator implements TokenAuthenticator {
  readonly name = 'issued'
  readonly #ctx: ServerContext
  #issuers: ReadonlyMap<string, { readonly settings: IssuerSettings; readonly issuer: Issuer }> = new Map()

  constructor(ctx: ServerContext, issuers: readonly IssuerSettings[]) {
    this.#ctx = ctx
    this.use(issuers)
  }

  use(issuers: readonly IssuerSettings[]): void {
    this.#issuers = new Map(issuers.map(settings => [settings.url, { settings, issuer: new Issuer(this.#ctx, settings) }]))
  }

  *holderOf(authentication: Authenticating, token: string, audiences: readonly string[]): Flow<Holder | undefined> {
    if (this.#issuers.size === 0 || token.length > tokenLengthMax) return undefined
    const [head = '', body = '', signature = '', ...more] = token.split('.')
    const header = jwtPartOf<Claims>(head)
    const claims = jwtPartOf<Claims>(body)
    const { settings, issuer } = this.#issuers.get(String(claims?.iss)) ?? {}
    if (header === undefined || claims === undefined || settings === undefined || issuer === undefined || more.length > 0) return undefined
    const parts = { text: `${head}.${body}`, signature, algorithm: String(header.alg), keyId: header.kid as string | undefined }
    if (!(yield* issuer.hasSigned(parts))) return undefined
    const now = this.#ctx.clusterMs / 1000
    const { exp, nbf = 0, aud } = claims
    if (typeof exp !== 'number' || exp <= now || typeof nbf !== 'number' || nbf > now + leewaySeconds) return undefined
    if (![aud].flat().some(one => settings.audiences.includes(String(one)))) return undefined
    try {
      return holderFor(authentication, userOfClaims(settings, claims), audiences)
    } catch (error) {
      this.#ctx.log('token refused', { issuer: settings.url, why: (error as Error).message })
      return undefined
    }
  }
}
