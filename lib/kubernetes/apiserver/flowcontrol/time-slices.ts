// TimeSlices: requests that have a seat take turns at the server's one thread, when it is behind.
//
// Upstream's requests run side by side, so one with a seat never waits for all the others. Here they run one after the other, and on a
// starved machine the seats' worth of them takes longer than a Lease lasts. So requests begin only for `sliceMs` on end. The others wait
// until the thread has read what came meanwhile, and then begin one of each flow in turn.
// A slice is measured by the clock, not counted in requests: a server that keeps up holds nobody, however long its webhooks or its store take.

import { ask, type Flow, type Later, type Ref, sleep } from '../../../runtime/actor/index.js'
import type { ServerProtocol } from '../context/context.js'

/** A renewal passes the thread two or three times, and has five seconds. */
export const sliceMs = 200

interface Host {
  readonly self: Ref<Pick<ServerProtocol, 'slice'>>
  readonly nowMs: number
  run(flow: Flow<void>): unknown
  answer(later: Later<void>, nothing: undefined): void
}

export class TimeSlices {
  readonly #host: Host
  /** Who waits, by flow and number. The flow that is next comes first. */
  readonly #flows = new Map<string, Map<number, Later<void>>>()
  #beganMs: number | undefined
  #isPausing = false

  constructor(host: Host) {
    this.#host = host
  }

  /** Whether a request that comes now may begin. If not, it has to `wait`. */
  hasRoom(): boolean {
    return this.#flows.size === 0 && this.#hasTime()
  }

  /** False: its turn did not come in time. */
  *wait(id: number, flow: string, timeoutMs: number): Flow<boolean> {
    try {
      const answer = yield* ask(this.#host.self, timeoutMs, 'slice', { id, flow })
      if (answer.ok && this.#hasTime()) this.#callNext()
      return answer.ok
    } finally {
      const waiting = this.#flows.get(flow)
      if (waiting?.delete(id) === true && waiting.size === 0) this.#flows.delete(flow)
    }
  }

  /** Answered when that request may begin. */
  announce(id: number, flow: string, later: Later<void>): void {
    this.#flows.set(flow, (this.#flows.get(flow) ?? new Map()).set(id, later))
  }

  /** To be called when a batch of messages is over. */
  settled(): void {
    this.#beganMs = undefined
    if (this.#flows.size > 0 && !this.#isPausing) this.#host.run(this.#pause())
  }

  /** A timer fires only after the thread has read its links and sockets. */
  *#pause(): Flow<void> {
    this.#isPausing = true
    try {
      yield* sleep('real', 0)
    } finally {
      this.#isPausing = false
    }
    this.#beganMs = this.#host.nowMs
    this.#callNext()
  }

  #hasTime(): boolean {
    const { nowMs } = this.#host
    this.#beganMs ??= nowMs
    return nowMs - this.#beganMs < sliceMs
  }

  #callNext(): void {
    const [next] = this.#flows
    if (next === undefined) return
    const [flow, waiting] = next
    const [id, later] = waiting.entries().next().value as [number, Later<void>]
    waiting.delete(id)
    this.#flows.delete(flow)
    if (waiting.size > 0) this.#flows.set(flow, waiting)
    this.#host.answer(later, undefined)
  }
}
