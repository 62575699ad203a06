// Suspends the program of a paused stand-in container, including its flows and any incoming requests and signals. The
// container's actor keeps running, so its log can be read and it can be killed.

import { type Flow, sleep } from '../../runtime/actor/index.js'

const backlogMax = 4_096 // This is Linux's default limit for connections that wait to be accepted.
const pollMs = 50

export class Freezer {
  #backlog: (() => void)[] | undefined // Set only while the container is frozen.

  get isFrozen(): boolean {
    return this.#backlog !== undefined
  }

  freeze(): void {
    this.#backlog ??= []
  }

  thaw(): void {
    const backlog = this.#backlog ?? []
    this.#backlog = undefined
    for (const work of backlog) work()
  }

  /** Does the work now, or once the container is thawed. If the backlog is full, it calls `drop` instead. */
  whenThawed(work: () => void, drop?: () => void): void {
    if (this.#backlog === undefined) work()
    else if (this.#backlog.length < backlogMax) this.#backlog.push(work)
    else drop?.()
  }

  /** Wraps a flow so that it takes no step while the container is frozen. */
  *gate(flow: Flow<void>): Flow<void> {
    try {
      for (let result: unknown; ;) {
        while (this.isFrozen) yield* sleep('monotonic', pollMs)
        const step = flow.next(result)
        if (step.done === true) return
        result = yield step.value
      }
    } finally {
      flow.return()
    }
  }
}
