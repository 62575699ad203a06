// A client session that sends key and auth requests to the store, with a login token, a certificate or no credentials.

import { ask, type Flow, type Outcome, sleep } from '../../../../runtime/actor/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import { pick } from '../../../../runtime/std/index.js'
import type {
  StoreAuthChange,
  StoreAuthQuery,
  StoreAuthResponse,
  StoreCaller,
  StoreRange,
  StoreTxn
} from '../../../../store/storage/index.js'
import { type AuthCaller, hasWritten } from '../../../checkers/index.js'
import type { StoreHistoryRecorder, StoreMemberRef } from '../store-history-recorder.js'
import { type AuthMember, type AuthRecorder, requiredPermissionsOf } from './auth-recorder.js'

/** How a client authenticates. `trusted` is an internal component, which the store does not authenticate. */
export type AuthMethod = 'token' | 'certificate' | 'nothing' | 'trusted'

const passwordGuessesMax = 3
const oldPasswordShare = 0.15
const pauseMs = 20
const resolveAttemptsMax = 10
const sameMemberShare = 0.9 // The fraction of requests that go to the same member as before.

export interface AuthSessionOptions {
  readonly members: readonly string[]
  readonly timeoutMs: number
}

export class AuthSession {
  readonly name: string
  readonly user: string
  readonly #method: AuthMethod
  readonly #plan: AuthSessionOptions
  readonly #random: Random
  readonly #authRecorder: AuthRecorder
  readonly #recorder: StoreHistoryRecorder
  #member: StoreMemberRef
  #token: { readonly token: string; readonly login: number } | undefined
  #count = 0
  #failedLogins = 0 // The number of consecutive logins with a wrong password.

  constructor(
    identity: { name: string; user: string; method: AuthMethod },
    plan: AuthSessionOptions,
    random: Random,
    authRecorder: AuthRecorder,
    recorder: StoreHistoryRecorder
  ) {
    this.name = identity.name
    this.user = identity.user
    this.#method = identity.method
    this.#plan = plan
    this.#random = random
    this.#authRecorder = authRecorder
    this.#recorder = recorder
    this.#member = this.#randomMember()
  }

  get needsLogin(): boolean {
    return this.#method === 'token' && this.#token === undefined
  }
  get member(): StoreMemberRef {
    return this.#member
  }

  /** Returns a unique value to write. */
  nextValue(): string {
    return `${this.name} ${++this.#count}`
  }

  moveTo(member: string): void {
    this.#member = member as StoreMemberRef
  }
  maybeSwitchMember(): void {
    if (this.#random() > sameMemberShare) this.#member = this.#randomMember()
  }

  /**
   * Logs in, usually with the user's newest password. It tries older passwords after a failed login, and sometimes at
   * random.
   */
  *logIn(): Flow<boolean> {
    const passwords = this.#authRecorder.passwordsOf(this.user)
    const guesses = passwords.slice(0, passwordGuessesMax)
    const guess =
      this.#random() < oldPasswordShare ? pick(this.#random, guesses) : guesses[this.#failedLogins % guesses.length]
    return yield* this.logInWith(guess ?? '')
  }

  *logInWith(password: string): Flow<boolean> {
    const id = this.#authRecorder.nextId()
    const { user: name } = this
    const outcome = yield* this.#send(
      this.#authRecorder.record(
        { kind: 'login', id, name, password, ...this.#baseOperation() },
        () => ask(this.#member as AuthMember, this.#plan.timeoutMs, 'authenticate', { name, password }),
        () => ({})
      )
    )
    if (outcome.ok) this.#token = { token: outcome.value.token, login: id }
    this.#failedLogins = !outcome.ok && outcome.error.code === 'auth failed' ? this.#failedLogins + 1 : 0
    return outcome.ok
  }

  *change(change: StoreAuthChange): Flow<Outcome<StoreAuthResponse>> {
    const credentials = this.#credentials
    return yield* this.#send(
      this.#authRecorder.record(
        { kind: 'change', change, ...this.#baseOperation(), ...this.#recordedCaller },
        () => ask(this.#member as AuthMember, this.#plan.timeoutMs, 'auth', { ...change, ...credentials }),
        toRecordedResponse
      )
    )
  }

  /**
   * Sends a change. If the outcome is indeterminate, it queries the affected state until a query succeeds, at most
   * `resolveAttemptsMax` times, so that the history shows whether the change took effect.
   */
  *changeAndResolve(change: StoreAuthChange): Flow<Outcome<StoreAuthResponse>> {
    const outcome = yield* this.change(change)
    for (let attempts = 0; !outcome.ok && !outcome.error.definite && attempts < resolveAttemptsMax; attempts++) {
      const queryOutcome = yield* this.query(verificationQueryFor(change))
      if (queryOutcome.ok) break
      if (this.needsLogin) yield* this.logIn()
    }
    return outcome
  }

  *query(query: StoreAuthQuery): Flow<Outcome<StoreAuthResponse>> {
    const credentials = this.#credentials
    return yield* this.#send(
      this.#authRecorder.record(
        { kind: 'query', query, ...this.#baseOperation(), ...this.#recordedCaller },
        () => ask(this.#member as AuthMember, this.#plan.timeoutMs, 'auth', { ...query, ...credentials }),
        toRecordedResponse
      )
    )
  }

  *txn(txn: StoreTxn): Flow<Outcome<unknown>> {
    const { caller } = this.#credentials
    return yield* this.#send(
      this.#authRecorder.record(
        { kind: 'write', needs: requiredPermissionsOf(txn), ...this.#baseOperation(), ...this.#recordedCaller },
        () => this.#recorder.txn(this.name, this.#member, this.#plan.timeoutMs, txn, caller),
        response => ({ revision: response.revision, wrote: hasWritten(txn, response) })
      )
    )
  }

