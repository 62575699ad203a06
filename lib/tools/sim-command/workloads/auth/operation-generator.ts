// Decides what the store's administrators do to users and roles, and what users do with their permissions.

import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import { pick } from '../../../../runtime/std/index.js'
import type {
  StoreAccess,
  StoreAuthChange,
  StoreAuthQuery,
  StoreOp,
  StorePermission
} from '../../../../store/storage/index.js'
import { randomBetween } from '../random-values.js'
import type { RunControl } from '../store/client.js'
import { type AuthRecorder, authKeyPrefixes, keysPerPrefix, rangeOfPrefix, rootUser } from './auth-recorder.js'
import type { AuthSession } from './session.js'

/** The relative weights of the operations that administrators perform. */
export interface AuthMix {
  readonly role: number // Grant or revoke a user's role.
  readonly permission: number // Grant or revoke a role's permission.
  readonly password: number
  readonly user: number // Delete a user and add it again.
  readonly roles: number // Delete a role and add it again.
  readonly switch: number // Disable auth and enable it again.
  readonly query: number
}

export interface AuthLoad {
  readonly administrators: number
  /** The number of user accounts. Several clients can share one account. */
  readonly users: number
  readonly clients: number
  readonly roles: number
  readonly thinkMs: number
  readonly administratorThinkMs: number
  /** The fractions of clients that have a certificate, and that have no credentials. */
  readonly certificates: number
  readonly nobodies: number
  readonly mix: AuthMix
}

export const nameOfUser = (index: number): string => `u${index}`
export const nameOfRole = (index: number): string => `r${index}`

const encoder = new TextEncoder()
const recreateDelayMsMax = 300 // The longest delay between deleting a user or role and adding it again.
const authDisabledMsMax = 800
const setupAttemptsMax = 200
const grantShare = 0.6 // The fraction of role and permission changes that are grants.
/**
 * The fraction of an ordinary user's requests that change or query users and roles. Most of these need the root role.
 */
const adminRequestShare = 0.05
const accesses: readonly StoreAccess[] = ['read', 'write', 'readwrite', 'readwrite']

/**
 * Creates root, roles that each cover one key prefix, and users with one or two roles, and then enables auth. Returns
 * false if a change keeps failing.
 */
export function* setUpAuth(
  session: AuthSession,
  { users, roles }: AuthLoad,
  authRecorder: AuthRecorder,
  random: Random
): Flow<boolean> {
  const changes: StoreAuthChange[] = [
    { type: 'addUser', name: rootUser, password: authRecorder.generatePassword(rootUser) },
    { type: 'grantRole', user: rootUser, role: rootUser }
  ]
  for (let index = 0; index < roles; index++) {
    changes.push({ type: 'addRole', name: nameOfRole(index) })
    changes.push({
      type: 'grantPermission',
      role: nameOfRole(index),
      permission: permissionOf('readwrite', authKeyPrefixes[index % authKeyPrefixes.length])
    })
  }
  for (let index = 0; index < users; index++) {
    const user = nameOfUser(index)
    changes.push({ type: 'addUser', name: user, password: authRecorder.generatePassword(user) })
    changes.push({ type: 'grantRole', user, role: nameOfRole(index % roles) })
    if (random() < 0.5) changes.push({ type: 'grantRole', user, role: pick(random, namesOf(roles, nameOfRole)) })
  }
  for (const change of [...changes, { type: 'enable' } as const]) {
    let tries = setupAttemptsMax
    for (let isDone = false; !isDone; tries--) {
      if (tries === 0) return false
      const outcome = yield* session.change(change)
      // An "exists" error means that an earlier attempt succeeded, but its response was lost.
      isDone = outcome.ok || outcome.error.code.endsWith('exists')
    }
  }
  return true
}

const namesOf = (count: number, nameOf: (index: number) => string): string[] =>
  Array.from({ length: count }, (_, index) => nameOf(index))
const permissionOf = (access: StoreAccess, prefix: string | undefined): StorePermission => ({
  access,
  ...rangeOfPrefix(prefix)
})

export class AuthScript {
  readonly #session: AuthSession
  readonly #load: AuthLoad
  readonly #authRecorder: AuthRecorder
  readonly #random: Random
  readonly #control: RunControl
  readonly #users: readonly string[]
  readonly #roles: readonly string[]
  readonly #kinds: readonly (keyof AuthMix)[]

