// A `ThreadLink` is the one-way connection between two simulated threads, and survives restarts of both. A
// `MachineLink` is the one-way connection between two machines. It is shared by all their threads, and holds the
// network faults.
//
// Delivery is first in, first out unless a fault reorders it. Nothing is lost within a machine. Between machines, user
// messages and replies can be lost, duplicated or blocked by a cut. Supervision messages (`stop`, `monitor`,
// `demonitor`, `down`, and the start and loss of threads) are retransmitted until they arrive, so they wait for a cut
// to heal.

import type { Envelope } from '../actor/index.js'
import type { SimThread } from './thread.js'

export interface ThreadLink {
  readonly from: SimThread
  readonly to: SimThread
  readonly machineLink: MachineLink | undefined // This is undefined if both threads are on the same machine.
  lastArrivalUs: number // The arrival time of the last message that was sent in order.
  inFlight: number // The number of messages that the receiving thread has not taken yet.
}

export const inFlightMax = 16384 // A link with this many messages in flight rejects further user messages.

/**
 * A delivery that waits for a cut to heal. `onTimeout` is called if it is still waiting after the failure detection
 * timeout.
 */
export interface HeldDelivery {
  readonly link: ThreadLink
  readonly onArrival: () => void // Performs the delivery.
  readonly onTimeout: (() => boolean) | undefined // Returns true if the delivery is no longer needed.
  done: boolean
}

export class MachineLink {
  readonly from: string
  readonly to: string
  readonly exempt: boolean // True for links to and from the supervisors' machine, which faults never affect.
  readonly baseDelayUs: number
  readonly held: HeldDelivery[] = []
  cut = false
  isStalled = false // Messages are lost, because they stand for TCP and the opposite link drops everything.
  addedDelayUs = 0
  jitterUs = 0 // Up to this much is added to each delay.
  loss = 0 // A probability from 0 to 1.
  duplicate = 0
  reorder = 0

  constructor(from: string, to: string, baseUs: number, exempt: boolean) {
    this.from = from
    this.to = to
    this.baseDelayUs = baseUs
    this.exempt = exempt
  }
}

/**
 * Returns whether an envelope starts an exchange. A full link rejects only these envelopes, which also bounds the
 * replies and stream messages that they cause.
 */
export function isUserMessage(envelope: Envelope): boolean {
  return envelope.kind === 'tell' || envelope.kind === 'ask' || envelope.kind === 'open'
}
