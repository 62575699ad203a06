// Performs Raft actions in a playground. It can drop a message in flight, or expire a member's election timeout.
//
// A rejected action does not affect the run. Members that time out together do so before any of them receives a message
// from another.

import type { SimulatedCluster } from '../../../faults/sim/index.js'
import type { Envelope } from '../../../runtime/actor/index.js'
import type { ActorRecord, DetailRecord, TraceRecord } from '../../../runtime/trace/index.js'
import type { RaftAction } from '../actions/index.js'
import type { ActionResult } from '../manifests/index.js'

interface InFlightMessage {
  readonly envelope: Envelope
  readonly drop: () => boolean
}

/**
 * An entry is removed when its message is recorded. A message that is lost in a mailbox is never recorded, so the map
 * needs a limit.
 */
const inFlightMax = 10_000

export class RaftActionRunner {
  readonly #inFlight = new Map<number, InFlightMessage>() // Keyed by message number, in sending order.
  readonly #members = new Map<string, ActorRecord>()
  readonly #details = new Map<string, DetailRecord>()

  /** The observer callback that the simulator calls when a message is sent. */
  readonly handleSend = (envelope: Envelope, drop: () => boolean): void => {
    if (envelope.type !== 'raft') return
    const [oldest = 0] = this.#inFlight.keys()
    if (this.#inFlight.size >= inFlightMax) this.#inFlight.delete(oldest)
    this.#inFlight.set(envelope.stamp ?? 0, { envelope, drop })
  }

  handleRecord(record: TraceRecord): void {
    if (record.what === 'message' && record.type === 'raft') this.#inFlight.delete(record.id)
    else if (record.what === 'actor' && record.actor === 'store') this.#members.set(record.address, record)
    else if (record.what === 'detail') this.#details.set(record.address, record)
  }

  perform(action: RaftAction, cluster: SimulatedCluster): ActionResult {
    const nonMember = action.targets.find(address => !this.#members.has(address))
    if (nonMember !== undefined)
      return {
        ok: false,
        text: `${nonMember} is not a store member. The members are ${[...this.#members.keys()].sort().join(', ')}.`
      }
    if (action.action === 'drop') return this.#drop(action)
    const error = action.targets.map(address => this.#checkCanTimeOut(address)).find(text => text !== undefined)
    if (error !== undefined) return { ok: false, text: error }
    for (const address of action.targets) cluster.deliverNow(address, 'timeOut')
    return { ok: true, text: `The election timeout of ${action.targets.join(' and ')} has expired.` }
  }

  #drop({ targets: [from, to], message }: RaftAction & { readonly action: 'drop' }): ActionResult {
    for (const [id, { envelope, drop }] of this.#inFlight)
      if (envelope.from === from && envelope.to === to && (message ?? id) === id && drop())
        return { ok: true, text: 'The message was dropped.' }
    const subject = message === undefined ? 'No message is' : 'That message is not'
    return { ok: false, text: `${subject} in flight from ${from} to ${to}. Choose a time before it arrives.` }
  }

  #checkCanTimeOut(address: string): string | undefined {
    const { state } = this.#members.get(address) as ActorRecord
    const { facts, timeout } = this.#details.get(address) ?? {}
    if (state === 'running' && timeout !== undefined) return undefined
    const status =
      state !== 'running'
        ? state
        : facts?.role === 'leader'
          ? 'the leader'
          : facts?.role === 'learner'
            ? 'a learner'
            : 'starting'
    return `${address} is ${status}, so it has no election timeout. Choose a follower or a candidate.`
  }
}
