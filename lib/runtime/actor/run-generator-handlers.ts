// Runs the flows of one cell. A flow advances step by step until it returns or has to wait.
//
// This code is unaware of turns. The cell commits or rolls back the changes that a step makes.

import type { Attribution } from '../trace/index.js'
import type { FlowStep } from './actor-definition.js'
import type { Envelope } from './envelope.js'
import type { IncomingStreams } from './incoming-streams.js'
import type { OutgoingRequests } from './outgoing-requests.js'
import type { OutgoingStreams } from './outgoing-streams.js'
import type { FlowRun, Waits } from './pending-deadlines.js'
import type { SinkState } from './stream.js'

export interface FlowOwner {
  /** The message that the current turn is handling. */
  request: Envelope | undefined
  attribution: Attribution
  /** Called when a flow has returned. */
  onFlowFinished(run: FlowRun, value: unknown): void
}

export class FlowRunner {
  readonly #owner: FlowOwner
  readonly #waits: Waits
  readonly #outgoingRequests: OutgoingRequests
  readonly #incomingStreams: IncomingStreams
  readonly #outgoingStreams: OutgoingStreams

  constructor(
    owner: FlowOwner,
    waits: Waits,
    outgoingRequests: OutgoingRequests,
    incomingStreams: IncomingStreams,
    outgoingStreams: OutgoingStreams
  ) {
    this.#owner = owner
    this.#waits = waits
    this.#outgoingRequests = outgoingRequests
    this.#incomingStreams = incomingStreams
    this.#outgoingStreams = outgoingStreams
  }

  advance(run: FlowRun, input: unknown): void {
    if (run.done) return
    const owner = this.#owner
    const outer = owner.attribution
    owner.attribution = run.attribution
    this.#runSteps(run, input)
    run.attribution = owner.attribution
    owner.attribution = outer
  }

  #runSteps(run: FlowRun, input: unknown): void {
    this.#owner.request = run.request
    run.wait = undefined
    for (let next = input; ;) {
      run.isRunning = true
      const { done, value } = run.flow.next(next)
      run.isRunning = false
      if (run.done) return void run.flow.return(undefined)
      if (done) {
        run.done = true
        return this.#owner.onFlowFinished(run, value)
      }
      const ready = this.#suspend(run, value as FlowStep)
      if (ready === undefined) return
      next = ready
    }
  }

  /** Cancels the operation that a flow is waiting for, then stops the flow and runs its `finally` blocks. */
  cancel(run: FlowRun): void {
    if (run.done) return
    run.done = true
    // Code that a flow calls may cancel it. A running generator cannot be stopped, so `advance` does that at its next
    // step.
    if (run.isRunning) return
    const wait = run.wait
    if (wait !== undefined) {
      this.#waits.disarm(wait)
      if (wait.kind === 'ask' || wait.kind === 'open') this.#outgoingRequests.cancel(wait)
      else if (wait.kind === 'next') this.#incomingStreams.cancelRead(wait.id)
      else if (wait.kind === 'credit') this.#outgoingStreams.cancelWait(wait)
    }
    const outer = this.#owner.attribution
    run.flow.return(undefined)
    this.#owner.attribution = outer
  }

  /** Returns the result of a step if it is already available. Otherwise suspends the flow and returns undefined. */
  #suspend(run: FlowRun, step: FlowStep): unknown {
    switch (step.step) {
      case 'ask':
        return void this.#outgoingRequests.send(run, step, 0, step.body)
      case 'open':
        return void this.#outgoingRequests.send(run, step, step.window, [step.window, step.body])
      case 'sleep':
        run.wait = this.#waits.arm(step.kind ?? 'sleep', step.clock, step.delayMs, run)
        return undefined
      case 'next':
        return this.#incomingStreams.suspend(run, step.stream, step.timeoutMs)
      case 'credit': {
        const sink = step.sink as SinkState
        if (!sink.open) return false
        return void this.#outgoingStreams.suspend(run, sink)
      }
    }
  }
}
