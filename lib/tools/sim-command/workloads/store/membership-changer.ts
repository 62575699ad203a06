// Changes the store's membership while clients use it, and tracks the current members.
//
// Like an administrator, it sends one request at a time, often one that the store must reject. In some runs it also
// replaces several members at once, and retries until that succeeds or times out. It learns the membership from the
// members' log events, and uses the one with the highest Raft index.

import { ask, type Flow, type Ref, sleep } from '../../../../runtime/actor/index.js'
import type { LogRecord } from '../../../../runtime/sim/index.js'
import type { Random } from '../../../../runtime/std/index.js'
import { pick } from '../../../../runtime/std/index.js'
import type { StoreMemberProtocol } from '../../../../store/member/index.js'
import { randomBetween } from '../random-values.js'
import { parseMemberList, RemovedMembers } from './removed-members.js'

type Member = Ref<StoreMemberProtocol>
type MembershipAction = 'addLearner' | 'addVoter' | 'promote' | 'remove' | 'move'

const timeoutMs = 1500
const sparesMax = 6
const replacedSparesMax = 14 // The limit on new members when several are replaced at once.
const votersMax = 5
const replaceTimeoutMs = 4_000 // How long one replacement is retried.
const retryMs = 50
const commitAttemptsMax = 100

export interface MembershipChangerOptions {
  readonly initialMembers: readonly string[]
  readonly everyMs: number
  readonly random: Random
  /** The fraction of requests that replace several members at once, and a separate random source for them. */
  readonly replacing: { readonly share: number; readonly random: Random }
  /**
   * The minimum number of voters. If disks can be corrupted, the store needs at least three voters, so that a corrupted
   * member can recover (docs/reference/store.md).
   */
  readonly votersMin: number
  /** Starts the store actor of a newly added member. */
  readonly start: (address: string) => void
}

export class MembershipChanger {
  /** All past and present members. Clients send their requests to any of them. The list only grows. */
  readonly allMembers: string[]
  readonly removals = new RemovedMembers()
  /** The removed members that have stopped permanently. */
  readonly stopped = new Set<string>()
  leadershipTransfers = 0
  isStopping = false
  voters: readonly string[]
  learners: readonly string[] = []
  /** The voters of the old configuration. They still vote until the store leaves the joint configuration. */
  outgoing: readonly string[] = []
  readonly #options: MembershipChangerOptions
  #index = 0
  #added = 0
  #target: string

  constructor(options: MembershipChangerOptions) {
    this.#options = options
    this.allMembers = [...options.initialMembers]
    this.voters = options.initialMembers
    this.#target = options.initialMembers[0] as string
  }

