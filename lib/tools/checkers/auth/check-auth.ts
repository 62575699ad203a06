// Checks that the store allowed, rejected and responded to each request according to the users and roles at that time.
//
// `state-graph.ts` derives the possible auth states from the responses, and `operation-order-bounds.ts` finds the
// states in which an operation may have taken effect. An operation is a violation only if it is wrong in all of those
// states. A change with an unknown outcome counts as applied or not, whichever explains the history. An unknown token
// is not a violation, because members forget tokens when they restart. Neither is `auth revision old`, which a member
// returns if it looked up the permissions too early.

import { getOwn } from '../../../runtime/std/index.js'
import { firstViolations, type Guarantee, guarantees, type Violation, violation } from '../store-guarantees.js'
import { describeAuthOperation } from './format.js'
import type {
  AuthAccess,
  AuthCaller,
  AuthChangeOperation,
  AuthHistory,
  AuthLogin,
  AuthOperation,
  AuthQueryOperation
} from './history.js'
import { rejectionCodeOf } from './history.js'
import { type AuthState, applyAuthChange, isPermitted, isRoot } from './model.js'
import { type AuthBounds, AuthPositionIndex } from './operation-order-bounds.js'
import {
  type AcknowledgedAuthOperation,
  type AuthPosition,
  AuthStateGraph,
  type AuthStateNode,
  authPositionOf,
  isAcknowledgedAdminOperation,
  isAlwaysEffective
} from './state-graph.js'

export interface AuthVerdict {
  readonly violations: readonly Violation[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
  /** The number of changes that certainly took effect although their response was lost. */
  readonly indeterminateResolved: number
}

/**
 * Error codes that claim something about users and roles, and so can be checked. Other errors depend on timing or on
 * the member.
 */
const checkableErrorCodes: readonly string[] = [
  'root user not found',
  'root role not granted',
  'user exists',
  'user not found',
  'role exists',
  'role not found',
  'role not granted',
  'permission not granted',
  'permission denied',
  'invalid auth management'
]

type PositionedNode = readonly [AuthPosition, AuthStateNode]

export function checkAuth(history: AuthHistory): AuthVerdict {
  const order = new AuthStateGraph(history)
  const orderViolations = [
    ...checkOrder(order),
    ...(history.partial === true ? [] : checkQueriesAgree(order.acknowledged))
  ]
  const { contradiction, unknown } = order
  if (contradiction !== undefined) {
    const { guarantee, operation, message } = contradiction
    orderViolations.push(
      violation(
        guarantees[guarantee],
        `${operation === undefined ? '' : `${describeAuthOperation(operation)}\n`}${message}`
      )
    )
  }
  if (orderViolations.length > 0 || unknown !== undefined)
    return {
      violations: firstViolations(orderViolations),
      unknown: orderViolations.length > 0 ? undefined : unknown,
      indeterminateResolved: 0
    }
  const checker = new OperationChecker(order, history.operations)
  const violations: Violation[] = []
  for (const operation of history.operations) {
    const found = checker.check(operation)
    if (found !== undefined) violations.push(found)
  }
  return {
    violations: firstViolations(violations),
    unknown: undefined,
    indeterminateResolved: countResolvedChanges(order)
  }
}

function countResolvedChanges({ layers, lastPosition }: AuthStateGraph): number {
  const used = (layers.get(lastPosition) ?? []).map(node => node.appliedIndeterminate.length)
  return used.length === 0 ? 0 : used.reduce((least, count) => Math.min(least, count))
}

/** Checks that no response reports an older auth state than a response that returned before it was requested. */
function checkOrder(order: AuthStateGraph): Violation[] {
  const positions = new AuthPositionIndex(order)
  for (const acknowledged of order.acknowledged) {
    const before = positions.newestResponseBefore(acknowledged)
    if (before !== undefined && authPositionOf(before) > authPositionOf(acknowledged))
      return [
        violation(guarantees.authRevision, `${describeAuthOperation(before)}\n${describeAuthOperation(acknowledged)}`)
      ]
  }
  return []
}

function checkQueriesAgree(operations: readonly AcknowledgedAuthOperation[]): Violation[] {
  const first = new Map<string, AcknowledgedAuthOperation>()
  for (const acknowledged of operations) {
    if (acknowledged.kind !== 'query' || acknowledged.query.type === 'status') continue
    const name = `${authPositionOf(acknowledged)} ${JSON.stringify(acknowledged.query)}`
    const other = first.get(name)
    const responseText = ({ outcome: { value } }: AcknowledgedAuthOperation): string =>
      JSON.stringify([value.users, value.roles, value.permissions])
    if (other === undefined) first.set(name, acknowledged)
    else if (responseText(other) !== responseText(acknowledged))
      return [violation(guarantees.authSame, `${describeAuthOperation(other)}\n${describeAuthOperation(acknowledged)}`)]
  }
  return []
}

class OperationChecker {
  readonly #order: AuthStateGraph
  readonly #positions: AuthPositionIndex
  readonly #logins = new Map<number, AuthLogin>()
  readonly #tokens = new Map<number, { readonly high: AuthPosition; readonly revocations: readonly AuthPosition[] }>()

