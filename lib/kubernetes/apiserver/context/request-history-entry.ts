// Defines the entries of a cluster's request history. Each records the user, the request, the response code and the
// stored changes (docs/reference/start-cluster.md).
//
// An entry contains the names of objects, but never their content.

import type { PolicyRule } from '../../kinds/index.js'

/** What a request asks for, in RBAC terms. A field that does not apply is ''. */
export interface RequestAttributes {
  /**
   * `get`, `list`, `watch`, `create`, `update`, `patch`, `delete` or `deletecollection`. An exec is a `create`, or over
   * WebSocket a `get`.
   */
  readonly verb: string
  readonly apiGroup: string
  /** The plural name, such as `pods`. */
  readonly resource: string
  readonly subresource: string
  readonly namespace: string
  /** For a create: the name that the object got, or else the name in the request body. */
  readonly name: string
}

export interface RequestUser {
  readonly user: string
  readonly groups: readonly string[]
}

/** A request as the API server records it. */
export interface RecordedRequest extends RequestAttributes, RequestUser {
  readonly tookMs: number
  /** The response's status code. 0 if the client was gone or its connection was reset. */
  readonly code: number
  /** Whether the request stored a change, whatever response the client got. */
  readonly changed: boolean
  readonly changes: readonly StoredChange[]
  /** The revision of the request's last change. */
  readonly revision?: number
  /** The request ended while its write was pending in the store, so the write may have taken effect. */
  readonly uncertain?: true
  /** The permission that the user lacked. Absent for a 403 from a fault rule, a quota or a webhook. */
  readonly denied?: RequestAttributes
  /** For a write to a role or binding: the rules that the user needed in order to grant them. */
  readonly granted?: readonly PolicyRule[]
  /** The ID of the fault rule that affected the request. */
  readonly fault?: string
  /** Set if the body of a patch mentions a `resourceVersion`, which usually makes the patch conditional. */
  readonly versioned?: true
  /** Set if a create let the server generate the name. */
  readonly generateName?: string
  /** For a list or watch: the requested version, or '' if none was given. */
  readonly resourceVersion?: string
  readonly command?: readonly string[]
  readonly container?: string
}

export interface HistoryEntry extends RecordedRequest {
  /** The entry's position in the history. Numbers are never reused, even after `reset()`. */
  readonly sequence: number
  /** When the request ended, as `Date.now()`. For a watch, a log or an exec, it is when the request began. */
  readonly atMs: number
}

export interface StoredChange {
  /**
   * A delete that only marks the object counts as `updated`. The update that removes its last finalizer counts as
   * `deleted`.
   */
  readonly type: 'created' | 'updated' | 'deleted'
  readonly resource: string
  readonly namespace: string
  readonly name: string
  readonly revision: number
}

export interface OpenRequest extends RequestAttributes, RequestUser {
  /**
   * `streaming` means that a watch, a log or a connection has started. `held` means that a fault rule is holding the
   * request or its events.
   */
  readonly state: 'serving' | 'streaming' | 'held'
}

/** The protocol of the actor that collects the history from all apiservers. */
export interface HistoryProtocol {
  add(requests: readonly RecordedRequest[]): void
}
