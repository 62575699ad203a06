// Performs Raft actions in a playground. It can drop a message in flight, or expire a member's election timeout.
//
// A rejected action does not affect the run. Members that time out together do so before any of them receives a message
// from another.

import type { SimulatedCluster } from '../../faults/sim/index.js'
import type { Envelope } from '../../runtime/actor/index.js'
import type { ActorRecord, DetailRecord, TraceRecord } from '../../runtime/trace/index.js'
import type { RaftAction } from '../actions/index.js'
import type { Answer } from '../manifests/index.js'

interface Flight {
  readonly envelope: Envelope
  readonly drop: () => boolean
}

/**
 * An entry is removed when its message is recorded. A message that is lost in a mailbox is never recorded, so the map
 * needs a limit.
 */
const flightsMax = 10_000

export class RaftHand {
  readonly #flights = new Map<number, Flight>() // Keyed by message number, in sending order.
  readonly #members = new Map<string, ActorRecord>()
  readonly #details = new Map<string, DetailRecord>()

  /** The observer callback that the simulator calls when a message is sent. */
  readonly leaves = (envelope: Envelope, drop: () => boolean): void => {
    if (envelope.type !== 'raft') return
    const [oldest = 0] = this.#flights.keys()
    if (this.#flights.size >= flightsMax) this.#flights.delete(oldest)
    this.#flights.set(envelope.stamp ?? 0, { envelope, drop })
  }

  hear(record: TraceRecord): void {
    if (record.what === 'message' && record.type === 'raft') this.#flights.delete(record.id)
    else if (record.what === 'actor' && record.actor === 'store') this.#members.set(record.address, record)
    else if (record.what === 'detail') this.#details.set(record.address, record)
  }

  perform(action: RaftAction, cluster: SimulatedCluster): Answer {
    const stranger = action.targets.find(address => !this.#members.has(address))
    if (stranger !== undefined)
      return { ok: false, text: `${stranger} is not a store member. The members are ${[...this.#members.keys()].sort().join(', ')}.` }
    if (action.action === 'drop') return this.#drop(action)
    const misfit = action.targets.map(address => this.#misfitOf(address)).find(text => text !== undefined)
    if (misfit !== undefined) return { ok: false, text: misfit }
    for (const address of action.targets) cluster.hand(address, 'timeOut')
    return { ok: true, text: `The election timeout of ${action.targets.join(' and ')} has expired.` }
  }

  #drop({ targets: [from, to], message }: RaftAction & { readonly action: 'drop' }): Answer {
    for (const [id, { envelope, drop }] of this.#flights)
      if (envelope.from === from && envelope.to === to && (message ?? id) === id && drop())
        return { ok: true, text: 'The message was dropped.' }
    const which = message === undefined ? 'No message is' : 'That message is not'
    return { ok: false, text: `${which} in flight from ${from} to ${to}. Choose a time before it arrives.` }
  }

  #misfitOf(address: string): string | undefined {
    const { state } = this.#members.get(address) as ActorRecord
    const { facts, timeout } = this.#details.get(address) ?? {}
    if (state === 'running' && timeout !== undefined) return undefined
    const what =
      state !== 'running' ? state : facts?.role === 'leader' ? 'the leader' : facts?.role === 'learner' ? 'a learner' : 'starting'
    return `${address} is ${what}, so it has no election timeout. Choose a follower or a candidate.`
  }
}
