// Watch lines: what a piece of a watch says, as events. A piece is read once for all who are handed the same bytes, as many
// watchers of one apiserver are where threads share them: so its objects are frozen.

import { type ApiObject, objectKey, withDelta, withoutNulls } from '../object/index.js'
import { deepFreeze } from './object-store.js'
import { Sharing } from './sharing.js'

export interface WatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR'
  readonly object: T
}

/** An event as informers are told it. */
export class InformerEvent<T extends ApiObject> {
  readonly type: WatchEvent<T>['type']
  /** With `since` only a delta. */
  readonly object: T
  /** The revision of the state that the delta is from. */
  readonly since: string | undefined
  readonly key: string
  #whole: T | undefined

  constructor(type: WatchEvent<T>['type'], object: T, since: string | undefined) {
    this.type = type
    this.object = object
    this.since = since
    this.key = type === 'ERROR' ? '' : objectKey(object.metadata)
  }

  /** The whole object, given the state that is known: one for all informers of the thread. Undefined: the delta is from another state. */
  after(known: T | undefined): T | undefined {
    if (this.since === undefined) return this.object
    if (known?.metadata.resourceVersion !== this.since) return undefined
    this.#whole ??= withDelta(known, this.object)
    return this.#whole
  }
}

/** A longer line shares nothing: its object would stay in memory as the last of its kind. */
const sharedLengthMax = 32 << 10
const decoder = new TextDecoder()

/** As upstream's components: nobody here looks at them, and they are a third of a pod. Who writes an object without them changes nothing of them. */
export function withoutManagedFields<T extends ApiObject>(object: T): T {
  if (object.metadata?.managedFields === undefined) return object
  const { managedFields: _, ...metadata } = object.metadata
  object.metadata = metadata
  return object
}

function reader<Event>(read: (line: string) => Event): (piece: Uint8Array) => readonly Event[] {
  const known = new WeakMap<Uint8Array, readonly Event[]>() // Bytes that were sent are never changed.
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

/** As they were sent. */
export const watchEvents = reader(line => deepFreeze(withoutNulls(JSON.parse(line) as unknown, line))) as <T extends ApiObject>(
  piece: Uint8Array
) => readonly WatchEvent<T>[]
/** For informers. */
export const lightEvents = informerReader()
/** For those that keep metadata only: their objects are like each other, and unlike whole ones. */
export const headEvents = informerReader()
