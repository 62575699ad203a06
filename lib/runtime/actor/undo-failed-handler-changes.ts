// Records the changes that a turn makes to its cell, so that they can be undone if the turn throws. A rollback restores
// timers, reopens closed requests, cancels the flows that the turn started, and drops the items that it pushed to
// streams.
//
// The actor's own state is not covered. A guarded actor must keep that consistent itself.

import type { IncomingRequest, IncomingRequests } from './incoming-requests.js'
import type { FlowRun, Wait, Waits } from './pending-deadlines.js'
import type { SinkState } from './stream.js'

export class TurnUndoLog {
  /** Whether there are changes to commit or roll back. Most turns make none. */
  dirty = false
  #sinks: SinkState[] = []
  #startedFlows: FlowRun[] = []
  #closedRequests: IncomingRequest[] = []
  #timers: { readonly name: string; readonly previous: Wait | undefined }[] = []

  recordSinkChange(sink: SinkState): void {
    this.dirty = true
    if (this.#sinks.length === 0)
      this.#sinks = [sink] // These lists usually hold one element, so allocate room for just one.
    else this.#sinks.push(sink)
  }

  recordFlowStart(run: FlowRun): void {
    this.dirty = true
    this.#startedFlows.push(run)
  }

  recordClosedRequest(pending: IncomingRequest): void {
    this.dirty = true
    if (this.#closedRequests.length === 0) this.#closedRequests = [pending]
    else this.#closedRequests.push(pending)
  }

  recordTimerChange(name: string, previous: Wait | undefined): void {
    this.dirty = true
    const timer = { name, previous }
    if (this.#timers.length === 0) this.#timers = [timer]
    else this.#timers.push(timer)
  }

  commit(): void {
    for (const sink of this.#sinks) sink.commit()
    this.#clear()
  }

  /** Undoes the turn's changes. The callback must cancel a flow and run its `finally` blocks. */
  rollback(requests: IncomingRequests, waits: Waits, cancelFlow: (run: FlowRun) => void): void {
    // Cancel flows first, because their `finally` blocks may make more changes to undo.
    for (const run of this.#startedFlows) cancelFlow(run)
    for (const sink of this.#sinks) sink.rollback()
    for (const pending of this.#closedRequests) {
      requests.put(pending)
      if (pending.deadline !== undefined) waits.rearm(pending.deadline)
    }
    for (const { name, previous } of this.#timers.reverse()) waits.restoreTimer(name, previous)
    this.#clear()
  }

  #clear(): void {
    this.dirty = false
    if (this.#sinks.length > 0) this.#sinks = []
    if (this.#startedFlows.length > 0) this.#startedFlows = []
    if (this.#closedRequests.length > 0) this.#closedRequests = []
    if (this.#timers.length > 0) this.#timers = []
  }
}
