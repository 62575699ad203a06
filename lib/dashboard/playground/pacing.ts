// Chooses the playground's speed until the user picks one. An election takes only milliseconds, so the first election and those that the
// user causes are shown in slow motion.

import { machineOf } from '../../runtime/actor/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import type { Action } from '../actions/index.js'

export const frameMs = 16

/** The first election ends only 4 ms after two store members have started. */
const firstElection = 0.001
const laterElection = 0.002
/** The speed while the components start. */
const start = 0.005
const usual = 0.05
const slowMax = 0.25 // Above this speed, the user is not watching details, so elections are not slowed down.
const shownAfterUs = 1500 // How long the new leader is shown before playback speeds up again.
const electionUsMax = 100_000
/** The speed while the members wait for a silent leader to time out, which takes a few tenths of a second. */
const silence = 0.1
const silenceUsMax = 1_000_000

/** There is nothing to show before the first store member is up, so that period is skipped. */
const hidden = Number.POSITIVE_INFINITY

export class Pacing {
  speed: number
  #leader = ''
  #next: { readonly atUs: number; readonly speed: number } | undefined
  #before = usual
  #stopped = 0
  #isOpening: boolean
  #awaitsTimeout = false

  /** If `opens` is false, playback starts paused. */
  constructor(opens: boolean) {
    this.#isOpening = opens
    this.speed = opens ? hidden : 0
  }

  /** Applies the user's choice and cancels automatic speed changes, unless the user only pauses and resumes. */
  choose(speed: number): void {
    if (speed === this.speed) return
    if (speed === 0) this.#stopped = this.speed
    else if (this.speed !== 0 || speed !== this.#stopped) {
      this.#isOpening = false
      this.#next = undefined
    }
    this.speed = speed
  }

  heard(record: TraceRecord): void {
    if (this.#awaitsTimeout && record.what === 'actor' && record.state === 'running' && record.facts.leader === '')
      this.#elects(record.atUs)
    if (record.what !== 'note') return
    const { atUs, address, event } = record
    if (event === 'became leader') {
      this.#leader = address
      if (this.#isOpening) this.#next = { atUs: atUs + shownAfterUs, speed: start }
      else if (this.#next !== undefined) this.#next = { atUs: atUs + shownAfterUs, speed: this.#before }
    } else if (this.#isOpening && event === 'recovered' && this.speed === hidden) this.speed = firstElection
    else if (this.#isOpening && event === 'started leading') {
      this.#isOpening = false
      this.#next = { atUs: atUs + shownAfterUs, speed: usual }
    }
  }

  /** If the action kills the store's leader, slows down so that the user can see the next election. */
  did(atUs: number, action: Action): void {
    if (this.speed === 0 || this.speed > slowMax || this.#leader === '') return
    const names = [this.#leader, machineOf(this.#leader), 'store:leader', 'leader']
    if (action.action !== 'kill' || !names.includes(action.targets[0] ?? '')) return
    this.#before = this.#isOpening ? usual : (this.#next?.speed ?? this.speed)
    this.#isOpening = false
    this.#awaitsTimeout = action.power === true
    this.#next = { atUs: atUs + silenceUsMax, speed: this.#before }
    if (this.#awaitsTimeout) this.speed = silence
    else this.#elects(atUs)
  }

  #elects(atUs: number): void {
    this.#awaitsTimeout = false
    if (this.#next === undefined || this.speed === 0) return
    this.speed = Math.min(this.speed, laterElection)
    this.#next = { atUs: atUs + electionUsMax, speed: this.#before }
  }

  reached(us: number): void {
    if (this.#next === undefined || us < this.#next.atUs) return
    this.speed = this.#next.speed
    this.#next = undefined
  }
}
