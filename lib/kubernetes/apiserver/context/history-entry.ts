// HistoryEntry: one request, as the history of a cluster has it: who asked what, the answer's code, and what it stored (docs/reference/start-cluster.md).
//
// It holds nothing of an object but its name.

import type { PolicyRule } from '../../kinds/index.js'

/** What a request asks for, in the terms of RBAC. '' stands where there is none. */
export interface Asked {
  /** `get`, `list`, `watch`, `create`, `update`, `patch`, `delete` or `deletecollection`. An exec is a `create`, or over WebSocket a `get`. */
  readonly verb: string
  readonly apiGroup: string
  /** The plural. */
  readonly resource: string
  readonly subresource: string
  readonly namespace: string
  /** For a create: the name that the object got, or else the name in the request body. */
  readonly name: string
}

export interface Asker {
  readonly user: string
  readonly groups: readonly string[]
}

/** An entry as an apiserver makes it. */
export interface RecordedRequest extends Asked, Asker {
  readonly tookMs: number
  /** What the client was told. 0: nothing, for it was gone or its connection was reset. */
  readonly code: number
  /** It stored something, whatever the client was told. */
  readonly changed: boolean
  readonly changes: readonly StoredChange[]
  /** That of its last change. */
  readonly revision?: number
  /** It ended while the store had its write, which may have taken effect. */
  readonly uncertain?: true
  /** The right that it lacked. A 403 of a rule, a quota or a webhook has none. */
  readonly denied?: Asked
  /** For a write to a role or binding: the rules that the user needed in order to grant them. */
  readonly granted?: readonly PolicyRule[]
  /** The id of the rule that hit it. */
  readonly fault?: string
  /** Set if a create let the server generate the name. */
  readonly generateName?: string
  /** For a list or watch: the requested version, or '' if none was given. */
  readonly resourceVersion?: string
  readonly command?: readonly string[]
  readonly container?: string
}

export interface HistoryEntry extends RecordedRequest {
  /** Its place in the history. No number comes twice, also after `reset()`. */
  readonly sequence: number
  /** When it ended, as `Date.now()`. For a watch, a log or an exec: when it began. */
  readonly atMs: number
}

export interface StoredChange {
  /** A deletion that only marks its object has `updated` it, and the update that takes its last finalizer has `deleted` it. */
  readonly type: 'created' | 'updated' | 'deleted'
  readonly resource: string
  readonly namespace: string
  readonly name: string
  readonly revision: number
}

export interface OpenRequest extends Asked, Asker {
  /** `streaming`: a watch, a log or a connection that has begun. `held`: a rule holds it, or its events. */
  readonly state: 'serving' | 'streaming' | 'held'
}

/** Who keeps the history of all apiservers. */
export interface HistoryProtocol {
  add(requests: readonly RecordedRequest[]): void
}