  constructor(order: AuthStateGraph, operations: readonly AuthOperation[]) {
    this.#order = order
    this.#positions = new AuthPositionIndex(order)
    for (const other of operations) if (other.kind === 'login') this.#logins.set(other.id, other)
  }

  check(operation: AuthOperation): Violation | undefined {
    const { outcome } = operation
    if (outcome === undefined || (!outcome.ok && !outcome.error.definite)) return undefined
    const bounds = this.#boundsOf(operation)
    const states = this.#positions.statesOf(bounds)
    if (states === undefined) return undefined
    if (states.length === 0) return this.#buildViolation(guarantees.realTime, operation, bounds, [])
    const violated = this.#findViolatedGuarantee(operation, states)
    return violated === undefined ? undefined : this.#buildViolation(violated, operation, bounds, states)
  }

  /**
   * Returns the range of positions to check an operation against. A change is authorized by the state just before it.
   */
  #boundsOf(operation: AuthOperation): AuthBounds {
    const bounds = this.#positions.boundsOf(operation)
    if (!isAcknowledgedAdminOperation(operation)) return bounds
    const high = authPositionOf(operation)
    return { low: operation.kind === 'change' ? Math.max(bounds.low, high - 3) : high, high }
  }

  #findViolatedGuarantee(operation: AuthOperation, states: readonly PositionedNode[]): Guarantee | undefined {
    switch (operation.kind) {
      case 'login':
        return checkLogin(operation, states)
      case 'change':
        return checkAdminRequest(operation, states)
      case 'query':
        return checkAdminRequest(operation, states) ?? this.#checkQueryToken(operation, states)
      default:
        return this.#checkKeyAccess(operation, states)
    }
  }

  /**
   * Checks the token of a query, which is validated at the point where the query is served. Changes are not checked
   * this way, because the member that receives one validates its token, and may not know of a new password yet.
   */
  #checkQueryToken(
    { caller, query, outcome }: AuthQueryOperation,
    states: readonly PositionedNode[]
  ): Guarantee | undefined {
    if (caller === undefined || query.type === 'status' || outcome?.ok !== true) return undefined
    const isValid = states.some(([position, { state }]) => !state.isEnabled || this.#mayTokenBeValid(caller, position))
    return isValid ? undefined : guarantees.authToken
  }

  #checkKeyAccess(operation: AuthAccess, states: readonly PositionedNode[]): Guarantee | undefined {
    const { caller, needs, kind, outcome } = operation
    if (caller === undefined) return undefined
    const isAllowed = (state: AuthState): boolean =>
      !state.isEnabled || (caller.user !== undefined && isPermitted(state, caller.user, needs))
    if (outcome?.ok === true) {
      const allowingStates = states.filter(([, { state }]) => isAllowed(state))
      if (allowingStates.some(([position, { state }]) => !state.isEnabled || this.#mayTokenBeValid(caller, position)))
        return undefined
      if (allowingStates.length > 0) return guarantees.authToken
      if (caller.user === undefined) return guarantees.authNobody
      return { write: guarantees.authWrite, read: guarantees.authRead, staleRead: guarantees.authStaleRead }[kind]
    }
    const code = rejectionCodeOf(operation)
    // Even a caller with credentials can get this error, from a member that treated it as anonymous because auth was
    // not enabled there yet.
    if (code === 'user empty')
      return states.some(([, { state }]) => state.isEnabled) ? undefined : guarantees.authNobody
    if (code === 'permission denied')
      return states.some(([, { state }]) => !isAllowed(state)) ? undefined : guarantees.authAllowed
    return undefined
  }

  /**
   * Whether the caller's token may have been valid at this position. This is true unless it was revoked after the last
   * position at which it may have been issued.
   */
  #mayTokenBeValid({ login }: AuthCaller, position: AuthPosition): boolean {
    const loginOperation = login === undefined ? undefined : this.#logins.get(login)
    if (loginOperation === undefined) return true
    const { high, revocations } = this.#tokenOf(loginOperation)
    return !revocations.some(revokedAt => revokedAt > high && revokedAt <= position)
  }

  #tokenOf(loginOperation: AuthLogin): { readonly high: AuthPosition; readonly revocations: readonly AuthPosition[] } {
    return this.#tokens.getOrInsertComputed(loginOperation.id, () => {
      const revocations = this.#order.acknowledged
        .filter(other => revokesTokens(other, loginOperation.name))
        .map(authPositionOf)
      const { high: position } = this.#positions.boundsOf(loginOperation)
      // A token is issued only while auth is enabled, so its position is odd.
      return { high: position % 2 === 0 ? position - 1 : position, revocations }
    })
  }

  #buildViolation(
    guarantee: Guarantee,
    operation: AuthOperation,
    bounds: AuthBounds,
    states: readonly PositionedNode[]
  ): Violation {
    const { low, high } = bounds
    const authState = states[0]?.[1].state
    const name = operation.kind === 'login' ? operation.name : operation.caller?.user
    const lines = [describeAuthOperation(operation)]
    const cause = this.#causeOf(operation, name, authState, Math.min(high, this.#order.lastPosition))
    if (cause !== undefined) lines.push(describeAuthOperation(cause))
    const range = high === Number.POSITIVE_INFINITY ? 'on' : `to ${high >> 1}`
    lines.push(
      `it took effect from auth revision ${Math.max(1, low >> 1)} ${range}${authState === undefined ? ', which is impossible' : `: ${describePermissions(authState, name)}`}`
    )
    return violation(guarantee, lines.join('\n'))
  }

  /**
   * Returns the last change up to `until` that affects the user or one of its roles. If there is no user, it returns
   * the last change that enabled or disabled auth.
   */
  #causeOf(
    operation: AuthOperation,
    name: string | undefined,
    authState: AuthState | undefined,
    until: AuthPosition
  ): AcknowledgedAuthOperation | undefined {
    const roles = name === undefined ? [] : (getOwn(authState?.users, name)?.roles ?? [])
    return this.#order.acknowledged
      .filter(
        other =>
          other !== operation &&
          authPositionOf(other) <= until &&
          other.kind === 'change' &&
          affectsUser(other, name, roles)
      )
      .sort((a, b) => authPositionOf(b) - authPositionOf(a) || b.invokedUs - a.invokedUs)[0]
  }
}

