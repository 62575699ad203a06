// A queue that handles the requests of a stream one at a time, each as a flow.

import type { Flow, Running } from '../../runtime/actor/index.js'

const waitingMax = 10_000

interface Runner {
  run(flow: Flow<void>): Running
}

interface Ends {
  /** Called when the queue overflows. */
  readonly overflow: () => void
  /** Called after `end`, once all queued requests have been handled. */
  readonly done: () => void
}

export class Serial<T> {
  readonly #runner: Runner
  readonly #handle: (item: T) => Flow<void>
  readonly #ends: Ends
  #waiting: T[] = []
  #running: Running | undefined
  #isBusy = false
  #isEnded = false
  #isOver = false

  constructor(runner: Runner, handle: (item: T) => Flow<void>, ends: Ends) {
    this.#runner = runner
    this.#handle = handle
    this.#ends = ends
  }

  add(item: T): void {
    if (this.#isOver) return
    if (this.#waiting.length >= waitingMax) {
      this.stop()
      this.#ends.overflow()
      return
    }
    this.#waiting.push(item)
    this.#start()
  }

  end(): void {
    this.#isEnded = true
    this.#start()
  }

  /** Discards the queued requests and accepts no more. The running handler may call this too. */
  stop(): void {
    this.#isOver = true
    this.#waiting = []
  }

  /** Stops the queue and also cancels the request in progress. */
  cancel(): void {
    this.stop()
    this.#running?.cancel()
  }

  #start(): void {
    if (this.#isBusy || this.#isOver) return
    this.#isBusy = true
    this.#running = this.#runner.run(this.#drain())
  }

  *#drain(): Flow<void> {
    try {
      for (let item = this.#waiting.shift(); item !== undefined && !this.#isOver; item = this.#waiting.shift()) yield* this.#handle(item)
    } finally {
      this.#isBusy = false
    }
    if (!this.#isEnded || this.#isOver) return
    this.#isOver = true
    this.#ends.done()
  }
}
