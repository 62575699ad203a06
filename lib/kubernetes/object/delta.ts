// A delta holds the changes between two versions of an object, for a reader that has the earlier version. It is JSON in
// the object's own shape, with only the members that differ, down to the second level:
// `{…,"metadata":{"resourceVersion":"8",…},"spec":{"nodeName":"n1"}}`. It always includes the kind and the name, so
// that traces can identify the object. Deltas and excerpts omit managedFields, which no component reads.
//
// `applyDelta` reproduces the later version, including the order of its members. No delta is produced if that is
// impossible: if a member was removed or moved, or changed from or to null, which readers strip.

import type { ApiObject } from './api-object.js'
import type { JsonMembers } from './json-member-index.js'

const comma = 0x2c
const openBrace = 0x7b
const closeBrace = 0x7d
const alwaysIncluded: readonly string[] = ['kind', 'apiVersion', 'metadata']
/** Larger objects get their own buffer instead of the shared scratch buffer. */
const scratchBytes = 16 << 10
/** Shorter ranges are faster to copy byte by byte than through a subarray. */
const viewBytesMin = 48
const scratch = new Uint8Array(scratchBytes)

/**
 * Returns the object's JSON without managedFields. If `included` is set, it selects the members to include besides
 * kind, apiVersion and metadata. The bytes are valid only until the next excerpt or delta is made.
 */
export function excerptOf(object: JsonMembers, included?: readonly string[]): Uint8Array {
  const out = new MemberWriter(object)
  const metadata = object.find('metadata')
  const managed = object.findIn(metadata, 'managedFields')
  for (let member = 0; member < object.count; member = object.next(member)) {
    if (member === metadata && managed >= 0) {
      out.open(member)
      for (let inner = member + 1, end = object.next(member); inner < end; inner++)
        if (inner !== managed) out.add(inner)
      out.close()
    } else if (isIncluded(object, member, included)) out.add(member)
  }
  return out.end()
}

/** Like `excerptOf`, but omits unchanged members. Returns undefined if a delta cannot express the change. */
export function deltaOf(before: JsonMembers, after: JsonMembers, included?: readonly string[]): Uint8Array | undefined {
  const out = new MemberWriter(after)
  let old = 0
  for (let member = 0; member < after.count; member = after.next(member)) {
    const isNew = old >= before.count
    if (!isNew && !after.hasSameName(member, before, old)) return undefined
    if (isIncluded(after, member, included)) {
      if (!isNew && after.isObject(member) && before.isObject(old)) {
        if (!addInner(out, before, old, after, member)) return undefined
      } else if (isNew || isAmong(after, member, alwaysIncluded) || !after.isSame(member, before, old)) {
        if (after.isNull(member) || (!isNew && before.isNull(old))) return undefined
        out.add(member)
      }
    }
    if (!isNew) old = before.next(old)
  }
  return old < before.count ? undefined : out.end()
}

/** Applies a delta. Unchanged values are shared with `old`, and newly created objects are frozen. */
export function applyDelta<T extends ApiObject>(old: T, delta: ApiObject): T {
  const object = shallowMerge(old, delta) as Struct
  for (const name in delta) {
    const value = object[name]
    const before = Object.hasOwn(old, name) ? (old as unknown as Struct)[name] : undefined
    if (isStruct(value) && isStruct(before)) object[name] = Object.freeze(shallowMerge(before, value))
  }
  return Object.freeze(object) as unknown as T
}

type Struct = Record<string, unknown>

const isStruct = (value: unknown): value is Struct =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

/** Spreading frozen objects is slower than `Object.assign`, but only a spread preserves a key named `__proto__`. */
const shallowMerge = (a: object, b: object): object =>
  Object.hasOwn(a, '__proto__') || Object.hasOwn(b, '__proto__') ? { ...a, ...b } : Object.assign({}, a, b)

/**
 * Adds the differences within a member that is an object in both versions. Returns false if a delta cannot express
 * them.
 */
function addInner(
  out: MemberWriter,
  before: JsonMembers,
  oldOuter: number,
  after: JsonMembers,
  outer: number
): boolean {
  const isMetadata = after.isNamed(outer, 'metadata')
  const managed = isMetadata ? after.findIn(outer, 'managedFields') : -1
  const oldManaged = isMetadata ? before.findIn(oldOuter, 'managedFields') : -1
  const oldEnd = before.next(oldOuter)
  let old = oldOuter + 1
  let isOpen = false
  for (let member = outer + 1, end = after.next(outer); member < end; member++) {
    if (member === managed) continue
    if (old === oldManaged) old++
    const oldMember = old < oldEnd ? old++ : -1
    if (after.isSame(member, before, oldMember)) {
      if (!isMetadata || !(after.isNamed(member, 'name') || after.isNamed(member, 'namespace'))) continue
    } else if (
      after.isNull(member) ||
      (oldMember >= 0 && (before.isNull(oldMember) || !after.hasSameName(member, before, oldMember)))
    )
      return false
    if (!isOpen) out.open(outer)
    isOpen = true
    out.add(member)
  }
  if (isOpen) out.close()
  return (old === oldManaged ? old + 1 : old) >= oldEnd
}

const isIncluded = (object: JsonMembers, member: number, included: readonly string[] | undefined): boolean =>
  included === undefined || isAmong(object, member, alwaysIncluded) || isAmong(object, member, included)

function isAmong(object: JsonMembers, member: number, names: readonly string[]): boolean {
  for (const name of names) if (object.isNamed(member, name)) return true
  return false
}

/** Writes a JSON object from selected members of a source object, so the output is never longer than the source. */
class MemberWriter {
  readonly #source: JsonMembers
  readonly #bytes: Uint8Array
  #length = 1

  constructor(source: JsonMembers) {
    this.#source = source
    this.#bytes = source.bytes.length < scratchBytes ? scratch : new Uint8Array(source.bytes.length)
    this.#bytes[0] = openBrace
  }

  add(member: number): void {
    this.#copy(this.#source.from(member), this.#source.to(member))
  }

  /** Starts a nested object. Members that are added before `close` go into it. */
  open(member: number): void {
    this.#copy(this.#source.from(member), this.#source.valueFrom(member) + 1)
  }

  close(): void {
    this.#bytes[this.#length++] = closeBrace
  }

  end(): Uint8Array {
    this.close()
    return this.#bytes.subarray(0, this.#length)
  }

  #copy(from: number, to: number): void {
    const { bytes } = this.#source
    const out = this.#bytes
    let at = this.#length
    if (out[at - 1] !== openBrace) out[at++] = comma
    if (to - from >= viewBytesMin) out.set(bytes.subarray(from, to), at)
    else for (let index = from; index < to; index++) out[at + index - from] = bytes[index] as number
    this.#length = at + to - from
  }
}
