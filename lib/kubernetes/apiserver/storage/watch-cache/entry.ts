// A cache entry holds one object in the watch cache, as the JSON bytes that are sent to clients.
//
// The store holds `{"kind":…,"apiVersion":…,"metadata":{…` without a resource version, because the revision is not
// known before the write. The cache inserts it as the first metadata field, after a prefix that is identical for all
// objects of a kind. It can therefore be replaced for a DELETED event without parsing the object.
//
// A large object arrives from the store packed, which means compressed (lib/runtime/std/compressed-value.ts). It is
// cached in that form, without a resource version.

import {
  concatBytes,
  decodePackedValue,
  equalBytes,
  isPacked,
  packThresholdBytes,
  packValue,
  unpackedLength,
  unpackPrefix,
  unpackWithInsertion
} from '../../../../runtime/std/index.js'
import { apiVersionOf, type Kind, selectableFields } from '../../../kinds/index.js'
import type { ApiObject, MapIndex, Schemas } from '../../../object/index.js'
import { JsonMembers, readJson, withoutNulls, writeJson } from '../../../object/index.js'
import { encodeForStorage, mapsOfKind } from './encode-object-for-storage.js'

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
const directFields = new Map(
  ['metadata.name', 'metadata.namespace', 'metadata.uid', 'spec.nodeName', 'status.phase'].map(name => [
    name,
    name.split('.')
  ])
)
/** How many distinct label sets are cached per kind, keyed by their text. */
const labelSetsMax = 256
const labelsLengthMax = 1024
/** The cost of scanning JSON, relative to parsing it. */
const scanCostFactor = 1 / 4

/** Turns stored bytes of one kind into entries, and objects into bytes to store. */
export class EntryFormat {
  readonly kind: Kind
  /**
   * The work that this format's entries have done to read their labels and fields, measured in parsed bytes. A caller
   * that inspects many entries uses it to decide when to yield.
   */
  parsedBytes = 0
  readonly #labels = new Map<string, Labels | undefined>()
  readonly #prefix: Uint8Array
  readonly #schemas: Schemas | undefined
  #maps: MapIndex | undefined

  /** Only a format that writes objects needs `schemas`. */
  constructor(kind: Kind, schemas?: Schemas) {
    this.kind = kind
    this.#schemas = schemas
    const head = `{"kind":${JSON.stringify(kind.kind)},"apiVersion":${JSON.stringify(apiVersionOf(kind))},"metadata":{`
    this.#prefix = encoder.encode(head)
  }

