// Decodes the chunks of a watch stream into events. Watchers of one API server that share a thread often receive the
// same bytes. Such a chunk is decoded only once and its objects are shared, so they are frozen.

import { type ApiObject, applyDelta, objectKey, withoutNulls } from '../object/index.js'
import { deepFreeze } from './informer-cache.js'
import { ObjectDeduplicator } from './structural-sharing.js'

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
  #fullObject: T | undefined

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
  applyTo(cached: T | undefined): T | undefined {
    if (this.since === undefined) return this.object
    if (cached?.metadata.resourceVersion !== this.since) return undefined
    this.#fullObject ??= applyDelta(cached, this.object)
    return this.#fullObject
  }
}

/**
 * Longer lines are not deduplicated, because the large object would stay in memory as the most recent one of its kind.
 */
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

function createDecoder<Event>(parseLine: (line: string) => Event): (chunk: Uint8Array) => readonly Event[] {
  // Caching by identity is safe because a chunk is never modified after it is sent.
  const cache = new WeakMap<Uint8Array, readonly Event[]>()
  return chunk => {
    return cache.getOrInsertComputed(chunk, () => {
      const lines = decoder.decode(chunk).split('\n')
      return lines.filter(line => line !== '').map(parseLine)
    })
  }
}

function createInformerDecoder(): InformerDecoder {
  const fullObjects = new ObjectDeduplicator()
  const deltas = new ObjectDeduplicator()
  return createDecoder(line => {
    const { type, object, since } = JSON.parse(line) as WatchEvent<ApiObject> & { readonly since?: string }
    const stripped = withoutNulls(withoutManagedFields(object), line)
    if (type === 'BOOKMARK' || line.length > sharedLengthMax)
      return new InformerEvent(type, deepFreeze(stripped), since)
    return new InformerEvent(type, (since === undefined ? fullObjects : deltas).deduplicate(stripped), since)
  }) as InformerDecoder
}

type InformerDecoder = <T extends ApiObject>(chunk: Uint8Array) => readonly InformerEvent<T>[]

/** Decodes ordinary watch events, and keeps `managedFields`. */
export const decodeWatchEvents = createDecoder(line => deepFreeze(withoutNulls(JSON.parse(line) as unknown, line))) as <
  T extends ApiObject
>(
  chunk: Uint8Array
) => readonly WatchEvent<T>[]
/** Decodes events for informers that cache full objects. */
export const decodeInformerEvents = createInformerDecoder()
/**
 * Metadata-only informers have their own decoder, because their objects deduplicate well against each other but not
 * against full objects.
 */
export const decodeMetadataEvents = createInformerDecoder()
