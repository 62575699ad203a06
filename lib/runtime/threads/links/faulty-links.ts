// FaultyLinks: what becomes of the envelopes that one thread sends from machine to machine while a link has a fault.
//
// Guarantee: as in the simulator (lib/runtime/sim/link.ts). Supervision is never lost, doubled or reordered, and overtakes nothing; it
// waits for a cut to heal. A death behind a cut is told after `detectionMs` all the same.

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
  /** Sends it at once. False: refused. */
  send(envelope: Envelope): boolean
  refused(envelope: Envelope): void
  lost(envelope: Envelope): void
  lives(address: string): Promise<boolean>
  /** No link has a fault any more, and nothing is held back. */
  mended(): void
}

/** Supervision that waits behind cuts; more is lost. */
const heldMax = 1 << 16
const whole: LinkCondition = {}

export class FaultyLinks {
  readonly #wire: Wire
  readonly #random: Random
  readonly #lines = new Map<string, DelayLine<Envelope>>() // By `from>to`; none is empty.
  readonly #held = new Map<Envelope, NodeJS.Timeout | undefined>() // In the order of their sending.
  readonly #doubles = new WeakSet<Envelope>()
  #links: ReadonlyMap<string, LinkCondition> = new Map()

  constructor(wire: Wire, random: Random) {
    this.#wire = wire
    this.#random = random
  }

  /** Whether nothing is held back that is still to leave. */
  get quiet(): boolean {
    return this.#lines.size === 0 && this.#held.size === 0
  }

  /** The slow ways on which something is under way, as `from>to`. */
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

  /** Whether that envelope has to go through `send`, even if its receiver is in this thread. */
  readonly affects = (envelope: Envelope): boolean => {
    const way = wayOf(envelope)
    return this.#links.has(way) || this.#lines.has(way)
  }

  /** False: refused, the way there is full. */
  send(envelope: Envelope): boolean {
    const way = wayOf(envelope)
    const link = this.#links.get(way) ?? whole
    if (isSupervision(envelope)) return link.cut === true ? this.#hold(envelope) : this.#convey(envelope)
    const [first, second] = drawArrivals(link, this.#random)
    if (first === undefined) {
      this.#wire.lost(envelope)
      return true
    }
    // A refusal promises that nothing happened, so only what was taken is doubled, and a double that finds no room is dropped.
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

  /** A death is told when it is detected; who watches somebody dead behind a cut is told so then. */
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
