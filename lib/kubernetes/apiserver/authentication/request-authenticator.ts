// Authenticates an HTTPS request by its front proxy headers, client certificate or bearer token, in that order. A
// request without credentials is anonymous, if that is allowed (apiserver, pkg/authentication; kubernetes,
// pkg/kubeapiserver/authenticator/config.go).

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { AnonymousAuthSettings, AuthenticationConfiguration } from './configuration.js'
import { OidcAuthenticator } from './oidc/oidc-authenticator.js'
import { proxiedUser, type RequestHeaderSettings } from './request-header.js'
import type {
  AuthenticationContext,
  AuthenticatorSettings,
  TokenAuthenticator,
  TokenUser
} from './token-authenticator.js'
import { authenticatorsOf } from './token-authenticators.js'
import { anonymous, authenticatedGroup, type User, unauthenticatedGroup } from './user.js'

export class RequestAuthenticator {
  readonly #authenticators: readonly TokenAuthenticator[]
  readonly #proxies: RequestHeaderSettings | undefined
  readonly #anonymity: AnonymousAuthSettings | undefined

  constructor(ctx: ServerContext, settings: AuthenticatorSettings) {
    this.#authenticators = authenticatorsOf(ctx, settings)
    this.#proxies = settings.proxies
    this.#anonymity = settings.authentication?.anonymity
  }

  /** Applies a reloaded configuration. As upstream, the settings for anonymous requests are only read at startup. */
  reconfigure({ issuers }: AuthenticationConfiguration): void {
    for (const authenticator of this.#authenticators)
      if (authenticator instanceof OidcAuthenticator) authenticator.setIssuers(issuers)
  }

  /** Returns undefined if authentication fails. Only token authentication returns a flow. */
  authenticate(authentication: AuthenticationContext, request: HttpRequest): Flow<User | undefined> | User | undefined {
    const proxied = this.#proxies && proxiedUser(this.#proxies, request)
    if (proxied !== undefined) return withAuthenticatedGroup(proxied)
    if (request.client !== null) return userOfClient(request.client)
    if (request.refusedCertificate) return undefined
    const token = /^\s*bearer +(\S+)/i.exec(request.headers.authorization ?? '')?.[1]
    if (token !== undefined) return this.userOfToken(authentication, token)
    return this.#anonymity === undefined || allowsAnonymous(this.#anonymity, request.path) ? anonymous : undefined
  }

  /** Returns undefined if the token is invalid or is not meant for any of the audiences. */
  *userOfToken(
    authentication: AuthenticationContext,
    token: string,
    audiences: readonly string[] = authentication.issuers
  ): Flow<TokenUser | undefined> {
    for (const authenticator of this.#authenticators) {
      const user = yield* authenticator.authenticateToken(authentication, token, audiences)
      if (user !== undefined) return withAuthenticatedGroup(user)
    }
    return undefined
  }
}

/** The key is the certificate's subject object, which all requests on a connection share. */
const usersByCertificate = new WeakMap<object, User>()

/** As upstream, the common name is the user and the organizations are its groups. */
function userOfClient(client: NonNullable<HttpRequest['client']>): User {
  return usersByCertificate.getOrInsertComputed(client, () => {
    const { commonName, organizations, digest } = client
    const extra =
      digest === undefined ? {} : { extra: { 'authentication.kubernetes.io/credential-id': [`X509SHA256=${digest}`] } }
    return { name: commonName, groups: [...organizations, authenticatedGroup], ...extra }
  })
}

const allowsAnonymous = ({ isAllowed, paths }: AnonymousAuthSettings, url: string): boolean =>
  isAllowed && (paths === undefined || paths.includes(url.replace(/\?.*$/, '')))

/** Adds the group system:authenticated, unless the user is anonymous or in system:unauthenticated. */
const withAuthenticatedGroup = <T extends User>(user: T): T =>
  user.groups.includes(authenticatedGroup) || user.groups.includes(unauthenticatedGroup) || user.name === anonymous.name
    ? user
    : { ...user, groups: [...user.groups, authenticatedGroup] }
