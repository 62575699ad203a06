// Checks that the store allowed, rejected and responded to each request according to the users and roles at that time.
//
// `order.ts` derives the possible auth states from the responses, and `places.ts` finds the states in which an
// operation may have taken effect. An operation is a violation only if it is wrong in all of those states. A change
// with an unknown outcome counts as applied or not, whichever explains the history. An unknown token is not a
// violation, because members forget tokens when they restart. Neither is `auth revision old`, which a member returns if
// it looked up the permissions too early.

import { getOwn } from '../../runtime/std/index.js'
import { firstViolations, type Guarantee, guarantees, type Violation, violation } from '../guarantee.js'
import { describeAuthOperation } from './excerpt.js'
import type { AuthAccess, AuthCaller, AuthChangeOperation, AuthHistory, AuthLogin, AuthOperation, AuthQueryOperation } from './history.js'
import { refusalOf } from './history.js'
import { type AuthState, changed, isPermitted, isRoot } from './model.js'
import { type AuthNode, AuthOrder, type AuthPlace, isAlwaysEffective, isKnown, type KnownOperation, placeOf } from './order.js'
import { type AuthBounds, AuthPlaces } from './places.js'

export interface AuthVerdict {
  readonly violations: readonly Violation[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
  /** The number of changes that certainly took effect although their response was lost. */
  readonly doubtsResolved: number
}

/** Error codes that claim something about users and roles, and so can be checked. Other errors depend on timing or on the member. */
const reasons: readonly string[] = [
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

type Placed = readonly [AuthPlace, AuthNode]

export function checkAuth(history: AuthHistory): AuthVerdict {
  const order = new AuthOrder(history)
  const apart = [...checkOrder(order), ...(history.partial === true ? [] : checkSame(order.known))]
  const { contradiction, unknown } = order
  if (contradiction !== undefined) {
    const { promise, by, what } = contradiction
    apart.push(violation(guarantees[promise], `${by === undefined ? '' : `${describeAuthOperation(by)}\n`}${what}`))
  }
  if (apart.length > 0 || unknown !== undefined)
    return { violations: firstViolations(apart), unknown: apart.length > 0 ? undefined : unknown, doubtsResolved: 0 }
  const judge = new Judge(order, history.operations)
  const violations: Violation[] = []
  for (const operation of history.operations) {
    const found = judge.judge(operation)
    if (found !== undefined) violations.push(found)
  }
  return { violations: firstViolations(violations), unknown: undefined, doubtsResolved: resolvedOf(order) }
}

function resolvedOf({ layers, last }: AuthOrder): number {
  const used = (layers.get(last) ?? []).map(node => node.used.length)
  return used.length === 0 ? 0 : used.reduce((least, count) => Math.min(least, count))
}

/** Checks that no response reports an older auth state than a response that returned before it was requested. */
function checkOrder(order: AuthOrder): Violation[] {
  const places = new AuthPlaces(order)
  for (const one of order.known) {
    const before = places.toldBefore(one)
    if (before !== undefined && placeOf(before) > placeOf(one))
      return [violation(guarantees.authRevision, `${describeAuthOperation(before)}\n${describeAuthOperation(one)}`)]
  }
  return []
}

function checkSame(known: readonly KnownOperation[]): Violation[] {
  const first = new Map<string, KnownOperation>()
  for (const one of known) {
    if (one.kind !== 'query' || one.query.type === 'status') continue
    const name = `${placeOf(one)} ${JSON.stringify(one.query)}`
    const other = first.get(name)
    const told = ({ outcome: { value } }: KnownOperation): string => JSON.stringify([value.users, value.roles, value.permissions])
    if (other === undefined) first.set(name, one)
    else if (told(other) !== told(one))
      return [violation(guarantees.authSame, `${describeAuthOperation(other)}\n${describeAuthOperation(one)}`)]
  }
  return []
}

class Judge {
  readonly #order: AuthOrder
  readonly #places: AuthPlaces
  readonly #logins = new Map<number, AuthLogin>()
  readonly #tokens = new Map<number, { readonly high: AuthPlace; readonly ends: readonly AuthPlace[] }>()

  constructor(order: AuthOrder, operations: readonly AuthOperation[]) {
    this.#order = order
    this.#places = new AuthPlaces(order)
    for (const one of operations) if (one.kind === 'login') this.#logins.set(one.id, one)
  }

  judge(operation: AuthOperation): Violation | undefined {
    const { outcome } = operation
    if (outcome === undefined || (!outcome.ok && !outcome.error.definite)) return undefined
    const bounds = this.#boundsOf(operation)
    const states = this.#places.statesOf(bounds)
    if (states === undefined) return undefined
    if (states.length === 0) return this.#say(guarantees.realTime, operation, bounds, [])
    const broken = this.#brokenBy(operation, states)
    return broken === undefined ? undefined : this.#say(broken, operation, bounds, states)
  }

  /** Returns the range of positions to check an operation against. A change is authorized by the state just before it. */
  #boundsOf(operation: AuthOperation): AuthBounds {
    const bounds = this.#places.boundsOf(operation)
    if (!isKnown(operation)) return bounds
    const high = placeOf(operation)
    return { low: operation.kind === 'change' ? Math.max(bounds.low, high - 3) : high, high }
  }

  #brokenBy(operation: AuthOperation, states: readonly Placed[]): Guarantee | undefined {
    switch (operation.kind) {
      case 'login':
        return loginBroken(operation, states)
      case 'change':
        return requestBroken(operation, states)
      case 'query':
        return requestBroken(operation, states) ?? this.#queryTokenBroken(operation, states)
      default:
        return this.#accessBroken(operation, states)
    }
  }

