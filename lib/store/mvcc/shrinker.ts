// Shrinker: gives a version the form in which it is kept for long. The pods of a Deployment, their events and the versions of one key differ
// in few of their bytes, so most values are kept as a delta from a similar one (delta.ts), and are put together whenever they are read.
//
// Guarantee: a shrunk version reads as before, also when it is copied or sent, and keeps nothing of its entry alive.
// Which form it has cannot be seen, so that members may differ in it.

import { isPacked, unpackedBytes } from '../../runtime/std/index.js'
import { applyDelta, DeltaBase, deltaValueBytesMax, literalDeltaOf } from './delta.js'
import { isTombstone, type KeyValue, noValue } from './key-value.js'

/** Values are compared with those of about their length whose keys begin with the same folders, as `/registry/pods/`. */
const lengthStepBytes = 128
const slashesMax = 3
const slash = '/'.charCodeAt(0)
const groupsMax = 256
/** A base is replaced once its deltas together take so many times its length: values drift away from it. */
const deltasPerBaseMax = 16
/** Values that resemble nothing, as encrypted ones, are compared ever more seldom. */
const skipsMax = 63
/** A shorter value takes less as a string than the buffer of a Uint8Array does. */
const ownBufferBytesMin = 256
/** How many bytes of other data a value may keep alive by sharing a buffer. */
const sharedBytesMax = 512

interface Group {
  readonly bytes: Uint8Array
  /** Made when a second value comes. */
  base: DeltaBase | undefined
  deltaBytes: number
  readonly skips: number
  skipsLeft: number
}

export class Shrinker {
  /** The oldest base comes first. */
  readonly #groups = new Map<number, Group>()

  shrunk(kv: KeyValue): KeyValue {
    const { value } = kv
    if (isTombstone(kv)) return kv
    if (value.length > deltaValueBytesMax || isPacked(value)) return withOwnValue(kv)
    if (value.length < ownBufferBytesMin) return new DeltaKeyValue(kv, noValue, literalDeltaOf(value))
    const id = groupOf(kv.key, value.length)
    const group = this.#groups.get(id)
    if (group === undefined || group.deltaBytes > deltasPerBaseMax * value.length) return this.#asBase(id, kv, 0)
    if (group.skipsLeft > 0) return --group.skipsLeft > 0 ? withOwnValue(kv) : this.#asBase(id, kv, group.skips, 0)
    group.base ??= new DeltaBase(group.bytes)
    const delta = group.base.deltaOf(value, value.length / 2)
    if (delta === undefined) return this.#asBase(id, kv, group.deltaBytes > 0 ? 0 : Math.min(skipsMax, 2 * group.skips + 1))
    group.deltaBytes += delta.length
    return new DeltaKeyValue(kv, group.bytes, delta)
  }

  #asBase(id: number, kv: KeyValue, skips: number, skipsLeft: number = skips): KeyValue {
    const own = withOwnValue(kv)
    const groups = this.#groups
    groups.delete(id)
    if (groups.size === groupsMax) groups.delete(groups.keys().next().value as number)
    groups.set(id, { bytes: own.value, base: undefined, deltaBytes: 0, skips, skipsLeft })
    return own
  }
}

/** These three answer without putting the value together. */
export const hasPackedValue = (kv: KeyValue): boolean => !(kv instanceof DeltaKeyValue) && isPacked(kv.value)
export const valueBytesOf = (kv: KeyValue): number => (kv instanceof DeltaKeyValue ? DeltaKeyValue.bytesOf(kv) : kv.value.length)
export const unpackedValueBytesOf = (kv: KeyValue): number =>
  kv instanceof DeltaKeyValue ? DeltaKeyValue.bytesOf(kv) : unpackedBytes(kv.value)

const lent = new Uint8Array(deltaValueBytesMax)

/** For who copies it at once: the next call may write over it. */
export const lentValueOf = (kv: KeyValue): Uint8Array =>
  kv instanceof DeltaKeyValue ? DeltaKeyValue.fill(kv, lent.subarray(0, DeltaKeyValue.bytesOf(kv))) : kv.value

/** A value that is new is a view of its entry of the log. */
export function withOwnValue(kv: KeyValue): KeyValue {
  if (kv instanceof DeltaKeyValue) return kv
  const { key, value, createRevision, modRevision, version, lease } = kv
  if (value.buffer.byteLength - value.length <= sharedBytesMax) return kv
  return { key, value: new Uint8Array(value), createRevision, modRevision, version, lease }
}

function groupOf(key: string, length: number): number {
  let hash = 0
  let folders = 0
  for (let at = 0, slashes = 0; at < key.length && slashes < slashesMax; at++) {
    const code = key.charCodeAt(at)
    hash = Math.imul(hash ^ code, 0x01000193)
    if (code !== slash) continue
    folders = hash
    slashes++
  }
  return (folders + Math.floor(length / lengthStepBytes)) | 0
}

/** An answer that waits for its client holds no bytes of such values: each is made when it is written out. */
class DeltaKeyValue implements KeyValue {
  /** The getter becomes a property of each object: messages carry only those. */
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