function affectsUser({ change }: AuthChangeOperation, name: string | undefined, roles: readonly string[]): boolean {
  if (change.type === 'enable' || change.type === 'disable') return name === undefined
  if ('user' in change) return change.user === name
  if (change.type === 'grantPermission' || change.type === 'revokePermission') return roles.includes(change.role)
  return change.name === name || roles.includes(change.name)
}

function describePermissions({ isEnabled, users, roles }: AuthState, name: string | undefined): string {
  if (!isEnabled) return 'auth was off'
  if (name === undefined) return 'auth was on'
  const user = getOwn(users, name)
  if (user === undefined) return `there was no user ${name}`
  const roleTexts = user.roles.map(
    role =>
      `${role} (${(getOwn(roles, role) ?? []).map(({ access, key, end }) => `${access} ${key}${end === undefined ? '' : `..${end}`}`).join(', ')})`
  )
  return `${name} had ${roleTexts.length === 0 ? 'no role' : roleTexts.join(', ')}`
}

function revokesTokens(acknowledged: AcknowledgedAuthOperation, name: string): boolean {
  if (!acknowledged.outcome.value.isEnabled) return true
  if (acknowledged.kind !== 'change' || !isAlwaysEffective(acknowledged)) return false
  const { change } = acknowledged
  return (change.type === 'changePassword' || change.type === 'deleteUser') && change.name === name
}

