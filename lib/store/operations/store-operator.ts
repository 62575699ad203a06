// Saves a running store, lists and changes its members through its leader, and records each operation in the history. A
// host runs these flows on a machine that faults do not affect. A change of the members ends within 20 s.

import { ask, type Flow, type Outcome, type Ref, sleep } from '../../runtime/actor/index.js'
import type { Replacement, StoreMemberProtocol, StoreMembers } from '../member/index.js'
import { Backups } from './backups.js'
import { chooseNewMembers, nextAddress } from './new-members.js'
import type { MemberOperation, ReplaceOperation, StoreOperationResult } from './operation.js'
import { type OperationEntry, OperationHistory } from './operation-history.js'
import {
  adviceToResume,
  describeFailure,
  describeProgress,
  describeReplacementFailure,
  type MemberChange,
  summarizeChange,
  summarizeReplacement
} from './wording.js'

export interface OperatedStore {
  /** Returns the host's time, which no advance moves. */
  nowMs(): number
  runningMembers(): readonly string[]
  claimsToLead(address: string): boolean
  /** Receives the addresses that the store has removed so far. */
  onRemoved?(addresses: readonly string[]): void
  readonly record: (entry: OperationEntry) => void
}

type MemberRef = Ref<StoreMemberProtocol>
type Request<V> = (to: MemberRef, timeoutMs: number) => Flow<Outcome<V>>

const requestTimeoutMs = 5_000
const retryMs = 50
/** A replacement retries an error that may be temporary, such as a new leader that has not heard from every member. */
const replacementRetry = { everyMs: 200, forMs: 10_000 }
const finalCodes = [
  'invalid',
  'member exists',
  'member not found',
  'too many learners',
  'not enough started members',
  'unknown message'
]

const failure = (error: string): StoreOperationResult => ({ ok: false, error })
const noMemberRuns = { code: 'unreachable', detail: 'no member of the store is running', definite: true } as const

export class StoreOperator {
  readonly history: OperationHistory
  readonly backups = new Backups()
  readonly #store: OperatedStore

  constructor(store: OperatedStore) {
    this.#store = store
    this.history = new OperationHistory(store.record)
  }

  *listMembers(): Flow<StoreOperationResult> {
    return toResult(yield* this.#list())
  }

  *save(name: string): Flow<StoreOperationResult> {
    const summary = { action: 'save', text: `You save the store as the backup ${name}`, targets: [] }
    const id = this.history.begin(summary)
    const problem = yield* this.backups.save(name, this.#store.runningMembers())
    if (problem === undefined) return { ok: true }
    this.history.fail(id, summary, problem)
    return failure(problem)
  }

  *changeMembers(operation: MemberOperation): Flow<StoreOperationResult> {
    if (operation.action === 'replace') return yield* this.#replace(operation)
    if (operation.address !== undefined) return yield* this.#change({ ...operation, address: operation.address })
    const listed = yield* this.#list()
    if (!listed.ok) return toResult(listed)
    return yield* this.#change({ ...operation, address: nextAddress(listed.value, this.#store.runningMembers()) })
  }

  #list(): Flow<Outcome<StoreMembers>> {
    return this.#askForMembers((to, timeoutMs) => ask(to, timeoutMs, 'members'))
  }

  *#change(change: MemberChange): Flow<StoreOperationResult> {
    const summary = summarizeChange(change)
    const id = this.history.begin(summary)
    const outcome = yield* this.#request(change, id)
    if (!outcome.ok) this.history.fail(id, summary, outcome.error.detail)
    return toResult(outcome)
  }

