// Encodes a list response in chunks. The consumer can yield to other requests between chunks, because a list of many
// megabytes would otherwise block the server's thread for seconds.
//
// The concatenated chunks form the complete list. A chunk may be empty. In protobuf a length precedes its data, so all
// objects must be measured before the first byte is written.

import { concatBytes, unpackedLength } from '../../../runtime/std/index.js'
import { writeJson } from '../../object/index.js'
import { formatYaml } from '../../yaml/index.js'
import type { CacheEntry } from '../storage/watch-cache/entry.js'
import type { ListHeader, ProtobufCodec } from './protobuf/codec.js'

/** The work limit for one chunk, measured in bytes of encoded objects. It corresponds to about 10 ms. */
const chunkCostMax = 256 << 10
/** The cost of copying a byte, relative to decoding and re-encoding it. */
const copyCostFactor = 1 / 32
/** The cost of encoding YAML, relative to JSON. */
const yamlCostFactor = 16
/**
 * The maximum size of the encoded objects that a protobuf list retains while it measures them. The rest are encoded
 * again when they are sent.
 */
const heldBytesMax = 64 << 20

export interface ListContent {
  /** All fields of the list except its items. */
  readonly head: ListHeader
  /** The name of the field that holds the items. */
  readonly itemsField: 'items' | 'rows'
  readonly entries: readonly CacheEntry[]
  /** Returns an entry as it appears in the list. */
  value(entry: CacheEntry): object
  /**
   * Provides an entry's JSON directly, to avoid re-encoding it. The first `typeMetaBytes` bytes hold its kind and API
   * version, and are skipped.
   */
  readonly json?: { bytes(entry: CacheEntry): Uint8Array; readonly typeMetaBytes: number }
}

/** A sequence of buffers. They are not concatenated, because copying megabytes takes as long as sending them. */
export type BodyChunk = readonly Uint8Array[]
/** A generator of chunks. The last chunk is its return value and is not yielded. */
export type BodyChunks = Generator<BodyChunk, BodyChunk>

/** Yields every chunk of `chunks`, including the last one, which is the return value of `chunks`. */
export function* iterateChunks(chunks: BodyChunks): Generator<BodyChunk> {
  for (;;) {
    const { value, done } = chunks.next()
    yield value
    if (done) return
  }
}

const encoder = new TextEncoder()
const emptyBytes = new Uint8Array(0)
const comma = encoder.encode(',')
const opening = encoder.encode('{')
const nextOpening = encoder.encode(',{')
const end = encoder.encode(']}')

export function* encodeJsonList({ head, itemsField, entries, value, json }: ListContent): BodyChunks {
  let buffers = [encoder.encode(`${JSON.stringify(head).slice(0, -1)},${JSON.stringify(itemsField)}:[`)]
  let cost = 0
  const { typeMetaBytes = 0 } = json ?? {}
  const [first, next] = typeMetaBytes > 0 ? [opening, nextOpening] : [emptyBytes, comma]
  for (let index = 0; index < entries.length; index++) {
    const entry = entries[index] as CacheEntry
    buffers.push(index === 0 ? first : next)
    if (json === undefined) buffers.push(encoder.encode(writeJson(value(entry))))
    else buffers.push(typeMetaBytes > 0 ? json.bytes(entry).subarray(typeMetaBytes) : json.bytes(entry))
    cost += json === undefined || entry.isPacked ? unpackedLength(entry.rawBytes) : entry.sizeBytes * copyCostFactor
    if (cost < chunkCostMax) continue
    yield coalesceBuffers(buffers)
    buffers = []
    cost = 0
  }
  buffers.push(end)
  return coalesceBuffers(buffers)
}

/** Buffers up to this size are cheaper to concatenate than to send separately. */
const joinedBytesMax = 4 << 10
const joinedBuffersMax = 64

/** Concatenates adjacent small buffers. */
export function coalesceBuffers(buffers: BodyChunk): BodyChunk {
  const coalesced: Uint8Array[] = []
  for (let from = 0, to = 0; from < buffers.length; from = to) {
    while (to < buffers.length && to - from < joinedBuffersMax && (buffers[to] as Uint8Array).length <= joinedBytesMax)
      to++
    if (to === from) coalesced.push(buffers[to++] as Uint8Array)
    else coalesced.push(concatBytes(buffers.slice(from, to)))
  }
  return coalesced
}

/** Produces the same YAML as formatting the whole list at once, with its keys in sorted order. */
export function* encodeYamlList({ head, itemsField, entries, value }: ListContent): BodyChunks {
  const formatFields = (shouldInclude: (name: string) => boolean): string => {
    const fields = Object.entries(head).filter(([name]) => shouldInclude(name))
    return fields.length === 0 ? '' : formatYaml(Object.fromEntries(fields))
  }
  yield [
    encoder.encode(
      formatFields(name => name < itemsField) + (entries.length === 0 ? `${itemsField}: []\n` : `${itemsField}:\n`)
    )
  ]
  let objects: object[] = []
  let cost = 0
  for (let index = 0; index < entries.length; index++) {
    const entry = entries[index] as CacheEntry
    objects.push(value(entry))
    cost += unpackedLength(entry.rawBytes) * yamlCostFactor
    if (cost < chunkCostMax && index < entries.length - 1) continue
    yield [encoder.encode(formatYaml({ [itemsField]: objects }).slice(`${itemsField}:\n`.length))]
    objects = []
    cost = 0
  }
  return [encoder.encode(formatFields(name => name > itemsField))]
}

/** `bodyOf` encodes an entry as a protobuf message. `isCached` returns whether that encoding is already cached. */
export function* encodeProtobufList(
  { head, entries }: ListContent,
  protobuf: ProtobufCodec,
  isCached: (entry: CacheEntry) => boolean,
  bodyOf: (entry: CacheEntry) => Uint8Array
): BodyChunks {
  const lengths: number[] = []
  const held: Uint8Array[] = []
  let bytes = 0
  let cost = 0
  for (const entry of entries) {
    if (!isCached(entry)) cost += unpackedLength(entry.rawBytes)
    const body = bodyOf(entry)
    lengths.push(body.length)
    bytes += body.length
    if (bytes <= heldBytesMax) held.push(body)
    if (cost < chunkCostMax) continue
    yield []
    cost = 0
  }
  return yield* protobuf.list(head, lengths, index => held[index] ?? bodyOf(entries[index] as CacheEntry))
}
