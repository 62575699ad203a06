// Authenticates OpenID Connect tokens, as configured by the `--oidc-*` flags or by `jwt` in `--authentication-config`
// (apiserver, plugin/pkg/authenticator/token/oidc).
//
// No claim is trusted until the issuer's signature has been verified.

import type { Flow } from '../../../../runtime/actor/index.js'
import type { ServerContext } from '../../context/actor-protocol.js'
import type { IssuerSettings } from '../configuration.js'
import type { AuthenticationContext, AuthenticatorSettings } from '../token-authenticator.js'
import { decodeJwtSegment, type TokenAuthenticator, type TokenUser, withApiAudiences } from '../token-authenticator.js'
import { type OidcClaims, userOfClaims } from './claims.js'
import { OidcIssuer } from './issuer.js'

const leewaySeconds = 60 // Allowed clock skew for a token that is not valid yet, as in upstream's library.
const tokenLengthMax = 65_536

export const oidcAuthenticator = (
  ctx: ServerContext,
  { authentication }: AuthenticatorSettings
): OidcAuthenticator | undefined =>
  authentication === undefined ? undefined : new OidcAuthenticator(ctx, authentication.issuers)

export class OidcAuthenticator implements TokenAuthenticator {
  readonly name = 'issued'
  readonly #ctx: ServerContext
  #issuers: ReadonlyMap<string, { readonly settings: IssuerSettings; readonly issuer: OidcIssuer }> = new Map()

  constructor(ctx: ServerContext, issuers: readonly IssuerSettings[]) {
    this.#ctx = ctx
    this.setIssuers(issuers)
  }

  setIssuers(issuers: readonly IssuerSettings[]): void {
    this.#issuers = new Map(
      issuers.map(settings => [settings.url, { settings, issuer: new OidcIssuer(this.#ctx, settings) }])
    )
  }

  *authenticateToken(
    authentication: AuthenticationContext,
    token: string,
    audiences: readonly string[]
  ): Flow<TokenUser | undefined> {
    if (this.#issuers.size === 0 || token.length > tokenLengthMax) return undefined
    const [head = '', body = '', signature = '', ...extraSegments] = token.split('.')
    const header = decodeJwtSegment<OidcClaims>(head)
    const claims = decodeJwtSegment<OidcClaims>(body)
    const { settings, issuer } = this.#issuers.get(String(claims?.iss)) ?? {}
    if (
      header === undefined ||
      claims === undefined ||
      settings === undefined ||
      issuer === undefined ||
      extraSegments.length > 0
    )
      return undefined
    const parts = {
      text: `${head}.${body}`,
      signature,
      algorithm: String(header.alg),
      keyId: header.kid as string | undefined
    }
    if (!(yield* issuer.hasSigned(parts))) return undefined
    const now = this.#ctx.clusterMs / 1000
    const { exp, nbf = 0, aud } = claims
    if (typeof exp !== 'number' || exp <= now || typeof nbf !== 'number' || nbf > now + leewaySeconds) return undefined
    if (![aud].flat().some(audience => settings.audiences.includes(String(audience)))) return undefined
    try {
      return withApiAudiences(authentication, userOfClaims(settings, claims), audiences)
    } catch (error) {
      this.#ctx.log('token refused', { issuer: settings.url, why: (error as Error).message })
      return undefined
    }
  }
}
