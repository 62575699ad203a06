// A cache entry holds one object in the watch cache, as the JSON bytes that are sent to clients.
//
// The store holds `{"kind":…,"apiVersion":…,"metadata":{…` without a resource version, because the revision is not
// known before the write. The cache inserts it as the first metadata field, after a prefix that is identical for all
// objects of a kind. It can therefore be replaced for a DELETED event without parsing the object.
//
// A large object arrives from the store packed, which means compressed (lib/runtime/std/packed.ts). It is cached in
// that form, without a resource version.

import {
  concatBytes,
  equalBytes,
  isPacked,
  packed,
  packedFromBytes,
  unpacked,
  unpackedBytes,
  unpackedHead
} from '../../../../runtime/std/index.js'
import { apiVersionOf, type Kind, selectableFields } from '../../../kinds/index.js'
import type { ApiObject, MapIndex, Schemas } from '../../../object/index.js'
import { Members, readJson, withoutNulls, writeJson } from '../../../object/index.js'
import { encoded, mapsOfKind } from './encoding.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

type Labels = Readonly<Record<string, string>>

/** The labels and fields that selectors match against. */
export interface Selectable {
  readonly labels: Labels | undefined
  /** Returns an empty string if the field is not set. */
  field(name: string): string
}

/**
 * Selectable fields that map directly to a JSON path in every kind that supports them. They can be read without parsing
 * the whole object.
 */
const plainFields = new Map(
  ['metadata.name', 'metadata.namespace', 'metadata.uid', 'spec.nodeName', 'status.phase'].map(name => [name, name.split('.')])
)
const ties = ['ownerReferences', 'finalizers', 'deletionTimestamp']
/** How many distinct label sets are cached per kind, keyed by their text. */
const labelSetsMax = 256
const labelsLengthMax = 1024
/** The cost of scanning JSON, relative to parsing it. */
const scannedShare = 1 / 4

/** Turns stored bytes of one kind into entries, and objects into bytes to store. */
export class EntryFormat {
  readonly kind: Kind
  /**
   * The work that this format's entries have done to read their labels and fields, measured in parsed bytes. A caller
   * that inspects many entries uses it to decide when to yield.
   */
  readBytes = 0
  readonly #labels = new Map<string, Labels | undefined>()
  readonly #head: Uint8Array
  readonly #schemas: Schemas | undefined
  #maps: MapIndex | undefined

  /** Only a format that writes objects needs `schemas`. */
  constructor(kind: Kind, schemas?: Schemas) {
    this.kind = kind
    this.#schemas = schemas
    const head = `{"kind":${JSON.stringify(kind.kind)},"apiVersion":${JSON.stringify(apiVersionOf(kind))},"metadata":{`
    this.#head = encoder.encode(head)
  }

