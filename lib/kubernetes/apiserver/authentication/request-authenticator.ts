// Authenticates an HTTPS request by its front proxy headers, client certificate or bearer token, in that order. A
// request without credentials is anonymous, if that is allowed (apiserver, pkg/authentication; kubernetes,
// pkg/kubeapiserver/authenticator/config.go).

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/context.js'
import type { Anonymity, AuthenticationConfiguration } from './configuration.js'
import { OidcAuthenticator } from './oidc/oidc-authenticator.js'
import { type ProxySettings, proxiedUser } from './request-header.js'
import type { Authenticating, AuthenticatorSettings, Holder, TokenAuthenticator } from './token-authenticator.js'
import { authenticatorsOf } from './token-authenticators.js'
import { anonymous, authenticated, type User, unauthenticated } from './user.js'

export class RequestAuthenticator {
  readonly #authenticators: readonly TokenAuthenticator[]
  readonly #proxies: ProxySettings | undefined
  readonly #anonymity: Anonymity | undefined

  constructor(ctx: ServerContext, settings: AuthenticatorSettings) {
    this.#authenticators = authenticatorsOf(ctx, settings)
    this.#proxies = settings.proxies
    this.#anonymity = settings.authentication?.anonymity
  }

  /** Applies a reloaded configuration. As upstream, the settings for anonymous requests are only read at startup. */
  use({ issuers }: AuthenticationConfiguration): void {
    for (const one of this.#authenticators) if (one instanceof OidcAuthenticator) one.use(issuers)
  }

  /** Returns undefined if authentication fails. Only token authentication returns a flow. */
  userBehind(authentication: Authenticating, request: HttpRequest): Flow<User | undefined> | User | undefined {
    const proxied = this.#proxies && proxiedUser(this.#proxies, request)
    if (proxied !== undefined) return known(proxied)
    if (request.client !== null) return userOfClient(request.client)
    if (request.refusedCertificate) return undefined
    const token = /^\s*bearer +(\S+)/i.exec(request.headers.authorization ?? '')?.[1]
    if (token !== undefined) return this.userOfToken(authentication, token)
    return this.#anonymity === undefined || isOpen(this.#anonymity, request.path) ? anonymous : undefined
  }

  /** Returns undefined if the token is invalid or is not meant for any of the audiences. */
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

/** The key is the certificate's subject object, which all requests on a connection share. */
const certified = new WeakMap<object, User>()

/** As upstream, the common name is the user and the organizations are its groups. */
function userOfClient(client: NonNullable<HttpRequest['client']>): User {
  const known = certified.get(client)
  if (known !== undefined) return known
  const { commonName, organizations, digest } = client
  const extra = digest === undefined ? {} : { extra: { 'authentication.kubernetes.io/credential-id': [`X509SHA256=${digest}`] } }
  const user: User = { name: commonName, groups: [...organizations, authenticated], ...extra }
  certified.set(client, user)
  return user
}

const isOpen = ({ isAllowed, paths }: Anonymity, url: string): boolean =>
  isAllowed && (paths === undefined || paths.includes(url.replace(/\?.*$/, '')))

/** Adds the group system:authenticated, unless the user is anonymous or in system:unauthenticated. */
const known = <T extends User>(user: T): T =>
  user.groups.includes(authenticated) || user.groups.includes(unauthenticated) || user.name === anonymous.name
    ? user
    : { ...user, groups: [...user.groups, authenticated] }
