// Runs the flows of one cell. A flow advances step by step until it returns or has to wait.
//
// This code is unaware of turns. The cell commits or rolls back the changes that a step makes.

import type { Asks } from './asks.js'
import type { Step } from './contract.js'
import type { Envelope } from './envelope.js'
import type { Inflows } from './inflows.js'
import type { Outlets } from './outlets.js'
import type { SinkState } from './stream.js'
import type { Run, Waits } from './waits.js'

export interface FlowOwner {
  /** The message that the current turn is handling. */
  request: Envelope | undefined
  /** Called when a flow has returned. */
  finished(run: Run, value: unknown): void
}

export class Flows {
  readonly #owner: FlowOwner
  readonly #waits: Waits
  readonly #asks: Asks
  readonly #inflows: Inflows
  readonly #outlets: Outlets

  constructor(owner: FlowOwner, waits: Waits, asks: Asks, inflows: Inflows, outlets: Outlets) {
    this.#owner = owner
    this.#waits = waits
    this.#asks = asks
    this.#inflows = inflows
    this.#outlets = outlets
  }

  advance(run: Run, input: unknown): void {
    if (run.done) return
    this.#owner.request = run.request
    run.wait = undefined
    for (let next = input; ; ) {
      const { done, value } = run.flow.next(next)
      if (done) {
        run.done = true
        return this.#owner.finished(run, value)
      }
      const ready = this.#suspend(run, value as Step)
      if (ready === undefined) return
      next = ready
    }
  }

  /** Cancels the operation that a flow is waiting for, then stops the flow and runs its `finally` blocks. */
  cancel(run: Run): void {
    if (run.done) return
    run.done = true
    const wait = run.wait
    if (wait !== undefined) {
      this.#waits.disarm(wait)
      if (wait.kind === 'ask' || wait.kind === 'open') this.#asks.giveUp(wait)
      else if (wait.kind === 'next') this.#inflows.unread(wait.id)
      else if (wait.kind === 'credit') this.#outlets.unwait(wait)
    }
    run.flow.return(undefined)
  }

  /** Returns the result of a step if it is already available. Otherwise suspends the flow and returns undefined. */
  #suspend(run: Run, step: Step): unknown {
    switch (step.step) {
      case 'ask':
        return void this.#asks.send(run, step, 0, step.body)
      case 'open':
        return void this.#asks.send(run, step, step.window, [step.window, step.body])
      case 'sleep':
        run.wait = this.#waits.arm(step.isDelay === true ? 'delay' : 'sleep', step.clock, step.delayMs, run)
        return undefined
      case 'next':
        return this.#inflows.suspend(run, step.stream, step.timeoutMs)
      case 'credit': {
        const sink = step.sink as SinkState
        if (!sink.open) return false
        return void this.#outlets.suspend(run, sink)
      }
    }
  }
}
