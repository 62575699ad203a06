// Encodes a list response in chunks. The consumer can yield to other requests between chunks, because a list of many
// megabytes would otherwise block the server's thread for seconds.
//
// The concatenated chunks form the complete list. A chunk may be empty. In protobuf a length precedes its data, so all
// objects must be measured before the first byte is written.

import { concatBytes, unpackedBytes } from '../../../runtime/std/index.js'
import { writeJson } from '../../object/index.js'
import { formatYaml } from '../../yaml/index.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { ListHead, ProtobufForm } from './protobuf/protobuf.js'

/** The work limit for one chunk, measured in bytes of encoded objects. It corresponds to about 10 ms. */
const pieceCostMax = 256 << 10
/** The cost of copying a byte, relative to decoding and re-encoding it. */
const copiedShare = 1 / 32
/** The cost of encoding YAML, relative to JSON. */
const yamlCost = 16
/**
 * The maximum size of the encoded objects that a protobuf list retains while it measures them. The rest are encoded
 * again when they are sent.
 */
const heldBytesMax = 64 << 20

export interface Listed {
  /** All fields of the list except its items. */
  readonly head: ListHead
  /** The name of the field that holds the items. */
  readonly member: 'items' | 'rows'
  readonly entries: readonly Entry[]
  /** Returns an entry as it appears in the list. */
  value(entry: Entry): object
  /**
   * Provides an entry's JSON directly, to avoid re-encoding it. The first `namesBytes` bytes hold its kind and API
   * version, and are skipped.
   */
  readonly json?: { bytes(entry: Entry): Uint8Array; readonly namesBytes: number }
}

/** A sequence of buffers. They are not concatenated, because copying megabytes takes as long as sending them. */
export type Piece = readonly Uint8Array[]
/** A generator of chunks. The last chunk is its return value and is not yielded. */
export type Pieces = Generator<Piece, Piece>

/** Yields every chunk, including the last one, which the generator returns. */
export function* eachOf(pieces: Pieces): Generator<Piece> {
  for (;;) {
    const { value, done } = pieces.next()
    yield value
    if (done) return
  }
}

const encoder = new TextEncoder()
const none = new Uint8Array(0)
const comma = encoder.encode(',')
const opening = encoder.encode('{')
const nextOpening = encoder.encode(',{')
const end = encoder.encode(']}')

export function* jsonPieces({ head, member, entries, value, json }: Listed): Pieces {
  let parts = [encoder.encode(`${JSON.stringify(head).slice(0, -1)},${JSON.stringify(member)}:[`)]
  let cost = 0
  const { namesBytes = 0 } = json ?? {}
  const [first, next] = namesBytes > 0 ? [opening, nextOpening] : [none, comma]
  for (let index = 0; index < entries.length; index++) {
    const entry = entries[index] as Entry
    parts.push(index === 0 ? first : next)
    if (json === undefined) parts.push(encoder.encode(writeJson(value(entry))))
    else parts.push(namesBytes > 0 ? json.bytes(entry).subarray(namesBytes) : json.bytes(entry))
    cost += json === undefined || entry.isPacked ? unpackedBytes(entry.kept) : entry.keptBytes * copiedShare
    if (cost < pieceCostMax) continue
    yield fewer(parts)
    parts = []
    cost = 0
  }
  parts.push(end)
  return fewer(parts)
}

/** Buffers up to this size are cheaper to concatenate than to send separately. */
const joinedBytesMax = 4 << 10
const joinedMax = 64

/** Concatenates adjacent small buffers. */
export function fewer(parts: Piece): Piece {
  const made: Uint8Array[] = []
  for (let from = 0, to = 0; from < parts.length; from = to) {
    while (to < parts.length && to - from < joinedMax && (parts[to] as Uint8Array).length <= joinedBytesMax) to++
    if (to === from) made.push(parts[to++] as Uint8Array)
    else made.push(concatBytes(parts.slice(from, to)))
  }
  return made
}

/** Produces the same YAML as formatting the whole list at once, with its keys in sorted order. */
export function* yamlPieces({ head, member, entries, value }: Listed): Pieces {
  const part = (isWanted: (name: string) => boolean): string => {
    const some = Object.entries(head).filter(([name]) => isWanted(name))
    return some.length === 0 ? '' : formatYaml(Object.fromEntries(some))
  }
  yield [encoder.encode(part(name => name < member) + (entries.length === 0 ? `${member}: []\n` : `${member}:\n`))]
  let objects: object[] = []
  let cost = 0
  for (let index = 0; index < entries.length; index++) {
    const entry = entries[index] as Entry
    objects.push(value(entry))
    cost += unpackedBytes(entry.kept) * yamlCost
    if (cost < pieceCostMax && index < entries.length - 1) continue
    yield [encoder.encode(formatYaml({ [member]: objects }).slice(`${member}:\n`.length))]
    objects = []
    cost = 0
  }
  return [encoder.encode(part(name => name > member))]
}

/** `bodyOf` encodes an entry as a protobuf message. `isAtHand` returns whether that encoding is already cached. */
export function* protobufPieces(
  { head, entries }: Listed,
  protobuf: ProtobufForm,
  isAtHand: (entry: Entry) => boolean,
  bodyOf: (entry: Entry) => Uint8Array
): Pieces {
  const lengths: number[] = []
  const held: Uint8Array[] = []
  let bytes = 0
  let cost = 0
  for (const entry of entries) {
    if (!isAtHand(entry)) cost += unpackedBytes(entry.kept)
    const body = bodyOf(entry)
    lengths.push(body.length)
    bytes += body.length
    if (bytes <= heldBytesMax) held.push(body)
    if (cost < pieceCostMax) continue
    yield []
    cost = 0
  }
  return yield* protobuf.list(head, lengths, index => held[index] ?? bodyOf(entries[index] as Entry))
}
