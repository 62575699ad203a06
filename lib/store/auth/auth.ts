// Holds the users, the roles, whether auth is enabled, and the auth revision. It corresponds to etcd's authStore
// (server/auth/store.go).
//
// The same changes in the same order produce the same state and results on every member, and a failed change has no
// effect. Tokens and password hashing are handled elsewhere. Callers should not check permissions while auth is
// disabled.

import { unreachable } from '../../runtime/std/index.js'
import { type AuthChange, type AuthFailureCode, type Caller, rootName } from './auth-change.js'
import { hasSameKeyRange, isValidPermissionRange, type Permission, PermittedKeys } from './permission.js'

/** These limits are specific to kabuki. etcd has no such limits. */
export const authLimits = {
  usersMax: 10_000,
  rolesMax: 10_000,
  rolesPerUserMax: 1_000,
  permissionsPerRoleMax: 1_000,
  nameLengthMax: 1_024, // In characters.
  keyLengthMax: 4_096, // Applies to a permission's key and to its range end.
  passwordLengthMax: 1_024
} as const

export interface User {
  readonly name: string
  /** The password hash, or undefined if the user has no password. */
  readonly hash: string | undefined
  readonly roles: readonly string[] // Sorted by name.
}

export interface Role {
  readonly name: string
  readonly permissions: readonly Permission[] // Sorted by key, with at most one permission per key range.
}

interface UserPermissions {
  readonly read: PermittedKeys
  readonly write: PermittedKeys
}

const byName = (a: { readonly name: string }, b: { readonly name: string }): number => (a.name < b.name ? -1 : 1)

export class Auth {
  readonly #users = new Map<string, User>()
  readonly #roles = new Map<string, Role>()
  readonly #permissionCache = new Map<string, UserPermissions>() // Keyed by user name and filled on first use.
  #isEnabled = false
  #revision = 1 // etcd's auth revision also starts at 1.

  get isEnabled(): boolean {
    return this.#isEnabled
  }
  get revision(): number {
    return this.#revision
  }

