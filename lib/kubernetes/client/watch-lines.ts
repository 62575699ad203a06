// Decodes the chunks of a watch stream into events. Watchers of one API server that share a thread often receive the
// same bytes. Such a chunk is decoded only once and its objects are shared, so they are frozen.

import { type ApiObject, objectKey, withDelta, withoutNulls } from '../object/index.js'
import { deepFreeze } from './object-store.js'
import { Sharing } from './sharing.js'

export interface WatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR'
  readonly object: T
}

/** A watch event in the compact form that informers receive. */
export class InformerEvent<T extends ApiObject> {
  readonly type: WatchEvent<T>['type']
  /** If `since` is set, this is a delta rather than the full object. */
  readonly object: T
  /** The revision of the state that the delta applies to. */
  readonly since: string | undefined
  readonly key: string
  #whole: T | undefined

  constructor(type: WatchEvent<T>['type'], object: T, since: string | undefined) {
    this.type = type
    this.object = object
    this.since = since
    this.key = type === 'ERROR' ? '' : objectKey(object.metadata)
  }

  /**
   * Returns the full object, given its cached state. All informers in the thread share the result. Returns undefined if
   * the delta applies to a different revision.
   */
  after(known: T | undefined): T | undefined {
    if (this.since === undefined) return this.object
    if (known?.metadata.resourceVersion !== this.since) return undefined
    this.#whole ??= withDelta(known, this.object)
    return this.#whole
  }
}

/** Longer lines are not deduplicated, because the large object would stay in memory as the most recent one of its kind. */
const sharedLengthMax = 32 << 10
const decoder = new TextDecoder()

/**
 * Drops `managedFields`, as upstream's components do. No component reads them, and they make up a third of a pod.
 * Writing an object without them leaves them unchanged on the server.
 */
export function withoutManagedFields<T extends ApiObject>(object: T): T {
  if (object.metadata?.managedFields === undefined) return object
  const { managedFields: _, ...metadata } = object.metadata
  object.metadata = metadata
  return object
}

function reader<Event>(read: (line: string) => Event): (piece: Uint8Array) => readonly Event[] {
  // Caching by identity is safe because a chunk is never modified after it is sent.
  const known = new WeakMap<Uint8Array, readonly Event[]>()
  return piece => {
    let events = known.get(piece)
    if (events === undefined) {
      const lines = decoder.decode(piece).split('\n')
      events = lines.filter(line => line !== '').map(read)
      known.set(piece, events)
    }
    return events
  }
}

function informerReader(): InformerReader {
  const wholes = new Sharing()
  const deltas = new Sharing()
  return reader(line => {
    const { type, object, since } = JSON.parse(line) as WatchEvent<ApiObject> & { readonly since?: string }
    const light = withoutNulls(withoutManagedFields(object), line)
    if (type === 'BOOKMARK' || line.length > sharedLengthMax) return new InformerEvent(type, deepFreeze(light), since)
    return new InformerEvent(type, (since === undefined ? wholes : deltas).of(light), since)
  }) as InformerReader
}

type InformerReader = <T extends ApiObject>(piece: Uint8Array) => readonly InformerEvent<T>[]

/** Decodes ordinary watch events, and keeps `managedFields`. */
export const watchEvents = reader(line => deepFreeze(withoutNulls(JSON.parse(line) as unknown, line))) as <T extends ApiObject>(
  piece: Uint8Array
) => readonly WatchEvent<T>[]
/** Decodes events for informers that cache full objects. */
export const lightEvents = informerReader()
/**
 * Metadata-only informers have their own decoder, because their objects deduplicate well against each other but not
 * against full objects.
 */
export const headEvents = informerReader()
