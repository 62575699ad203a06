// TokenAuthenticator: one that knows whose a token is, or does not. They are asked in order, and the first who knows decides (apiserver,
// pkg/authentication/token/union). One is a file, and a line in `authenticators.ts`.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Serving } from '../serving.js'
import type { User } from './user.js'

export interface Holder extends User {
  /** Those asked for that the token is meant for. */
  readonly audiences: readonly string[]
}

export interface TokenAuthenticator {
  readonly name: string
  /** Undefined: it is none of its tokens, or not good, or for none of these. */
  holderOf(serving: Serving, token: string, audiences: readonly string[]): Flow<Holder | undefined>
}

/** Of a token that says nothing of whom it is for: it is for the API. */
export function holderFor({ issuers }: Serving, user: User | undefined, audiences: readonly string[]): Holder | undefined {
  const meant = audiences.filter(one => issuers.includes(one))
  return user !== undefined && meant.length > 0 ? { ...user, audiences: meant } : undefined
}
