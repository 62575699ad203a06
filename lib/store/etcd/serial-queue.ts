// A queue that handles the requests of a stream one at a time, each as a flow.

import type { Flow, FlowHandle } from '../../runtime/actor/index.js'

const waitingMax = 10_000

interface Runner {
  run(flow: Flow<void>): FlowHandle
}

interface QueueCallbacks {
  /** Called when the queue overflows. */
  readonly onOverflow: () => void
  /** Called after `end`, once all queued requests have been handled. */
  readonly onDone: () => void
}

export class SerialQueue<T> {
  readonly #runner: Runner
  readonly #handle: (item: T) => Flow<void>
  readonly #callbacks: QueueCallbacks
  #waiting: T[] = []
  #running: FlowHandle | undefined
  #isBusy = false
  #isEnded = false
  #isStopped = false

  constructor(runner: Runner, handle: (item: T) => Flow<void>, callbacks: QueueCallbacks) {
    this.#runner = runner
    this.#handle = handle
    this.#callbacks = callbacks
  }

  add(item: T): void {
    if (this.#isStopped) return
    if (this.#waiting.length >= waitingMax) {
      this.stop()
      this.#callbacks.onOverflow()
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
    this.#isStopped = true
    this.#waiting = []
  }

  /** Stops the queue and also cancels the request in progress. */
  cancel(): void {
    this.stop()
    this.#running?.cancel()
  }

  #start(): void {
    if (this.#isBusy || this.#isStopped) return
    this.#isBusy = true
    this.#running = this.#runner.run(this.#drain())
  }

  *#drain(): Flow<void> {
    try {
      for (let item = this.#waiting.shift(); item !== undefined && !this.#isStopped; item = this.#waiting.shift())
        yield* this.#handle(item)
    } finally {
      this.#isBusy = false
    }
    if (!this.#isEnded || this.#isStopped) return
    this.#isStopped = true
    this.#callbacks.onDone()
  }
}
