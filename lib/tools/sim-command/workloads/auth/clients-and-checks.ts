// The part of a store run that exercises users and roles: it starts their clients and checks the results.

import type { Flow } from '../../../../runtime/actor/index.js'
import { type PendingResult, rootMachine, type World } from '../../../../runtime/sim/index.js'
import { forkSeed, type Random, seededRandom } from '../../../../runtime/std/index.js'
import {
  type AuthOperation,
  type AuthVerdict,
  checkAuth,
  guarantees,
  rejectionCodeOf,
  type Violation,
  violation
} from '../../../checkers/index.js'
import type { RunControl } from '../store/client.js'
import type { StoreEventName } from '../store/coverage-events.js'
import type { FeatureRun, FeatureVerdict } from '../store/interface-for-testing-features.js'
import type { StoreRunConfig } from '../store/run-config.js'
import type { StoreHistoryRecorder } from '../store-history-recorder.js'
import { AuthRecorder, authKeyPrefixes, rootUser } from './auth-recorder.js'
import { type AuthLoad, AuthScript, nameOfUser, setUpAuth } from './operation-generator.js'
import { type AuthMethod, AuthSession } from './session.js'

const setUpTimeoutMs = 30_000
const finalCheckTimeoutMs = 60_000
const passwordGuessesMax = 5
const attemptsMax = 40 // Attempts per token and member.

export class AuthRun implements FeatureRun {
  readonly isPartial = false
  readonly #world: World
  readonly #config: StoreRunConfig
  readonly #load: AuthLoad
  readonly #authRecorder: AuthRecorder
  readonly #random: Random
  readonly #recorder: StoreHistoryRecorder
  readonly #control: RunControl
  readonly #violations: Violation[] = []
  #verdict: AuthVerdict | undefined

  constructor(
    world: World,
    config: StoreRunConfig,
    load: AuthLoad,
    random: Random,
    recorder: StoreHistoryRecorder,
    control: RunControl
  ) {
    this.#world = world
    this.#config = config
    this.#load = load
    this.#authRecorder = new AuthRecorder(world)
    this.#random = random
    this.#recorder = recorder
    this.#control = control
  }

