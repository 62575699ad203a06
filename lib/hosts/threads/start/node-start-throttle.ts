// Starts the nodes of a large cluster no faster than they become ready.
//
// If thousands registered at once, their requests would time out in the queue, and a slow machine would only serve
// abandoned requests. So the next node starts when one is ready. If none becomes ready for a while, some start anyway.
//
// The node lifecycle controller starts after the last node. Otherwise it would take those that the store already has
// for lost while they wait for their turn, and mark their pods as not ready.

import type { SupervisorProtocol } from '../../../../actors/catalog.js'
import { type ClusterTopology, clusterSupervisor } from '../../../kubernetes/topology/index.js'
import { machineOf, type Ref } from '../../../runtime/actor/index.js'
import type { Runtime } from '../../../runtime/threads/index.js'

const parallelStartsMax = 100
const stallTimeoutMs = 10_000
const requestTimeoutMs = 10_000

export class NodeStartThrottle {
  /**
   * The nodes that this class starts. This is every node if there are too many to start at once, and otherwise none.
   */
  readonly deferredNodes: ReadonlySet<string>
  readonly #runtime: Runtime
  readonly #waiting: string[]
  readonly #managers: readonly string[]
  readonly #starting = new Set<string>() // The nodes that have started but are not ready yet.
  #timer: NodeJS.Timeout | undefined
  #stopListening: () => void = () => undefined

  constructor(runtime: Runtime, { machines }: ClusterTopology) {
    const nodes = machines.filter(({ children }) => children.some(({ actor }) => actor === 'kubelet'))
    const waiting = nodes.length > parallelStartsMax ? nodes.map(({ name }) => name) : []
    this.deferredNodes = new Set(waiting)
    this.#runtime = runtime
    this.#waiting = waiting.reverse()
    this.#managers = machines
      .flatMap(({ children }) => children)
      .filter(({ actor }) => actor === 'controller-manager')
      .map(({ address }) => address)
  }

  open(): void {
    if (this.#waiting.length === 0) return
    this.#setNodeMonitors('hold')
    this.#timer = setInterval(() => {
      this.#starting.clear()
      this.#startNext()
    }, stallTimeoutMs).unref()
    this.#stopListening = this.#runtime.facts.listen((address, { ready }) => {
      if (ready !== true || !this.#starting.delete(machineOf(address))) return
      this.#timer?.refresh()
      this.#startNext()
    })
    this.#startNext()
  }

  close(): void {
    clearInterval(this.#timer)
    this.#stopListening()
  }

  #startNext(): void {
    while (this.#starting.size < parallelStartsMax) {
      const machine = this.#waiting.pop()
      if (machine === undefined) return this.#finish()
      this.#starting.add(machine)
      void this.#runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, requestTimeoutMs, 'need', {
        address: `root/${machine}`
      })
    }
  }

  #finish(): void {
    this.close()
    this.#setNodeMonitors('release')
  }

  #setNodeMonitors(type: 'hold' | 'release'): void {
    for (const parent of this.#managers) {
      const machine = machineOf(parent)
      const target = { parent, addresses: [`${machine}/node-lifecycle-controller`] }
      void this.#runtime.call(`root/${machine}` as Ref<SupervisorProtocol>, requestTimeoutMs, type, target)
    }
  }
}
