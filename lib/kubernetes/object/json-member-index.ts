// Indexes the byte ranges of a JSON object's members, and of the members of its directly nested objects. A single scan
// finds them in a fraction of the time of a parse. Each member can then be read, compared or copied separately.
//
// Members are numbered in text order, so the members of `spec` directly follow `spec` itself. The scan does not
// validate the JSON, and a name that is written with unnecessary escapes cannot be found.

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const colon = 0x3a
const space = 0x20
const openBrace = 0x7b
const closeBrace = 0x7d
const openBracket = 0x5b
const closeBracket = 0x5d
const letterN = 0x6e

const decoder = new TextDecoder()

export class JsonMembers {
  readonly bytes: Uint8Array
  /** Two offsets per member: the start of its name and the end of its value. */
  readonly #ranges: readonly number[]

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.#ranges = rangesIn(bytes)
  }

  get count(): number {
    return this.#ranges.length >> 1
  }

  /** Returns the offset at which the member's `"name":value` starts. */
  from(member: number): number {
    return this.#ranges[2 * member] as number
  }

  /**
   * Returns the offset at which the member's value ends, or the length of the bytes if they are truncated within it.
   */
  to(member: number): number {
    return this.#ranges[2 * member + 1] as number
  }

  valueFrom(member: number): number {
    const { bytes } = this
    let at = endOfString(bytes, this.from(member)) + 1
    while (bytes[at] === colon || (bytes[at] as number) <= space) at++
    return at
  }

  /** Returns the next member, skipping nested ones, or `count` if there is none. */
  next(member: number): number {
    const { count } = this
    const to = this.to(member)
    let next = member + 1
    while (next < count && this.from(next) < to) next++
    return next
  }

  /** Returns the top-level member with the given ASCII name, or -1. */
  find(name: string): number {
    for (let member = 0; member < this.count; member = this.next(member)) if (this.isNamed(member, name)) return member
    return -1
  }

  /** Like `find`, but searches within the member `outer`, which may itself be -1. */
  findIn(outer: number, name: string): number {
    if (outer < 0) return -1
    for (let member = outer + 1, end = this.next(outer); member < end; member++)
      if (this.isNamed(member, name)) return member
    return -1
  }

  isNamed(member: number, name: string): boolean {
    const { bytes } = this
    const from = this.from(member) + 1
    if (bytes[from + name.length] !== quote) return false
    for (let index = 0; index < name.length; index++) if (bytes[from + index] !== name.charCodeAt(index)) return false
    return true
  }

  isObject(member: number): boolean {
    return this.bytes[this.valueFrom(member)] === openBrace
  }

  isNull(member: number): boolean {
    return this.bytes[this.valueFrom(member)] === letterN
  }

  /** Returns the member's value as JSON text, or `null` for -1. */
  text(member: number): string {
    return member < 0 ? 'null' : decoder.decode(this.bytes.subarray(this.valueFrom(member), this.to(member)))
  }

  /**
   * Returns whether two members have the same bytes in name and value. A missing member (-1) equals only another
   * missing member.
   */
  isSame(member: number, other: JsonMembers, otherMember: number): boolean {
    if (member < 0 || otherMember < 0) return member === otherMember
    const length = this.to(member) - this.from(member)
    return (
      length === other.to(otherMember) - other.from(otherMember) &&
      isSameAt(this.bytes, this.from(member), other.bytes, other.from(otherMember), length)
    )
  }

  hasSameName(member: number, other: JsonMembers, otherMember: number): boolean {
    const from = this.from(member)
    return isSameAt(this.bytes, from, other.bytes, other.from(otherMember), endOfString(this.bytes, from) + 1 - from)
  }
}

function rangesIn(bytes: Uint8Array): number[] {
  const ranges: number[] = []
  let depth = 0
  let isInObject = false // Whether the value at depth 2 is an object. A list has no members.
  // The slots in `ranges` for the end offsets of the open members, or 0 if none is open.
  let outer = 0
  let inner = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]
    if (byte === quote) {
      if (depth === 1 && outer === 0) outer = ranges.push(at, bytes.length) - 1
      else if (depth === 2 && inner === 0 && isInObject) inner = ranges.push(at, bytes.length) - 1
      at = endOfString(bytes, at)
    } else if (byte === openBrace || byte === openBracket) {
      if (++depth === 2) isInObject = byte === openBrace
    } else if (byte === comma || byte === closeBrace || byte === closeBracket) {
      if (depth === 2 && inner > 0) {
        ranges[inner] = at
        inner = 0
      } else if (depth === 1 && outer > 0) {
        ranges[outer] = at
        outer = 0
      }
      if (byte !== comma) depth--
    }
  }
  return ranges.slice() // The copy drops the array's spare capacity.
}

/** Returns the offset of the closing quote of the string that starts at `start`. */
function endOfString(bytes: Uint8Array, start: number): number {
  const { length } = bytes
  for (let at = start + 1; at < length; at++) {
    const byte = bytes[at]
    if (byte === quote) return at
    if (byte === backslash) at++
  }
  return length
}

function isSameAt(a: Uint8Array, aFrom: number, b: Uint8Array, bFrom: number, length: number): boolean {
  for (let index = 0; index < length; index++) if (a[aFrom + index] !== b[bFrom + index]) return false
  return true
}
