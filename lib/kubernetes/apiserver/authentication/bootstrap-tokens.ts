// Authenticates bootstrap tokens such as `abcdef.0123456789abcdef`, with which a joining machine requests its
// certificate. Each token is an expiring Secret in kube-system (plugin/pkg/auth/authenticator/token/bootstrap). They
// require --enable-bootstrap-token-auth.

import { tryAtob } from '../../../runtime/std/index.js'
import type { Secret } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { findLiveEntry } from './service-account/tokens.js'
import type { AuthenticatorSettings } from './token-authenticator.js'
import { type TokenAuthenticator, withApiAudiences } from './token-authenticator.js'
import type { User } from './user.js'

const tokenPattern = /^([a-z0-9]{6})\.([a-z0-9]{16})$/
const group = 'system:bootstrappers'
const groupPattern = /^system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]$/

export const bootstrapTokens = (
  _ctx: ServerContext,
  settings: AuthenticatorSettings
): TokenAuthenticator | undefined => (settings.bootstrapTokens === true ? secretTokens : undefined)

const secretTokens: TokenAuthenticator = {
  name: 'bootstrap',
  *authenticateToken(authentication, token, audiences) {
    const [, id, secret = ''] = tokenPattern.exec(token) ?? []
    if (id === undefined) return undefined
    const entry = yield* findLiveEntry(authentication, 'secrets', 'kube-system', { name: `bootstrap-token-${id}` })
    const user = entry && bootstrapperOf(entry.object() as Secret, id, secret, authentication.ctx.clusterMs)
    return withApiAudiences(authentication, user, audiences)
  }
}

export function bootstrapperOf(
  { metadata, type, data = {} }: Secret,
  id: string,
  secret: string,
  nowMs: number
): User | undefined {
  const readKey = (key: string): string => tryAtob(data[key] ?? '') ?? ''
  const isExpired = readKey('expiration') !== '' && (parseTime(readKey('expiration')) ?? 0) <= nowMs
  if (metadata.deletionTimestamp !== undefined || type !== 'bootstrap.kubernetes.io/token' || isExpired)
    return undefined
  if (
    !constantTimeEqual(readKey('token-secret'), secret) ||
    readKey('token-id') !== id ||
    readKey('usage-bootstrap-authentication') !== 'true'
  )
    return undefined
  const extraGroups = readKey('auth-extra-groups') === '' ? [] : readKey('auth-extra-groups').split(',')
  if (extraGroups.some(name => !groupPattern.test(name))) return undefined
  return { name: `system:bootstrap:${id}`, groups: [...new Set([group, ...extraGroups])].sort() }
}

/** The running time does not reveal where the strings differ. */
function constantTimeEqual(a: string, b: string): boolean {
  let difference = a.length ^ b.length
  for (let index = 0; index < b.length; index++) difference |= a.charCodeAt(index) ^ b.charCodeAt(index)
  return difference === 0
}
