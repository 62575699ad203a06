// ApiProtocol: what the apiserver accepts from the components of the cluster, by message.
//
// The same verbs as over HTTPS, through the same authentication (the sender's address is its identity),
// authorization and admission. Bodies are the same UTF-8 JSON bytes that go to sockets, unless less is asked for; the receiver parses them.

import type { Ref, Stream } from '../../runtime/actor/index.js'

export interface ApiProtocol {
  request(request: ApiRequest): ApiResponse
  /** Items are whole watch events, one JSON object a line, possibly several lines to an item. */
  watch(request: ApiRequest): Stream<Uint8Array>
}
export type ApiRef = Ref<ApiProtocol>

/**
 * Lists and watches may show only an object's `kind`, `apiVersion` and `metadata`. `tied`: and it is about what ties objects to others: their
 * owners, finalizers, and being deleted. A list has only objects that are tied. A watch tells of a change only if it changes these, also when an
 * object is tied no more, and of every deletion.
 */
export type Heads = boolean | 'tied'

export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string // With its query: `/api/v1/namespaces/default/pods?watch=1&resourceVersion=7`.
  readonly contentType?: string // Default: application/json.
  readonly body?: Uint8Array
  readonly heads?: Heads
  /**
   * For a list or watch whose client keeps all that it is told, as informers do. Objects may lack managedFields, and with `heads` all but their
   * metadata. An event that has `since`, a revision, has for its object a delta (object/delta.ts) from the state of that revision.
   */
  readonly light?: boolean
}

export interface ApiResponse {
  readonly status: number
  readonly body: Uint8Array
}
