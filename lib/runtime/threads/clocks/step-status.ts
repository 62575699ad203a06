// While the clock advances, each thread publishes in shared memory whether it has work and what it waits for. The main
// thread can then size a step, and tell which threads it concerns and when they are done, without waking any.
//
// At other times nothing is published, so a batch of turns pays only for reading one word.

import { type StepLimits, timerLengthsMs } from '../../actor/index.js'

/** The times on the monotonic clock are the same in every thread: `machineMs()` plus the skipped time. */
export interface IdleThread extends StepLimits {
  /** How many writes this thread has recorded for components and for other clients, without the routine ones. */
  readonly componentWrites: number
  readonly clientWrites: number
}

const observedSlot = 0
const idleSlot = 1
const wordCount = 2
const fieldCount = 9
const numberCount = fieldCount + timerLengthsMs.length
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

  get isIdle(): boolean {
    return this.isObserved && Atomics.load(this.#words, idleSlot) === 1
  }

  /** What the thread waited for when it last became idle. */
  get idle(): IdleThread {
    const at = (index: number): number => this.#numbers[index] as number
    return {
      monotonicDueMs: at(0),
      requestSinceMs: at(1),
      briefSinceMs: at(2),
      hasLongRetry: at(3) === 1,
      awaitsIo: at(4) === 1,
      incarnations: at(5),
      portTurns: at(6),
      componentWrites: at(7),
      clientWrites: at(8),
      clusterDueMs: timerLengthsMs.map((_, index) => at(fieldCount + index))
    }
  }

  /** Whether the thread is idle although one of its timers is due by these times. */
  isDue(monotonicMs: number, clusterMs: number): boolean {
    const numbers = this.#numbers
    return this.isIdle && ((numbers[0] as number) <= monotonicMs || (numbers[fieldCount] as number) <= clusterMs)
  }

  publishRunning(): void {
    if (this.isObserved) Atomics.store(this.#words, idleSlot, 0)
  }

  /** Call this when the thread is observed, has sent its messages and has nothing to run. */
  publishIdle(thread: IdleThread): void {
    this.#numbers.set([
      thread.monotonicDueMs,
      thread.requestSinceMs,
      thread.briefSinceMs,
      Number(thread.hasLongRetry),
      Number(thread.awaitsIo),
      thread.incarnations,
      thread.portTurns,
      thread.componentWrites,
      thread.clientWrites
    ])
    this.#numbers.set(thread.clusterDueMs, fieldCount)
    Atomics.store(this.#words, idleSlot, 1)
  }
}
