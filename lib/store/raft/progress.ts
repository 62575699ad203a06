// Tracks the leader's view of one member's replication. The member is in one of three states:
// - In `probe`, the leader does not know where the logs match, and sends one append at a time.
// - In `replicate`, appends are pipelined, and `next` runs ahead of `match` by a bounded window.
// - In `snapshot`, the member needs entries that were compacted, and gets no appends until it has the snapshot.
//
// `match` never decreases, and the entries up to it are on the member's disk.

import { assert } from '../../runtime/std/index.js'

export type ProgressState = 'probe' | 'replicate' | 'snapshot'

export class Progress {
  readonly id: string
  state: ProgressState = 'probe'
  match = 0
  next = 1
  active = false // Whether the member has responded since the last quorum check.
  // The tick of the member's last response, or null if it has not responded in this term.
  lastContactTick: number | null = null
  probeSent = false // In the `probe` state, whether the single allowed append has been sent.
  // In the `replicate` state, whether an append may have been lost. The leader then sends another, even an empty one,
  // to find out.
  needsRecheck = false
  commitSent = 0
  round = 0 // The highest heartbeat round that the member has acknowledged.
  snapshotIndex = 0
  snapshotTicks = 0
  /** The last index of each append in flight. `#inflightSizes` holds the corresponding sizes. */
  #inflightLastIndexes: number[] = []
  #inflightSizes: number[] = []
  #inflightBytes = 0

  constructor(id: string, next: number) {
    this.id = id
    this.next = next
  }

  get inflight(): number {
    return this.#inflightLastIndexes.length
  }

  isFull(messagesMax: number, bytesMax: number): boolean {
    return this.#inflightLastIndexes.length >= messagesMax || this.#inflightBytes >= bytesMax
  }

  recordSent(last: number, bytes: number): void {
    assert(this.state === 'replicate', 'only replicate runs ahead')
    this.next = last + 1
    this.#inflightLastIndexes.push(last)
    this.#inflightSizes.push(bytes)
    this.#inflightBytes += bytes
  }

  /** Returns false if the acknowledgement does not advance `match`. */
  acknowledge(index: number): boolean {
    let freed = 0
    while (freed < this.#inflightLastIndexes.length && (this.#inflightLastIndexes[freed] as number) <= index)
      this.#inflightBytes -= this.#inflightSizes[freed++] as number
    if (freed > 0) {
      this.#inflightLastIndexes.splice(0, freed)
      this.#inflightSizes.splice(0, freed)
    }
    if (index <= this.match) return false
    this.match = index
    this.next = Math.max(this.next, index + 1)
    return true
  }

  /**
   * Handles the rejection of an append whose `prevIndex` was `rejectedIndex`. `matchHint` is the last index at which
   * the logs may match. Returns false if the rejection is stale.
   */
  reject(rejectedIndex: number, matchHint: number): boolean {
    if (this.state === 'snapshot' || rejectedIndex <= this.match) return false
    if (this.state === 'replicate') {
      this.becomeProbe()
      this.next = Math.max(this.match + 1, Math.min(rejectedIndex, matchHint + 1))
      return true
    }
    if (this.next - 1 !== rejectedIndex) return false
    this.next = Math.max(this.match + 1, Math.min(rejectedIndex, matchHint + 1))
    this.probeSent = false
    return true
  }

  becomeProbe(): void {
    const next = this.match + 1
    this.#enter('probe')
    this.next = next
  }

  becomeReplicate(): void {
    this.#enter('replicate')
    this.next = this.match + 1
  }

  becomeSnapshot(index: number, ticks: number): void {
    this.#enter('snapshot')
    this.snapshotIndex = index
    this.snapshotTicks = ticks
  }

  #enter(state: ProgressState): void {
    this.state = state
    this.probeSent = false
    this.needsRecheck = false
    this.snapshotIndex = 0
    this.snapshotTicks = 0
    this.#inflightLastIndexes = []
    this.#inflightSizes = []
    this.#inflightBytes = 0
  }
}
