// Identifies callers, and checks their permissions for requests that do not go through the log. Commands are checked
// when they are applied (lib/store/mvcc/authorization.ts).
//
// While auth is enabled, external requests are checked against this member's users and roles. A linearizable read is
// checked after it is confirmed, and a lease renewal by the confirmed leader. Other requests are checked on arrival, as
// in etcd. A request without a `caller` field comes from one of kabuki's own actors, and is never checked.

import type { Rejection } from '../../../runtime/actor/index.js'
import { anonymous, type Caller } from '../../auth/index.js'
import { checkLeaseAccess } from '../../mvcc/index.js'
import type { StoreCaller } from '../../storage/index.js'
import type { BodyOf, ReadonlyContext } from '../context.js'
import type { RequiredAccess } from '../protocol.js'
import { invalidToken } from '../rejections.js'
import type { StateMachineView } from '../state-machine.js'
import { authRejection } from './responses.js'
import { indexOfToken, type Tokens } from './tokens.js'

interface Dependencies {
  readonly stateMachine: StateMachineView
  readonly tokens: Pick<Tokens, 'userOf'>
}

export class AccessControl {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  /** Returns the caller's user name, which is empty for an anonymous caller. */
  userOf(ctx: ReadonlyContext, { token, commonName }: StoreCaller): string | Rejection {
    if (token === undefined) return commonName ?? ''
    const { stateMachine, tokens } = this.#deps
    return tokens.userOf(token, ctx.realMs) ?? (stateMachine.mvcc.auth.isEnabled ? invalidToken() : '')
  }

  /** Returns the identity under which a request runs. While auth is disabled, every external caller is anonymous. */
  authenticate(ctx: ReadonlyContext, credentials: StoreCaller): Caller | Rejection {
    if (!this.#deps.stateMachine.mvcc.auth.isEnabled) return anonymous
    const user = this.userOf(ctx, credentials)
    return typeof user === 'string' ? this.#toCaller(user) : user
  }

  /** Returns a rejection unless the caller has the required access. */
  check(ctx: ReadonlyContext, credentials: StoreCaller | undefined, required: RequiredAccess): Rejection | undefined {
    const { auth } = this.#deps.stateMachine.mvcc
    if (credentials === undefined || !auth.isEnabled) return undefined
    const caller = this.authenticate(ctx, credentials)
    if (!('user' in caller)) return caller
    if (required === 'user') return caller.user === '' ? authRejection('userEmpty') : undefined
    const code = required === 'root' ? auth.checkAdmin(caller) : auth.checkKeyAccess(caller, required, 'read')
    return code && authRejection(code)
  }

  checkRead(ctx: ReadonlyContext, { caller, key, end }: BodyOf<'range'>): Rejection | undefined {
    return caller === undefined ? undefined : this.check(ctx, caller, { key, end })
  }

  /**
   * Checks a user's access to the keys of a lease. `user` is undefined for an internal caller. As in etcd, root may use
   * any lease.
   */
  checkLease(user: string | undefined, id: number, keyAccess: 'read' | 'write' | 'none'): Rejection | undefined {
    const { mvcc } = this.#deps.stateMachine
    if (user === undefined || !mvcc.auth.isEnabled) return undefined
    if (user === '') return authRejection('userEmpty')
    const code = keyAccess === 'none' ? undefined : checkLeaseAccess(mvcc, this.#toCaller(user), id, keyAccess)
    return code && authRejection(code)
  }

  /** Returns whether the token may come from a login that another member has applied, but this one has not yet. */
  isTokenAhead(ctx: ReadonlyContext, token: string): boolean {
    const { stateMachine, tokens } = this.#deps
    return tokens.userOf(token, ctx.realMs) === undefined && indexOfToken(token) > stateMachine.appliedIndex
  }

  #toCaller(user: string): Caller {
    return user === '' ? anonymous : { user, authRevision: this.#deps.stateMachine.mvcc.auth.revision }
  }
}
