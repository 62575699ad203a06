// A simple, slow model of users and roles, against which the store's responses are checked. Its states are immutable.

import { getOwn } from '../../../runtime/std/index.js'
import type { StoreAuthChange, StorePermission } from '../../../store/storage/index.js'
import type { RequiredPermission } from './history.js'

export interface AuthUser {
  /** This is undefined if the user has no password. */
  readonly password: string | undefined
  readonly roles: readonly string[]
}

export interface AuthState {
  readonly isEnabled: boolean
  readonly users: Readonly<Record<string, AuthUser>>
  readonly roles: Readonly<Record<string, readonly StorePermission[]>>
}

export const initialAuthState: AuthState = { isEnabled: false, users: {}, roles: {} }
const root = 'root'

/**
 * Returns the state after a change, or the store's error code if the change is rejected. Returns the same state object
 * if the change is a no-op.
 */
export function applyAuthChange(state: AuthState, change: StoreAuthChange): AuthState | string {
  switch (change.type) {
    case 'enable':
      if (state.isEnabled) return state
      if (state.users[root] === undefined) return 'root user not found'
      return state.users[root].roles.includes(root) ? { ...state, isEnabled: true } : 'root role not granted'
    case 'disable':
      return state.isEnabled ? { ...state, isEnabled: false } : state
    case 'addRole':
      if (change.name === '') return 'role empty'
      return getOwn(state.roles, change.name) === undefined ? withRole(state, change.name, []) : 'role exists'
    case 'deleteRole':
      return withoutRole(state, change.name)
    case 'grantPermission':
    case 'revokePermission':
      return applyPermissionChange(state, change)
    default:
      return applyUserChange(state, change)
  }
}

type UserChange = StoreAuthChange & {
  readonly type: 'addUser' | 'deleteUser' | 'changePassword' | 'grantRole' | 'revokeRole'
}

function applyUserChange(state: AuthState, change: UserChange): AuthState | string {
  const name = 'user' in change ? change.user : change.name
  const user = getOwn(state.users, name)
  const set = (next: AuthUser): AuthState => ({ ...state, users: { ...state.users, [name]: next } })
  if (change.type === 'addUser') {
    if (name === '') return 'user empty'
    if (user !== undefined) return 'user exists'
    return set({ password: change.noPassword === true ? undefined : (change.password ?? ''), roles: [] })
  }
  if (change.type === 'deleteUser' && state.isEnabled && name === root) return 'invalid auth management'
  if (change.type === 'revokeRole' && state.isEnabled && name === root && change.role === root)
    return 'invalid auth management'
  if (user === undefined) return 'user not found'
  switch (change.type) {
    case 'deleteUser': {
      const { [name]: _removed, ...users } = state.users
      return { ...state, users }
    }
    case 'changePassword':
      return set(user.password === undefined ? { ...user } : { ...user, password: change.password })
    case 'grantRole':
      if (change.role !== root && getOwn(state.roles, change.role) === undefined) return 'role not found'
      return user.roles.includes(change.role) ? state : set({ ...user, roles: [...user.roles, change.role].sort() })
    case 'revokeRole':
      return user.roles.includes(change.role)
        ? set({ ...user, roles: user.roles.filter(role => role !== change.role) })
        : 'role not granted'
  }
}

const withRole = (state: AuthState, name: string, permissions: readonly StorePermission[]): AuthState => ({
  ...state,
  roles: { ...state.roles, [name]: permissions }
})

/** Deletes a role, and revokes it from all users. */
function withoutRole(state: AuthState, name: string): AuthState | string {
  if (state.isEnabled && name === root) return 'invalid auth management'
  if (getOwn(state.roles, name) === undefined) return 'role not found'
  const { [name]: _removed, ...roles } = state.roles
  const users = Object.entries(state.users).map(([user, account]) => [
    user,
    { ...account, roles: account.roles.filter(role => role !== name) }
  ])
  return { ...state, roles, users: Object.fromEntries(users) as AuthState['users'] }
}

function applyPermissionChange(
  state: AuthState,
  change: StoreAuthChange & { readonly type: 'grantPermission' | 'revokePermission' }
): AuthState | string {
  const permissions = getOwn(state.roles, change.role)
  if (permissions === undefined) return 'role not found'
  const { key, end } = change.type === 'grantPermission' ? change.permission : change
  const others = permissions.filter(permission => permission.key !== key || (permission.end ?? '') !== (end ?? ''))
  if (change.type === 'grantPermission')
    return withRole(state, change.role, [...others, change.permission].sort(byKeys))
  return others.length < permissions.length ? withRole(state, change.role, others) : 'permission not granted'
}

const byKeys = (a: StorePermission, b: StorePermission): number => {
  if (a.key !== b.key) return a.key < b.key ? -1 : 1
  return (a.end ?? '') < (b.end ?? '') ? -1 : 1
}

export const isRoot = ({ users }: AuthState, name: string): boolean =>
  getOwn(users, name)?.roles.includes(root) === true

/** Whether the user's roles together grant all the required permissions. */
export function isPermitted(state: AuthState, name: string, needs: readonly RequiredPermission[]): boolean {
  const user = getOwn(state.users, name)
  if (user === undefined) return false
  if (isRoot(state, name)) return true
  const permissions = user.roles.flatMap(role => getOwn(state.roles, role) ?? [])
  return needs.every(need => {
    const ranges = permissions.filter(({ access }) => access === 'readwrite' || access === need.access).map(rangeOf)
    return isCovered(rangeOf(need), ranges)
  })
}

interface KeyRange {
  readonly begin: string
  /** The exclusive end of the range, or undefined if it has no upper bound. */
  readonly end: string | undefined
}

const rangeOf = ({ key, end = '' }: { readonly key: string; readonly end?: string | undefined }): KeyRange => {
  if (end === '') return { begin: key, end: `${key}\0` } // Appending NUL gives the next possible key.
  return { begin: key, end: end === '\0' ? undefined : end }
}

/**
 * Whether the union of `ranges` covers the given range. It walks from the start, always following the range that
 * extends furthest.
 */
function isCovered({ begin, end }: KeyRange, ranges: readonly KeyRange[]): boolean {
  let coveredUntil = begin
  for (;;) {
    let furthest: string | undefined = coveredUntil
    for (const range of ranges) {
      if (range.begin > coveredUntil) continue
      if (range.end === undefined) return true
      if (range.end > furthest) furthest = range.end
    }
    if (end !== undefined && furthest >= end) return true
    if (furthest === coveredUntil) return false
    coveredUntil = furthest
  }
}

/** Serializes a state canonically, so that equal states give equal strings. */
export const serializeAuthState = ({ isEnabled, users, roles }: AuthState): string =>
  JSON.stringify([isEnabled, Object.entries(users).sort(byName), Object.entries(roles).sort(byName)])

const byName = ([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number => (a < b ? -1 : 1)
