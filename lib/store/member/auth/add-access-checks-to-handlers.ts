// Puts an access check in front of each of the store's handlers. An external caller needs the root role for every
// message that is not listed here, so a new message is protected by default.

import { type Actor, ask, type Flow, propagateFailure, type Ref, reject } from '../../../runtime/actor/index.js'
import type { WithStoreCaller } from '../../storage/index.js'
import { relay } from '../consensus/forwarding.js'
import type { MemberTimer, RequestContext } from '../context.js'
import type { StoreMemberProtocol } from '../protocol.js'
import { invalidToken } from '../rejections.js'
import type { AccessControl } from './access-control.js'

/** The guard treats all messages alike. It only knows that a body may carry credentials. */
type GuardedProtocol = Record<string, (body: WithStoreCaller) => unknown>
type Handlers<S> = Actor<StoreMemberProtocol, unknown, S, MemberTimer>['on']
type Handler<S> = (ctx: RequestContext<unknown>, state: S, body: WithStoreCaller | undefined) => unknown
/** Finds the access control in the actor's state. There is none while the member recovers. */
type AccessLookup<S> = (state: S) => AccessControl | undefined

const openToAllUsers: ReadonlySet<string> = new Set<keyof StoreMemberProtocol>(['status', 'members'])
const checkedByHandler: ReadonlySet<string> = new Set<keyof StoreMemberProtocol>([
  'range',
  'txn',
  'compact',
  'watch',
  'requestProgress',
  'grantLease',
  'revokeLease',
  'keepAliveLease',
  'lease',
  'leases',
  'alarms',
  'auth',
  'changeAuth',
  'authenticate',
  'admit'
])

export function guardHandlers<S>(accessOf: AccessLookup<S>, handlers: Handlers<S>): Handlers<S> {
  const entries = Object.entries(handlers) as [string, Handler<S>][]
  const guarded: object = Object.fromEntries(entries.map(([type, handler]) => [type, guard(accessOf, type, handler)]))
  return guarded as Handlers<S>
}

function guard<S>(accessOf: AccessLookup<S>, type: string, handler: Handler<S>): Handler<S> {
  const required = openToAllUsers.has(type) ? 'user' : 'root'
  const isCheckedByHandler = checkedByHandler.has(type)

  /**
   * Uses a linearizable read to wait until this member has applied the token's login, and then resends the request to
   * this member.
   */
  function* retryAfterCatchUp(
    ctx: RequestContext<unknown>,
    state: S,
    body: WithStoreCaller,
    token: string
  ): Flow<unknown> {
    const { leftMs } = ctx
    // A watch opens a stream, so it cannot be resent with `ask`.
    if (type === 'watch') return reject('no leader', 'this member has not yet heard of that token')
    const caughtUp = yield* ask(ctx.self, leftMs, 'revision')
    if (!caughtUp.ok) return propagateFailure(caughtUp.error)
    const access = accessOf(state)
    if (access === undefined || access.isTokenAhead(ctx, token)) return invalidToken()
    const self: string = ctx.self
    return relay(yield* ask(self as Ref<GuardedProtocol>, leftMs, type, body))
  }

  return (ctx, state, body) => {
    if (body?.caller === undefined) return handler(ctx, state, body)
    const access = accessOf(state)
    if (access === undefined) return handler(ctx, state, body)
    const { token } = body.caller
    if (token !== undefined && access.isTokenAhead(ctx, token)) return retryAfterCatchUp(ctx, state, body, token)
    const rejection = isCheckedByHandler ? undefined : access.check(ctx, body.caller, required)
    return rejection ?? handler(ctx, state, body)
  }
}
