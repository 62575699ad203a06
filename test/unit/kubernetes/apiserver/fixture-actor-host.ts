// A host for tests, which runs one `Dispatcher` and its ports on this thread in real time.

import {
  type AnyActor,
  Dispatcher,
  type DispatcherHost,
  type Envelope,
  type PortFactory
} from '../../../../lib/runtime/actor/index.js'
import { type Random, seededRandom } from '../../../../lib/runtime/std/index.js'

const virtualStepMs = 5

export class TestHost implements DispatcherHost {
  readonly dispatcher = new Dispatcher(this)
  readonly logged: { address: string; event: string; fields: Readonly<Record<string, unknown>> }[] = []
  readonly #ports: Readonly<Record<string, PortFactory>>
  #lastIncarnation = 0
  #ticking = false
  #aheadMs = 0
  #behindMs = 0
  #stoppedAtMs: number | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(ports: Readonly<Record<string, PortFactory>> = {}) {
    this.#ports = ports
  }

  nowMs(): number {
    return this.#stoppedAtMs ?? performance.now() - this.#behindMs
  }
  /**
   * Stops the actors' real clock while `work` runs, so that a short timeout cannot expire however slow the machine is.
   */
  async withClockStopped<V>(work: () => Promise<V>): Promise<V> {
    this.#stoppedAtMs = this.nowMs()
    try {
      return await work()
    } finally {
      this.#behindMs = performance.now() - this.nowMs()
      this.#stoppedAtMs = undefined
      this.scheduleDrain()
    }
  }
  /**
   * Runs `work` on a virtual real clock, which takes a small step whenever the actors are idle. Timers therefore fire
   * in the same order however slow the machine is. The clock does not wait for I/O, so `work` must only depend on
   * actors.
   */
  withVirtualClock<V>(work: () => Promise<V>): Promise<V> {
    return this.withClockStopped(async () => {
      let isDone = false
      const step = (): void => {
        if (isDone) return
        if (!this.#ticking) {
          this.#stoppedAtMs = this.nowMs() + virtualStepMs
          this.scheduleDrain()
        }
        setImmediate(step)
      }
      setImmediate(step)
      try {
        return await work()
      } finally {
        isDone = true
      }
    })
  }
  clusterMs(): number {
    return Date.now() + this.#aheadMs
  }
  /** Advances the cluster's clock. */
  advance(ms: number): void {
    this.#aheadMs += ms
    this.scheduleDrain()
  }
  nextIncarnation(): number {
    return ++this.#lastIncarnation
  }
  random(): Random {
    return seededRandom(this.#lastIncarnation)
  }
  send(envelope: Envelope): boolean {
    setImmediate(() => {
      this.dispatcher.handleUndeliverable(envelope, 'unreachable', `no actor ${envelope.to}`)
      this.scheduleDrain()
    })
    return true
  }
  save(): boolean {
    return true
  }
  spawn(): void {}
  onActorExited(): void {}
  log(address: string, event: string, fields: Readonly<Record<string, unknown>>): void {
    this.logged.push({ address, event, fields })
  }
  scheduleDrain(): void {
    if (this.#ticking) return
    this.#ticking = true
    setImmediate(() => this.#tick())
  }
  beforeTurn(): void {}
  port(kind: string): PortFactory | undefined {
    return this.#ports[kind]
  }

  start(address: string, actor: unknown, args?: unknown): void {
    this.dispatcher.start(address, actor as AnyActor, args, undefined)
    this.scheduleDrain()
  }

  kill(address: string): void {
    this.dispatcher.kill(address, 'killed')
    this.scheduleDrain()
  }

  close(): void {
    for (const address of [...this.dispatcher.addresses()]) this.dispatcher.kill(address, 'end of test')
    clearTimeout(this.#timer)
  }

  #tick(): void {
    this.#ticking = false
    this.dispatcher.fireDueTimers('monotonic', this.nowMs())
    this.dispatcher.fireDueTimers('cluster', this.clusterMs())
    this.dispatcher.drain(20_000)
    this.dispatcher.settle()
    if (this.dispatcher.runnable) return this.scheduleDrain()
    const now = this.nowMs()
    const due = Math.min(this.dispatcher.dueMs('monotonic'), this.dispatcher.dueMs('cluster') - this.clusterMs() + now)
    clearTimeout(this.#timer)
    this.#timer = undefined
    if (due !== Number.POSITIVE_INFINITY)
      this.#timer = setTimeout(() => this.scheduleDrain(), Math.min(Math.max(0, due - now), 2 ** 31 - 1))
  }
}
