// Encodes a watch event as one line of JSON. For protobuf frames, see `protobuf.ts`.

import { concatBytes } from '../../../runtime/std/index.js'

const encoder = new TextEncoder()
const heads = {
  ADDED: encoder.encode('{"type":"ADDED","object":'),
  MODIFIED: encoder.encode('{"type":"MODIFIED","object":'),
  DELETED: encoder.encode('{"type":"DELETED","object":'),
  BOOKMARK: encoder.encode('{"type":"BOOKMARK","object":'),
  ERROR: encoder.encode('{"type":"ERROR","object":')
}
const tail = encoder.encode('}\n')

export type EventType = keyof typeof heads

export const eventLine = (type: EventType, object: Uint8Array): Uint8Array => concatBytes([heads[type], object, tail])

/** `since` is the revision of the object to which the delta applies. */
export function deltaLine(type: EventType, delta: Uint8Array, since: number): Uint8Array {
  const head = heads[type]
  const end = `,"since":"${since}"}\n`
  const at = head.length + delta.length
  const line = new Uint8Array(at + end.length)
  line.set(head)
  line.set(delta, head.length)
  for (let index = 0; index < end.length; index++) line[at + index] = end.charCodeAt(index)
  return line
}
