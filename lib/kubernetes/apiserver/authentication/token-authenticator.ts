// TokenAuthenticator: one that knows whose a token is, or does not. They are asked in order, and the first who knows decides (apiserver,
// pkg/authentication/token/union). One is a file, and a line in `token-authenticators.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import { decodeBase64Url } from '../../../runtime/std/index.js'
import type { CacheReader } from '../storage/storage.js'
import type { AuthenticationConfiguration } from './configuration.js'
import type { ProxySettings } from './request-header.js'
import type { SigningKey } from './service-account/signing-key.js'
import type { TokenWebhookSettings } from './token-webhook.js'
import type { User } from './user.js'

/** What tokens are checked against. */
export interface Authenticating extends CacheReader {
  /** Signs the tokens of service accounts; undefined: there are none. */
  readonly signingKey: SigningKey | undefined
  readonly issuers: readonly string[]
  /** Servers with other clocks sign by the same key. */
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
  readonly proxies?: ProxySettings
}

export interface AuthenticationSettings extends AuthenticationConfiguration {
  /** The configuration file's path. If absent, the file is not reloaded. */
  readonly file?: string
}

export interface Holder extends User {
  /** Those asked for that the token is meant for. */
  readonly audiences: readonly string[]
}

export interface TokenAuthenticator {
  readonly name: string
  /** Undefined: it is none of its tokens, or not good, or for none of these. */
  holderOf(authentication: Authenticating, token: string, audiences: readonly string[]): Flow<Holder | undefined>
}

/** A token that names no audience is meant for the API server. */
export function holderFor({ issuers }: Authenticating, user: User | undefined, audiences: readonly string[]): Holder | undefined {
  const meant = audiences.filter(one => issuers.includes(one))
  return user !== undefined && meant.length > 0 ? { ...user, audiences: meant } : undefined
}

/** Reads the header or the claims of a JWT. Undefined: it is no JSON object. */
export function jwtPartOf<Part>(text: string): Part | undefined {
  try {
    const value: unknown = JSON.parse(new TextDecoder().decode(decodeBase64Url(text)))
    return typeof value === 'object' && value !== null ? (value as Part) : undefined
  } catch {
    return undefined
  }
}
