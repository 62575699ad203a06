// Entry: one object as the watch cache holds it: the bytes that go to clients.
//
// The store keeps `{"kind":…,"apiVersion":…,"metadata":{…` without a resource version, since the revision is not known before the write.
// It is spliced in as the first member of metadata, right after a head that is the same for every object of a kind; so it can be
// spliced anew for the last state of a deletion without looking at the rest.
//
// A large object comes from the store packed (lib/runtime/std/packed.ts), and is kept so: as it is stored, without a resource version.

import { concatBytes, isPacked, packed, packedFromBytes, unpacked, unpackedBytes, unpackedHead } from '../../../../runtime/std/index.js'
import { apiVersionOf, type Kind, selectableFields } from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { readJson, withoutNulls, writeJson } from '../../../object/index.js'
import { encoded } from './encoding.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export interface Selectable {
  readonly labels: Readonly<Record<string, string>> | undefined
  readonly fields: Readonly<Record<string, string>>
}

/** Turns stored bytes of one kind into entries, and objects into bytes to store. */
export class EntryFormat {
  readonly kind: Kind
  readonly #headText: string
  readonly #head: Uint8Array

  constructor(kind: Kind) {
    this.kind = kind
    this.#headText = `{"kind":${JSON.stringify(kind.kind)},"apiVersion":${JSON.stringify(apiVersionOf(kind))},"metadata":{`
    this.#head = encoder.encode(this.#headText)
  }

  /** The bytes to store. Whatever resource version the object has is left out. */
  encode(object: ApiObject): Uint8Array {
    return encoded(this.#headText, object)
  }

  /** Undefined: what is stored is no object of this kind (somebody else wrote it). */
  decode(key: string, stored: Uint8Array, revision: number): Entry | undefined {
    const head = this.#head
    if (isPacked(stored)) {
      // A copy: what a message brought is a view of it, and would keep all of it alive.
      if (startsWith(unpackedHead(stored, head.length), head)) return new Entry(this, key, new Uint8Array(stored), revision)
      return this.decode(key, unpacked(stored), revision)
    }
    const isOwn = startsWith(stored, head)
    const normal = isOwn ? undefined : this.#normalized(stored)
    const own = isOwn ? stored : normal?.bytes
    return own === undefined
      ? undefined
      : new Entry(this, key, spliced(own, head.length, head.length, revision), revision, normal?.writtenAs)
  }

  /** As it is in the store; a large one may be packed. */
  stored(entry: Entry): Uint8Array {
    if (entry.writtenAs !== undefined) {
      const { metadata, ...object } = entry.object()
      const { resourceVersion: _revision, ...meta } = metadata
      return encoder.encode(writeJson({ ...object, apiVersion: entry.writtenAs, metadata: meta }))
    }
    return entry.isPacked ? entry.kept : this.unspliced(entry)
  }

  /** Without its resource version. */
  unspliced({ bytes, revision }: Entry): Uint8Array {
    const at = this.#head.length
    return concatBytes([bytes.subarray(0, at), bytes.subarray(at + revisionText(revision).length)])
  }

  /** What was stored, with its resource version. */
  spliced(stored: Uint8Array, revision: number): Uint8Array {
    const at = this.#head.length
    return spliced(stored, at, at, revision)
  }

  respliced(entry: Entry, revision: number): Uint8Array {
    const at = this.#head.length
    return spliced(entry.bytes, at, at + revisionText(entry.revision).length, revision)
  }

  #normalized(stored: Uint8Array): { readonly bytes: Uint8Array; readonly writtenAs?: string } | undefined {
    try {
      const object = readJson(decoder.decode(stored)) as ApiObject
      if (typeof object.metadata?.name !== 'string' || object.kind !== this.kind.kind) return undefined
      const bytes = this.encode(object)
      return object.apiVersion === apiVersionOf(this.kind) ? { bytes } : { bytes, writtenAs: object.apiVersion }
    } catch {
      return undefined
    }
  }
}

export class Entry {
  readonly key: string
  readonly revision: number
  /** Its version in the store, if that is another than its kind is stored in now. */
  readonly writtenAs: string | undefined
  /** The same object at another revision, of which this was made. */
  readonly was: Entry | undefined
  /** Packed: as it is stored. Else with its resource version. */
  #kept: Uint8Array
  #isPacked: boolean
  readonly #format: EntryFormat
  #selectable: Selectable | undefined
  #isTied: boolean | undefined

  constructor(format: EntryFormat, key: string, bytes: Uint8Array, revision: number, writtenAs?: string, was?: Entry) {
    this.#format = format
    this.key = key
    this.#kept = bytes
    this.#isPacked = isPacked(bytes)
    this.revision = revision
    this.writtenAs = writtenAs
    this.was = was
  }

  /** Of a large object they are made anew each time: 2 ms a megabyte. */
  get bytes(): Uint8Array {
    return this.#isPacked ? this.#format.spliced(unpacked(this.#kept), this.revision) : this.#kept
  }

  /** The beginning of a packed one, up to the end of its metadata: an object of its own. */
  get head(): Uint8Array {
    return this.#format.spliced(headOf(this.#kept), this.revision)
  }

  get kept(): Uint8Array {
    return this.#kept
  }
  get isPacked(): boolean {
    return this.#isPacked
  }

  /** What it takes in memory. */
  get keptBytes(): number {
    return this.#kept.length
  }