function checkLogin({ name, password, outcome }: AuthLogin, states: readonly PositionedNode[]): Guarantee | undefined {
  const inSomeState = (predicate: (state: AuthState) => boolean): boolean =>
    states.some(([, { state }]) => predicate(state))
  const isValid = ({ isEnabled, users }: AuthState): boolean =>
    isEnabled && getOwn(users, name) !== undefined && getOwn(users, name)?.password === password
  if (outcome?.ok === true) return inSomeState(isValid) ? undefined : guarantees.authLogin
  switch (outcome?.error.code) {
    case 'auth failed':
      return inSomeState(state => !isValid(state)) ? undefined : guarantees.authRightPassword
    case 'no password user':
      return inSomeState(({ users }) => getOwn(users, name)?.password === undefined)
        ? undefined
        : guarantees.authRightPassword
    case 'auth not enabled':
      return inSomeState(({ isEnabled }) => !isEnabled) ? undefined : guarantees.authReason
    default:
      return undefined
  }
}

function checkAdminRequest(
  operation: AuthChangeOperation | AuthQueryOperation,
  states: readonly PositionedNode[]
): Guarantee | undefined {
  const { caller, outcome } = operation
  const inSomeState = (predicate: (state: AuthState) => boolean): boolean =>
    states.some(([, { state }]) => predicate(state))
  const isAuthorized = (state: AuthState): boolean =>
    caller === undefined || !state.isEnabled || isCallerAuthorized(operation, caller, state)
  if (outcome?.ok === true) return inSomeState(isAuthorized) ? undefined : guarantees.authAdministration
  const code = rejectionCodeOf(operation) ?? ''
  if (!checkableErrorCodes.includes(code)) return undefined
  const justifiesRejection = (state: AuthState): boolean => {
    if (isAuthorized(state)) return expectedRejection(operation, state) === code
    return (
      code === 'permission denied' ||
      (code === 'user not found' && getOwn(state.users, caller?.user ?? '') === undefined)
    )
  }
  if (inSomeState(justifiesRejection)) return undefined
  return code === 'permission denied' ? guarantees.authAllowed : guarantees.authReason
}

function isCallerAuthorized(
  operation: AuthChangeOperation | AuthQueryOperation,
  { user }: AuthCaller,
  state: AuthState
): boolean {
  if (operation.kind === 'query') {
    const { query } = operation
    if (query.type === 'status' || (query.type === 'user' && query.name === user)) return true
    if (query.type === 'role' && user !== undefined && getOwn(state.users, user)?.roles.includes(query.name) === true)
      return true
  }
  return user !== undefined && isRoot(state, user)
}

function expectedRejection(operation: AuthChangeOperation | AuthQueryOperation, state: AuthState): string | undefined {
  if (operation.kind === 'change') {
    const result = applyAuthChange(state, operation.change)
    return typeof result === 'string' ? result : undefined
  }
  const { query } = operation
  if (query.type === 'user') return getOwn(state.users, query.name) === undefined ? 'user not found' : undefined
  return query.type === 'role' && getOwn(state.roles, query.name) === undefined ? 'role not found' : undefined
}