  user(name: string): User | undefined {
    return this.#users.get(name)
  }
  role(name: string): Role | undefined {
    return this.#roles.get(name)
  }
  /** Returns the users, sorted by name. */
  users(): User[] {
    return [...this.#users.values()].sort(byName)
  }
  roles(): Role[] {
    return [...this.#roles.values()].sort(byName)
  }

  /** This method, `restoreUser` and `restoreRole` load the state from a snapshot. */
  restoreStatus(isEnabled: boolean, revision: number): void {
    this.#isEnabled = isEnabled
    this.#revision = revision
  }
  restoreUser(user: User): void {
    this.#users.set(user.name, user)
  }
  restoreRole(role: Role): void {
    this.#roles.set(role.name, role)
  }

  /** Applies the change. Returns a failure code, or undefined on success. */
  apply(change: AuthChange): AuthFailureCode | undefined {
    switch (change.type) {
      case 'enable':
        return this.#enable()
      case 'disable':
        return this.#disable()
      case 'addUser':
        return this.#addUser(change.name, change.hash)
      case 'deleteUser':
        return this.#deleteUser(change.name)
      case 'changePassword':
        return this.#changePassword(change.name, change.hash)
      case 'grantRole':
        return this.#grantRole(change.user, change.role)
      case 'revokeRole':
        return this.#revokeRole(change.user, change.role)
      case 'addRole':
        return this.#addRole(change.name)
      case 'deleteRole':
        return this.#deleteRole(change.name)
      case 'grantPermission':
        return this.#grantPermission(change.role, change.permission)
      case 'revokePermission':
        return this.#revokePermission(change.role, change)
      case 'authenticate':
        return this.checkLogin(change.user) ?? (change.authRevision === this.#revision ? undefined : 'authRevisionOld')
      default:
        return unreachable(change)
    }
  }

  /** Returns a failure code if the user could not log in even with the correct password. */
  checkLogin(name: string): AuthFailureCode | undefined {
    if (!this.#isEnabled) return 'authNotEnabled'
    return this.#users.get(name)?.hash === undefined ? 'authFailed' : undefined
  }

  /** Corresponds to etcd's isOpPermitted. As in a request, `keys` without an `end` means a single key. */
  checkKeyAccess(
    caller: Caller,
    keys: { readonly key: string; readonly end?: string | undefined },
    access: 'read' | 'write'
  ): AuthFailureCode | undefined {
    if (caller.authRevision === 0) return 'userEmpty'
    if (caller.authRevision < this.#revision) return 'authRevisionOld'
    const user = this.#users.get(caller.user)
    if (user === undefined) return 'permissionDenied'
    return user.roles.includes(rootName) || this.#permissionsOf(user)[access].has(keys) ? undefined : 'permissionDenied'
  }

  /** Corresponds to etcd's IsAdminPermitted, which ignores the caller's auth revision. */
  checkAdmin({ user }: Caller): AuthFailureCode | undefined {
    if (user === '') return 'userEmpty'
    const roles = this.#users.get(user)?.roles
    if (roles === undefined) return 'userNotFound'
    return roles.includes(rootName) ? undefined : 'permissionDenied'
  }

  #permissionsOf(user: User): UserPermissions {
    return this.#permissionCache.getOrInsertComputed(user.name, () => {
      const permissions = user.roles.flatMap(role => this.#roles.get(role)?.permissions ?? [])
      return {
        read: new PermittedKeys(permissions.filter(({ access }) => access !== 'write')),
        write: new PermittedKeys(permissions.filter(({ access }) => access !== 'read'))
      }
    })
  }

  #bumpRevision(): undefined {
    this.#revision++
    this.#permissionCache.clear()
    return undefined
  }

  /** Enabling auth does not increase the revision, because no caller holds a revision yet. */
  #enable(): AuthFailureCode | undefined {
    if (this.#isEnabled) return undefined
    const root = this.#users.get(rootName)
    if (root === undefined) return 'rootUserNotFound'
    if (!root.roles.includes(rootName)) return 'rootRoleNotGranted'
    this.#isEnabled = true
    return undefined
  }

  #disable(): undefined {
    if (!this.#isEnabled) return undefined
    this.#isEnabled = false
    return this.#bumpRevision()
  }

  #addUser(name: string, hash: string | undefined): AuthFailureCode | undefined {
    if (name === '') return 'userEmpty'
    if (this.#users.has(name)) return 'userExists'
    if (this.#users.size >= authLimits.usersMax || name.length > authLimits.nameLengthMax) return 'tooManyOfAuth'
    this.#users.set(name, { name, hash, roles: [] })
    return this.#bumpRevision()
  }

  #deleteUser(name: string): AuthFailureCode | undefined {
    if (this.#isEnabled && name === rootName) return 'invalidAuthManagement'
    return this.#users.delete(name) ? this.#bumpRevision() : 'userNotFound'
  }

  #changePassword(name: string, hash: string): AuthFailureCode | undefined {
    const user = this.#users.get(name)
    if (user === undefined) return 'userNotFound'
    if (user.hash !== undefined) this.#users.set(name, { ...user, hash })
    // As in etcd, the revision increases even for a passwordless user, who is left unchanged.
    return this.#bumpRevision()
  }

  #grantRole(name: string, role: string): AuthFailureCode | undefined {
    const user = this.#users.get(name)
    if (user === undefined) return 'userNotFound'
    // The root role can be granted without being created first.
    if (role !== rootName && !this.#roles.has(role)) return 'roleNotFound'
    if (user.roles.includes(role)) return undefined
    if (user.roles.length >= authLimits.rolesPerUserMax) return 'tooManyOfAuth'
    this.#users.set(name, { ...user, roles: [...user.roles, role].sort() })
    return this.#bumpRevision()
  }

  #revokeRole(name: string, role: string): AuthFailureCode | undefined {
    if (this.#isEnabled && name === rootName && role === rootName) return 'invalidAuthManagement'
    const user = this.#users.get(name)
    if (user === undefined) return 'userNotFound'
    if (!user.roles.includes(role)) return 'roleNotGranted'
    this.#users.set(name, { ...user, roles: user.roles.filter(other => other !== role) })
    return this.#bumpRevision()
  }

  #addRole(name: string): AuthFailureCode | undefined {
    if (name === '') return 'roleEmpty'
    if (this.#roles.has(name)) return 'roleExists'
    if (this.#roles.size >= authLimits.rolesMax || name.length > authLimits.nameLengthMax) return 'tooManyOfAuth'
    this.#roles.set(name, { name, permissions: [] })
    return this.#bumpRevision()
  }

  #deleteRole(name: string): AuthFailureCode | undefined {
    if (this.#isEnabled && name === rootName) return 'invalidAuthManagement'
    if (!this.#roles.delete(name)) return 'roleNotFound'
    for (const user of this.#users.values()) {
      if (user.roles.includes(name))
        this.#users.set(user.name, { ...user, roles: user.roles.filter(role => role !== name) })
    }
    return this.#bumpRevision()
  }

  #grantPermission(name: string, permission: Permission): AuthFailureCode | undefined {
    const role = this.#roles.get(name)
    if (role === undefined) return 'roleNotFound'
    const { key, end = '' } = permission
    if (!isValidPermissionRange(permission)) return 'invalidAuthManagement'
    const others = role.permissions.filter(other => !hasSameKeyRange(other, permission))
    const isTooLong = Math.max(key.length, end.length) > authLimits.keyLengthMax
    if (isTooLong || others.length >= authLimits.permissionsPerRoleMax) return 'tooManyOfAuth'
    this.#roles.set(name, { name, permissions: [...others, permission].sort(byKeys) })
    return this.#bumpRevision()
  }

  #revokePermission(
    name: string,
    keys: { readonly key: string; readonly end?: string | undefined }
  ): AuthFailureCode | undefined {
    const role = this.#roles.get(name)
    if (role === undefined) return 'roleNotFound'
    const permissions = role.permissions.filter(other => !hasSameKeyRange(other, keys))
    if (permissions.length === role.permissions.length) return 'permissionNotGranted'
    this.#roles.set(name, { name, permissions })
    return this.#bumpRevision()
  }
}

function byKeys(a: Permission, b: Permission): number {
  if (a.key !== b.key) return a.key < b.key ? -1 : 1
  return (a.end ?? '') < (b.end ?? '') ? -1 : 1
}
