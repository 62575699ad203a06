// SlotReader: what one thread noted of messages, slot by slot, from where its reader stopped to where the thread was when it copied them.
//
// Guarantee: what it shows was written whole. What was written over meanwhile, and what is more than the reader takes at a time, is counted.

import { handledAt, headAt, type Memory, slotsMax, slotWords } from './memory.js'
import { epochBits, epochUs, nameBits, Op } from './scribe.js'

/** So many slots behind the writer's own word may already be other ones: processors let writes overtake each other. */
const tornMax = 64
const mask = slotsMax - 1
const lapUs = epochUs * 2 ** epochBits // Then epochs are counted anew.
const earlyUsMax = 60_000_000 // A slot is never that much later than now.
const nameMask = (1 << nameBits) - 1
const wordOfOp = 2

export interface Skipped {
  readonly sinceUs: number
  readonly atUs: number
  readonly messages: number
}

export class SlotReader {
  /** When what is shown happened; Infinity: nothing is left. */
  atUs = Number.POSITIVE_INFINITY
  /** How often something was skipped. */
  skips = 0
  readonly #memory: Memory
  #slot = -1 // The one that is shown, or will be.
  #copy = new Int32Array(0)
  #place = 0 // The current slot's position in the copy.
  #handled = 0
  /** When what was shown before happened; 0: nothing was. */
  lastUs = 0
  #nowUs = 0

  constructor(memory: Memory) {
    this.#memory = memory
  }

  /** Copies what is new, at most `slotsLimit`, the latest. Answers what it left out. */
  take(slotsLimit: number, nowUs: number): Skipped | undefined {
    const { header, slots } = this.#memory
    const isFirst = this.#nowUs === 0
    this.#nowUs = nowUs
    const end = Atomics.load(header, headAt)
    const handled = Atomics.load(header, handledAt)
    const isYoung = slots[(end & mask) * slotWords + wordOfOp] === 0
    const from = isFirst ? (isYoung ? 0 : (end - slotsMax) | 0) : this.#slot
    const count = Math.min((end - from) | 0, slotsLimit, isYoung ? slotsMax : slotsMax - tornMax)
    const copy = copied(slots, (end - count) | 0, count)
    // Whatever was written over while it was copied.
    const torn = isYoung ? 0 : Math.max(0, Math.min(count, count + tornMax - slotsMax + ((Atomics.load(header, headAt) - end) | 0)))
    this.#copy = copy
    this.#place = torn * slotWords
    this.#slot = (end - count + torn) | 0
    this.atUs = this.#timeUs()
    const before = this.#handled
    this.#handled = handled
    if (this.#slot === from) return undefined
    this.skips++
    const messages = ((handled - before) | 0) - this.#handledInCopy()
    return messages > 0 ? { sinceUs: this.lastUs, atUs: Math.min(this.atUs, nowUs), messages } : undefined
  }

  /** How much its writer has written since. */
  get unread(): number {
    const count = (Atomics.load(this.#memory.header, headAt) - this.#slot) | 0
    return count < 0 || count > slotsMax ? slotsMax : count
  }

  next(): void {
    this.lastUs = this.atUs
    this.#slot = (this.#slot + 1) | 0
    this.#place += slotWords
    this.atUs = this.#timeUs()
  }

  get slot(): number {
    return this.#slot
  }

  get op(): number {
    return this.#word(2) >>> 29
  }

  get kind(): number {
    return (this.#word(2) >>> 25) & 15
  }

  get type(): number {
    return (this.#word(2) >>> epochBits) & nameMask
  }

  /** An actor of the thread: who sent it, or handled it. */
  get self(): number {
    return this.#word(1) >>> 16
  }

  get other(): number {
    return this.#word(1) & 0xffff
  }

  /** Its time within the epoch; of what was sent, its stamp. */
  get stamp(): number {
    return this.#word(0)
  }

  get more(): number {
    return this.#word(3)
  }

  #word(at: number): number {
    return this.#copy[this.#place + at] as number
  }

  #timeUs(): number {
    if (this.#place >= this.#copy.length) return Number.POSITIVE_INFINITY
    const epoch = this.#word(2) & ((1 << epochBits) - 1)
    const us = epoch * epochUs + this.#word(0)
    return us + Math.floor((this.#nowUs + earlyUsMax - us) / lapUs) * lapUs
  }

  #handledInCopy(): number {
    let count = 0
    for (let at = this.#place + wordOfOp; at < this.#copy.length; at += slotWords) {
      const op = (this.#copy[at] as number) >>> 29
      if (op === Op.handled || op === Op.arrived) count++
      else if (op === Op.began && this.#copy[at - 1] === 0) count += this.#copy[at + 1] as number
    }
    return count
  }
}

function copied(slots: Int32Array, from: number, count: number): Int32Array<ArrayBuffer> {
  const copy = new Int32Array(count * slotWords)
  const begin = from & mask
  const first = Math.min(count, slotsMax - begin)
  copy.set(slots.subarray(begin * slotWords, (begin + first) * slotWords))
  copy.set(slots.subarray(0, (count - first) * slotWords), first * slotWords)
  return copy
}
