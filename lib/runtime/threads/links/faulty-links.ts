// Applies link faults to the envelopes that one thread sends between machines.
//
// The guarantees are the same as in the simulator (lib/runtime/sim/link.ts). Supervision messages are never lost,
// duplicated or reordered, and never overtake other messages. They wait for a cut to heal, except that an actor's death
// is reported after `detectionMs` even across a cut.

import {
  detectionMs,
  downNotice,
  drawArrivals,
  drawDelayMs,
  type Envelope,
  isSupervision,
  type LinkCondition,
  machineOf
} from '../../actor/index.js'
import type { Random } from '../../std/index.js'
import { DelayLine } from './delay-line.js'

export interface Wire {
  /** Sends an envelope without applying faults. Returns false if it was rejected. */
  send(envelope: Envelope): boolean
  refused(envelope: Envelope): void
  lost(envelope: Envelope): void
  lives(address: string): Promise<boolean>
  /** Called when no link has a fault any more and no envelope is delayed or held. */
  mended(): void
}

/** The most supervision messages that can wait for cuts to heal. Further ones are lost. */
const heldMax = 1 << 16
const whole: LinkCondition = {}

export class FaultyLinks {
  readonly #wire: Wire
  readonly #random: Random
  readonly #lines = new Map<string, DelayLine<Envelope>>() // The queues of slow links, by `from>to`. Empty queues are removed.
  /** The supervision messages that wait for a cut to heal, in the order in which they were sent. */
  readonly #held = new Map<Envelope, NodeJS.Timeout | undefined>()
  readonly #doubles = new WeakSet<Envelope>()
  #links: ReadonlyMap<string, LinkCondition> = new Map()

  constructor(wire: Wire, random: Random) {
    this.#wire = wire
    this.#random = random
  }

  /** Whether no envelope is delayed or held. */
  get quiet(): boolean {
    return this.#lines.size === 0 && this.#held.size === 0
  }

  /** The slow links that have envelopes in flight, as `from>to`. */
  get delaying(): readonly string[] {
    return [...this.#lines.keys()]
  }

  set(links: ReadonlyMap<string, LinkCondition>): void {
    this.#links = links
    for (const [way, line] of this.#lines) {
      const { delayMs = 0, jitterMs = 0 } = links.get(way) ?? whole
      line.hurry(delayMs + jitterMs)
    }
    for (const envelope of [...this.#held.keys()]) if (links.get(wayOf(envelope))?.cut !== true) this.#release(envelope)
    this.#tellIfMended()
  }

  /** Returns whether an envelope must go through `send`, even if its receiver is in this thread. */
  readonly affects = (envelope: Envelope): boolean => {
    const way = wayOf(envelope)
    return this.#links.has(way) || this.#lines.has(way)
  }

  /** Sends an envelope, subject to the faults of its link. Returns false if the link is full. */
  send(envelope: Envelope): boolean {
    const way = wayOf(envelope)
    const link = this.#links.get(way) ?? whole
    if (isSupervision(envelope)) return link.cut === true ? this.#hold(envelope) : this.#convey(envelope)
    const [first, second] = drawArrivals(link, this.#random)
    if (first === undefined) {
      this.#wire.lost(envelope)
      return true
    }
    // A rejection guarantees that the request had no effect. So only an accepted envelope is duplicated, and a
    // duplicate that does not fit is dropped silently.
    const isTaken = this.#pass(way, envelope, first.delayMs, first.isInOrder)
    if (isTaken && second !== undefined) this.#pass(way, this.#double(envelope), second.delayMs, second.isInOrder)
    return isTaken
  }

  /** Filters incoming messages too, because a thread that was paused when its link was cut does not know about the cut yet. */
  readonly admits = (envelope: Envelope): boolean => {
    const isCutOff = this.#links.get(wayOf(envelope))?.cut === true && !isSupervision(envelope)
    if (isCutOff) this.#wire.lost(envelope)
    return !isCutOff
  }

  close(): void {
    for (const line of this.#lines.values()) line.close()
    for (const timer of this.#held.values()) clearTimeout(timer)
  }

  #double(envelope: Envelope): Envelope {
    const double = { ...envelope }
    this.#doubles.add(double)
    return double
  }

  #pass(way: string, envelope: Envelope, delayMs: number, isInOrder: boolean): boolean {
    if (delayMs === 0 && !this.#lines.has(way)) return this.#wire.send(envelope)
    return this.#lineOf(way).send(envelope, delayMs, isInOrder)
  }

  #lineOf(way: string): DelayLine<Envelope> {
    const known = this.#lines.get(way)
    if (known !== undefined) return known
    const line = new DelayLine<Envelope>(envelope => {
      if (!this.#wire.send(envelope) && !this.#doubles.has(envelope)) this.#wire.refused(envelope)
      if (line.empty && this.#lines.get(way) === line) this.#lines.delete(way)
      this.#tellIfMended()
    })
    this.#lines.set(way, line)
    return line
  }

  #convey(envelope: Envelope): boolean {
    const way = wayOf(envelope)
    this.#lines.get(way)?.fence()
    return this.#pass(way, envelope, drawDelayMs(this.#links.get(way) ?? whole, this.#random), true)
  }

  #hold(envelope: Envelope): boolean {
    const expires = envelope.kind === 'down' || envelope.kind === 'monitor'
    if (this.#held.size >= heldMax) this.#wire.lost(envelope)
    else this.#held.set(envelope, expires ? setTimeout(() => void this.#expire(envelope), detectionMs) : undefined)
    return true
  }

  #release(envelope: Envelope): void {
    clearTimeout(this.#held.get(envelope))
    this.#held.delete(envelope)
    if (!this.#convey(envelope)) this.#wire.refused(envelope)
  }

  /**
   * Handles a held message after the failure detection timeout. A `down` is delivered despite the cut, and a `monitor`
   * for a dead actor gets a `down` in reply.
   */
  async #expire(envelope: Envelope): Promise<void> {
    const { kind, from, to } = envelope
    if (kind === 'down') return this.#release(envelope)
    if (!(await this.#wire.lives(to)) && this.#held.delete(envelope)) this.#wire.send(downNotice(to, from, 'unreachable'))
  }

  #tellIfMended(): void {
    if (this.#links.size === 0 && this.quiet) this.#wire.mended()
  }
}

const wayOf = ({ from, to }: Envelope): string => `${machineOf(from)}>${machineOf(to)}`
