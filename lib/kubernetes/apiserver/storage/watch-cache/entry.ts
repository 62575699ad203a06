// Entry: one object as the watch cache holds it: the bytes that go to clients.
//
// The store keeps `{"kind":…,"apiVersion":…,"metadata":{…` without a resource version, since the revision is not known before the write.
// It is spliced in as the first member of metadata, right after a head that is the same for every object of a kind; so it can be
// spliced anew for the last state of a deletion without looking at the rest.
//
// A large object comes from the store packed (lib/runtime/std/packed.ts), and is kept so: as it is stored, without a resource version.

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

/** What selectors look at. */
export interface Selectable {
  readonly labels: Labels | undefined
  /** '' if it has none. */
  field(name: string): string
}

/** Fields that every kind which offers them takes as they stand in the object: they are read without the rest. */
const plainFields = new Map(
  ['metadata.name', 'metadata.namespace', 'metadata.uid', 'spec.nodeName', 'status.phase'].map(name => [name, name.split('.')])
)
const ties = ['ownerReferences', 'finalizers', 'deletionTimestamp']
/** How many distinct label sets are cached per kind, keyed by their text. */
const labelSetsMax = 256
const labelsLengthMax = 1024
/** A scan takes so much less than a parse. */
const scannedShare = 1 / 4

/** Turns stored bytes of one kind into entries, and objects into bytes to store. */
export class EntryFormat {
  readonly kind: Kind
  /** What its entries have read of themselves so far, as bytes parsed: who asks many can tell when to pause. */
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

  /** The bytes to store. Whatever resource version the object has is left out. */
  encode(object: ApiObject): Uint8Array {
    this.#maps ??= this.#schemas && mapsOfKind(this.#schemas, this.kind)
    return encoded(this.#head, object, this.#maps)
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

  /** Objects of one template have the same labels, and share them. */
  labelsOf(text: string): Labels | undefined {
    if (this.#labels.has(text)) return this.#labels.get(text)
    const labels = (withoutNulls(JSON.parse(text), text) as Labels | null) ?? undefined
    if (this.#labels.size >= labelSetsMax) this.#labels.clear()
    if (text.length <= labelsLengthMax) this.#labels.set(text, labels)
    return labels
  }

  /** Whether both write the same kind and version. */
  isLike(other: EntryFormat): boolean {
    return equalBytes(this.#head, other.#head)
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

  /** False: the entry was not stored in these bytes, nor in any others with the same members. */
  isAsLong(entry: Entry, stored: Uint8Array): boolean {
    return stored.length === unpackedBytes(entry.kept) - (entry.isPacked ? 0 : revisionText(entry.revision).length)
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

export class Entry implements Selectable {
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
  // What was read of it is kept, since every list and watch asks again.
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
    this.#members = undefined
    return this
  }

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

  /** Where its members stand in `bytes`; of a packed one in `head`. */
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

  /** Whether it names an owner, has a finalizer, or is being deleted. */
  get isTied(): boolean {
    if (this.#isTied === undefined) {
      const { members } = this
      const metadata = members.find('metadata')
      this.#isTied = ties.some(name => members.findIn(metadata, name) >= 0)
    }
    return this.#isTied
  }

  /** Whether its owners, finalizers or time of deletion are others than those of an earlier state; without one, whether it has any. */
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

  /** The same object with another resource version: what a DELETED event shows. */
  at(revision: number): Entry {
    const bytes = this.#isPacked ? this.#kept : this.#format.respliced(this, revision)
    return new Entry(this.#format, this.key, bytes, revision, this.writtenAs, this)
  }
}

/** What of a packed object is unpacked first. */
const headBytesMin = 16 << 10
const closing = 0x7d

/** `{"kind":…,"apiVersion":…,"metadata":{…}}` */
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
