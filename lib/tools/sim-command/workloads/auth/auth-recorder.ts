// Records the requests of the store's administrators and users, with callers and outcomes. It also shares passwords
// between them.

import type { Flow, Outcome, Ref } from '../../../../runtime/actor/index.js'
import type { World } from '../../../../runtime/sim/index.js'
import type { StoreAuthProtocol, StoreProtocol, StoreTxn } from '../../../../store/storage/index.js'
import {
  type AuthHistory,
  type AuthOperation,
  comparesOf,
  possibleOpsOf,
  type RequiredPermission
} from '../../../checkers/index.js'
import { keyEnd, keyPrefix } from '../store/client.js'

export type AuthMember = Ref<StoreProtocol & StoreAuthProtocol>

export const rootUser = 'root'
/** There are only a few key prefixes, so that client requests often race with revocations of the same permission. */
export const authKeyPrefixes = ['a', 'b', 'c', 'd'].map(letter => `${keyPrefix}${letter}`)
export const keysPerPrefix = 3

/** Returns the key range of a prefix, or of all workload keys if the prefix is undefined. */
export const rangeOfPrefix = (prefix: string | undefined): { readonly key: string; readonly end: string } =>
  prefix === undefined ? { key: keyPrefix, end: keyEnd } : { key: `${prefix}/`, end: `${prefix}0` }

export class AuthRecorder {
  readonly operations: AuthOperation[] = []
  readonly #passwords = new Map<string, string[]>()
  readonly #world: World
  #lastId = 0

  constructor(world: World) {
    this.#world = world
  }

  get history(): AuthHistory {
    return { kind: 'auth', operations: this.operations }
  }
  get nowUs(): number {
    return this.#world.timeline.nowUs
  }

  nextId(): number {
    return ++this.#lastId
  }

  /**
   * Generates a password and remembers it before it is sent, because the outcome of the change may be indeterminate.
   */
  generatePassword(user: string): string {
    const password = `p${this.nextId()}`
    this.#passwords.set(user, [...(this.#passwords.get(user) ?? []), password])
    return password
  }

  /** Forgets a password after the request to set it was rejected. */
  discardPassword(user: string, password: string): void {
    this.#passwords.set(
      user,
      this.passwordsOf(user)
        .filter(candidate => candidate !== password)
        .reverse()
    )
  }

  /** Returns the passwords that the user may have, newest first. */
  passwordsOf(user: string): readonly string[] {
    return [...(this.#passwords.get(user) ?? [''])].reverse()
  }

  *record<V>(
    operation: AuthOperation,
    perform: () => Flow<Outcome<V>>,
    toRecorded: (value: V) => unknown
  ): Flow<Outcome<V>> {
    this.operations.push(operation)
    const outcome = yield* perform()
    const mutable = operation as { outcome: Outcome<unknown> | undefined; returnedUs: number }
    mutable.outcome = outcome.ok ? { ok: true, value: toRecorded(outcome.value) } : outcome
    if (outcome.ok || outcome.error.definite) mutable.returnedUs = this.nowUs
    return outcome
  }
}

/** The permissions that a transaction needs, for all its compares and both branches. */
export function requiredPermissionsOf(txn: StoreTxn): RequiredPermission[] {
  const keys = ({
    key,
    end
  }: {
    readonly key: string
    readonly end?: string | undefined
  }): Omit<RequiredPermission, 'access'> => (end === undefined ? { key } : { key, end })
  return [
    ...comparesOf(txn).map((compare): RequiredPermission => ({ access: 'read', ...keys(compare) })),
    ...possibleOpsOf(txn).flatMap((op): RequiredPermission[] => [
      ...(op.type === 'range' ? [] : [{ access: 'write' as const, ...keys(op.type === 'put' ? { key: op.key } : op) }]),
      ...(op.type === 'range' || op.prevKv === true
        ? [{ access: 'read' as const, ...keys(op.type === 'put' ? { key: op.key } : op) }]
        : [])
    ])
  ]
}
