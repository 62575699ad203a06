// While the clock advances, each thread publishes in shared memory whether it has work and what it waits for. The main
// thread can then size a step, and tell which threads it concerns and when they are done, without waking any.
//
// At other times nothing is published, so a batch of turns pays only for reading one word.

/** The times on the monotonic clock are the same in every thread: `machineMs()` plus the skipped time. */
export interface IdleThread {
  /** When the next timer on each clock is due. */
  readonly clusterDueMs: number
  readonly monotonicDueMs: number
  /** When the first short wait of an actor ends. */
  readonly briefDueMs: number
  /** When the first message on a slow link arrives, save on a slow disk ends, or exact timer of an actor is due. */
  readonly exactDueMs: number
  readonly isDisturbed: boolean
  /** When the oldest pending I/O began, or Infinity if there is none. */
  readonly ioSinceMs: number
  /** This number changes whenever the thread does I/O through a port. */
  readonly portTurns: number
}

const observedSlot = 0
const idleSlot = 1
const wordCount = 2
const numberCount = 7
export const stepStatusBytes = 4 * wordCount + 8 * numberCount

export class StepStatus {
  readonly #words: Int32Array
  readonly #numbers: Float64Array

  constructor(control: SharedArrayBuffer, offset: number) {
    this.#words = new Int32Array(control, offset, wordCount)
    this.#numbers = new Float64Array(control, offset + this.#words.byteLength, numberCount)
  }

  get isObserved(): boolean {
    return Atomics.load(this.#words, observedSlot) === 1
  }

  /** The main thread sets this. The thread then counts as running until it has finished a batch. */
  set isObserved(isObserved: boolean) {
    Atomics.store(this.#words, observedSlot, 0)
    Atomics.store(this.#words, idleSlot, 0)
    Atomics.store(this.#words, observedSlot, Number(isObserved))
  }

  /** This is undefined while the thread is running. */
  get idle(): IdleThread | undefined {
    if (!this.isObserved || Atomics.load(this.#words, idleSlot) === 0) return undefined
    const [
      clusterDueMs = 0,
      monotonicDueMs = 0,
      briefDueMs = 0,
      exactDueMs = 0,
      requests,
      ioSinceMs = 0,
      portTurns = 0
    ] = this.#numbers
    return {
      clusterDueMs,
      monotonicDueMs,
      briefDueMs,
      exactDueMs,
      isDisturbed: requests === 1,
      ioSinceMs,
      portTurns
    }
  }

  publishRunning(): void {
    if (this.isObserved) Atomics.store(this.#words, idleSlot, 0)
  }

  /** Call this when the thread is observed, has sent its messages and has nothing to run. */
  publishIdle(thread: IdleThread): void {
    const { clusterDueMs, monotonicDueMs, briefDueMs, exactDueMs, isDisturbed, ioSinceMs, portTurns } = thread
    this.#numbers.set([clusterDueMs, monotonicDueMs, briefDueMs, exactDueMs, Number(isDisturbed), ioSinceMs, portTurns])
    Atomics.store(this.#words, idleSlot, 1)
  }
}
