// Handles requests for users and roles, like etcd's Auth service. Changes go through the log, and queries are
// linearizable reads.
//
// A password is only sent to the port that hashes it. It never reaches the log or another member.

import { cryptoPort } from '../../../io/crypto/index.js'
import { ask, type Flow, propagateFailure, type Rejection, reject } from '../../../runtime/actor/index.js'
import { type AuthChange, authLimits, rootName } from '../../auth/index.js'
import type { Mvcc } from '../../mvcc/index.js'
import type {
  StoreAuthChange,
  StoreAuthQuery,
  StoreAuthRequest,
  StoreAuthResponse,
  WithStoreCaller
} from '../../storage/index.js'
import type { LinearizableReads } from '../consensus/linearizable-reads.js'
import type { BodyOf, ContextFor, ReadonlyContext, ResultFor } from '../context.js'
import type { Writes } from '../kv/writes.js'
import type { StateMachineView } from '../state-machine.js'
import type { AccessControl } from './access-control.js'
import { authRejection, authStatusOf } from './responses.js'

interface Dependencies {
  readonly stateMachine: StateMachineView
  readonly access: Pick<AccessControl, 'authenticate' | 'check'>
  readonly reads: Pick<LinearizableReads, 'confirm'>
  readonly writes: Pick<Writes, 'submit'>
}

const queryTypes: ReadonlySet<string> = new Set<StoreAuthQuery['type']>(['status', 'user', 'users', 'role', 'roles'])

export class AuthService {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  handle(ctx: ContextFor<'auth'>, request: StoreAuthRequest): ResultFor<'auth'> {
    const { stateMachine, reads, writes } = this.#deps
    if (isQuery(request))
      return reads.confirm(ctx, reply =>
        ctx.reply(reply, this.#checkQuery(ctx, request) ?? runQuery(stateMachine.mvcc, request))
      )
    const rejection = validatePassword(request)
    if (rejection !== undefined) return rejection
    const change = toAuthChange(request)
    return change === undefined
      ? hashAndSubmit(ctx, request)
      : writes.submit(ctx, { type: 'auth', change }, request.caller)
  }

  /** Submits a change that contains no plain-text password. */
  change(ctx: ContextFor<'changeAuth'>, { change, caller }: BodyOf<'changeAuth'>): ResultFor<'changeAuth'> {
    return this.#deps.writes.submit(ctx, { type: 'auth', change }, caller)
  }

  admit(ctx: ReadonlyContext, { need, caller }: BodyOf<'admit'>): ResultFor<'admit'> {
    const { stateMachine, access } = this.#deps
    return access.check(ctx, caller, need) ?? { revision: stateMachine.mvcc.revision }
  }

  /**
   * Any caller may read the auth status. Users may read their own record and their own roles. Root may read everything.
   */
  #checkQuery(ctx: ReadonlyContext, query: StoreAuthQuery & WithStoreCaller): Rejection | undefined {
    const { auth } = this.#deps.stateMachine.mvcc
    if (query.type === 'status' || query.caller === undefined || !auth.isEnabled) return undefined
    const caller = this.#deps.access.authenticate(ctx, query.caller)
    if (!('user' in caller)) return caller
    const code = auth.checkAdmin(caller)
    if (code === undefined) return undefined
    const isOwn =
      (query.type === 'user' && caller.user === query.name && caller.user !== '') ||
      (query.type === 'role' && auth.user(caller.user)?.roles.includes(query.name) === true)
    return isOwn ? undefined : authRejection(code)
  }
}

const isQuery = (request: StoreAuthRequest): request is StoreAuthQuery & WithStoreCaller => queryTypes.has(request.type)

function validatePassword(request: StoreAuthChange): Rejection | undefined {
  const length = 'password' in request ? (request.password?.length ?? 0) : 0
  return length > authLimits.passwordLengthMax
    ? reject('invalid', `a password has at most ${authLimits.passwordLengthMax} characters`)
    : undefined
}

/** Converts a request into a change for the log. Returns undefined if its password must be hashed first. */
function toAuthChange(request: StoreAuthChange & WithStoreCaller): AuthChange | undefined {
  if (request.type === 'changePassword')
    return request.password === '' ? { type: 'changePassword', name: request.name, hash: '' } : undefined
  if (request.type === 'addUser')
    return request.noPassword === true ? { type: 'addUser', name: request.name } : undefined
  const { caller: _, ...change } = request
  return change
}

function* hashAndSubmit(
  ctx: ContextFor<'auth'>,
  request: StoreAuthChange & WithStoreCaller
): Flow<StoreAuthResponse | Rejection> {
  const { leftMs } = ctx
  if (request.type !== 'addUser' && request.type !== 'changePassword')
    return reject('invalid', `${request.type} has no password`)
  const { type, name, password = '', caller } = request
  const hash = yield* ask(ctx.port(cryptoPort), leftMs, 'hash', { password })
  if (!hash.ok) return propagateFailure(hash.error)
  const change = { type, name, hash: hash.value }
  const outcome = yield* ask(ctx.self, leftMs, 'changeAuth', caller === undefined ? { change } : { change, caller })
  return outcome.ok ? (outcome.value as StoreAuthResponse) : propagateFailure(outcome.error)
}

function runQuery(mvcc: Mvcc, query: StoreAuthQuery): StoreAuthResponse | Rejection {
  const { auth } = mvcc
  const status = authStatusOf(mvcc)
  switch (query.type) {
    case 'status':
      return status
    case 'users':
      return { ...status, users: auth.users().map(({ name }) => name) }
    case 'roles':
      return { ...status, roles: auth.roles().map(({ name }) => name) }
    case 'user': {
      const user = auth.user(query.name)
      return user === undefined ? authRejection('userNotFound') : { ...status, roles: user.roles }
    }
    case 'role': {
      const role = auth.role(query.name)
      if (role === undefined) return authRejection('roleNotFound')
      // As in etcd, the root role has access to all keys, whatever was granted to it.
      return {
        ...status,
        permissions: query.name === rootName ? [{ access: 'readwrite', key: '', end: '\0' }] : role.permissions
      }
    }
  }
}