  /**
   * Checks the token of a query, which is validated at the point where the query is served. Changes are not checked
   * this way, because the member that receives one validates its token, and may not know of a new password yet.
   */
  #queryTokenBroken({ caller, query, outcome }: AuthQueryOperation, states: readonly Placed[]): Guarantee | undefined {
    if (caller === undefined || query.type === 'status' || outcome?.ok !== true) return undefined
    const isRight = states.some(([place, { state }]) => !state.isEnabled || this.#isGood(caller, place))
    return isRight ? undefined : guarantees.authToken
  }

  #accessBroken(operation: AuthAccess, states: readonly Placed[]): Guarantee | undefined {
    const { caller, needs, kind, outcome } = operation
    if (caller === undefined) return undefined
    const may = (state: AuthState): boolean => !state.isEnabled || (caller.user !== undefined && isPermitted(state, caller.user, needs))
    if (outcome?.ok === true) {
      const right = states.filter(([, { state }]) => may(state))
      if (right.some(([place, { state }]) => !state.isEnabled || this.#isGood(caller, place))) return undefined
      if (right.length > 0) return guarantees.authToken
      if (caller.user === undefined) return guarantees.authNobody
      return { write: guarantees.authWrite, read: guarantees.authRead, staleRead: guarantees.authStaleRead }[kind]
    }
    const code = refusalOf(operation)
    // Even a caller with credentials can get this error, from a member that treated it as anonymous because auth was
    // not enabled there yet.
    if (code === 'user empty') return states.some(([, { state }]) => state.isEnabled) ? undefined : guarantees.authNobody
    if (code === 'permission denied') return states.some(([, { state }]) => !may(state)) ? undefined : guarantees.authAllowed
    return undefined
  }

  /**
   * Whether the caller's token may have been valid at this position. This is true unless it was revoked after the last
   * position at which it may have been issued.
   */
  #isGood({ login }: AuthCaller, place: AuthPlace): boolean {
    const given = login === undefined ? undefined : this.#logins.get(login)
    if (given === undefined) return true
    const { high, ends } = this.#tokenOf(given)
    return !ends.some(at => at > high && at <= place)
  }

  #tokenOf(given: AuthLogin): { readonly high: AuthPlace; readonly ends: readonly AuthPlace[] } {
    const known = this.#tokens.get(given.id)
    if (known !== undefined) return known
    const ends = this.#order.known.filter(one => endsTokens(one, given.name)).map(placeOf)
    const { high: place } = this.#places.boundsOf(given)
    // A token is issued only while auth is enabled, so its position is odd.
    const token = { high: place % 2 === 0 ? place - 1 : place, ends }
    this.#tokens.set(given.id, token)
    return token
  }

  #say(guarantee: Guarantee, operation: AuthOperation, bounds: AuthBounds, states: readonly Placed[]): Violation {
    const { low, high } = bounds
    const was = states[0]?.[1].state
    const name = operation.kind === 'login' ? operation.name : operation.caller?.user
    const lines = [describeAuthOperation(operation)]
    const cause = this.#causeOf(operation, name, was, Math.min(high, this.#order.last))
    if (cause !== undefined) lines.push(describeAuthOperation(cause))
    const range = high === Number.POSITIVE_INFINITY ? 'on' : `to ${high >> 1}`
    lines.push(
      `it took effect from auth revision ${Math.max(1, low >> 1)} ${range}${was === undefined ? ', which is impossible' : `: ${rightsOf(was, name)}`}`
    )
    return violation(guarantee, lines.join('\n'))
  }

  /** Returns the last change up to `until` that affects the user, one of its roles, or whether auth is enabled. */
  #causeOf(operation: AuthOperation, name: string | undefined, was: AuthState | undefined, until: AuthPlace): KnownOperation | undefined {
    const roles = name === undefined ? [] : (getOwn(was?.users, name)?.roles ?? [])
    return this.#order.known
      .filter(one => one !== operation && placeOf(one) <= until && one.kind === 'change' && isAbout(one, name, roles))
      .sort((a, b) => placeOf(b) - placeOf(a) || b.invokedUs - a.invokedUs)[0]
  }
}

