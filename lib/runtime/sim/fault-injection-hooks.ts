// An interceptor sees the effects of a simulated thread one by one. Between any two of them, it can inject a fault into
// the thread or a message.
//
// An interceptor that only forwards messages leaves the run and its hash unchanged.

import type { ActorFacts, Envelope } from '../actor/index.js'
import type { SimThread } from './thread.js'

export interface Interceptor {
  /** Called before the turn that handles this message. */
  beforeHandle(envelope: Envelope, thread: SimThread): void
  /** Called instead of `thread.transmit`. The interceptor may call that immediately, later, twice or never. */
  interceptSend(envelope: Envelope, thread: SimThread): boolean
  /** Called before the bytes of a save are written. */
  beforeSave(address: string, bytes: Uint8Array, thread: SimThread): void
  /** Called when a save is durable, before the remaining effects of its turn are performed. */
  afterSave(address: string, thread: SimThread): void
  onFactsPublished(address: string, facts: ActorFacts, thread: SimThread): void
  onActorExited(address: string): void
  /** Called when a timer is due. Returning false postpones the timer until the next batch. */
  shouldFireTimers(thread: SimThread): boolean
}
