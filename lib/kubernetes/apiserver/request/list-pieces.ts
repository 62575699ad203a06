// ListPieces: a list as its client sees it, written piece by piece. Whoever takes a piece may let others have their turn before the next: a list of
// many megabytes would else keep the server's thread for seconds.
//
// Guarantee: the pieces joined are the list. An empty piece brings nothing yet: in protobuf lengths stand before what they are the length of, so all
// objects are measured before the first byte.

import { concatBytes, unpackedBytes } from '../../../runtime/std/index.js'
import { writeJson } from '../../object/index.js'
import { formatYaml } from '../../yaml/index.js'
import type { Entry } from '../storage/watch-cache/entry.js'
import type { ListHead, ProtobufForm } from './protobuf/protobuf.js'

/** What a piece may cost, by the bytes of its objects: about 10 ms. */
const pieceCostMax = 256 << 10
/** Bytes that are only copied cost so much less than those that are read and written anew. */
const copiedShare = 1 / 32
/** YAML takes so much longer. */
const yamlCost = 16
/** A list in protobuf holds this much while it measures its objects. It writes the others a second time when it sends them. */
const heldBytesMax = 64 << 20

export interface Listed {
  /** All that the list says but for its objects. */
  readonly head: ListHead
  /** The name of their array. */
  readonly member: 'items' | 'rows'
  readonly entries: readonly Entry[]
  /** One object as it stands in the list. */
  value(entry: Entry): object
  /** The same in JSON, where it need not be written anew. The first `namesBytes` say what it is, and are left out. */
  readonly json?: { bytes(entry: Entry): Uint8Array; readonly namesBytes: number }
}

/** Bytes that stand one after the other: to join megabytes takes as long as to send them. */
export type Piece = readonly Uint8Array[]
/** It returns the last piece. */
export type Pieces = Generator<Piece, Piece>

/** With the last. */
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

/** To join bytes up to this size costs less than to send them each alone. */
const joinedBytesMax = 4 << 10
const joinedMax = 64

/** The same in fewer parts: small ones are joined. */
export function fewer(parts: Piece): Piece {
  const made: Uint8Array[] = []
  for (let from = 0, to = 0; from < parts.length; from = to) {
    while (to < parts.length && to - from < joinedMax && (parts[to] as Uint8Array).length <= joinedBytesMax) to++
    if (to === from) made.push(parts[to++] as Uint8Array)
    else made.push(concatBytes(parts.slice(from, to)))
  }
  return made
}

/** As the whole would be written: names in their order. */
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

/** `bodyOf`: an object as a message; `isAtHand`: it need not be written anew. */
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
