// The types of the store actor's context and handlers, as the member's components use them.

import type {
  Context,
  DeferredReply,
  Flow,
  HandlerContext,
  HandlerReturn,
  Ref,
  Rejection,
  Reply
} from '../../runtime/actor/index.js'
import type { StoreMemberProtocol } from './protocol.js'

export type MemberTimer =
  | 'wake' // A Raft tick or a lease is due.
  | 'continueBatch' // The last batch left work for another turn.
  | 'commitNotifications' // Delayed commit notifications are due.
  | 'resumeWatches' // Throttled watches may receive events again.
  | PeriodicTimer

/** The timers for compaction, for the progress notifications of watches, and for the corruption check. */
export type PeriodicTimer = 'compact' | 'progress' | 'corruption'

export type MemberRef = Ref<StoreMemberProtocol>
export type MemberContext = Context<StoreMemberProtocol, MemberTimer>

/** The context of a function that needs the member's address or the time, but records no effects. */
export type ReadonlyContext = Pick<MemberContext, 'self' | 'nowMs' | 'realMs'>

/** The context of a request whose response has the type `V`. */
export interface RequestContext<V> extends Omit<HandlerContext<StoreMemberProtocol, MemberTimer, V>, 'stream'> {}

/** A handler responds at once, defers its response, rejects the request, or returns a flow that responds. */
export type HandlerResult<V> = V | DeferredReply<V> | Rejection | Flow<V | Rejection>

type MessageName = keyof StoreMemberProtocol

// These types give the body, the response, the handler's context and the handler's result for the message `K`.
export type BodyOf<K extends MessageName> = Parameters<StoreMemberProtocol[K]>[0]
export type ResponseTo<K extends MessageName> = Reply<StoreMemberProtocol, K>
export type ContextFor<K extends MessageName> = HandlerContext<StoreMemberProtocol, MemberTimer, ResponseTo<K>>
export type ResultFor<K extends MessageName> = HandlerReturn<ResponseTo<K>>
