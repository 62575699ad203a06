// A history of the Kubernetes API as plain data: the clients' requests with their times and outcomes, and the events of their watches.
//
// Times are microseconds on a single clock that no component can read. Keys have the form `resource/namespace/name`, and a list or watch
// covers a prefix such as `configmaps/default/`. Resource versions are revisions of one store, so they are ordered. Kubernetes guarantees
// this order to clients from 1.35 on, and the checker builds its reference from it.

import { getOwn } from '../../runtime/std/index.js'

export type ApiVerb = 'get' | 'list' | 'create' | 'update' | 'patch' | 'delete'

/** The recorded summary of an object that a client saw. */
export interface ApiState {
  readonly key: string
  readonly uid: string
  readonly revision: number
  /** 0 if the kind has no generation. */
  readonly generation: number
  /** Digest of everything except apiVersion, kind and metadata.resourceVersion. */
  readonly content: string
  /** Digest of the fields whose changes increase `metadata.generation`. */
  readonly desired: string
  /** Digest of the fields whose changes increase the generation for some requests only. */
  readonly besides: string
  readonly labels: Readonly<Record<string, string>>
  readonly created: string
  readonly deleting: boolean
  /** Identifies the last recorded write to the object, or is '' if there was none. */
  readonly mark: string
  /** If the object is a counter, how often it was incremented. */
  readonly tally: number | undefined
}

/** All of these labels, with these values. */
export type ApiSelector = Readonly<Record<string, string>>

export const selects = (selector: ApiSelector | undefined, { labels }: ApiState): boolean =>
  selector === undefined || Object.entries(selector).every(([name, value]) => getOwn(labels, name) === value)

export type ApiOutcome =
  | { readonly kind: 'object'; readonly state: ApiState }
  | { readonly kind: 'list'; readonly revision: number; readonly states: readonly ApiState[]; readonly more: boolean }
  /** The response to a deletion: the object is gone, or is marked for deletion. */
  | { readonly kind: 'gone' | 'marked'; readonly uid: string }
  | {
      readonly kind: 'failed'
      /** HTTP status; 0: no answer. */
      readonly code: number
      readonly reason: string
      /** It took no effect, ever. */
      readonly definite: boolean
    }

export interface ApiAsked {
  readonly client: string
  readonly verb: ApiVerb
  /** The object's key, or the key prefix for a list. */
  readonly key: string
  /** The mark that this write leaves in the object, or '' if it leaves none. */
  readonly mark?: string
  /** Preconditions. */
  readonly sentRevision?: number
  readonly sentUid?: string
  /** The resourceVersion of a read: '' is consistent, '0' any, otherwise not older than; with `exact`, exactly. */
  readonly version?: string
  readonly exact?: boolean
  readonly selector?: ApiSelector | undefined
  readonly limit?: number
  /** A page after the first: the operation that asked for the first one. */
  readonly firstPage?: number
}

export interface ApiOperation extends ApiAsked {
  readonly id: number
  readonly invokedUs: number
  /** Infinity: it has not returned, and may take effect at any time to come. */
  returnedUs: number
  /** Undefined: the client was gone before the answer. */
  outcome: ApiOutcome | undefined
}

export type ApiEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly state: ApiState; readonly atUs: number }
  | { readonly type: 'BOOKMARK'; readonly revision: number; readonly atUs: number }

/** One stream, from its opening to its end. */
export interface ApiWatch {
  /** The resourceVersion it was opened with. */
  readonly from: number
  readonly openedUs: number
  readonly events: ApiEvent[]
  /** Undefined while it is open. */
  ended: string | undefined
}

/** What a client knows at a revision, from a list or at a bookmark, and the watches that go on from there, one after the other. */
export interface ApiWatchSession {
  readonly client: string
  readonly prefix: string
  readonly selector: ApiSelector | undefined
  readonly known: readonly ApiState[]
  readonly revision: number
  readonly watches: ApiWatch[]
}

/** What the store did, as its own history tells. */
export interface ApiChange {
  readonly key: string
  readonly revision: number
  /** Undefined: it is deleted. */
  readonly state: ApiState | undefined
}

export interface ApiHistory {
  readonly operations: readonly ApiOperation[]
  readonly sessions: readonly ApiWatchSession[]
  /** All the store's changes to these resources. If undefined, the checker relies on what the clients saw. */
  readonly store: { readonly resources: ReadonlySet<string>; readonly changes: readonly ApiChange[] } | undefined
  /** Prefixes of objects that nobody but these clients writes. */
  readonly written: readonly string[]
  /** Prefixes of objects that nobody but these clients creates and deletes. */
  readonly lived: readonly string[]
}

export const resourceOf = (key: string): string => key.slice(0, key.indexOf('/'))

/** Whether it is unknown if this write took effect, or will. */
export const isInDoubt = ({ outcome }: ApiOperation): boolean => outcome === undefined || (outcome.kind === 'failed' && !outcome.definite)

export const isRefused = ({ outcome }: ApiOperation): boolean => outcome?.kind === 'failed' && outcome.definite