  *#request({ action, address, isLearner = false }: MemberChange, operation: string): Flow<Outcome<StoreMembers>> {
    const member = { address, operation }
    switch (action) {
      case 'add':
        return yield* this.#askForMembers((to, timeoutMs) => ask(to, timeoutMs, 'addMember', { ...member, isLearner }))
      case 'promote':
        return yield* this.#askForMembers((to, timeoutMs) => ask(to, timeoutMs, 'promoteMember', member))
      case 'remove':
        return yield* this.#askForMembers((to, timeoutMs) => ask(to, timeoutMs, 'removeMember', member))
      case 'move-leader': {
        const moved = yield* this.#askLeader((to, ms) => ask(to, ms, 'transferLeadership', { to: address, operation }))
        if (!moved.ok) return moved
        return yield* this.#askForMembers((_, timeoutMs) => ask(address as MemberRef, timeoutMs, 'members'))
      }
    }
  }

  *#replace(operation: ReplaceOperation): Flow<StoreOperationResult> {
    const { add, remove } = operation
    if (typeof add === 'object') return yield* this.#advanceReplacement({ add, remove }, operation.id)
    const listed = yield* this.#list()
    if (!listed.ok) return toResult(listed)
    const chosen = chooseNewMembers(operation, listed.value, this.#store.runningMembers())
    return yield* this.#advanceReplacement({ add: chosen, remove }, operation.id)
  }

  /** Takes one step. The request is idempotent, so it is repeated even if it may have had an effect. */
  *#advanceReplacement(replacement: Replacement, earlierId: string | undefined): Flow<StoreOperationResult> {
    const summary = summarizeReplacement(replacement)
    const id = earlierId ?? this.history.begin(summary)
    const request = { ...replacement, operation: id }
    const advice = adviceToResume(replacement)
    const deadlineMs = this.#store.nowMs() + replacementRetry.forMs
    for (; ; yield* sleep('monotonic', replacementRetry.everyMs)) {
      const outcome = yield* this.#askOnce((to, ms) => ask(to, ms, 'replaceMembers', request), requestTimeoutMs)
      if (outcome.ok) {
        const { members, removed, step } = outcome.value
        this.#store.onRemoved?.(removed)
        if (step === 'replaced') return { ok: true, members }
        const operation = { action: 'replace', ...replacement, id } as const
        return { ok: true, members, remainder: { operation, progress: describeProgress(outcome.value), advice } }
      }
      const isFinal = finalCodes.includes(outcome.error.code)
      if (!isFinal && this.#store.nowMs() < deadlineMs) continue
      this.history.fail(id, summary, outcome.error.detail)
      const text = describeReplacementFailure(outcome.error)
      return failure(isFinal ? text : `${text}. ${advice}`)
    }
  }

  *#askForMembers(request: Request<StoreMembers>): Flow<Outcome<StoreMembers>> {
    const outcome = yield* this.#askLeader(request)
    if (outcome.ok) this.#store.onRemoved?.(outcome.value.removed)
    return outcome
  }

  /**
   * Retries while there is no leader, for example after the leader was removed. A request is retried only if it
   * definitely had no effect.
   */
  *#askLeader<V>(request: Request<V>): Flow<Outcome<V>> {
    const deadlineMs = this.#store.nowMs() + requestTimeoutMs
    for (; ; yield* sleep('monotonic', retryMs)) {
      const outcome = yield* this.#askOnce(request, Math.max(1, deadlineMs - this.#store.nowMs()))
      if (outcome.ok) return outcome
      const { code, definite } = outcome.error
      const isTransient = definite && (code === 'no leader' || code === 'unreachable')
      if (!isTransient || this.#store.nowMs() + retryMs >= deadlineMs) return outcome
    }
  }

  *#askOnce<V>(request: Request<V>, timeoutMs: number): Flow<Outcome<V>> {
    const running = this.#store.runningMembers()
    const member = running.find(address => this.#store.claimsToLead(address)) ?? running[0]
    if (member === undefined) return { ok: false, error: noMemberRuns }
    return yield* request(member as MemberRef, timeoutMs)
  }
}

const toResult = (outcome: Outcome<StoreMembers>): StoreOperationResult =>
  outcome.ok ? { ok: true, members: outcome.value.members } : failure(describeFailure(outcome.error))