  /** Updates the tracked membership from a member's log event. */
  handleLogRecord(record: LogRecord): void {
    const { address, event, fields } = record
    if (event === 'removed') this.stopped.add(address)
    if (event !== 'membership changed') return
    this.removals.handleLogRecord(record)
    if (Number(fields.index) <= this.#index) return
    this.#index = Number(fields.index)
    this.voters = parseMemberList(fields.voters)
    this.learners = parseMemberList(fields.learners)
    this.outgoing = parseMemberList(fields.outgoing ?? '')
    if (fields.kind === 'addLearner' || fields.kind === 'addVoter') this.#startMember(String(fields.member))
    if (fields.kind === 'joint') for (const member of this.members) this.#startMember(member)
  }

  get isJoint(): boolean {
    return this.outgoing.length > 0
  }

  get members(): readonly string[] {
    return [...new Set([...this.voters, ...this.outgoing, ...this.learners])]
  }

  *run(): Flow<void> {
    const { random, everyMs, replacing } = this.#options
    while (!this.isStopping) {
      yield* sleep('monotonic', -Math.log(1 - random()) * everyMs)
      if (random() < 0.3) this.#target = pick(random, this.members)
      const replaces = replacing.share > 0 && replacing.random() < replacing.share
      const done = replaces ? yield* this.#replace() : yield* this.#perform(this.#pickAction())
      if (!done) this.#target = pick(random, this.members)
    }
    if (replacing.share > 0) yield* this.#awaitCommitted()
  }

  /** Commits a no-op entry, which guarantees that all earlier entries, including membership changes, are committed. */
  *#awaitCommitted(): Flow<void> {
    for (let tries = 0; tries < commitAttemptsMax; tries++) {
      const reply = yield* ask(this.#target as Member, timeoutMs, 'alarms', { action: 'deactivate', member: 'nobody' })
      if (reply.ok) return
      this.#target = pick(this.#options.replacing.random, this.members)
      yield* sleep('monotonic', retryMs)
    }
  }

  /** Replaces several members at once. Returns false if the replacement was not confirmed in time. */
  *#replace(): Flow<boolean> {
    const { random } = this.#options.replacing
    const replacement = this.#generateReplacement()
    if (replacement === undefined) return true
    let isIndeterminate = false
    for (let waitedMs = 0; waitedMs < replaceTimeoutMs && !this.isStopping; waitedMs += retryMs) {
      const reply = yield* ask(this.#target as Member, timeoutMs, 'replaceMembers', replacement)
      if (reply.ok && reply.value.step === 'replaced') return true
      isIndeterminate ||= reply.ok ? reply.value.step === 'joint' : !reply.error.definite
      if (!reply.ok) this.#target = pick(random, this.members)
      yield* sleep('monotonic', retryMs)
    }
    // Wait, because an indeterminate replacement may still change the voters.
    if (isIndeterminate) yield* sleep('monotonic', 2 * timeoutMs)
    return false
  }

  /**
   * Picks the members to add, preferring existing learners, and random voters to remove. The most likely choice keeps
   * the number of voters.
   */
  #generateReplacement(): { add: string[]; remove: string[] } | undefined {
    const { votersMin, initialMembers, replacing } = this.#options
    const { random } = replacing
    const sparesLeft = Math.max(0, replacedSparesMax - this.#added)
    const size = Math.min(votersMax, Math.max(votersMin, this.voters.length + pick(random, [0, 0, 0, 1, 2, -1, -2])))
    const addCount = Math.min(randomBetween(random, 0, size), this.learners.length + sparesLeft)
    const removeCount = this.voters.length + addCount - size
    if (addCount + removeCount === 0 || removeCount < 0 || removeCount > this.voters.length || size === 0)
      return undefined
    const remove = [...this.voters]
    while (remove.length > removeCount) remove.splice(Math.floor(random() * remove.length), 1)
    const add = this.learners.slice(0, addCount)
    while (add.length < addCount) add.push(`control-${initialMembers.length + this.#added++}/store`)
    return { add, remove }
  }

  #startMember(address: string): void {
    if (this.allMembers.includes(address)) return
    this.allMembers.push(address)
    this.#options.start(address)
  }

  #pickAction(): MembershipAction {
    const { random, votersMin } = this.#options
    const candidates: MembershipAction[] = ['move']
    if (this.#added < sparesMax) candidates.push('addLearner', 'addLearner')
    if (this.#added < sparesMax && this.voters.length < votersMax) candidates.push('addVoter')
    if (this.learners.length > 0 && this.voters.length < votersMax) candidates.push('promote', 'promote', 'promote')
    if (this.voters.length > votersMin || this.learners.length > 0) candidates.push('remove')
    return pick(random, candidates)
  }

  *#perform(action: MembershipAction): Flow<boolean> {
    const to = this.#target as Member
    const { random, votersMin, initialMembers } = this.#options
    switch (action) {
      case 'addLearner':
      case 'addVoter': {
        const address = `control-${initialMembers.length + this.#added}/store`
        const reply = yield* ask(to, timeoutMs, 'addMember', { address, isLearner: action === 'addLearner' })
        if (reply.ok) this.#startMember(address)
        // Never reuse an address that may have been added.
        if (reply.ok || !reply.error.definite || this.allMembers.includes(address)) this.#added++
        return reply.ok
      }
      case 'promote': {
        const reply = yield* ask(to, timeoutMs, 'promoteMember', { address: pick(random, this.learners) })
        return reply.ok
      }
      case 'remove': {
        const candidates = this.voters.length > votersMin ? this.members : this.learners
        const reply = yield* ask(to, timeoutMs, 'removeMember', { address: pick(random, candidates) })
        // An indeterminate removal may still take effect, so wait before removing another member.
        if (!reply.ok && !reply.error.definite) yield* sleep('monotonic', 2 * timeoutMs)
        return reply.ok
      }
      case 'move': {
        const reply = yield* ask(to, timeoutMs, 'transferLeadership', { to: pick(random, this.members) })
        if (reply.ok) this.leadershipTransfers++
        return reply.ok
      }
    }
  }
}
