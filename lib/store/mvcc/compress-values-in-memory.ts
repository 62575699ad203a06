// Converts versions to a compact form for long-term storage in memory. The pods of a Deployment, their events, and
// successive versions of a key differ in only a few bytes. Most values are therefore stored as a delta from a similar
// value (`encode-value-as-delta.ts`) and decoded on every read.
//
// A shrunk version reads the same as the original, even after it is copied or sent, and it does not keep its Raft entry
// alive. The representation is not observable, so it may differ between members.

import { isPacked, unpackedLength } from '../../runtime/std/index.js'
import { applyDelta, DeltaBase, deltaValueBytesMax, literalDeltaOf } from './encode-value-as-delta.js'
import { emptyValue, isTombstone, type KeyValue } from './key-value.js'

/** A value is compared with values that have a similar length and the same key prefix, such as `/registry/pods/`. */
const lengthStepBytes = 128
const slashesMax = 3
const slash = '/'.charCodeAt(0)
const groupsMax = 256
/** Values drift away from their base, so a base is replaced once its deltas add up to this multiple of its length. */
const deltasPerBaseMax = 16
/**
 * Comparisons back off exponentially, up to this many skipped values, when the values are dissimilar, as encrypted ones
 * are.
 */
const skipsMax = 63
/** A value shorter than this uses less memory as a string than as a Uint8Array with its own buffer. */
const ownBufferBytesMin = 256
/** How many bytes of other data a value may keep alive by sharing a buffer. */
const sharedBytesMax = 512

interface SimilarValueGroup {
  readonly bytes: Uint8Array
  /** The index of the base is built lazily, when a second value arrives. */
  base: DeltaBase | undefined
  deltaBytes: number
  readonly skips: number
  skipsLeft: number
}

export class ValueShrinker {
  /** The groups are ordered by the age of their base, oldest first. */
  readonly #groups = new Map<number, SimilarValueGroup>()

  shrink(kv: KeyValue): KeyValue {
    const { value } = kv
    if (isTombstone(kv)) return kv
    if (value.length > deltaValueBytesMax || isPacked(value)) return withOwnValue(kv)
    if (value.length < ownBufferBytesMin) return new DeltaKeyValue(kv, emptyValue, literalDeltaOf(value))
    const id = groupIdOf(kv.key, value.length)
    const group = this.#groups.get(id)
    if (group === undefined || group.deltaBytes > deltasPerBaseMax * value.length) return this.#useAsBase(id, kv, 0)
    if (group.skipsLeft > 0) return --group.skipsLeft > 0 ? withOwnValue(kv) : this.#useAsBase(id, kv, group.skips, 0)
    group.base ??= new DeltaBase(group.bytes)
    const delta = group.base.deltaOf(value, value.length / 2)
    if (delta === undefined)
      return this.#useAsBase(id, kv, group.deltaBytes > 0 ? 0 : Math.min(skipsMax, 2 * group.skips + 1))
    group.deltaBytes += delta.length
    return new DeltaKeyValue(kv, group.bytes, delta)
  }

  #useAsBase(id: number, kv: KeyValue, skips: number, skipsLeft: number = skips): KeyValue {
    const copy = withOwnValue(kv)
    const groups = this.#groups
    groups.delete(id)
    if (groups.size === groupsMax) groups.delete(groups.keys().next().value as number)
    groups.set(id, { bytes: copy.value, base: undefined, deltaBytes: 0, skips, skipsLeft })
    return copy
  }
}

/** This function and the next two inspect a value without decoding its delta. */
export const hasPackedValue = (kv: KeyValue): boolean => !(kv instanceof DeltaKeyValue) && isPacked(kv.value)
export const valueBytesOf = (kv: KeyValue): number =>
  kv instanceof DeltaKeyValue ? DeltaKeyValue.bytesOf(kv) : kv.value.length
export const unpackedValueBytesOf = (kv: KeyValue): number =>
  kv instanceof DeltaKeyValue ? DeltaKeyValue.bytesOf(kv) : unpackedLength(kv.value)

const scratch = new Uint8Array(deltaValueBytesMax)

/**
 * Returns the value, possibly in a shared buffer that the next call overwrites. The caller must copy it immediately.
 */
export const borrowValue = (kv: KeyValue): Uint8Array =>
  kv instanceof DeltaKeyValue ? DeltaKeyValue.fill(kv, scratch.subarray(0, DeltaKeyValue.bytesOf(kv))) : kv.value

/**
 * A newly written value is a view into its Raft entry. This copies the value if the view would keep too much other data
 * alive.
 */
export function withOwnValue(kv: KeyValue): KeyValue {
  if (kv instanceof DeltaKeyValue) return kv
  const { key, value, createRevision, modRevision, version, lease } = kv
  if (value.buffer.byteLength - value.length <= sharedBytesMax) return kv
  return { key, value: new Uint8Array(value), createRevision, modRevision, version, lease }
}

function groupIdOf(key: string, length: number): number {
  let hash = 0
  let prefixHash = 0
  for (let at = 0, slashes = 0; at < key.length && slashes < slashesMax; at++) {
    const code = key.charCodeAt(at)
    hash = Math.imul(hash ^ code, 0x01000193)
    if (code !== slash) continue
    prefixHash = hash
    slashes++
  }
  return (prefixHash + Math.floor(length / lengthStepBytes)) | 0
}

/**
 * A version whose value is decoded on each access. A response that is queued for a client therefore holds no value
 * bytes until it is encoded.
 */
class DeltaKeyValue implements KeyValue {
  /** The getter is installed as an own property of each instance, because messages carry only own properties. */
  static readonly #value = { ...Object.getOwnPropertyDescriptor(DeltaKeyValue.prototype, 'value'), enumerable: true }

  readonly key: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: number
  readonly #base: Uint8Array
  readonly #delta: string
  readonly #bytes: number

  constructor(kv: KeyValue, base: Uint8Array, delta: string) {
    this.key = kv.key
    this.createRevision = kv.createRevision
    this.modRevision = kv.modRevision
    this.version = kv.version
    this.lease = kv.lease
    this.#base = base
    this.#delta = delta
    this.#bytes = kv.value.length
    Object.defineProperty(this, 'value', DeltaKeyValue.#value)
  }

  get value(): Uint8Array {
    return DeltaKeyValue.fill(this, new Uint8Array(this.#bytes))
  }

  static fill(kv: DeltaKeyValue, value: Uint8Array): Uint8Array {
    applyDelta(kv.#base, kv.#delta, value)
    return value
  }

  static bytesOf(kv: DeltaKeyValue): number {
    return kv.#bytes
  }
}
