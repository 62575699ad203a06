// Defines the interface of token authenticators. They are tried in order, and the first that accepts the token decides
// (apiserver, pkg/authentication/token/union). Each has its own file and one line in `token-authenticators.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { decodeBase64Url } from '../../../runtime/std/index.js'
import type { CacheReader } from '../storage/storage-dependencies.js'
import type { AuthenticationConfiguration } from './configuration.js'
import type { RequestHeaderSettings } from './request-header.js'
import type { SigningKey } from './service-account/signing-key.js'
import type { TokenWebhookSettings } from './token-webhook.js'
import type { User } from './user.js'

/** The keys and settings that are needed to verify tokens. */
export interface AuthenticationContext extends CacheReader {
  /** The key that signs service account tokens. Without it, such tokens are disabled. */
  readonly signingKey: SigningKey | undefined
  readonly issuers: readonly string[]
  /** Set if servers with other clocks sign tokens with the same key. */
  readonly isShared?: boolean
  readonly listedTokens: ReadonlyMap<string, User>
}

export interface AuthenticatorSettings {
  /** Enables authentication with bootstrap tokens. */
  readonly bootstrapTokens?: boolean
  /** Token issuers, and whether anonymous requests are allowed. */
  readonly authentication?: AuthenticationSettings
  /** A webhook that authenticates tokens. */
  readonly tokenWebhook?: TokenWebhookSettings
  /** Authenticating proxies, which name the user in request headers. */
  readonly proxies?: RequestHeaderSettings
}

export interface AuthenticationSettings extends AuthenticationConfiguration {
  /** The configuration file's path. If absent, the file is not reloaded. */
  readonly file?: string
}

export interface TokenUser extends User {
  /** The requested audiences for which the token is valid. */
  readonly audiences: readonly string[]
}

export interface TokenAuthenticator {
  readonly name: string
  /** Returns undefined if the token is unrecognized, invalid, or not meant for any of the audiences. */
  authenticateToken(
    authentication: AuthenticationContext,
    token: string,
    audiences: readonly string[]
  ): Flow<TokenUser | undefined>
}

/** A token that names no audience is meant for the API server. */
export function withApiAudiences(
  { issuers }: AuthenticationContext,
  user: User | undefined,
  audiences: readonly string[]
): TokenUser | undefined {
  const matching = audiences.filter(audience => issuers.includes(audience))
  return user !== undefined && matching.length > 0 ? { ...user, audiences: matching } : undefined
}

/** Decodes the header or the claims of a JWT. Returns undefined if the segment is not a JSON object. */
export function decodeJwtSegment<Part>(text: string): Part | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(decodeBase64Url(text)))
    return typeof value === 'object' && value !== null ? (value as Part) : undefined
  } catch {
    return undefined
  }
}
