// While the cluster clock advances, each thread publishes in shared memory whether it has work and when its next timer
// is due. The main thread can then tell which threads a step concerns, and when they are done, without waking any.
//
// At other times nothing is published, so a batch of turns pays only for reading one word.

import type { Dispatcher } from '../../actor/index.js'

/**
 * A thread that is `waiting` has nothing to run now, but expects work that takes real time, such as a reply or a retry.
 */
const states = ['running', 'waiting', 'idle'] as const
export type StepState = (typeof states)[number]

const observedSlot = 0
const stateSlot = 1
const portTurnsSlot = 2
const wordCount = 3

export class StepStatus {
  readonly #words: Int32Array
  readonly #dueMs: Float64Array

  constructor(control: SharedArrayBuffer, offset: number) {
    this.#words = new Int32Array(control, offset, wordCount)
    this.#dueMs = new Float64Array(control, offset + this.#words.byteLength, 1)
  }

  /** The main thread sets this. The other values are valid once the thread has then finished a batch. */
  get isObserved(): boolean {
    return Atomics.load(this.#words, observedSlot) === 1
  }

  set isObserved(isObserved: boolean) {
    Atomics.store(this.#words, observedSlot, Number(isObserved))
  }

  get state(): StepState {
    return this.isObserved ? (states[Atomics.load(this.#words, stateSlot)] as StepState) : 'waiting'
  }

  /** This number changes whenever the thread does I/O through a port. */
  get portTurns(): number {
    return Atomics.load(this.#words, portTurnsSlot)
  }

  /** Returns false only if the thread certainly has no timer that is due at this cluster time. */
  mayBeDue(clusterMs: number): boolean {
    return this.state !== 'idle' || (this.#dueMs[0] as number) <= clusterMs
  }

  publishRunning(): void {
    if (this.isObserved) Atomics.store(this.#words, stateSlot, states.indexOf('running'))
  }

  /** Call this when the thread has sent its messages and has nothing to run. */
  publishDone(dispatcher: Dispatcher, hasDelayedMessages: boolean): void {
    if (!this.isObserved) return
    const { portTurns, needsRealTime } = dispatcher.activities
    this.#dueMs[0] = dispatcher.dueMs('cluster')
    Atomics.store(this.#words, portTurnsSlot, portTurns)
    Atomics.store(this.#words, stateSlot, states.indexOf(hasDelayedMessages || needsRealTime ? 'waiting' : 'idle'))
  }
}
