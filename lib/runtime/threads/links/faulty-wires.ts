// Carries the envelopes that one thread sends over faulty links. `FaultyLinks` decides their fate, and this file delays
// them accordingly.

import { type Envelope, FaultyLinks, isSupervision, machineOf } from '../../actor/index.js'
import type { Scheduler } from '../clocks/host-timers.js'
import { DelayQueue } from './delay-queue.js'
import { linkConditionsOf, type NetworkFaults } from './network-faults.js'

export interface WireEvents extends Scheduler {
  /** Delivers an envelope to a receiver in this thread. */
  accept(envelope: Envelope): void
  handleRejected(envelope: Envelope): void
  /** Called when a fault has kept an envelope from ever arriving. */
  handleLost(envelope: Envelope): void
  /** Called whenever a lossy link has dropped an envelope. */
  handleDropped(envelope: Envelope): void
}

interface Peers {
  /** Sends an envelope without applying faults. Returns false if it was rejected. */
  send(envelope: Envelope): boolean
  isRunning(address: string): Promise<boolean>
}

const linkKeyOf = ({ from, to }: Envelope): string => `${machineOf(from)}>${machineOf(to)}`

export class FaultyWires {
  readonly links: FaultyLinks
  readonly #events: WireEvents
  readonly #peers: Peers
  /** The queues of slow links, by `from>to`. Empty queues are removed. */
  readonly #delayQueues = new Map<string, DelayQueue<() => void>>()

  constructor(events: WireEvents, peers: Peers, seed: number) {
    this.#events = events
    this.#peers = peers
    this.links = new FaultyLinks(
      {
        after: (delayMs, callback) => events.after(delayMs, callback),
        reply: envelope => events.accept(envelope),
        onLost: envelope => events.handleLost(envelope),
        onDropped: envelope => events.handleDropped(envelope),
        ifDead: (address, callback) => void peers.isRunning(address).then(isRunning => isRunning || callback())
      },
      seed
    )
  }

  /** While this is false, no envelope is affected. */
  get isActive(): boolean {
    return this.links.isActive || this.#delayQueues.size > 0
  }

  /** Whether no envelope is delayed or held. */
  get isIdle(): boolean {
    return this.#delayQueues.size === 0 && this.links.isIdle
  }

  /** The slow links that have envelopes in flight, as `from>to`. */
  get delayedLinks(): readonly string[] {
    return [...this.#delayQueues.keys()]
  }

  set(faults: NetworkFaults): void {
    const conditions = linkConditionsOf(faults)
    for (const [linkKey, queue] of this.#delayQueues) {
      const { delayMs = 0, jitterMs = 0 } = conditions.get(linkKey) ?? {}
      queue.capDelay(delayMs + jitterMs)
    }
    this.links.set(conditions, faults.sendsDatagrams === true ? 'datagrams' : 'connections')
  }

  /** Returns whether an envelope must go through `send`, even if its receiver is in this thread. */
  readonly affects = (envelope: Envelope): boolean =>
    this.links.affects(envelope) || this.#delayQueues.has(linkKeyOf(envelope))

  send(envelope: Envelope): void {
    let copies = 0
    this.links.send(envelope, (delayMs, isInOrder) => {
      const linkKey = linkKeyOf(envelope)
      const isDuplicate = copies++ > 0
      if (delayMs === 0 && !this.#delayQueues.has(linkKey)) return this.#peers.send(envelope)
      const queue = this.#delayQueueOf(linkKey)
      if (isSupervision(envelope)) queue.fence()
      const arrive = (): void => {
        if (!this.#peers.send(envelope) && !isDuplicate) this.#events.handleRejected(envelope)
      }
      return queue.send(arrive, delayMs, isInOrder)
    })
  }

  /**
   * Returns whether an incoming envelope may be delivered now. If its sender did not know about a cut yet, for example
   * because it was paused, the cut applies here.
   */
  readonly admits = (envelope: Envelope): boolean => {
    if (!this.links.blocks(envelope)) {
      this.links.handleArrival(envelope)
      return true
    }
    this.links.send(envelope, () => {
      this.links.handleArrival(envelope)
      this.#events.accept(envelope)
      return true
    })
    return false
  }

  #delayQueueOf(linkKey: string): DelayQueue<() => void> {
    return this.#delayQueues.getOrInsertComputed(linkKey, () => {
      const queue = new DelayQueue<() => void>(arrive => {
        arrive()
        if (queue.empty && this.#delayQueues.get(linkKey) === queue) this.#delayQueues.delete(linkKey)
      }, this.#events)
      return queue
    })
  }
}