  *range(query: StoreRange): Flow<Outcome<unknown>> {
    const { caller } = this.#credentials
    const { key, end } = query
    const need = { access: 'read', key, ...(end === undefined ? {} : { end }) } as const
    return yield* this.#send(
      this.#authRecorder.record(
        {
          kind: query.serializable === true ? 'staleRead' : 'read',
          needs: [need],
          ...this.#baseOperation(),
          ...this.#recordedCaller
        },
        () => this.#recorder.range(this.name, this.#member, this.#plan.timeoutMs, query, caller),
        ({ revision }) => ({ revision, wrote: false })
      )
    )
  }

  /**
   * Runs a request and handles its failure. An invalid token forces a new login, and an unresponsive or leaderless
   * member is replaced by a random one.
   */
  *#send<V>(request: Flow<Outcome<V>>): Flow<Outcome<V>> {
    const outcome = yield* request
    if (outcome.ok) return outcome
    const { code, definite } = outcome.error
    if (code === 'invalid auth token') this.#token = undefined
    if (!definite || code === 'no leader' || this.#random() < 0.1) this.#member = this.#randomMember()
    yield* sleep('monotonic', pauseMs)
    return outcome
  }

  get #credentials(): { readonly caller?: StoreCaller } {
    if (this.#method === 'trusted') return {}
    if (this.#method === 'certificate') return { caller: { commonName: this.user } }
    return { caller: this.#token === undefined ? {} : { token: this.#token.token } }
  }

  /** The caller's identity as the history records it, with a login id instead of the token. */
  get #recordedCaller(): { readonly caller?: AuthCaller } {
    if (this.#method === 'trusted') return {}
    if (this.#method === 'certificate') return { caller: { user: this.user } }
    return { caller: this.#token === undefined ? {} : { user: this.user, login: this.#token.login } }
  }

  #baseOperation(): { client: string; to: string; invokedUs: number; returnedUs: number; outcome: undefined } {
    return {
      client: this.name,
      to: this.#member,
      invokedUs: this.#authRecorder.nowUs,
      returnedUs: Number.POSITIVE_INFINITY,
      outcome: undefined
    }
  }

  #randomMember(): StoreMemberRef {
    return pick(this.#random, this.#plan.members) as StoreMemberRef
  }
}

function verificationQueryFor(change: StoreAuthChange): StoreAuthQuery {
  if (change.type === 'enable' || change.type === 'disable') return { type: 'status' }
  if ('user' in change) return { type: 'user', name: change.user }
  if ('role' in change) return { type: 'role', name: change.role }
  return { type: change.type === 'addRole' || change.type === 'deleteRole' ? 'role' : 'user', name: change.name }
}

const toRecordedResponse = ({
  revision,
  authRevision,
  isEnabled,
  users,
  roles,
  permissions
}: StoreAuthResponse): object => ({
  revision,
  authRevision,
  isEnabled,
  ...(users === undefined ? {} : { users }),
  ...(roles === undefined ? {} : { roles }),
  ...(permissions === undefined ? {} : { permissions })
})
