// Defines `Envelope`, a message between two actors, and `Effect`, an action that a turn asks the host to perform.
//
// All envelopes have the same fields, so the code that encodes and dispatches them sees only one V8 hidden class.

import type { MetricFamily } from '../std/index.js'
import type { HistoryEntry, HistoryTier } from '../trace/index.js'
import type { ActorDetails, Delay, Failure } from './actor-definition.js'
import type { ActorMeter } from './actor-meter.js'

/**
 * - `tell`, `ask`, `open`: user messages. `incarnation` and `id` say where to send the response.
 * - `answer`, `failure`: complete an ask. A producer also uses `failure` to close a stream.
 * - `cancel`: the caller has stopped waiting, or the consumer has closed its stream.
 * - `opened`, `items`, `end`: a stream's acceptance, items and end. `credit`: the consumer has taken items.
 * - `stop`, `monitor`, `demonitor`, `down`: supervision. `lost` stays within a thread and says that `from` died with
 *   its thread.
 */
export type EnvelopeKind =
  | 'tell'
  | 'ask'
  | 'open'
  | 'answer'
  | 'failure'
  | 'cancel'
  | 'opened'
  | 'items'
  | 'end'
  | 'credit'
  | 'stop'
  | 'monitor'
  | 'demonitor'
  | 'down'
  | 'lost'

export interface Envelope {
  readonly kind: EnvelopeKind
  readonly from: string
  readonly to: string
  /**
   * The caller's incarnation number, or 0 for none. The caller is the sender of ask, open, cancel and credit, and the
   * receiver of replies.
   */
  readonly incarnation: number
  /** The request ID, which is unique within the caller's incarnation, or 0 for none. */
  readonly id: number
  readonly type: string
  /** The payload. In a `credit` envelope it is true if the consumer has timed out waiting for items. */
  readonly body: unknown
  /**
   * The meaning depends on the kind:
   * - `ask`, `open`: the remaining timeout in ms, or 0 for no timeout.
   * - `items`, `end`: the number of items sent before this envelope.
   * - `credit`: the number of items that the consumer has read so far.
   * - `lost`: the ID of the last request that the receiver had sent.
   */
  readonly count: number
  /**
   * The Lamport timestamp of the send, which is set on dispatch while tracing is on. 0 or absent means unknown. Until
   * it is dispatched, a reply carries the stamp of its request, so that the tracer records the request as its cause.
   */
  stamp?: number
}

export interface SpawnEffect {
  readonly kind: 'spawn'
  readonly address: string
  readonly actor: AnyActor
  readonly args: unknown
  readonly thread: string | undefined
}

export type Effect =
  | Envelope
  | SpawnEffect
  // Segment 0 means the latest segment.
  | { readonly kind: 'save'; readonly bytes: Uint8Array; readonly segment: number }
  | { readonly kind: 'exit'; readonly reason: string }
  | { readonly kind: 'record'; readonly entry: HistoryEntry; readonly tier: HistoryTier }
  | { readonly kind: 'show'; readonly facts: ActorFacts }
  | { readonly kind: 'log'; readonly event: string; readonly fields: Readonly<Record<string, unknown>> }

export type ActorFacts = Readonly<Record<string, string | number | boolean>>

/** An actor with its types erased, as a dispatcher holds it. */
export interface AnyActor {
  readonly name: string
  readonly init: (ctx: any, args: any) => unknown
  readonly on: { readonly [type: string]: ((ctx: any, state: any, body: any) => unknown) | undefined }
  readonly timers?: { readonly [name: string]: (ctx: any, state: any) => void }
  readonly down?: (ctx: any, state: any, actor: string, reason: string) => void
  readonly sink?: (ctx: any, state: any, sink: any, event: 'credit' | 'closed') => void
  readonly settled?: (ctx: any, state: any) => void
  readonly delays?: (ctx: any, state: any) => readonly Delay[]
  readonly details?: (state: any) => ActorDetails
  readonly meter?: (state: any) => ActorMeter
  readonly scrape?: (state: any) => readonly MetricFamily[]
  readonly pausing?: (ctx: any, state: any) => void
  readonly stopping?: (ctx: any, state: any, reason: string) => void
  readonly guarded?: true
  readonly mailboxMax?: number
  readonly backgroundTimers?: readonly string[]
  readonly keepsRealTime?: true
  /** A port says with this that a request of its owner only waits for a timeout, so an advance need not wait for it. */
  readonly isHeldByFault?: (requestId: number) => boolean
  readonly ports?: readonly { readonly name: string }[]
}

export const machineOf = (address: string): string => {
  const slash = address.indexOf('/')
  return slash < 0 ? address : address.slice(0, slash)
}

/** An I/O port has the address `machine/actor:port`, and its owner is `machine/actor`. */
export const ownerOf = (address: string): string => {
  const colon = address.indexOf(':')
  return colon < 0 ? address : address.slice(0, colon)
}

export const isPort = (address: string): boolean => address.indexOf(':') >= 0

/** Builds the envelope that notifies the sender of a request that the request has failed. */
export function failureFor(request: Envelope, error: Failure): Envelope {
  return {
    kind: 'failure',
    from: request.to,
    to: request.from,
    incarnation: request.incarnation,
    id: request.id,
    type: '',
    body: error,
    count: 0,
    stamp: request.stamp ?? 0
  }
}

export const downNotice = (from: string, to: string, reason: string): Envelope => ({
  kind: 'down',
  from,
  to,
  incarnation: 0,
  id: 0,
  type: '',
  body: reason,
  count: 0,
  stamp: 0
})