  /** Returns the bytes to store, which omit the object's resource version. */
  encode(object: ApiObject): Uint8Array {
    this.#maps ??= this.#schemas && mapsOfKind(this.#schemas, this.kind)
    return encoded(this.#head, object, this.#maps)
  }

  /** Returns undefined if the stored value is not an object of this kind, which can happen if another program wrote it. */
  decode(key: string, stored: Uint8Array, revision: number): Entry | undefined {
    const head = this.#head
    if (isPacked(stored)) {
      // Copy the bytes, because they are a view that would keep the whole message buffer alive.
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

  /** Parses a label set and caches it, so that objects created from the same template share one copy. */
  labelsOf(text: string): Labels | undefined {
    if (this.#labels.has(text)) return this.#labels.get(text)
    const labels = (withoutNulls(JSON.parse(text), text) as Labels | null) ?? undefined
    if (this.#labels.size >= labelSetsMax) this.#labels.clear()
    if (text.length <= labelsLengthMax) this.#labels.set(text, labels)
    return labels
  }

  /** Returns whether both formats write the same kind and API version. */
  isLike(other: EntryFormat): boolean {
    return equalBytes(this.#head, other.#head)
  }

  /** Returns the entry's bytes as the store holds them. A large object may be packed. */
  stored(entry: Entry): Uint8Array {
    if (entry.writtenAs !== undefined) {
      const { metadata, ...object } = entry.object()
      const { resourceVersion: _revision, ...meta } = metadata
      return encoder.encode(writeJson({ ...object, apiVersion: entry.writtenAs, metadata: meta }))
    }
    return entry.isPacked ? entry.kept : this.unspliced(entry)
  }

  /** A cheap test for changes. If it returns false, the bytes cannot encode the same fields as the entry, in any order. */
  isAsLong(entry: Entry, stored: Uint8Array): boolean {
    return stored.length === unpackedBytes(entry.kept) - (entry.isPacked ? 0 : revisionText(entry.revision).length)
  }

  /** Returns the entry's JSON without its resource version. */
  unspliced({ bytes, revision }: Entry): Uint8Array {
    const at = this.#head.length
    return concatBytes([bytes.subarray(0, at), bytes.subarray(at + revisionText(revision).length)])
  }

  /** Inserts the resource version into stored JSON. */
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

export class Entry implements Selectable {
  readonly key: string
  readonly revision: number
  /** The API version in which the object is stored, if it differs from the kind's current storage version. */
  readonly writtenAs: string | undefined
  /** The entry from which this one was copied with only a different revision. */
  readonly was: Entry | undefined
  /** A packed entry holds the stored bytes. Any other entry holds JSON that includes the resource version. */
  #kept: Uint8Array
  #isPacked: boolean
  readonly #format: EntryFormat
  // These values are cached once computed, because every list and watch needs them again.
  #members: Members | undefined
  #labels: Labels | undefined | 'unread' = 'unread'
  #fields: Record<string, string> | undefined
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

  /** A large object is unpacked on every access, at 2 ms per megabyte. */
  get bytes(): Uint8Array {
    return this.#isPacked ? this.#format.spliced(unpacked(this.#kept), this.revision) : this.#kept
  }

  /** The JSON of a packed entry up to the end of its metadata, closed so that it is a valid object. */
  get head(): Uint8Array {
    return this.#format.spliced(headOf(this.#kept), this.revision)
  }

  get kept(): Uint8Array {
    return this.#kept
  }
  get isPacked(): boolean {
    return this.#isPacked
  }

  /** The size of the entry's bytes in memory. */
  get keptBytes(): number {
    return this.#kept.length
  }

  /** Packs a large entry to save memory. Call this for entries that stay in the cache. */
  settle(): this {
    if (this.#isPacked || this.#kept.length < packedFromBytes) return this
    const stored = packed(this.#format.unspliced(this))
    if (!isPacked(stored)) return this
    this.#kept = stored
    this.#isPacked = true
    this.#members = undefined
    return this
  }

  get name(): string {
    return this.key.slice(this.key.lastIndexOf('/') + 1)
  }

  /** The JSON text. It has no resource version if the entry is packed. */
  get text(): string {
    return decoder.decode(unpacked(this.#kept))
  }

  /** Returns a newly parsed copy, which the caller may modify. */
  object(): ApiObject {
    const text = decoder.decode(this.bytes)
    const object = readJson(text) as ApiObject
    return this.#format.kind.schema === undefined ? withoutNulls(object, text) : object // Nulls are significant in a custom object.
  }

  /** The offsets of the JSON fields within `bytes`, or within `head` if the entry is packed. */
  get members(): Members {
    if (this.#members !== undefined) return this.#members
    const members = new Members(this.#isPacked ? this.head : this.#kept)
    this.#format.readBytes += this.#isPacked ? headBytesMin + members.bytes.length : members.bytes.length * scannedShare
    if (!this.#isPacked) this.#members = members
    return members
  }

  get labels(): Labels | undefined {
    if (this.#labels === 'unread') this.#labels = this.#format.labelsOf(this.#textAt('metadata', 'labels'))
    return this.#labels
  }

  field(name: string): string {
    this.#fields ??= {}
    const fields = this.#fields
    if (Object.hasOwn(fields, name)) return fields[name] as string
    const [outer, inner] = plainFields.get(name) ?? []
    const isPlain = outer !== undefined && inner !== undefined && (outer === 'metadata' || !this.#isPacked)
    const value: unknown = isPlain ? (JSON.parse(this.#textAt(outer, inner)) ?? '') : undefined
    if (typeof value === 'string') fields[name] = value
    else {
      this.#format.readBytes += unpackedBytes(this.#kept)
      Object.assign(fields, { [name]: '' }, selectableFields(this.#format.kind, this.object()))
    }
    return fields[name] as string
  }

  /** True if the object has an owner reference or a finalizer, or is being deleted. */
  get isTied(): boolean {
    if (this.#isTied === undefined) {
      const { members } = this
      const metadata = members.find('metadata')
      this.#isTied = ties.some(name => members.findIn(metadata, name) >= 0)
    }
    return this.#isTied
  }

  /**
   * Returns whether the owner references, finalizers or deletion timestamp differ from an earlier entry. Without an
   * earlier entry, returns whether any of them is set.
   */
  isTiedUnlike(earlier: Entry | undefined): boolean {
    if (!this.isTied || earlier?.isTied !== true) return this.isTied || earlier?.isTied === true
    const now = this.members
    const before = earlier.members
    const metadata = now.find('metadata')
    const oldMetadata = before.find('metadata')
    return ties.some(name => !now.isSame(now.findIn(metadata, name), before, before.findIn(oldMetadata, name)))
  }

  #textAt(outer: string, inner: string): string {
    const { members } = this
    return members.text(members.findIn(members.find(outer), inner))
  }

  /** Returns the same object for another definition of its kind. It shares the bytes unless the stored version has changed. */
  in(format: EntryFormat): Entry | undefined {
    if (format === this.#format) return this
    if (format.isLike(this.#format)) return new Entry(format, this.key, this.#kept, this.revision, this.writtenAs)
    return format.decode(this.key, this.#format.stored(this), this.revision)?.settle()
  }

  /** Returns the same object with a different resource version, as needed for a DELETED event. */
  at(revision: number): Entry {
    const bytes = this.#isPacked ? this.#kept : this.#format.respliced(this, revision)
    return new Entry(this.#format, this.key, bytes, revision, this.writtenAs, this)
  }
}

/** How many bytes are unpacked in the first attempt to find the end of an object's metadata. */
const headBytesMin = 16 << 10
const closing = 0x7d

/** Unpacks only the start of an object, and returns `{"kind":…,"apiVersion":…,"metadata":{…}}`. */
function headOf(stored: Uint8Array): Uint8Array {
  for (let bytesMax = headBytesMin; ; bytesMax *= 4) {
    const beginning = unpackedHead(stored, bytesMax)
    const members = new Members(beginning)
    const end = members.to(members.find('metadata'))
    if (end < beginning.length) {
      const head = new Uint8Array(end + 1)
      head.set(beginning.subarray(0, end))
      head[end] = closing
      return head
    }
    if (beginning.length < bytesMax) throw new Error('a stored object has no metadata')
  }
}

const revisionText = (revision: number): string => `"resourceVersion":"${revision}",`

/** Returns a copy of `bytes` in which the range between `from` and `to` is replaced by the resource version field. */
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
