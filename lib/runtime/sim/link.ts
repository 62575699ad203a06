// A `ThreadLink` is the one-way path between two simulated threads, and survives restarts of both. Delivery is first
// in, first out unless a fault reorders datagrams.

import type { Envelope } from '../actor/index.js'
import type { Random } from '../std/index.js'
import type { SimThread } from './thread.js'

export interface ThreadLink {
  readonly from: SimThread
  readonly to: SimThread
  readonly baseDelayUs: number | undefined // This is undefined if both threads are on the same machine.
  readonly isExempt: boolean // Faults never affect a link within a machine, or one of the supervisors' machine.
  readonly random: Random
  lastArrivalUs: number // The arrival time of the last message that was sent in order.
  inFlight: number // The number of messages that the receiving thread has not taken yet.
}

export const inFlightMax = 16384 // A link with this many messages in flight rejects further user messages.

/**
 * Returns whether an envelope starts an exchange. A full link rejects only these envelopes, which also bounds the
 * replies and stream messages that they cause.
 */
export function isUserMessage(envelope: Envelope): boolean {
  return envelope.kind === 'tell' || envelope.kind === 'ask' || envelope.kind === 'open'
}
