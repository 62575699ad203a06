// Watch lines: what a piece of a watch says, as events. A piece is read once for all who are handed the same bytes, as many
// watchers of one apiserver are where threads share them: so its objects are frozen.

import { type ApiObject, withoutNulls } from '../object/index.js'
import { deepFreeze } from './object-store.js'

export interface WatchEvent<T> {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR'
  readonly object: T
}

/** What is shorter is read faster whole. */
const largeBytes = 16 << 10
const [quote, backslash, newline, opening, closing] = [0x22, 0x5c, 0x0a, 0x7b, 0x7d]
const decoder = new TextDecoder()

/** As upstream's components: nobody here looks at them, and they are a third of a pod. Who writes an object without them changes nothing of them. */
export function withoutManagedFields<T extends ApiObject>(object: T): T {
  if (object.metadata?.managedFields === undefined) return object
  const { managedFields: _, ...metadata } = object.metadata
  object.metadata = metadata
  return object
}

/** `kept`: what is left of an object. */
function reader(kept: (object: ApiObject) => ApiObject): <T extends ApiObject>(piece: Uint8Array) => readonly WatchEvent<T>[] {
  const known = new WeakMap<Uint8Array, readonly WatchEvent<ApiObject>[]>() // Bytes that were sent are never changed.
  const read = (line: string): WatchEvent<ApiObject> => {
    const { type, object } = JSON.parse(line) as WatchEvent<ApiObject>
    return deepFreeze({ type, object: withoutNulls(kept(object), line) })
  }
  return <T extends ApiObject>(piece: Uint8Array) => {
    let events = known.get(piece)
    if (events === undefined) {
      const lines = decoder.decode(piece).split('\n')
      events = lines.filter(line => line !== '').map(read)
      known.set(piece, events)
    }
    return events as readonly WatchEvent<T>[]
  }
}

/** As they were sent. */
export const watchEvents = reader(object => object)
/** For informers. */
export const lightEvents = reader(withoutManagedFields)

/** The same for who wants metadata alone: of a large object the rest is not read. A definition of a megabyte would cost 10 ms, and its thread 5 MB. */
export function watchHeads<T extends ApiObject>(piece: Uint8Array): readonly WatchEvent<T>[] {
  if (piece.length < largeBytes) return lightEvents(piece)
  const events: WatchEvent<T>[] = []
  for (let from = 0; from < piece.length; ) {
    const end = piece.indexOf(newline, from)
    const line = piece.subarray(from, end < 0 ? piece.length : end)
    from += line.length + 1
    if (line.length === 0) continue
    const event = headOf<T>(line) ?? wholeOf<T>(decoder.decode(line))
    withoutManagedFields(event.object)
    events.push(deepFreeze(event))
  }
  return events
}

const wholeOf = <T>(line: string): WatchEvent<T> => withoutNulls(JSON.parse(line) as WatchEvent<T>, line)

/** Undefined: metadata is not the first that the object has in braces. */
function headOf<T extends ApiObject>(line: Uint8Array): WatchEvent<T> | undefined {
  let depth = 0
  let isText = false
  for (let at = 0; at < line.length; at++) {
    const byte = line[at]
    if (byte === quote) isText = !isText
    else if (isText) at += byte === backslash ? 1 : 0
    else if (byte === opening) depth++
    // Of the event, its object and its metadata the last ends first.
    else if (byte === closing && --depth === 2) {
      const event = JSON.parse(`${decoder.decode(line.subarray(0, at + 1))}}}`) as WatchEvent<T>
      return event.type === undefined || event.object?.metadata === undefined ? undefined : event
    }
  }
  return undefined
}
