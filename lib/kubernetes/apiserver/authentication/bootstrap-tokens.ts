// Authenticates bootstrap tokens such as `abcdef.0123456789abcdef`, with which a joining machine requests its
// certificate. Each token is an expiring Secret in kube-system (plugin/pkg/auth/authenticator/token/bootstrap). They
// require --enable-bootstrap-token-auth.

import { binaryOfBase64 } from '../../../runtime/std/index.js'
import type { Secret } from '../../kinds/index.js'
import { parseTime } from '../../object/index.js'
import type { ServerContext } from '../context/context.js'
import { entryAnew } from './service-account/tokens.js'
import type { AuthenticatorSettings } from './token-authenticator.js'
import { holderFor, type TokenAuthenticator } from './token-authenticator.js'
import type { User } from './user.js'

const form = /^([a-z0-9]{6})\.([a-z0-9]{16})$/
const group = 'system:bootstrappers'
const groupForm = /^system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]$/

export const bootstrapTokens = (_ctx: ServerContext, settings: AuthenticatorSettings): TokenAuthenticator | undefined =>
  settings.bootstrapTokens === true ? secretTokens : undefined

const secretTokens: TokenAuthenticator = {
  name: 'bootstrap',
  *holderOf(authentication, token, audiences) {
    const [, id, secret = ''] = form.exec(token) ?? []
    if (id === undefined) return undefined
    const entry = yield* entryAnew(authentication, 'secrets', 'kube-system', { name: `bootstrap-token-${id}` })
    const user = entry && bootstrapperOf(entry.object() as Secret, id, secret, authentication.ctx.clusterMs)
    return holderFor(authentication, user, audiences)
  }
}

export function bootstrapperOf({ metadata, type, data = {} }: Secret, id: string, secret: string, nowMs: number): User | undefined {
  const of = (key: string): string => binaryOfBase64(data[key] ?? '') ?? ''
  const isOver = of('expiration') !== '' && (parseTime(of('expiration')) ?? 0) <= nowMs
  if (metadata.deletionTimestamp !== undefined || type !== 'bootstrap.kubernetes.io/token' || isOver) return undefined
  if (!isSame(of('token-secret'), secret) || of('token-id') !== id || of('usage-bootstrap-authentication') !== 'true') return undefined
  const more = of('auth-extra-groups') === '' ? [] : of('auth-extra-groups').split(',')
  if (more.some(name => !groupForm.test(name))) return undefined
  return { name: `system:bootstrap:${id}`, groups: [...new Set([group, ...more])].sort() }
}

/** The running time does not reveal where the strings differ. */
function isSame(a: string, b: string): boolean {
  let difference = a.length ^ b.length
  for (let index = 0; index < b.length; index++) difference |= a.charCodeAt(index) ^ b.charCodeAt(index)
  return difference === 0
}
