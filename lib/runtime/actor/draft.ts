// Records the changes that a turn makes to its cell, so that they can be undone if the turn throws. A rollback restores
// timers, reopens closed requests, cancels the flows that the turn started, and drops the items that it pushed to
// streams.
//
// The actor's own state is not covered. A guarded actor must keep that consistent itself.

import type { Served, Service } from './served.js'
import type { SinkState } from './stream.js'
import type { Run, Wait, Waits } from './waits.js'

export class Draft {
  /** Whether there are changes to commit or roll back. Most turns make none. */
  dirty = false
  #sinks: SinkState[] = []
  #begun: Run[] = []
  #taken: Service[] = []
  #timers: { readonly name: string; readonly before: Wait | undefined }[] = []

  touched(sink: SinkState): void {
    this.dirty = true
    if (this.#sinks.length === 0)
      this.#sinks = [sink] // These lists usually hold one element, so allocate room for just one.
    else this.#sinks.push(sink)
  }

  begun(run: Run): void {
    this.dirty = true
    this.#begun.push(run)
  }

  taken(service: Service): void {
    this.dirty = true
    if (this.#taken.length === 0) this.#taken = [service]
    else this.#taken.push(service)
  }

  timer(name: string, before: Wait | undefined): void {
    this.dirty = true
    const timer = { name, before }
    if (this.#timers.length === 0) this.#timers = [timer]
    else this.#timers.push(timer)
  }

  keep(): void {
    for (const sink of this.#sinks) sink.keep()
    this.#clear()
  }

  /** Undoes the turn's changes. The callback must cancel a flow and run its `finally` blocks. */
  discard(served: Served, waits: Waits, end: (run: Run) => void): void {
    for (const run of this.#begun) end(run) // Cancel flows first, because their `finally` blocks may make more changes to undo.
    for (const sink of this.#sinks) sink.discard()
    for (const service of this.#taken) {
      served.put(service)
      if (service.deadline !== undefined) waits.rearm(service.deadline)
    }
    for (const { name, before } of this.#timers.reverse()) waits.restoreTimer(name, before)
    this.#clear()
  }

  #clear(): void {
    this.dirty = false
    if (this.#sinks.length > 0) this.#sinks = []
    if (this.#begun.length > 0) this.#begun = []
    if (this.#taken.length > 0) this.#taken = []
    if (this.#timers.length > 0) this.#timers = []
  }
}
