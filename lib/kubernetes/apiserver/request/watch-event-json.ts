// Encodes a watch event as one line of JSON. For protobuf frames, see `codec.ts`.

import { concatBytes } from '../../../runtime/std/index.js'

const encoder = new TextEncoder()
const prefixes = {
  ADDED: encoder.encode('{"type":"ADDED","object":'),
  MODIFIED: encoder.encode('{"type":"MODIFIED","object":'),
  DELETED: encoder.encode('{"type":"DELETED","object":'),
  BOOKMARK: encoder.encode('{"type":"BOOKMARK","object":'),
  ERROR: encoder.encode('{"type":"ERROR","object":')
}
const suffix = encoder.encode('}\n')

export type WatchEventType = keyof typeof prefixes

export const encodeEventLine = (type: WatchEventType, object: Uint8Array): Uint8Array =>
  concatBytes([prefixes[type], object, suffix])

/** `since` is the revision of the object to which the delta applies. */
export function encodeDeltaLine(type: WatchEventType, delta: Uint8Array, since: number): Uint8Array {
  const prefix = prefixes[type]
  const end = `,"since":"${since}"}\n`
  const at = prefix.length + delta.length
  const line = new Uint8Array(at + end.length)
  line.set(prefix)
  line.set(delta, prefix.length)
  for (let index = 0; index < end.length; index++) line[at + index] = end.charCodeAt(index)
  return line
}