  /** To be called of what stays. */
  settle(): this {
    if (this.#isPacked || this.#kept.length < packedFromBytes) return this
    const stored = packed(this.#format.unspliced(this))
    if (!isPacked(stored)) return this
    this.#kept = stored
    this.#isPacked = true
    return this
  }

  /** Of the object; the last part of its key. */
  get name(): string {
    return this.key.slice(this.key.lastIndexOf('/') + 1)
  }

  /** JSON, without a resource version if it is packed. */
  get text(): string {
    return decoder.decode(unpacked(this.#kept))
  }

  /** A fresh copy: the caller may change it. */
  object(): ApiObject {
    const text = decoder.decode(this.bytes)
    const object = readJson(text) as ApiObject
    return this.#format.kind.schema === undefined ? withoutNulls(object, text) : object // In a custom object a null is a value.
  }

  /** What selectors look at; kept, since every list and watch asks again. */
  get selectable(): Selectable {
    if (this.#selectable === undefined) {
      const object = this.object()
      this.#selectable = { labels: object.metadata.labels, fields: selectableFields(this.#format.kind, object) }
    }
    return this.#selectable
  }

  /** Whether it names an owner, has a finalizer, or is being deleted. */
  get isTied(): boolean {
    this.#isTied ??= tiesOf(this.#beginning) !== ''
    return this.#isTied
  }

  /** Whether its owners, finalizers or time of deletion are others than those of an earlier state; without one, whether it has any. */
  isTiedUnlike(earlier: Entry | undefined): boolean {
    if (!this.isTied || earlier?.isTied !== true) return this.isTied || earlier?.isTied === true
    return tiesOf(this.#beginning) !== tiesOf(earlier.#beginning)
  }

  /** With its metadata, at least. */
  get #beginning(): Uint8Array {
    return this.#isPacked ? headOf(this.#kept) : this.#kept
  }

  /** Makes `selectable` ready. How many bytes were read for it. */
  read(): number {
    if (this.#selectable !== undefined) return 0
    void this.selectable
    return unpackedBytes(this.#kept)
  }

  /** The same object with another resource version: what a DELETED event shows. */
  at(revision: number): Entry {
    const bytes = this.#isPacked ? this.#kept : this.#format.respliced(this, revision)
    return new Entry(this.#format, this.key, bytes, revision, this.writtenAs, this)
  }
}

/** What of a packed object is unpacked first. */
const headBytesMin = 16 << 10
const [quoteMark, backslash, opening, closing, openingList, closingList, colon, comma] = [0x22, 0x5c, 0x7b, 0x7d, 0x5b, 0x5d, 0x3a, 0x2c]

/** `{"kind":…,"apiVersion":…,"metadata":{…}}` */
function headOf(stored: Uint8Array): Uint8Array {
  for (let bytesMax = headBytesMin; ; bytesMax *= 4) {
    const beginning = unpackedHead(stored, bytesMax)
    const end = endOfMetadata(beginning)
    if (end > 0) {
      const head = new Uint8Array(end + 1)
      head.set(beginning.subarray(0, end))
      head[end] = closing
      return head
    }
    if (beginning.length < bytesMax) throw new Error('a stored object has no metadata')
  }
}

/** Metadata is the first that an object has in braces. 0: it does not end here. */
function endOfMetadata(bytes: Uint8Array): number {
  let depth = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]
    if (byte === quoteMark) at = endOfText(bytes, at)
    else if (byte === opening) depth++
    else if (byte === closing && --depth === 1) return at + 1
  }
  return 0
}

const ties = ['ownerReferences', 'finalizers', 'deletionTimestamp'].map(name => encoder.encode(`"${name}"`))

/** These members of its metadata as they are written; '' without any. To read the object would take ten times as long. */
function tiesOf(bytes: Uint8Array): string {
  let text = ''
  let depth = 0
  let from = 0 // Of the member that ends next, if it is one of them.
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]
    if (byte === quoteMark) {
      const end = endOfText(bytes, at)
      if (depth === 2 && bytes[end + 1] === colon) for (const word of ties) if (hasAt(bytes, at, word)) from = at
      at = end
    } else if (byte === opening || byte === openingList) depth++
    else if (byte === closing || byte === closingList) depth--
    if (from > 0 && ((byte === comma && depth === 2) || depth === 1)) {
      text += decoder.decode(bytes.subarray(from, at))
      from = 0
    }
    if (depth === 1 && byte === closing) return text
  }
  return text
}

function hasAt(bytes: Uint8Array, at: number, word: Uint8Array): boolean {
  for (let index = 1; index < word.length; index++) if (bytes[at + index] !== word[index]) return false
  return true
}

function endOfText(bytes: Uint8Array, start: number): number {
  let at = start + 1
  while (at < bytes.length && bytes[at] !== quoteMark) at += bytes[at] === backslash ? 2 : 1
  return at
}

const revisionText = (revision: number): string => `"resourceVersion":"${revision}",`

/** `bytes` with what is between `from` and `to` replaced by the revision. */
function spliced(bytes: Uint8Array, from: number, to: number, revision: number): Uint8Array {
  const text = revisionText(revision)
  const result = new Uint8Array(bytes.length - (to - from) + text.length)
  result.set(bytes.subarray(0, from))
  for (let index = 0; index < text.length; index++) result[from + index] = text.charCodeAt(index)
  result.set(bytes.subarray(to), from + text.length)
  return result
}

function startsWith(bytes: Uint8Array, head: Uint8Array): boolean {
  if (bytes.length < head.length) return false
  for (let index = 0; index < head.length; index++) if (bytes[index] !== head[index]) return false
  return true
}
