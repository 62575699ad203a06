// Serves the OpenID Connect discovery document and the public key with which other systems verify this cluster's
// service account tokens. It follows upstream's pkg/serviceaccount/openidmetadata.go.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import type { AuthenticationContext } from '../authentication/token-authenticator.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { jsonReply } from '../request/serializer.js'

export const oidcDiscoveryPath = '/.well-known/openid-configuration'
export const jwksPath = '/openid/v1/jwks'
const jwksContentType = 'application/jwk-set+json'
const headers = { 'cache-control': 'public, max-age=3600' }

/**
 * `host` is the address at which the client reached this server, and is used in the URL of the keys. Upstream uses a
 * single configured address instead.
 */
export function* serveIssuerDocument(
  { signingKey, issuers: [issuer] }: AuthenticationContext,
  path: string,
  host: string
): Flow<HttpReply> {
  const key = signingKey && (yield* signingKey.publicKey())
  if (key === undefined) throw errors.unknownPath()
  if (path === jwksPath) {
    const keys = [{ use: 'sig', kid: key.id, alg: key.algorithm, ...key.jwk }]
    return { ...jsonReply({ keys }), contentType: jwksContentType, headers }
  }
  const discovery = {
    issuer,
    jwks_uri: `https://${host}${jwksPath}`,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: [key.algorithm]
  }
  return { ...jsonReply(discovery), headers }
}
