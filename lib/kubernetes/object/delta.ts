// A delta holds the changes between two versions of an object, for a reader that has the earlier version. It is JSON in
// the object's own shape, with only the members that differ, down to the second level:
// `{…,"metadata":{"resourceVersion":"8",…},"spec":{"nodeName":"n1"}}`. It always includes the kind and the name, so
// that traces can identify the object. Deltas and excerpts omit managedFields, which no component reads.
//
// `withDelta` reproduces the later version, including the order of its members. No delta is produced if that is
// impossible: if a member was removed or moved, or changed from or to null, which readers strip.

import type { ApiObject } from './api-object.js'
import type { Members } from './members.js'

const comma = 0x2c
const opening = 0x7b
const closing = 0x7d
const always: readonly string[] = ['kind', 'apiVersion', 'metadata']
/** Larger objects get their own buffer instead of the shared scratch buffer. */
const scratchBytes = 16 << 10
/** Shorter ranges are faster to copy byte by byte than through a subarray. */
const viewBytesMin = 48
const scratch = new Uint8Array(scratchBytes)

/**
 * Returns the object's JSON without managedFields. If `only` is set, it selects the members to include besides kind,
 * apiVersion and metadata. The bytes are valid only until the next excerpt or delta is made.
 */
export function excerptOf(object: Members, only?: readonly string[]): Uint8Array {
  const out = new Output(object)
  const metadata = object.find('metadata')
  const managed = object.findIn(metadata, 'managedFields')
  for (let member = 0; member < object.count; member = object.next(member)) {
    if (member === metadata && managed >= 0) {
      out.open(member)
      for (let inner = member + 1, end = object.next(member); inner < end; inner++) if (inner !== managed) out.add(inner)
      out.close()
    } else if (isWanted(object, member, only)) out.add(member)
  }
  return out.end()
}

/** Like `excerptOf`, but omits unchanged members. Returns undefined if a delta cannot express the change. */
export function deltaOf(before: Members, after: Members, only?: readonly string[]): Uint8Array | undefined {
  const out = new Output(after)
  let old = 0
  for (let member = 0; member < after.count; member = after.next(member)) {
    const isNew = old >= before.count
    if (!isNew && !after.hasSameName(member, before, old)) return undefined
    if (isWanted(after, member, only)) {
      if (!isNew && after.isObject(member) && before.isObject(old)) {
        if (!addInner(out, before, old, after, member)) return undefined
      } else if (isNew || isAmong(after, member, always) || !after.isSame(member, before, old)) {
        if (after.isNull(member) || (!isNew && before.isNull(old))) return undefined
        out.add(member)
      }
    }
    if (!isNew) old = before.next(old)
  }
  return old < before.count ? undefined : out.end()
}

/** Applies a delta. Unchanged values are shared with `old`, and newly created objects are frozen. */
export function withDelta<T extends ApiObject>(old: T, delta: ApiObject): T {
  const object = joined(old, delta) as Struct
  for (const name in delta) {
    const part = object[name]
    const before = Object.hasOwn(old, name) ? (old as unknown as Struct)[name] : undefined
    if (isStruct(part) && isStruct(before)) object[name] = Object.freeze(joined(before, part))
  }
  return Object.freeze(object) as unknown as T
}

type Struct = Record<string, unknown>

const isStruct = (value: unknown): value is Struct => typeof value === 'object' && value !== null && !Array.isArray(value)

/** Spreading frozen objects is slower than `Object.assign`, but only a spread preserves a key named `__proto__`. */
const joined = (a: object, b: object): object =>
  Object.hasOwn(a, '__proto__') || Object.hasOwn(b, '__proto__') ? { ...a, ...b } : Object.assign({}, a, b)

/** Adds the differences within a member that is an object in both versions. Returns false if a delta cannot express them. */
function addInner(out: Output, before: Members, oldOuter: number, after: Members, outer: number): boolean {
  const isMetadata = after.isNamed(outer, 'metadata')
  const managed = isMetadata ? after.findIn(outer, 'managedFields') : -1
  const oldManaged = isMetadata ? before.findIn(oldOuter, 'managedFields') : -1
  const oldEnd = before.next(oldOuter)
  let old = oldOuter + 1
  let isOpen = false
  for (let member = outer + 1, end = after.next(outer); member < end; member++) {
    if (member === managed) continue
    if (old === oldManaged) old++
    const its = old < oldEnd ? old++ : -1
    if (after.isSame(member, before, its)) {
      if (!isMetadata || !(after.isNamed(member, 'name') || after.isNamed(member, 'namespace'))) continue
    } else if (after.isNull(member) || (its >= 0 && (before.isNull(its) || !after.hasSameName(member, before, its)))) return false
    if (!isOpen) out.open(outer)
    isOpen = true
    out.add(member)
  }
  if (isOpen) out.close()
  return (old === oldManaged ? old + 1 : old) >= oldEnd
}

const isWanted = (object: Members, member: number, only: readonly string[] | undefined): boolean =>
  only === undefined || isAmong(object, member, always) || isAmong(object, member, only)

function isAmong(object: Members, member: number, names: readonly string[]): boolean {
  for (const name of names) if (object.isNamed(member, name)) return true
  return false
}

/** Writes a JSON object from selected members of a source object, so the output is never longer than the source. */
class Output {
  readonly #source: Members
  readonly #bytes: Uint8Array
  #length = 1

  constructor(source: Members) {
    this.#source = source
    this.#bytes = source.bytes.length < scratchBytes ? scratch : new Uint8Array(source.bytes.length)
    this.#bytes[0] = opening
  }

  add(member: number): void {
    this.#copy(this.#source.from(member), this.#source.to(member))
  }

  /** Starts a nested object. Members that are added before `close` go into it. */
  open(member: number): void {
    this.#copy(this.#source.from(member), this.#source.valueFrom(member) + 1)
  }

  close(): void {
    this.#bytes[this.#length++] = closing
  }

  end(): Uint8Array {
    this.close()
    return this.#bytes.subarray(0, this.#length)
  }

  #copy(from: number, to: number): void {
    const { bytes } = this.#source
    const out = this.#bytes
    let at = this.#length
    if (out[at - 1] !== opening) out[at++] = comma
    if (to - from >= viewBytesMin) out.set(bytes.subarray(from, to), at)
    else for (let index = from; index < to; index++) out[at + index - from] = bytes[index] as number
    this.#length = at + to - from
  }
}
