// Defines a filter, which is one step in the handling of a request, and the exchange that it operates on. To add a
// filter, create a file in this folder and list it in `chain.ts`.
//
// A hook rejects a request by throwing a Status, and delays it by returning a flow. A hook that does not need to wait
// returns nothing, because hooks run for every request and a generator costs more than most hooks do.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow, Sink } from '../../../runtime/actor/index.js'
import type { RemoteApiService } from '../aggregation/remote-api-services.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'
import type { PricedRequest } from '../cpu/priced-request.js'
import type { Seat } from '../flowcontrol/flow-control.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { RequestTarget } from '../request/request-info.js'
import { type FilterHeaders, noFilterHeaders } from '../request/response-headers.js'
import type { ResponseStream } from '../request/response-stream.js'
import type { RequestResult } from '../request/send-response.js'
import type { RoutedCall } from '../subresources/handlers.js'

export interface Filter {
  /** Runs before the request is served, in the order of the chain. */
  before?(exchange: Exchange): Flow<void> | void
  /**
   * Runs after the request is served, in the order of the chain. A single response, which may be an error from the verb
   * handler, has not been sent yet. A stream has already ended.
   */
  after?(exchange: Exchange): Flow<void> | void
  /**
   * Runs last, in reverse order. It always runs, even if the request never reached this filter or the client
   * disconnected.
   */
  end?(exchange: Exchange): void
}

/**
 * A filter that wraps the verb handler, which it invokes through `serve`. It returns undefined if the response was
 * streamed or must be dropped.
 */
export type WrappingFilter = (
  exchange: Exchange,
  serve: () => Flow<RequestResult | undefined>
) => Flow<RequestResult | undefined>

/** Describes how a request arrived. A loopback request is one that the server sends to itself. */
export type RequestOrigin =
  | { readonly by: 'http'; readonly request: HttpRequest; readonly stream: ResponseStream }
  | { readonly by: 'message' | 'loopback'; readonly from: string }
  | { readonly by: 'watch'; readonly from: string; readonly open: () => Sink<Uint8Array> }

/** A request together with the state that the filters have added to it so far. */
export class Exchange {
  readonly origin: RequestOrigin
  /** The request. The `authentication` filter sets its user. */
  readonly incoming: IncomingRequest
  /** The `requestInfo` filter sets both of these fields. The attributes include the verb, the resource and the name. */
  target!: RequestTarget
  attributes!: AuthorizationAttributes
  responseHeaders: FilterHeaders = noFilterHeaders
  seat: Seat | undefined
  /** This is undefined if the request has no price. */
  work: PricedRequest | undefined
  /**
   * The type of response, set by the `routing` filter. A connection is proxied to a kubelet or a pod, and a relay to an
   * aggregated API server.
   */
  responseMode: 'answer' | 'watch' | 'log' | 'connection' | 'relay' = 'answer'
  /** This is undefined if the request is not for a stored resource. */
  call: RoutedCall | undefined
  remote: RemoteApiService | undefined
  /** The time at which the request entered the filter chain. */
  receivedMs = 0
  /** The time at which the request started to count as in flight, or undefined if it is not in flight. */
  inflightSinceMs: number | undefined
  answer: RequestResult | undefined

  constructor(origin: RequestOrigin, incoming: IncomingRequest) {
    this.origin = origin
    this.incoming = incoming
  }
}
