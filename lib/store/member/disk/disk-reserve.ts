// The disk reserve is space that a member allocates in advance for its log.
//
// An entry is only given to Raft if the reserve has space for it, so a disk that fills up never fails a save. A member
// with a full disk rejects writes definitely. It still serves reads, and it votes, follows and leads by using the
// emergency part of the reserve.

import { disk } from '../../../io/disk/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { diskTimeoutMs } from '../config.js'
import type { MemberContext } from '../context.js'

const targetBytesDefault = 2 << 20
/**
 * Ordinary writes may not use the emergency part. It is for hard states, snapshot markers and commands that free space.
 */
const emergencyBytesMax = 256 << 10
/** Below this size the reserve counts as exhausted. A hard state that starts a new segment takes 500 bytes. */
const usableBytesMin = 1 << 10
const batchOverheadBytes = 512
export const refillRetryMs = 1_000

export class DiskReserve {
  readonly #targetBytes: number
  readonly #emergencyBytes: number
  /** The number of bytes that can certainly be saved. */
  #availableBytes = 0
  /** The size of the entries that Raft has accepted and that the current batch will save. */
  #claimedBytes = 0
  /** The size of the largest request for space that could not be met since the last refill started. */
  #requestedBytes = 0
  /** The number of bytes saved since the last refill started. */
  #spentBytes = 0
  #isDiskFull = false

  constructor(targetBytes = targetBytesDefault) {
    this.#targetBytes = targetBytes
    this.#emergencyBytes = Math.min(emergencyBytesMax, targetBytes >> 1)
  }

  /** Whether the last refill got less space than it requested. */
  get isDiskFull(): boolean {
    return this.#isDiskFull
  }

  /** Whether too little space is left even for a vote. The member then stops taking part in Raft. */
  get isExhausted(): boolean {
    return this.#availableBytes < usableBytesMin
  }

  get needsRefill(): boolean {
    return this.#isDiskFull || this.#availableBytes < this.#targetBytes / 2 || this.#requestedBytes > 0
  }

  /**
   * Returns whether entries of this size fit, and requests a refill if they do not. On a full disk, where client writes
   * are already rejected, entries may use half of the emergency part. A compaction needs that, and so does a new
   * leader's first entry, without which no reads can be served (Raft §8).
   */
  checkSpace(entriesBytes: number): boolean {
    const bytes = this.#claimedBytes + entriesBytes
    const protectedBytes = this.#isDiskFull ? this.#emergencyBytes / 2 : this.#emergencyBytes
    if (bytes + batchOverheadBytes <= this.#availableBytes - protectedBytes) return true
    this.requestSpace(bytes)
    return false
  }

  /** Requests a refill that is large enough for entries of this size. */
  requestSpace(entriesBytes: number): void {
    this.#requestedBytes = Math.max(this.#requestedBytes, entriesBytes + batchOverheadBytes)
  }

  requestRefill(): void {
    this.#requestedBytes ||= 1
  }

  /** Holds space for entries that Raft has accepted, until `clearClaims` is called at the end of the batch. */
  claim(bytes: number): void {
    this.#claimedBytes += bytes
  }

  clearClaims(): void {
    this.#claimedBytes = 0
  }

  spend(bytes: number): void {
    this.#availableBytes -= bytes
    this.#spentBytes += bytes
  }

  /** Asks the disk for space. Returns false if the request failed, so that the state of the disk is unknown. */
  *refill(ctx: MemberContext): Flow<boolean> {
    const bytes = Math.max(this.#targetBytes, 2 * this.#requestedBytes + this.#emergencyBytes)
    this.#requestedBytes = 0
    this.#spentBytes = 0
    const reply = yield* ask(ctx.port(disk), diskTimeoutMs, 'reserve', { bytes })
    if (!reply.ok) return false
    // The disk may not have counted the saves that happened during the request, so we subtract them.
    this.#availableBytes = reply.value.bytes - this.#spentBytes
    const isFull = reply.value.bytes < bytes
    if (isFull !== this.#isDiskFull)
      ctx.log(isFull ? 'disk full' : 'disk has space again', { roomBytes: this.#availableBytes })
    this.#isDiskFull = isFull
    return true
  }

  /** Refills the reserve until it has at least the emergency part, which is enough to start a new log. */
  *waitForSpace(ctx: MemberContext): Flow<void> {
    for (;;) {
      yield* this.refill(ctx)
      if (this.#availableBytes >= this.#emergencyBytes) return
      yield* sleep('monotonic', refillRetryMs)
    }
  }
}