  /** Starts users and administrators alternately, so that a run that is limited to the first few clients has both. */
  start(machine: string): PendingResult<void>[] {
    this.#runAsTrusted(
      'setup',
      session => setUpAuth(session, this.#load, this.#authRecorder, this.#forkRandom()),
      setUpTimeoutMs
    )
    const { administrators, clients, users, certificates: certificateShare, nobodies: anonymousShare } = this.#load
    const participants = Array.from({ length: Math.max(administrators, clients) }, (_, index) => [
      ...(index < clients ? [{ name: `c${index}`, user: nameOfUser(index % users) }] : []),
      ...(index < administrators ? [{ name: `a${index}`, user: rootUser }] : [])
    ]).flat()
    return participants.flatMap(({ name, user }, index) => {
      const random = this.#forkRandom()
      const roll = random()
      const isRoot = user === rootUser
      const method =
        roll < certificateShare ? 'certificate' : roll > 1 - anonymousShare && !isRoot ? 'nothing' : 'token'
      const session = this.#session(name, user, method)
      const script = new AuthScript(session, this.#load, this.#authRecorder, random, this.#control)
      if (index >= this.#config.clientsMax) return []
      return [
        this.#world
          .newClient(`${machine}/${name}`)
          .run(() => (isRoot ? script.runAsAdministrator() : script.runAsUser()))
      ]
    })
  }

  /**
   * Reads all users and roles from every member, and checks that every member accepts a token that one of them issued.
   */
  finish(): void {
    this.#runAsTrusted('looker', session => this.#readAuthState(session), finalCheckTimeoutMs)
    const session = this.#session('prover', rootUser, 'token')
    this.#run('prover', () => this.#checkTokenOnAllMembers(session), finalCheckTimeoutMs)
  }

  check(): FeatureVerdict {
    const { history } = this.#authRecorder
    this.#verdict = checkAuth(history)
    const { violations, unknown } = this.#verdict
    return { violations: [...this.#violations, ...violations], unknown, histories: { auth: history } }
  }

  get operations(): readonly AuthOperation[] {
    return this.#authRecorder.operations
  }

  events(): Partial<Record<StoreEventName, number>> {
    return { ...countAuth(this.operations), 'auth change in doubt resolved': this.#verdict?.indeterminateResolved ?? 0 }
  }

  *#readAuthState(session: AuthSession): Flow<void> {
    for (const member of this.#config.members) {
      session.moveTo(member)
      const [users, roles] = [yield* session.query({ type: 'users' }), yield* session.query({ type: 'roles' })]
      for (const name of users.ok ? (users.value.users ?? []) : []) yield* session.query({ type: 'user', name })
      for (const name of roles.ok ? (roles.value.roles ?? []) : []) yield* session.query({ type: 'role', name })
      session.moveTo(member)
    }
  }

  *#checkTokenOnAllMembers(session: AuthSession): Flow<void> {
    const trusted = this.#session('looker', rootUser, 'trusted')
    while (!(yield* trusted.change({ type: 'enable' })).ok);
    const passwords = this.#authRecorder.passwordsOf(rootUser).slice(0, passwordGuessesMax)
    for (const member of this.#config.members) {
      let lastError = ''
      for (let tries = 0; ; tries++) {
        if (tries === attemptsMax) {
          this.#violations.push(violation(guarantees.authTokenEverywhere, `${member} rejects a token: ${lastError}`))
          return
        }
        // Log in again if needed, because a member that was restored from a snapshot does not know earlier tokens.
        for (let guess = tries; session.needsLogin; guess++)
          yield* session.logInWith(passwords[guess % passwords.length] as string)
        session.moveTo(member)
        const put = {
          type: 'put',
          key: `${authKeyPrefixes[0]}/proof`,
          value: new TextEncoder().encode(session.nextValue())
        } as const
        const outcome = yield* session.txn({ compares: [], success: [put], failure: [] })
        if (outcome.ok) break
        lastError = outcome.error.detail
      }
    }
  }

  #runAsTrusted(name: string, flow: (session: AuthSession) => Flow<unknown>, limitMs: number): void {
    const session = this.#session(name, rootUser, 'trusted')
    this.#run(name, () => flow(session), limitMs)
  }

  #run(name: string, flow: () => Flow<unknown>, limitMs: number): void {
    const pending = this.#world.newClient(`${rootMachine}/${name}`).run(flow)
    this.#world.runUntil(() => pending.done, this.#world.nowMs + limitMs)
    if (!pending.done) this.#violations.push(violation(guarantees.recovery, `${name} is not done after ${limitMs} ms`))
  }

  #session(name: string, user: string, method: AuthMethod): AuthSession {
    return new AuthSession({ name, user, method }, this.#config, this.#forkRandom(), this.#authRecorder, this.#recorder)
  }

  #forkRandom(): Random {
    return seededRandom(forkSeed(this.#random))
  }
}

/** The types of change that can take permissions away from a user. */
const revokingChanges: readonly string[] = [
  'revokeRole',
  'revokePermission',
  'deleteRole',
  'deleteUser',
  'changePassword'
]
const isKeyOperation = ({ kind }: AuthOperation): boolean => kind === 'write' || kind === 'read' || kind === 'staleRead'

function countAuth(operations: readonly AuthOperation[]): Partial<Record<StoreEventName, number>> {
  const count = (predicate: (operation: AuthOperation) => boolean): number => operations.filter(predicate).length
  const isRejected = (operation: AuthOperation, code: string): boolean => rejectionCodeOf(operation) === code
  const hasSucceeded = ({ outcome }: AuthOperation): boolean => outcome?.ok === true
  const revocations = operations.filter(
    operation =>
      operation.kind === 'change' && revokingChanges.includes(operation.change.type) && hasSucceeded(operation)
  )
  const areConcurrent = (a: AuthOperation, b: AuthOperation): boolean =>
    a.invokedUs < b.returnedUs && b.invokedUs < a.returnedUs
  return {
    'auth changed': count(operation => operation.kind === 'change' && hasSucceeded(operation)),
    'auth turned off': count(
      operation => operation.kind === 'change' && operation.change.type === 'disable' && hasSucceeded(operation)
    ),
    'password changed': count(
      operation => operation.kind === 'change' && operation.change.type === 'changePassword' && hasSucceeded(operation)
    ),
    'denied write': count(operation => operation.kind === 'write' && isRejected(operation, 'permission denied')),
    'denied read': count(
      operation =>
        (operation.kind === 'read' || operation.kind === 'staleRead') && isRejected(operation, 'permission denied')
    ),
    'denied administration': count(
      operation => !isKeyOperation(operation) && isRejected(operation, 'permission denied')
    ),
    'rights taken while used': revocations.filter(operation =>
      operations.some(other => isKeyOperation(other) && hasSucceeded(other) && areConcurrent(operation, other))
    ).length,
    'token forgotten': count(operation => isRejected(operation, 'invalid auth token')),
    'wrong password': count(operation => operation.kind === 'login' && isRejected(operation, 'auth failed')),
    'rights looked up too early': count(operation => isRejected(operation, 'auth revision old')),
    'nobody refused': count(operation => isRejected(operation, 'user empty'))
  }
}
