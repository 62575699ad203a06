// Pace: turns the time that passes into ticks of Raft, and says when a member must next be woken for them.
//
// An idle member sleeps through the ticks at which nothing would happen. They are counted when it is next awake for whatever reason, so
// who speaks to Raft takes it from `raftNow`: otherwise a silence would seem longer than it was.
// Guarantee: the tick at which something happens comes by its timer alone, and after a member was held up it comes a whole tick later. By then
// the member has read what waited for it: else it would take its leader for silent whose heartbeats are in its own mailbox.

import type { Raft } from '../../raft/index.js'
import type { Replica } from '../member.js'

type Clock = { readonly nowMs: number }

/** With 10 ms, and heartbeats as often as etcd's, an idle store costs a quarter of a core. */
export const tickMsDefault = 50
/** What else a member looks after when it is awake waits no longer than this. */
const sleepMsMax = 1_000
/** A timer may fire a little before its time. */
const slackMs = 0.5
/** Under load a follower hears its leader all the time: it moves its timer only if that saves such a wait. */
const postponedTicksMin = 2

export class Pace {
  readonly #tickMs: number
  #sinceMs: number // When the last tick was.
  #wakesMs = Number.POSITIVE_INFINITY // When the timer that is set will fire.

  constructor(tickMs: number, nowMs: number) {
    this.#tickMs = tickMs
    this.#sinceMs = nowMs
  }

  /** Counts the ticks that have passed in which nothing was due. */
  keep(raft: Raft, nowMs: number): void {
    const passed = Math.floor((nowMs - this.#sinceMs + slackMs) / this.#tickMs)
    if (passed < 1) return
    const { quietTicks } = raft
    const quiet = Math.min(passed, quietTicks)
    for (let tick = 0; tick < quiet; tick++) raft.tick()
    if (passed <= quietTicks + 1) this.#sinceMs += quiet * this.#tickMs
    else this.#sinceMs = quiet > 0 ? nowMs : nowMs - this.#tickMs // What was missed is never caught up.
  }

  /** To be called when its timer fired. */
  wake(raft: Raft, nowMs: number): void {
    this.#wakesMs = Number.POSITIVE_INFINITY
    this.keep(raft, nowMs)
    if (nowMs - this.#sinceMs + slackMs < this.#tickMs || raft.quietTicks > 0) return
    raft.tick()
    this.#sinceMs += this.#tickMs
  }

  /** When so many more ticks have been counted. */
  msAfter(ticks: number): number {
    return this.#sinceMs + ticks * this.#tickMs
  }

  /** Time in which Raft stands still. */
  skip(nowMs: number): void {
    this.#wakesMs = Number.POSITIVE_INFINITY
    this.#sinceMs = nowMs
  }

  /** How long until it is to be woken, if its timer must be set anew. `otherMs`: when it has something else to do. */
  sleepMs(raft: Raft, nowMs: number, otherMs: number): number | undefined {
    const tickAtMs = this.#sinceMs + (raft.quietTicks + 1) * this.#tickMs
    const wakesMs = Math.min(tickAtMs, otherMs, nowMs + sleepMsMax)
    const isSet = wakesMs > this.#wakesMs - slackMs && wakesMs < this.#wakesMs + postponedTicksMin * this.#tickMs
    if (isSet) return undefined
    this.#wakesMs = wakesMs
    return Math.max(0, wakesMs - nowMs)
  }
}

/** Raft, as of this moment. */
export function raftNow({ nowMs }: Clock, { pace, raft }: Replica): Raft {
  pace.keep(raft, nowMs)
  return raft
}
