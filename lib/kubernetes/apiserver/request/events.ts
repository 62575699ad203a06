// Events: how one event of a watch is written in JSON: a line of its own. In protobuf it is a frame (protobuf.ts).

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

export const eventLine = (type: EventType, object: Uint8Array): Uint8Array => concat([heads[type], object, tail])

export function concat(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0] as Uint8Array
  let length = 0
  for (const part of parts) length += part.length
  const bytes = new Uint8Array(length)
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}
