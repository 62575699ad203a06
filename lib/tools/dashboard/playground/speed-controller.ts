// Chooses the playground's speed until the user picks one. An election takes only milliseconds, so the first election
// and those that the user causes are shown in slow motion. A Lease takes 15 s to expire, so that wait is shown in real
// time.

import { machineOf } from '../../../runtime/actor/index.js'
import type { TraceRecord } from '../../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'

export const frameMs = 16

/** The first election ends only 4 ms after two store members have started. */
const firstElectionSpeed = 0.001
const laterElectionSpeed = 0.002
/** The speed while the components start. */
const startupSpeed = 0.005
const defaultSpeed = 0.05
const slowMotionSpeedMax = 0.25 // Above this speed, the user is not watching details, so elections are not slowed down.
const lingerUs = 1500 // How long the new leader is shown before playback speeds up again.
const electionUsMax = 100_000
/** The speed while the members wait for a silent leader to time out, which takes one or two seconds. */
const leaderTimeoutSpeed = 0.5
const leaderTimeoutUsMax = 3_000_000
/** The speed while the standbys of a scheduler or controller manager wait for their dead leader's Lease to expire. */
const leaseExpirySpeed = 1
const leaseExpiryUsMax = 20_000_000

/** There is nothing to show before the first store member is up, so that period is skipped. */
const fastForwardSpeed = Number.POSITIVE_INFINITY

const nameOf = (address: string): string => address.slice(address.indexOf('/') + 1)

export class SpeedController {
  speed: number
  #leader = ''
  #term = 0
  #nextChange: { readonly atUs: number; readonly speed: number } | undefined
  #speedBeforeElection = defaultSpeed
  #speedBeforePause = 0
  #isShowingStartup: boolean
  #awaitsTimeout = false
  /** The address of the leading scheduler and of the leading controller manager, by the name of the actor. */
  readonly #leaseHolders = new Map<string, string>()
  readonly #awaitedLeases = new Set<string>()

  /** If `showsStartup` is false, playback starts paused. */
  constructor(showsStartup: boolean) {
    this.#isShowingStartup = showsStartup
    this.speed = showsStartup ? fastForwardSpeed : 0
  }

  /** Whether playback is fast only until an election begins. */
  get awaitsElection(): boolean {
    return this.speed === fastForwardSpeed || (this.#awaitsTimeout && this.#nextChange !== undefined)
  }

  /** Applies the user's choice and cancels automatic speed changes, unless the user only pauses and resumes. */
  setUserSpeed(speed: number): void {
    if (speed === this.speed) return
    if (speed === 0) this.#speedBeforePause = this.speed
    else if (this.speed !== 0 || speed !== this.#speedBeforePause) {
      this.#isShowingStartup = false
      this.#nextChange = undefined
      this.#awaitedLeases.clear()
    }
    this.speed = speed
  }

  handleRecord(record: TraceRecord): void {
    // A timeout alone may start no election, because the other member can still ignore the pre-vote.
    if (this.#awaitsTimeout && record.what === 'actor' && Number(record.facts.term) > this.#term)
      this.#slowForElection(record.atUs)
    if (record.what !== 'note') return
    const { atUs, address, event } = record
    if (event === 'started leading') this.#handleLeaseHolder(atUs, address)
    if (event === 'became leader') {
      this.#leader = address
      this.#term = Number(record.fields.term)
      if (this.#isShowingStartup) this.#nextChange = { atUs: atUs + lingerUs, speed: startupSpeed }
      else if (this.#nextChange !== undefined)
        this.#nextChange = { atUs: atUs + lingerUs, speed: this.#speedBeforeElection }
    } else if (this.#isShowingStartup && event === 'recovered' && this.speed === fastForwardSpeed)
      this.speed = firstElectionSpeed
    else if (this.#isShowingStartup && event === 'started leading') {
      this.#isShowingStartup = false
      this.#nextChange = { atUs: atUs + lingerUs, speed: defaultSpeed }
    }
  }

  /** If the action kills the store's leader, hurries to the next election, and slows down for that. */
  handleAction(atUs: number, action: Action): void {
    if (action.action === 'kill' || action.action === 'pause') this.#hurryLeaseExpiry(atUs, action.targets[0] ?? '')
    if (this.speed === 0 || this.speed > slowMotionSpeedMax || this.#leader === '') return
    const names = [this.#leader, machineOf(this.#leader), 'store:leader', 'leader']
    if (action.action !== 'kill' || !names.includes(action.targets[0] ?? '')) return
    this.#speedBeforeElection = this.#isShowingStartup ? defaultSpeed : (this.#nextChange?.speed ?? this.speed)
    this.#isShowingStartup = false
    this.#awaitsTimeout = true
    this.#nextChange = { atUs: atUs + leaderTimeoutUsMax, speed: this.#speedBeforeElection }
    this.speed = leaderTimeoutSpeed
  }

  #hurryLeaseExpiry(atUs: number, target: string): void {
    if (this.speed === 0 || this.#leaseHolders.get(nameOf(target)) !== target) return
    if (this.#awaitedLeases.size === 0) {
      if (this.speed > slowMotionSpeedMax) return
      this.#speedBeforeElection = this.#nextChange?.speed ?? this.speed
    }
    this.#awaitedLeases.add(nameOf(target))
    this.#nextChange = { atUs: atUs + leaseExpiryUsMax, speed: this.#speedBeforeElection }
    this.speed = leaseExpirySpeed
  }

  #handleLeaseHolder(atUs: number, address: string): void {
    this.#leaseHolders.set(nameOf(address), address)
    if (this.#awaitedLeases.delete(nameOf(address)) && this.#awaitedLeases.size === 0)
      this.#nextChange = { atUs, speed: this.#speedBeforeElection }
  }

  #slowForElection(atUs: number): void {
    this.#awaitsTimeout = false
    if (this.#nextChange === undefined || this.speed === 0) return
    this.speed = Math.min(this.speed, laterElectionSpeed)
    this.#nextChange = { atUs: atUs + electionUsMax, speed: this.#speedBeforeElection }
  }

  advanceTo(us: number): void {
    if (this.#nextChange === undefined || us < this.#nextChange.atUs) return
    this.speed = this.#nextChange.speed
    this.#nextChange = undefined
    this.#awaitedLeases.clear()
  }
}
