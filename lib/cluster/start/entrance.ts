// Starts the nodes of a large cluster no faster than they become ready.
//
// If thousands registered at once, their requests would time out in the queue, and a slow machine would only serve abandoned requests. So
// the next node starts when one is ready. If none becomes ready for a while, some start anyway.

import type { SupervisorProtocol } from '../../../actors/roster.js'
import { machineOf, type Ref } from '../../runtime/actor/index.js'
import type { Runtime } from '../../runtime/threads/index.js'
import { type ClusterPlan, clusterSupervisor } from '../../topology/index.js'

const parallelDeletesMax = 100
const patienceMs = 10_000
const tellMs = 10_000

export class Entrance {
  /** The nodes that this class starts. This is every node if there are too many to start at once, and otherwise none. */
  readonly late: ReadonlySet<string>
  readonly #runtime: Runtime
  readonly #waiting: string[]
  readonly #entering = new Set<string>() // The nodes that have started but are not ready yet.
  #timer: NodeJS.Timeout | undefined
  #stopListening: () => void = () => undefined

  constructor(runtime: Runtime, { machines }: ClusterPlan) {
    const nodes = machines.filter(({ children }) => children.some(({ actor }) => actor === 'kubelet'))
    const waiting = nodes.length > parallelDeletesMax ? nodes.map(({ name }) => name) : []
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
    while (this.#entering.size < parallelDeletesMax) {
      const machine = this.#waiting.pop()
      if (machine === undefined) return this.close()
      this.#entering.add(machine)
      void this.#runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, tellMs, 'need', { address: `root/${machine}` })
    }
  }
}
