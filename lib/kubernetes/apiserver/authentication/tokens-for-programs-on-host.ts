// Authenticates the tokens of programs that `cluster.run` starts with `inCluster`. Such a token names the same user and
// groups as the program's certificate. Like the certificate, it stays valid after a reset and however far the cluster's
// clock is moved.
//
// Only the cluster's own process issues them, with the key that signs service account tokens. No API request can obtain
// one.

import { decodeJwtSegment, type TokenAuthenticator, withApiAudiences } from './token-authenticator.js'

const tokenPattern = /^kabuki-program\.([\w-]{1,4096})\.[\w-]{1,2048}$/

export const programTokens: TokenAuthenticator = {
  name: 'programs',
  *authenticateToken(authentication, token, audiences) {
    const [, claims] = tokenPattern.exec(token) ?? []
    const { signingKey } = authentication
    if (claims === undefined || signingKey === undefined || !(yield* signingKey.hasValidSignature(token)))
      return undefined
    const identity = decodeJwtSegment<{ readonly user: string; readonly groups: readonly string[] }>(claims)
    return withApiAudiences(authentication, identity && { name: identity.user, groups: identity.groups }, audiences)
  }
}
