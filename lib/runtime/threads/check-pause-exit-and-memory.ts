// Checks between turns whether the main thread has asked this thread to pause or exit, and whether the thread has
// exceeded its memory budget.

import { getHeapStatistics } from 'node:v8'
import { parkedSlot, pauseSlot, turnCountSlot } from './control-protocol.js'
import { collectGarbage } from './garbage-collection.js'
import type { ThreadOptions } from './thread-options.js'

const heapCheckTurns = 512

/** `killed` means that the thread exits without another turn. */
export type PauseChange = 'paused' | 'resumed' | 'killed'

export class TurnGuard {
  readonly #pauseListeners = new Set<(change: PauseChange) => void>()
  readonly #options: ThreadOptions
  readonly #control: Int32Array
  #turnsToHeapCheck = heapCheckTurns

  constructor(options: ThreadOptions) {
    this.#options = options
    this.#control = new Int32Array(options.control)
  }

  beforeTurn(): void {
    const control = this.#control
    control[turnCountSlot] = ((control[turnCountSlot] as number) + 1) | 0
    if (--this.#turnsToHeapCheck <= 0) this.#checkHeap()
    this.checkPauseFlag()
  }

  /** Blocks the whole thread while its pause flag is set, or exits if the flag requests that. */
  checkPauseFlag(): void {
    if (Atomics.load(this.#control, pauseSlot) !== 0) this.#park()
  }

  onPause(listener: (change: PauseChange) => void): () => void {
    this.#pauseListeners.add(listener)
    return () => this.#pauseListeners.delete(listener)
  }

  #park(): void {
    const control = this.#control
    if (Atomics.load(control, pauseSlot) === 1) for (const listener of this.#pauseListeners) listener('paused')
    Atomics.store(control, parkedSlot, 1)
    while (Atomics.load(control, pauseSlot) === 1) Atomics.wait(control, pauseSlot, 1)
    Atomics.store(control, parkedSlot, 0)
    const isKilled = Atomics.load(control, pauseSlot) === 2
    for (const listener of this.#pauseListeners) listener(isKilled ? 'killed' : 'resumed')
    if (isKilled) this.#options.exit('killed')
  }

  #checkHeap(): void {
    this.#turnsToHeapCheck = heapCheckTurns
    if (!this.#isOverBudget()) return
    // Collect garbage first, so that only live memory counts. It takes two collections, because V8 accounts for freed
    // buffers only at the next one.
    collectGarbage()
    collectGarbage()
    if (this.#isOverBudget()) this.#options.exit('memory')
  }

  #isOverBudget(): boolean {
    const { used_heap_size: heapBytes, external_memory: externalBytes } = getHeapStatistics()
    return heapBytes + externalBytes > this.#options.heapBudgetBytes
  }
}
