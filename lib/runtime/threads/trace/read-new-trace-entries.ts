// Iterates over the trace slots that one thread has written since the previous read.
//
// It only returns slots that were written completely. Slots that were overwritten, or that exceed the limit of one
// read, are skipped, and their messages are counted.

import { handledCountWord, headWord, slotsMax, slotWords, type TraceMemory } from './memory-layout.js'
import { epochBits, epochUs, nameBits, TraceOp } from './trace-writer.js'

/**
 * This many slots past the writer's published position may already be overwritten, because processors can reorder
 * writes.
 */
const tornMax = 64
const mask = slotsMax - 1
const epochWrapUs = epochUs * 2 ** epochBits // The epoch counter wraps around after this time.
const futureUsMax = 60_000_000 // A slot's time is never this far ahead of the current time.
const nameMask = (1 << nameBits) - 1
const wordOfOp = 2

export interface SkippedRange {
  readonly sinceUs: number
  readonly atUs: number
  readonly messages: number
}

export class SlotReader {
  /** The time of the current slot, or Infinity if no slots remain. */
  atUs = Number.POSITIVE_INFINITY
  /** The number of reads that have skipped slots. */
  skips = 0
  readonly #memory: TraceMemory
  #slot = -1 // The number of the current slot, or of the next one if none remain.
  #copy = new Int32Array(0)
  #offset = 0 // The current slot's position in the copy.
  #handled = 0
  /** The time of the previous slot, or 0 if there was none. */
  lastUs = 0
  #nowUs = 0

  constructor(memory: TraceMemory) {
    this.#memory = memory
  }

  /** Copies up to `slotsLimit` of the newest unread slots. Returns the range of skipped messages, if any. */
  take(slotsLimit: number, nowUs: number): SkippedRange | undefined {
    const { header, slots } = this.#memory
    const isFirst = this.#nowUs === 0
    this.#nowUs = nowUs
    const end = Atomics.load(header, headWord)
    const handled = Atomics.load(header, handledCountWord)
    const isFirstLap = isInFirstLap(slots)
    const from = isFirst ? (isFirstLap ? 0 : (end - slotsMax) | 0) : this.#slot
    const count = Math.min((end - from) | 0, slotsLimit, isFirstLap ? slotsMax : slotsMax - tornMax)
    const copy = copySlots(slots, (end - count) | 0, count)
    // Discard the slots that may have been overwritten during the copy. The first lap can have ended meanwhile.
    const hasWrapped = !isInFirstLap(slots)
    const writtenSince = (Atomics.load(header, headWord) - end) | 0
    const torn = hasWrapped ? Math.max(0, Math.min(count, count + tornMax - slotsMax + writtenSince)) : 0
    this.#copy = copy
    this.#offset = torn * slotWords
    this.#slot = (end - count + torn) | 0
    this.atUs = this.#timeUs()
    const handledBefore = this.#handled
    this.#handled = handled
    if (this.#slot === from) return undefined
    this.skips++
    const messages = ((handled - handledBefore) | 0) - this.#handledInCopy()
    return messages > 0 ? { sinceUs: this.lastUs, atUs: Math.min(this.atUs, nowUs), messages } : undefined
  }

  /** The number of slots that have been written but not read yet. */
  get unread(): number {
    const count = (Atomics.load(this.#memory.header, headWord) - this.#slot) | 0
    return count < 0 || count > slotsMax ? slotsMax : count
  }

  next(): void {
    this.lastUs = this.atUs
    this.#slot = (this.#slot + 1) | 0
    this.#offset += slotWords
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

  /** The ID of the actor in the traced thread that sent or handled the message. */
  get self(): number {
    return this.#word(1) >>> 16
  }

  get other(): number {
    return this.#word(1) & 0xffff
  }

  /** The slot's time within its epoch. For a sent message, this is also the message's stamp. */
  get stamp(): number {
    return this.#word(0)
  }

  get extra(): number {
    return this.#word(3)
  }

  #word(at: number): number {
    return this.#copy[this.#offset + at] as number
  }

  #timeUs(): number {
    if (this.#offset >= this.#copy.length) return Number.POSITIVE_INFINITY
    const epoch = this.#word(2) & ((1 << epochBits) - 1)
    const us = epoch * epochUs + this.#word(0)
    return us + Math.floor((this.#nowUs + futureUsMax - us) / epochWrapUs) * epochWrapUs
  }

  #handledInCopy(): number {
    let count = 0
    for (let at = this.#offset + wordOfOp; at < this.#copy.length; at += slotWords) {
      const op = (this.#copy[at] as number) >>> 29
      if (op === TraceOp.handled || op === TraceOp.arrived) count++
      else if (op === TraceOp.turnStarted && this.#copy[at - 1] === 0) count += this.#copy[at + 1] as number
    }
    return count
  }
}

/** No slot has been overwritten as long as the last one is empty. */
const isInFirstLap = (slots: Int32Array): boolean => slots[mask * slotWords + wordOfOp] === 0

function copySlots(slots: Int32Array, from: number, count: number): Int32Array<ArrayBuffer> {
  const copy = new Int32Array(count * slotWords)
  const begin = from & mask
  const first = Math.min(count, slotsMax - begin)
  copy.set(slots.subarray(begin * slotWords, (begin + first) * slotWords))
  copy.set(slots.subarray(0, (count - first) * slotWords), first * slotWords)
  return copy
}
