// Exchanges a user's password for a token. The password is only sent to the crypto port.
//
// A token is only created if the auth revision at which the password was verified is still current when the login is
// applied. etcd also creates a token after an outdated check, but does not return it (server/etcdserver/v3_server.go,
// Authenticate).

import { cryptoPort } from '../../../io/crypto/index.js'
import { ask, type Flow, propagateFailure, type Rejection, reject } from '../../../runtime/actor/index.js'
import { type AuthChange, type AuthFailureCode, authLimits } from '../../auth/index.js'
import type { StoreCredentials, StoreToken } from '../../storage/index.js'
import type { ContextFor } from '../context.js'
import { recovering } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'
import { authRejection } from './responses.js'

/** A login is retried only if users or roles changed while the password was being verified. */
const attemptsMax = 10

/** `currentState` returns undefined while the member is not serving, which can change during the login. */
export function* logIn(
  ctx: ContextFor<'authenticate'>,
  currentState: () => StateMachineView | undefined,
  { name, password }: StoreCredentials
): Flow<StoreToken | Rejection> {
  const untilMs = ctx.nowMs + ctx.leftMs
  for (let attempt = 1; ; attempt++) {
    // After this linearizable read, the member has applied every acknowledged change of users.
    const caughtUp = yield* ask(ctx.self, untilMs - ctx.nowMs, 'revision')
    if (!caughtUp.ok) return propagateFailure(caughtUp.error)
    const auth = currentState()?.mvcc.auth
    if (auth === undefined) return recovering()
    const code = auth.checkLogin(name)
    const hash = auth.user(name)?.hash
    if (code !== undefined || hash === undefined) return rejectLogin(code, auth.user(name) !== undefined)
    if (password.length > authLimits.passwordLengthMax) return authRejection('authFailed')
    const { revision: authRevision } = auth
    const matches = yield* ask(ctx.port(cryptoPort), untilMs - ctx.nowMs, 'matches', { password, hash })
    if (!matches.ok) return propagateFailure(matches.error)
    if (!matches.value) return authRejection('authFailed')
    const token = yield* ask(ctx.port(cryptoPort), untilMs - ctx.nowMs, 'token')
    if (!token.ok) return propagateFailure(token.error)
    const change: AuthChange = { type: 'authenticate', user: name, token: token.value, authRevision }
    const login = yield* ask(ctx.self, untilMs - ctx.nowMs, 'changeAuth', { change })
    if (login.ok) return login.value as StoreToken
    if (login.error.code !== 'auth revision old' || attempt === attemptsMax) return propagateFailure(login.error)
  }
}

/** Chooses the same error as etcd's CheckPassword. */
function rejectLogin(code: AuthFailureCode | undefined, isKnownUser: boolean): Rejection {
  if (code === 'authFailed' && isKnownUser)
    return reject('no password user', 'auth: authentication failed, password was given for no password user')
  return authRejection(code ?? 'authFailed')
}
