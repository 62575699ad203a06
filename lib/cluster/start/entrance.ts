// Entrance: lets the many nodes of a large cluster start as fast as it takes them in.
//
// Thousands that register at once wait for each other until their requests are too old, and ask again: a slow machine would then only answer what
// nobody waits for any more. So the next node starts when one is ready. Where nothing gets ready for a while, some start all the same.

import type { SupervisorProtocol } from '../../../actors/roster.js'
import { type ClusterPlan, clusterSupervisor } from '../../plan/index.js'
import { machineOf, type Ref } from '../../runtime/actor/index.js'
import type { Runtime } from '../../runtime/threads/index.js'

const atOnceMax = 100
const patienceMs = 10_000
const tellMs = 10_000

export class Entrance {
  /** The nodes that wait to be started: all, if they are too many to start at once. */
  readonly late: ReadonlySet<string>
  readonly #runtime: Runtime
  readonly #waiting: string[]
  readonly #entering = new Set<string>() // Started, and not ready yet.
  #timer: NodeJS.Timeout | undefined
  #stopListening: () => void = () => undefined

  constructor(runtime: Runtime, { machines }: ClusterPlan) {
    const nodes = machines.filter(({ children }) => children.some(({ actor }) => actor === 'kubelet'))
    const waiting = nodes.length > atOnceMax ? nodes.map(({ name }) => name) : []
    this.late = new Set(waiting)
    this.#runtime = runtime
    this.#waiting = waiting.reverse()
  }

  open(): void {
    if (this.#waiting.length === 0) return
    this.#timer = setInterval(() => {
      this.#entering.clear()
      this.#next()
    }, patienceMs).unref()
    this.#stopListening = this.#runtime.facts.listen((address, { ready }) => {
      if (ready !== true || !this.#entering.delete(machineOf(address))) return
      this.#timer?.refresh()
      this.#next()
    })
    this.#next()
  }

  close(): void {
    clearInterval(this.#timer)
    this.#stopListening()
  }

  #next(): void {
    while (this.#entering.size < atOnceMax) {
      const machine = this.#waiting.pop()
      if (machine === undefined) return this.close()
      this.#entering.add(machine)
      void this.#runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, tellMs, 'need', { address: `root/${machine}` })
    }
  }
}
