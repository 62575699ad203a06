// A history of the Kubernetes API as plain data: the clients' requests with their times and outcomes, and the events of
// their watches.
//
// Times are microseconds on a single clock that no component can read. Keys have the form `resource/namespace/name`,
// and a list or watch covers a prefix such as `configmaps/default/`. Resource versions are revisions of one store, so
// they are ordered. Kubernetes guarantees this order to clients from 1.35 on, and the checker builds its reference from
// it.

import { getOwn } from '../../../runtime/std/index.js'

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

/** A label selector. An object matches if it has all of these labels with these values. */
export type ApiSelector = Readonly<Record<string, string>>

export const matchesApiSelector = (selector: ApiSelector | undefined, { labels }: ApiState): boolean =>
  selector === undefined || Object.entries(selector).every(([name, value]) => getOwn(labels, name) === value)

export type ApiOutcome =
  | { readonly kind: 'object'; readonly state: ApiState }
  | { readonly kind: 'list'; readonly revision: number; readonly states: readonly ApiState[]; readonly more: boolean }
  /** The response to a deletion: the object is gone, or is marked for deletion. */
  | { readonly kind: 'gone' | 'marked'; readonly uid: string }
  | {
      readonly kind: 'failed'
      /** The HTTP status, or 0 if there was no response. */
      readonly code: number
      readonly reason: string
      /** Whether the request certainly had no effect and never will. */
      readonly definite: boolean
    }

export interface ApiInvocation {
  readonly client: string
  readonly verb: ApiVerb
  /** The object's key, or the key prefix for a list. */
  readonly key: string
  /** The mark that this write leaves in the object, or '' if it leaves none. */
  readonly mark?: string
  /** `sentRevision` and `sentUid` are the preconditions that were sent with a write. */
  readonly sentRevision?: number
  readonly sentUid?: string
  /**
   * The resourceVersion parameter of a read. '' requests a consistent read and '0' accepts any version. Any other value
   * is a minimum, or the exact version if `exact` is set.
   */
  readonly version?: string
  readonly exact?: boolean
  readonly selector?: ApiSelector | undefined
  readonly limit?: number
  /** For a later page of a list, the ID of the operation that requested the first page. */
  readonly firstPage?: number
}

export interface ApiOperation extends ApiInvocation {
  readonly id: number
  readonly invokedUs: number
  /**
   * This is Infinity if the operation has not returned or its failure is indeterminate. The operation may then take
   * effect at any later time.
   */
  returnedUs: number
  /** This is undefined if the client stopped before the response arrived. */
  outcome: ApiOutcome | undefined
}

export type ApiEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly state: ApiState; readonly atUs: number }
  | { readonly type: 'BOOKMARK'; readonly revision: number; readonly atUs: number }

/** A single watch stream, from its opening to its end. */
export interface ApiWatch {
  /** The resourceVersion that the watch started from. */
  readonly from: number
  readonly openedUs: number
  readonly events: ApiEvent[]
  /** The reason why the watch ended, or undefined while it is open. */
  ended: string | undefined
}

/**
 * The objects that a client knows at a revision, from a list or a bookmark, and the consecutive watches that continue
 * from that revision.
 */
export interface ApiWatchSession {
  readonly client: string
  readonly prefix: string
  readonly selector: ApiSelector | undefined
  readonly known: readonly ApiState[]
  readonly revision: number
  readonly watches: ApiWatch[]
}

/** A change to an object, taken from the store's own history. */
export interface ApiChange {
  readonly key: string
  readonly revision: number
  /** This is undefined if the change deleted the object. */
  readonly state: ApiState | undefined
}

export interface ApiHistory {
  readonly operations: readonly ApiOperation[]
  readonly sessions: readonly ApiWatchSession[]
  /** All the store's changes to these resources. If undefined, the checker relies on what the clients saw. */
  readonly store: { readonly resources: ReadonlySet<string>; readonly changes: readonly ApiChange[] } | undefined
  /** The key prefixes of objects that only the recorded clients write. */
  readonly written: readonly string[]
  /** The key prefixes of objects that only the recorded clients create and delete. */
  readonly lived: readonly string[]
}

export const resourceOf = (key: string): string => key.slice(0, key.indexOf('/'))

/** Whether it is unknown if this write took effect, or will. */
export const isIndeterminate = ({ outcome }: ApiOperation): boolean =>
  outcome === undefined || (outcome.kind === 'failed' && !outcome.definite)

export const isRejected = ({ outcome }: ApiOperation): boolean => outcome?.kind === 'failed' && outcome.definite