function isAbout({ change }: AuthChangeOperation, name: string | undefined, roles: readonly string[]): boolean {
  if (change.type === 'enable' || change.type === 'disable') return name === undefined
  if ('user' in change) return change.user === name
  if (change.type === 'grantPermission' || change.type === 'revokePermission') return roles.includes(change.role)
  return change.name === name || roles.includes(change.name)
}

function rightsOf({ isEnabled, users, roles }: AuthState, name: string | undefined): string {
  if (!isEnabled) return 'auth was off'
  if (name === undefined) return 'auth was on'
  const user = getOwn(users, name)
  if (user === undefined) return `there was no user ${name}`
  const of = user.roles.map(
    role =>
      `${role} (${(getOwn(roles, role) ?? []).map(({ access, key, end }) => `${access} ${key}${end === undefined ? '' : `..${end}`}`).join(', ')})`
  )
  return `${name} had ${of.length === 0 ? 'no role' : of.join(', ')}`
}

function endsTokens(one: KnownOperation, name: string): boolean {
  if (!one.outcome.value.isEnabled) return true
  if (one.kind !== 'change' || !isAlwaysEffective(one)) return false
  const { change } = one
  return (change.type === 'changePassword' || change.type === 'deleteUser') && change.name === name
}

function loginBroken({ name, password, outcome }: AuthLogin, states: readonly Placed[]): Guarantee | undefined {
  const some = (is: (state: AuthState) => boolean): boolean => states.some(([, { state }]) => is(state))
  const isRight = ({ isEnabled, users }: AuthState): boolean =>
    isEnabled && getOwn(users, name) !== undefined && getOwn(users, name)?.password === password
  if (outcome?.ok === true) return some(isRight) ? undefined : guarantees.authLogin
  switch (outcome?.error.code) {
    case 'auth failed':
      return some(state => !isRight(state)) ? undefined : guarantees.authRightPassword
    case 'no password user':
      return some(({ users }) => getOwn(users, name)?.password === undefined) ? undefined : guarantees.authRightPassword
    case 'auth not enabled':
      return some(({ isEnabled }) => !isEnabled) ? undefined : guarantees.authReason
    default:
      return undefined
  }
}

function requestBroken(operation: AuthChangeOperation | AuthQueryOperation, states: readonly Placed[]): Guarantee | undefined {
  const { caller, outcome } = operation
  const some = (is: (state: AuthState) => boolean): boolean => states.some(([, { state }]) => is(state))
  const isEntitled = (state: AuthState): boolean => caller === undefined || !state.isEnabled || entitled(operation, caller, state)
  if (outcome?.ok === true) return some(isEntitled) ? undefined : guarantees.authAdministration
  const code = refusalOf(operation) ?? ''
  if (!reasons.includes(code)) return undefined
  const isSo = (state: AuthState): boolean => {
    if (isEntitled(state)) return refusedAs(operation, state) === code
    return code === 'permission denied' || (code === 'user not found' && getOwn(state.users, caller?.user ?? '') === undefined)
  }
  if (some(isSo)) return undefined
  return code === 'permission denied' ? guarantees.authAllowed : guarantees.authReason
}

function entitled(operation: AuthChangeOperation | AuthQueryOperation, { user }: AuthCaller, state: AuthState): boolean {
  if (operation.kind === 'query') {
    const { query } = operation
    if (query.type === 'status' || (query.type === 'user' && query.name === user)) return true
    if (query.type === 'role' && user !== undefined && getOwn(state.users, user)?.roles.includes(query.name) === true) return true
  }
  return user !== undefined && isRoot(state, user)
}

function refusedAs(operation: AuthChangeOperation | AuthQueryOperation, state: AuthState): string | undefined {
  if (operation.kind === 'change') {
    const made = changed(state, operation.change)
    return typeof made === 'string' ? made : undefined
  }
  const { query } = operation
  if (query.type === 'user') return getOwn(state.users, query.name) === undefined ? 'user not found' : undefined
  return query.type === 'role' && getOwn(state.roles, query.name) === undefined ? 'role not found' : undefined
}
