// Filter: one step on the way of a request, and the exchange that it works on. A new one is a file here and a line in `chain.ts`.
//
// A hook refuses by throwing a Status, and delays or holds the request by returning a flow. One that has nothing to wait for returns nothing: every
// request comes this way, and a generator costs more than most steps do.

import type { HttpRequest } from '../../../io/http/index.js'
import type { Flow, Sink } from '../../../runtime/actor/index.js'
import type { Remote } from '../aggregation/remotes.js'
import type { Attributes } from '../authorization/authorizer.js'
import type { Seat } from '../flowcontrol/flow-control.js'
import { type Marks, noMarks } from '../request/heads.js'
import type { Incoming } from '../request/incoming.js'
import type { Answer } from '../request/replies.js'
import type { RequestTarget } from '../request/request-info.js'
import type { StreamedAnswer } from '../request/streamed-answer.js'
import type { RoutedCall } from '../subresources/handlers.js'

export interface Filter {
  /** Runs before the request is served, in the order of the chain. */
  before?(exchange: Exchange): Flow<void> | void
  /** Runs once it was served, in the same order. An answer, which may be an error of its verb, has not left yet; a stream is over. */
  after?(exchange: Exchange): Flow<void> | void
  /** Runs last, in reverse order, however the request ended: also if it never reached this filter, or its client is gone. */
  end?(exchange: Exchange): void
}

/** A filter that stands around the verb, which `serve` calls. Its answer is undefined if the client was sent a stream, or is to get none. */
export type Around = (exchange: Exchange, serve: () => Flow<Answer | undefined>) => Flow<Answer | undefined>

/** How a request came. `loopback`: the server asks itself. */
export type Origin =
  | { readonly by: 'http'; readonly request: HttpRequest; readonly stream: StreamedAnswer }
  | { readonly by: 'message' | 'loopback'; readonly from: string }
  | { readonly by: 'watch'; readonly from: string; readonly open: () => Sink<Uint8Array> }

/** A request, and what the filters have found out so far. */
export class Exchange {
  readonly origin: Origin
  /** It has the user, from `authentication` on. */
  readonly incoming: Incoming
  /** Both are there from `requestInfo` on. The attributes say the verb, the resource and the name. */
  target!: RequestTarget
  attributes!: Attributes
  marks: Marks = noMarks
  seat: Seat | undefined
  /** What the client gets, from `routing` on. A connection goes on to a kubelet or a pod, a relay to the server of another API group. */
  response: 'answer' | 'watch' | 'log' | 'connection' | 'relay' = 'answer'
  /** Undefined: it asks for no stored resource. */
  call: RoutedCall | undefined
  remote: Remote | undefined
  /** Since when it counts as in flight, while it does. */
  inflightMs: number | undefined
  answer: Answer | undefined

  constructor(origin: Origin, incoming: Incoming) {
    this.origin = origin
    this.incoming = incoming
  }
}
