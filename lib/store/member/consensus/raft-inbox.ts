// Delivers the messages of other members to Raft, provided that the disk has space for what Raft will then save.
//
// An append that does not fit waits until the disk reserve is refilled, or is dropped as if the network had lost it. So
// a member never acknowledges an entry that it cannot save. It may fall behind while the others go on.

import type { Message, Raft } from '../../raft/index.js'
import type { DiskReserve } from '../disk/disk-reserve.js'

interface Dependencies {
  readonly raft: Pick<Raft, 'step'>
  readonly reserve: Pick<DiskReserve, 'isExhausted' | 'isDiskFull' | 'checkSpace' | 'claim' | 'requestSpace'>
}

const entryOverheadBytes = 64
/** Appends beyond this limit are dropped. The leader sends them again. */
const heldBytesMax = 32 << 20

export class RaftInbox {
  readonly #deps: Dependencies
  /** The appends that wait for disk space, in the order of their arrival. */
  readonly #held: Message[] = []
  #heldBytes = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  deliver(message: Message): void {
    const { raft, reserve } = this.#deps
    if (reserve.isExhausted) return
    const bytes = bytesToSave(message)
    if (bytes === 0) return raft.step(message)
    if (this.#held.length === 0 && reserve.checkSpace(bytes)) {
      reserve.claim(bytes)
      return raft.step(message)
    }
    if (reserve.isDiskFull || this.#heldBytes + bytes > heldBytesMax) return
    this.#held.push(message)
    this.#heldBytes += bytes
    reserve.requestSpace(this.#heldBytes)
  }

  /** Tries the waiting appends again, after an attempt to refill the disk reserve. */
  retryHeld(): void {
    for (const message of this.#held.splice(0)) {
      this.#heldBytes -= bytesToSave(message)
      this.deliver(message)
    }
  }
}

const bytesToSave = (message: Message): number =>
  message.type === 'append' ? message.entries.reduce((sum, { data }) => sum + data.length + entryOverheadBytes, 0) : 0
