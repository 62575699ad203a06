// Members: where the members of an object stand in its JSON, and the members of those that are objects themselves. One scan finds them, in a
// fraction of the time of a parse, and then each can be read, compared or copied alone.
//
// A member is known by its number. They are numbered as they stand in the text, so those of `spec` follow `spec` itself.
// It does not check that the text is JSON, and finds no name that is written with needless escapes.

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const colon = 0x3a
const space = 0x20
const opening = 0x7b
const closing = 0x7d
const openingList = 0x5b
const closingList = 0x5d
const letterN = 0x6e

const decoder = new TextDecoder()

export class Members {
  readonly bytes: Uint8Array
  /** Two numbers a member: where its name begins, and where its value ends. */
  readonly #ranges: readonly number[]

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    this.#ranges = rangesIn(bytes)
  }

  get count(): number {
    return this.#ranges.length >> 1
  }

  /** Where `"name":value` begins. */
  from(member: number): number {
    return this.#ranges[2 * member] as number
  }

  /** Where its value ends: with the bytes, if these are only a beginning and it goes on. */
  to(member: number): number {
    return this.#ranges[2 * member + 1] as number
  }

  valueFrom(member: number): number {
    const { bytes } = this
    let at = endOfText(bytes, this.from(member)) + 1
    while (bytes[at] === colon || (bytes[at] as number) <= space) at++
    return at
  }

  /** The first member after that one and its own; `count` if there is none. */
  next(member: number): number {
    const { count } = this
    const to = this.to(member)
    let next = member + 1
    while (next < count && this.from(next) < to) next++
    return next
  }

  /** The member of that name, which is ASCII. -1: there is none. */
  find(name: string): number {
    for (let member = 0; member < this.count; member = this.next(member)) if (this.isNamed(member, name)) return member
    return -1
  }

  /** The same among the members of a member, which may be -1 itself. */
  findIn(outer: number, name: string): number {
    if (outer < 0) return -1
    for (let member = outer + 1, end = this.next(outer); member < end; member++) if (this.isNamed(member, name)) return member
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
    return this.bytes[this.valueFrom(member)] === opening
  }

  isNull(member: number): boolean {
    return this.bytes[this.valueFrom(member)] === letterN
  }

  /** Its value, as JSON; of -1 `null`. */
  text(member: number): string {
    return member < 0 ? 'null' : decoder.decode(this.bytes.subarray(this.valueFrom(member), this.to(member)))
  }

  /** Whether a member of another object is written the same, name and value. -1 is the same as -1 only. */
  isSame(member: number, other: Members, its: number): boolean {
    if (member < 0 || its < 0) return member === its
    const length = this.to(member) - this.from(member)
    return length === other.to(its) - other.from(its) && isSameAt(this.bytes, this.from(member), other.bytes, other.from(its), length)
  }

  hasSameName(member: number, other: Members, its: number): boolean {
    const from = this.from(member)
    return isSameAt(this.bytes, from, other.bytes, other.from(its), endOfText(this.bytes, from) + 1 - from)
  }
}

function rangesIn(bytes: Uint8Array): number[] {
  const ranges: number[] = []
  let depth = 0
  let isInObject = false // At depth 2, where a list has no members.
  // Where the ends of the open members are to be noted; 0: none is open.
  let outer = 0
  let inner = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]
    if (byte === quote) {
      if (depth === 1 && outer === 0) outer = ranges.push(at, bytes.length) - 1
      else if (depth === 2 && inner === 0 && isInObject) inner = ranges.push(at, bytes.length) - 1
      at = endOfText(bytes, at)
    } else if (byte === opening || byte === openingList) {
      if (++depth === 2) isInObject = byte === opening
    } else if (byte === comma || byte === closing || byte === closingList) {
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
  return ranges.slice() // Without the room that it had to grow.
}

/** Where the string that begins there has its closing quote. */
function endOfText(bytes: Uint8Array, start: number): number {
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
