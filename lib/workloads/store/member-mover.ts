// Changes the store's membership while clients use it, and tracks the current members.
//
// Like an administrator, it sends one request at a time, often one that the store must reject. In some runs it also
// replaces several members at once, and retries until that succeeds or times out. It learns the membership from the
// members' log events, and uses the one with the highest Raft index.

import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import type { LogRecord } from '../../runtime/sim/index.js'
import type { Random } from '../../runtime/std/index.js'
import { pick } from '../../runtime/std/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'
import { between } from '../draw.js'
import { listOf, Removals } from './removals.js'

type Member = Ref<StoreMemberProtocol>
type Wish = 'addLearner' | 'addVoter' | 'promote' | 'remove' | 'move'

const timeoutMs = 1500
const sparesMax = 6
const replacedSparesMax = 14 // The limit on new members when several are replaced at once.
const votersMax = 5
const patienceMs = 4_000 // How long one replacement is retried.
const askAgainMs = 50
const decidedTriesMax = 100

export interface MoverOptions {
  readonly founders: readonly string[]
  readonly everyMs: number
  readonly random: Random
  /** The fraction of requests that replace several members at once, and a separate random source for them. */
  readonly replacing: { readonly share: number; readonly random: Random }
  /**
   * The minimum number of voters. If disks can be corrupted, a member needs at least three voters to recover
   * (docs/reference/store.md).
   */
  readonly votersMin: number
  /** Starts the store actor of a newly added member. */
  readonly start: (address: string) => void
}

export class MemberMover {
  /** All past and present members. Clients send their requests to any of them. The list only grows. */
  readonly known: string[]
  readonly removals = new Removals()
  /** The removed members that have stopped permanently. */
  readonly gone = new Set<string>()
  moved = 0
  isStopping = false
  voters: readonly string[]
  learners: readonly string[] = []
  /** The voters of the old configuration. They still vote until the store leaves the joint configuration. */
  outgoing: readonly string[] = []
  readonly #options: MoverOptions
  #index = 0
  #added = 0
  #at: string

  constructor(options: MoverOptions) {
    this.#options = options
    this.known = [...options.founders]
    this.voters = options.founders
    this.#at = options.founders[0] as string
  }

  /** Updates the tracked membership from a member's log event. */
  heard(record: LogRecord): void {
    const { address, event, fields } = record
    if (event === 'removed') this.gone.add(address)
    if (event !== 'membership changed') return
    this.removals.heard(record)
    if (Number(fields.index) <= this.#index) return
    this.#index = Number(fields.index)
    this.voters = listOf(fields.voters)
    this.learners = listOf(fields.learners)
    this.outgoing = listOf(fields.outgoing ?? '')
    if (fields.kind === 'addLearner' || fields.kind === 'addVoter') this.#begin(String(fields.member))
    if (fields.kind === 'joint') for (const member of this.members) this.#begin(member)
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
      yield* sleep('real', -Math.log(1 - random()) * everyMs)
      if (random() < 0.3) this.#at = pick(random, this.members)
      const replaces = replacing.share > 0 && replacing.random() < replacing.share
      const done = replaces ? yield* this.#replace() : yield* this.#wish(this.#draw())
      if (!done) this.#at = pick(random, this.members)
    }
    if (replacing.share > 0) yield* this.#awaitDecided()
  }

  /** Commits a no-op entry, which guarantees that all earlier entries, including membership changes, are committed. */
  *#awaitDecided(): Flow<void> {
    for (let tries = 0; tries < decidedTriesMax; tries++) {
      const answer = yield* ask(this.#at as Member, timeoutMs, 'alarms', { action: 'deactivate', member: 'nobody' })
      if (answer.ok) return
      this.#at = pick(this.#options.replacing.random, this.members)
      yield* sleep('real', askAgainMs)
    }
  }

  /** Replaces several members at once. Returns false if the replacement was not confirmed in time. */
  *#replace(): Flow<boolean> {
    const { random } = this.#options.replacing
    const wish = this.#drawReplacement()
    if (wish === undefined) return true
    let isDoubtful = false
    for (let waitedMs = 0; waitedMs < patienceMs && !this.isStopping; waitedMs += askAgainMs) {
      const answer = yield* ask(this.#at as Member, timeoutMs, 'replaceMembers', wish)
      if (answer.ok && answer.value.step === 'replaced') return true
      isDoubtful ||= answer.ok ? answer.value.step === 'joint' : !answer.error.definite
      if (!answer.ok) this.#at = pick(random, this.members)
      yield* sleep('real', askAgainMs)
    }
    // Wait, because an indeterminate replacement may still change the voters.
    if (isDoubtful) yield* sleep('real', 2 * timeoutMs)
    return false
  }

  /**
   * Picks the members to add, preferring existing learners, and random voters to remove. The most likely choice keeps
   * the number of voters.
   */
  #drawReplacement(): { add: string[]; remove: string[] } | undefined {
    const { votersMin, founders, replacing } = this.#options
    const { random } = replacing
    const fresh = Math.max(0, replacedSparesMax - this.#added)
    const size = Math.min(votersMax, Math.max(votersMin, this.voters.length + pick(random, [0, 0, 0, 1, 2, -1, -2])))
    const come = Math.min(between(random, 0, size), this.learners.length + fresh)
    const go = this.voters.length + come - size
    if (come + go === 0 || go < 0 || go > this.voters.length || size === 0) return undefined
    const remove = [...this.voters]
    while (remove.length > go) remove.splice(Math.floor(random() * remove.length), 1)
    const add = this.learners.slice(0, come)
    while (add.length < come) add.push(`control-${founders.length + this.#added++}/store`)
    return { add, remove }
  }

  #begin(address: string): void {
    if (this.known.includes(address)) return
    this.known.push(address)
    this.#options.start(address)
  }

  #draw(): Wish {
    const { random, votersMin } = this.#options
    const may: Wish[] = ['move']
    if (this.#added < sparesMax) may.push('addLearner', 'addLearner')
    if (this.#added < sparesMax && this.voters.length < votersMax) may.push('addVoter')
    if (this.learners.length > 0 && this.voters.length < votersMax) may.push('promote', 'promote', 'promote')
    if (this.voters.length > votersMin || this.learners.length > 0) may.push('remove')
    return pick(random, may)
  }

  *#wish(wish: Wish): Flow<boolean> {
    const to = this.#at as Member
    const { random, votersMin, founders } = this.#options
    switch (wish) {
      case 'addLearner':
      case 'addVoter': {
        const address = `control-${founders.length + this.#added}/store`
        const answer = yield* ask(to, timeoutMs, 'addMember', { address, isLearner: wish === 'addLearner' })
        if (answer.ok) this.#begin(address)
        // Never reuse an address that may have been added.
        if (answer.ok || !answer.error.definite || this.known.includes(address)) this.#added++
        return answer.ok
      }
      case 'promote': {
        const answer = yield* ask(to, timeoutMs, 'promoteMember', { address: pick(random, this.learners) })
        return answer.ok
      }
      case 'remove': {
        const may = this.voters.length > votersMin ? this.members : this.learners
        const answer = yield* ask(to, timeoutMs, 'removeMember', { address: pick(random, may) })
        // An indeterminate removal may still take effect, so wait before removing another member.
        if (!answer.ok && !answer.error.definite) yield* sleep('real', 2 * timeoutMs)
        return answer.ok
      }
      case 'move': {
        const answer = yield* ask(to, timeoutMs, 'transferLeadership', { to: pick(random, this.members) })
        if (answer.ok) this.moved++
        return answer.ok
      }
    }
  }
}