  /** Returns the bytes to store, which omit the object's resource version. */
  encode(object: ApiObject): Uint8Array {
    this.#maps ??= this.#schemas && mapsOfKind(this.#schemas, this.kind)
    return encodeForStorage(this.#prefix, object, this.#maps)
  }

  /**
   * Returns undefined if the stored value is not an object of this kind, which can happen if another program wrote it.
   */
  decode(key: string, stored: Uint8Array, revision: number): CacheEntry | undefined {
    const head = this.#prefix
    if (isPacked(stored)) {
      // Copy the bytes, because they are a view that would keep the whole message buffer alive.
      if (startsWith(unpackPrefix(stored, head.length), head))
        return new CacheEntry(this, key, new Uint8Array(stored), revision)
      return this.decode(key, decodePackedValue(stored), revision)
    }
    const isCanonical = startsWith(stored, head)
    const normalized = isCanonical ? undefined : this.#normalize(stored)
    const canonical = isCanonical ? stored : normalized?.bytes
    return canonical === undefined
      ? undefined
      : new CacheEntry(
          this,
          key,
          spliceRevision(canonical, head.length, head.length, revision),
          revision,
          normalized?.writtenAs
        )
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
  hasSameType(other: EntryFormat): boolean {
    return equalBytes(this.#prefix, other.#prefix)
  }

  /** Returns the entry's bytes as the store holds them. A large object may be packed. */
  storedBytesOf(entry: CacheEntry): Uint8Array {
    if (entry.writtenAs !== undefined) {
      const { metadata, ...object } = entry.object()
      const { resourceVersion: _revision, ...meta } = metadata
      return encoder.encode(writeJson({ ...object, apiVersion: entry.writtenAs, metadata: meta }))
    }
    return entry.isPacked ? entry.rawBytes : this.withoutRevision(entry)
  }

  /**
   * A cheap test for changes. If it returns false, the bytes cannot encode the same fields as the entry, in any order.
   */
  hasSameLength(entry: CacheEntry, stored: Uint8Array): boolean {
    return stored.length === unpackedLength(entry.rawBytes) - (entry.isPacked ? 0 : revisionText(entry.revision).length)
  }

  /** Returns the entry's JSON without its resource version. */
  withoutRevision({ bytes, revision }: CacheEntry): Uint8Array {
    const at = this.#prefix.length
    return concatBytes([bytes.subarray(0, at), bytes.subarray(at + revisionText(revision).length)])
  }

  /** Inserts the resource version into stored JSON, which it unpacks if needed. */
  withRevision(stored: Uint8Array, revision: number): Uint8Array {
    const at = this.#prefix.length
    if (isPacked(stored)) return unpackWithInsertion(stored, at, encoder.encode(revisionText(revision)))
    return spliceRevision(stored, at, at, revision)
  }

  replaceRevision(entry: CacheEntry, revision: number): Uint8Array {
    const at = this.#prefix.length
    return spliceRevision(entry.bytes, at, at + revisionText(entry.revision).length, revision)
  }

  #normalize(stored: Uint8Array): { readonly bytes: Uint8Array; readonly writtenAs?: string } | undefined {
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

export class CacheEntry implements Selectable {
  readonly key: string
  readonly revision: number
  /** The API version in which the object is stored, if it differs from the kind's current storage version. */
  readonly writtenAs: string | undefined
  /** The entry from which this one was copied with only a different revision. */
  readonly derivedFrom: CacheEntry | undefined
  /** A packed entry holds the stored bytes. Any other entry holds JSON that includes the resource version. */
  #rawBytes: Uint8Array
  #isPacked: boolean
  readonly #format: EntryFormat
  // These values are cached once computed, because every list and watch needs them again.
  #members: JsonMembers | undefined
  #labels: Labels | undefined | 'unread' = 'unread'
  #fields: Record<string, string> | undefined

  constructor(
    format: EntryFormat,
    key: string,
    bytes: Uint8Array,
    revision: number,
    writtenAs?: string,
    source?: CacheEntry
  ) {
    this.#format = format
    this.key = key
    this.#rawBytes = bytes
    this.#isPacked = isPacked(bytes)
    this.revision = revision
    this.writtenAs = writtenAs
    this.derivedFrom = source
  }

  /** A large object is unpacked on every access, at 2 ms per megabyte. */
  get bytes(): Uint8Array {
    return this.#isPacked ? this.#format.withRevision(this.#rawBytes, this.revision) : this.#rawBytes
  }

  /** The JSON of a packed entry up to the end of its metadata, closed so that it is a valid object. */
  get metadataBytes(): Uint8Array {
    return this.#format.withRevision(unpackMetadata(this.#rawBytes), this.revision)
  }

  get rawBytes(): Uint8Array {
    return this.#rawBytes
  }
  get isPacked(): boolean {
    return this.#isPacked
  }

  /** The size of the entry's bytes in memory. */
  get sizeBytes(): number {
    return this.#rawBytes.length
  }

  /** The size of the object as JSON, whether or not it is packed. */
  get jsonBytes(): number {
    return this.#isPacked ? unpackedLength(this.#rawBytes) : this.#rawBytes.length
  }

  /** Packs a large entry to save memory. Call this for entries that stay in the cache. */
  packIfLarge(): this {
    if (this.#isPacked || this.#rawBytes.length < packThresholdBytes) return this
    const stored = packValue(this.#format.withoutRevision(this))
    if (!isPacked(stored)) return this
    this.#rawBytes = stored
    this.#isPacked = true
    this.#members = undefined
    return this
  }

  get name(): string {
    return this.key.slice(this.key.lastIndexOf('/') + 1)
  }

  /** The JSON text. It has no resource version if the entry is packed. */
  get text(): string {
    return decoder.decode(decodePackedValue(this.#rawBytes))
  }

  /** Returns a newly parsed copy, which the caller may modify. */
  object(): ApiObject {
    const text = decoder.decode(this.bytes)
    const object = readJson(text) as ApiObject
    // Nulls are significant in a custom object.
    return this.#format.kind.schema === undefined ? withoutNulls(object, text) : object
  }

  /** The offsets of the JSON fields within `bytes`, or within `metadataBytes` if the entry is packed. */
  get members(): JsonMembers {
    if (this.#members !== undefined) return this.#members
    const members = new JsonMembers(this.#isPacked ? this.metadataBytes : this.#rawBytes)
    this.#format.parsedBytes += this.#isPacked
      ? initialUnpackBytes + members.bytes.length
      : members.bytes.length * scanCostFactor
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
    const [outer, inner] = directFields.get(name) ?? []
    const isDirect = outer !== undefined && inner !== undefined && (outer === 'metadata' || !this.#isPacked)
    const value: unknown = isDirect ? (JSON.parse(this.#textAt(outer, inner)) ?? '') : undefined
    if (typeof value === 'string') fields[name] = value
    else {
      this.#format.parsedBytes += unpackedLength(this.#rawBytes)
      Object.assign(fields, { [name]: '' }, selectableFields(this.#format.kind, this.object()))
    }
    return fields[name] as string
  }

  #textAt(outer: string, inner: string): string {
    const { members } = this
    return members.text(members.findIn(members.find(outer), inner))
  }

  /**
   * Returns the same object for another definition of its kind. It shares the bytes unless the stored version has
   * changed.
   */
  withFormat(format: EntryFormat): CacheEntry | undefined {
    if (format === this.#format) return this
    if (format.hasSameType(this.#format))
      return new CacheEntry(format, this.key, this.#rawBytes, this.revision, this.writtenAs)
    return format.decode(this.key, this.#format.storedBytesOf(this), this.revision)?.packIfLarge()
  }

  /** Returns the same object with a different resource version, as needed for a DELETED event. */
  atRevision(revision: number): CacheEntry {
    const bytes = this.#isPacked ? this.#rawBytes : this.#format.replaceRevision(this, revision)
    return new CacheEntry(this.#format, this.key, bytes, revision, this.writtenAs, this)
  }
}

/** How many bytes are unpacked in the first attempt to find the end of an object's metadata. */
const initialUnpackBytes = 16 << 10
const closeBrace = 0x7d

/** Unpacks only the start of an object, and returns `{"kind":…,"apiVersion":…,"metadata":{…}}`. */
function unpackMetadata(stored: Uint8Array): Uint8Array {
  for (let bytesMax = initialUnpackBytes; ; bytesMax *= 4) {
    const beginning = unpackPrefix(stored, bytesMax)
    const members = new JsonMembers(beginning)
    const end = members.to(members.find('metadata'))
    if (end < beginning.length) {
      const head = new Uint8Array(end + 1)
      head.set(beginning.subarray(0, end))
      head[end] = closeBrace
      return head
    }
    if (beginning.length < bytesMax) throw new Error('a stored object has no metadata')
  }
}

const revisionText = (revision: number): string => `"resourceVersion":"${revision}",`

/** Returns a copy of `bytes` in which the range between `from` and `to` is replaced by the resource version field. */
function spliceRevision(bytes: Uint8Array, from: number, to: number, revision: number): Uint8Array {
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