  constructor(session: AuthSession, load: AuthLoad, authRecorder: AuthRecorder, random: Random, control: RunControl) {
    this.#session = session
    this.#load = load
    this.#authRecorder = authRecorder
    this.#random = random
    this.#control = control
    this.#users = namesOf(load.users, nameOfUser)
    this.#roles = namesOf(load.roles, nameOfRole)
    this.#kinds = (Object.entries(load.mix) as [keyof AuthMix, number][]).flatMap(([kind, weight]) =>
      Array<keyof AuthMix>(weight).fill(kind)
    )
  }

  *runAsAdministrator(): Flow<void> {
    yield* this.#repeat(this.#load.administratorThinkMs, () =>
      this.#performAdminOperation(pick(this.#random, this.#kinds))
    )
  }

  *runAsUser(): Flow<void> {
    yield* this.#repeat(this.#load.thinkMs, () =>
      this.#random() < adminRequestShare ? this.#tryAdminOperation() : this.#accessKeys()
    )
  }

  *#repeat(thinkMs: number, step: () => Flow<unknown>): Flow<void> {
    while (!this.#control.stopping) {
      yield* sleep('monotonic', -Math.log(1 - this.#random()) * thinkMs)
      if (--this.#control.operationsLeft < 0) return
      this.#session.maybeSwitchMember()
      if (this.#session.needsLogin && this.#random() < 0.9) yield* this.#session.logIn()
      else yield* step()
    }
  }

  // Administrators -------------------------------------------------------------------------------------

  *#performAdminOperation(kind: keyof AuthMix): Flow<unknown> {
    const user = pick(this.#random, this.#users)
    const role = pick(this.#random, this.#roles)
    const session = this.#session
    switch (kind) {
      case 'role':
        return yield* session.changeAndResolve({
          type: this.#random() < grantShare ? 'grantRole' : 'revokeRole',
          user,
          role
        })
      case 'permission':
        return yield* session.changeAndResolve(this.#randomPermissionChange(role))
      case 'password': {
        return yield* this.#sendWithNewPassword('changePassword', this.#random() < 0.1 ? rootUser : user)
      }
      case 'user':
        yield* session.changeAndResolve({ type: 'deleteUser', name: user })
        yield* sleep('monotonic', this.#random() * recreateDelayMsMax)
        yield* this.#sendWithNewPassword('addUser', user)
        return yield* session.changeAndResolve({ type: 'grantRole', user, role })
      case 'roles':
        yield* session.changeAndResolve({ type: 'deleteRole', name: role })
        yield* sleep('monotonic', this.#random() * recreateDelayMsMax)
        yield* session.changeAndResolve({ type: 'addRole', name: role })
        yield* session.changeAndResolve({
          type: 'grantPermission',
          role,
          permission: permissionOf('readwrite', pick(this.#random, authKeyPrefixes))
        })
        return yield* session.changeAndResolve({ type: 'grantRole', user, role })
      case 'switch':
        yield* session.changeAndResolve({ type: 'disable' })
        yield* sleep('monotonic', this.#random() * authDisabledMsMax)
        return yield* session.changeAndResolve({ type: 'enable' })
      default:
        return yield* session.query(this.#randomQuery(user, role))
    }
  }

  *#sendWithNewPassword(type: 'addUser' | 'changePassword', name: string): Flow<void> {
    const password = this.#authRecorder.generatePassword(name)
    const outcome = yield* this.#session.changeAndResolve({ type, name, password })
    if (!outcome.ok && outcome.error.definite) this.#authRecorder.discardPassword(name, password)
  }

  /** Returns a grant or revocation for a prefix, for a single key or, occasionally, for all keys. */
  #randomPermissionChange(role: string): StoreAuthChange {
    const roll = this.#random()
    const prefix = roll < 0.1 ? undefined : pick(this.#random, authKeyPrefixes)
    const keys = prefix !== undefined && roll > 0.7 ? { key: this.#randomKey(prefix) } : rangeOfPrefix(prefix)
    if (this.#random() > grantShare) return { type: 'revokePermission', role, ...keys }
    return { type: 'grantPermission', role, permission: { access: pick(this.#random, accesses), ...keys } }
  }

  #randomQuery(user: string, role: string): StoreAuthQuery {
    const roll = this.#random()
    if (roll < 0.35) return { type: 'user', name: user }
    if (roll < 0.7) return { type: 'role', name: role }
    return { type: pick(this.#random, ['users', 'roles', 'status'] as const) }
  }

  // Users ----------------------------------------------------------------------------------------------

  #randomKey(prefix: string): string {
    return `${prefix}/${randomBetween(this.#random, 0, keysPerPrefix - 1)}`
  }

  *#accessKeys(): Flow<unknown> {
    const prefix = pick(this.#random, authKeyPrefixes)
    const key = this.#randomKey(prefix)
    const roll = this.#random()
    if (roll < 0.3) return yield* this.#session.txn({ compares: [], success: [this.#put(key)], failure: [] })
    if (roll < 0.4)
      return yield* this.#session.txn({ compares: [], success: [this.#deletion(prefix, key)], failure: [] })
    if (roll < 0.55) return yield* this.#transact(prefix, key)
    const query = this.#random() < 0.6 ? { key } : rangeOfPrefix(this.#random() < 0.1 ? undefined : prefix)
    return yield* this.#session.range(roll < 0.85 ? query : { ...query, serializable: true })
  }

  #put(key: string): StoreOp {
    const prev = this.#random() < 0.2 ? { prevKv: true } : {}
    return { type: 'put', key, value: encoder.encode(this.#session.nextValue()), ...prev }
  }

  #deletion(prefix: string, key: string): StoreOp {
    return this.#random() < 0.3 ? { type: 'delete', ...rangeOfPrefix(prefix) } : { type: 'delete', key }
  }

  /**
   * Sends a transaction that compares one key and, on success, writes a random key. It needs the permissions for both
   * branches, whichever one runs.
   */
  *#transact(prefix: string, key: string): Flow<unknown> {
    const other = this.#randomKey(this.#random() < 0.5 ? prefix : pick(this.#random, authKeyPrefixes))
    const compares = [{ key, target: 'version', result: 'greater', operand: 0 } as const]
    const success: StoreOp[] = [this.#put(other)]
    const failure: StoreOp[] = this.#random() < 0.5 ? [{ type: 'range', key }] : [this.#put(key)]
    return yield* this.#session.txn({ compares, success: success, failure })
  }

  /**
   * Makes an ordinary user try to grant itself a role, which only root may do, or query its own or another user's auth
   * data.
   */
  *#tryAdminOperation(): Flow<unknown> {
    const { user } = this.#session
    const role = pick(this.#random, this.#roles)
    if (this.#random() < 0.4) return yield* this.#session.change({ type: 'grantRole', user, role })
    return yield* this.#session.query(
      this.#randomQuery(this.#random() < 0.5 ? user : pick(this.#random, this.#users), role)
    )
  }
}
