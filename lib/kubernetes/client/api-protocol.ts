// Defines the actor messages that the API server accepts from the components of the cluster.
//
// They offer the same verbs as HTTPS, and go through the same authentication, authorization and admission. The sender's
// address is its identity. Bodies are the same UTF-8 JSON bytes that are sent over sockets, unless the client requests
// a reduced form. The receiver parses them.

import type { Attribution, Cause, Ref, Stream } from '../../runtime/actor/index.js'

export interface ApiProtocol {
  request(request: ApiRequest): ApiResponse
  /** Each stream item holds one or more complete watch events, with one JSON object per line. */
  watch(request: ApiRequest): Stream<Uint8Array>
}
export type ApiRef = Ref<ApiProtocol>

export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string // The path with its query, such as `/api/v1/namespaces/default/pods?watch=1&resourceVersion=7`.
  readonly contentType?: string // The default is application/json.
  readonly body?: Uint8Array
  /** The `Accept` header of the client that the sender stands for. It sets the price, but the reply is still JSON. */
  readonly accept?: string | undefined
  /** Lets a list or watch return only each object's `kind`, `apiVersion` and `metadata`. */
  readonly heads?: boolean
  /**
   * Requests a compact encoding, for a list or watch whose client caches every object that it receives, as informers
   * do. Objects may lack `managedFields`, and with `heads` they may lack everything but their metadata. If an event has
   * a revision in `since`, its object is a delta (see object/delta.ts) from the state at that revision.
   */
  readonly light?: boolean
  /** The sender reads only the status of a success, so the server need not build or send its body. */
  readonly discardsBody?: boolean
  /** The user that a flood stands for. Only the actors of a flood may set it. */
  readonly floodUser?: string
  /** Why the client writes. The API server records this in the cluster's history, and does not store it. */
  readonly why?: Attribution
}

export interface ApiResponse {
  readonly status: number
  readonly body: Uint8Array
  /** What made the server reject the request, such as a fault or a policy. */
  readonly causes?: readonly Cause[]
  /** The work that upstream's informer has with this list, if work has a price. */
  readonly informerWorkMs?: number
}

/** The controller manager and the scheduler accept this, for the work of their informers. */
export interface CpuOwnerProtocol {
  /** Replies when the cores have done this much work. */
  spend(work: { readonly workMs: number }): void
}
