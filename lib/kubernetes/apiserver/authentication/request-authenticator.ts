// RequestAuthenticator: who sends a request over HTTPS: whom a proxy speaks for, else the certificate, else the token; who shows nothing is anonymous, if that is
// allowed (apiserver, pkg/authentication; kubernetes, pkg/kubeapiserver/authenticator/config.go).

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import type { Anonymity, AuthenticationConfiguration } from './configuration.js'
import { OidcAuthenticator } from './oidc/oidc-authenticator.js'
import { type ProxySettings, proxiedUser } from './request-header.js'
import type { Authenticating, AuthenticatorSettings, Holder, TokenAuthenticator } from './token-authenticator.js'
import { authenticatorsOf } from './token-authenticators.js'
import { anonymous, authenticated, tokenOf, type User, unauthenticated, userOfRequest } from './user.js'

export class RequestAuthenticator {
  readonly #authenticators: readonly TokenAuthenticator[]
  readonly #proxies: ProxySettings | undefined
  readonly #anonymity: Anonymity | undefined

  constructor(ctx: ServerContext, settings: AuthenticatorSettings) {
    this.#authenticators = authenticatorsOf(ctx, settings)
    this.#proxies = settings.proxies
    this.#anonymity = settings.authentication?.anonymity
  }

  /** What the file says by now; as upstream, of anonymous users it is heard once. */
  use({ issuers }: AuthenticationConfiguration): void {
    for (const one of this.#authenticators) if (one instanceof OidcAuthenticator) one.use(issuers)
  }

  /** Undefined: what it shows is not good. */
  *userBehind(authentication: Authenticating, request: HttpRequest): Flow<User | undefined> {
    const proxied = this.#proxies && proxiedUser(this.#proxies, request)
    if (proxied !== undefined) return known(proxied)
    const token = tokenOf(request)
    const user = userOfRequest(request, token === undefined ? undefined : yield* this.userOfToken(authentication, token))
    return user === anonymous && this.#anonymity !== undefined && !isOpen(this.#anonymity, request.path) ? undefined : user
  }

  /** Undefined: it is not good, or for none of these. */
  *userOfToken(
    authentication: Authenticating,
    token: string,
    audiences: readonly string[] = authentication.issuers
  ): Flow<Holder | undefined> {
    for (const one of this.#authenticators) {
      const holder = yield* one.holderOf(authentication, token, audiences)
      if (holder !== undefined) return known(holder)
    }
    return undefined
  }
}

const isOpen = ({ isAllowed, paths }: Anonymity, url: string): boolean =>
  isAllowed && (paths === undefined || paths.includes(url.replace(/\?.*$/, '')))

/** Whoever is known has logged in, unless the groups say otherwise. */
const known = <T extends User>(user: T): T =>
  user.groups.includes(authenticated) || user.groups.includes(unauthenticated) || user.name === anonymous.name
    ? user
    : { ...user, groups: [...user.groups, authenticated] }
