// Serializes plain data as JSON directly into UTF-8 bytes. Building a string and then encoding it takes 50% longer and
// produces garbage.
//
// The output equals that of `writeJson`, except that the keys of maps are sorted as in Go. A JavaScript object cannot
// keep that order for keys such as "10" and "9".

import { indexAt, type SchemaIndex, schemaIndexer } from './schema-index.js'

/** Records which objects in a value are maps and which are structs. */
export type MapIndex = SchemaIndex<true>

export const mapsOf = schemaIndexer(({ additionalProperties }) => additionalProperties !== undefined || undefined)

/** In a custom object, everything is a map. */
export const everyMap: MapIndex = {
  mark: true,
  fields: new Map(),
  get values() {
    return everyMap
  }
}

const encoder = new TextEncoder()

/** The largest buffer that is kept between uses. A larger buffer is released after its object is written. */
const retainedBytesMax = 64 << 10
/** Longer strings are escaped and encoded faster by the JavaScript engine. */
const copiedLengthMax = 512

const quote = 0x22
const backslash = 0x5c
const comma = 0x2c
const colon = 0x3a
const openBrace = 0x7b
const closeBrace = 0x7d
const openBracket = 0x5b
const closeBracket = 0x5d
const space = 0x20
const tilde = 0x7e

export class JsonWriter {
  #bytes = new Uint8Array(0)
  #length = 0

  /** Resets the writer and writes `head`, which must be JSON that ends in an opening brace. */
  start(head: Uint8Array): void {
    this.#length = 0
    this.#copy(head)
  }

  /**
   * Writes a member of the open object, unless the value is undefined. `maps` describes which values within the open
   * object are maps.
   */
  member(name: string, value: unknown, maps?: MapIndex): void {
    if (value === undefined) return
    if (this.#bytes[this.#length - 1] !== openBrace) this.#byte(comma)
    this.#text(name)
    this.#byte(colon)
    this.#value(value, maps !== undefined && typeof value === 'object' ? indexAt(maps, name) : undefined)
  }

  /** Closes the object that is open. */
  close(): void {
    this.#byte(closeBrace)
  }

  /** Returns a copy of the written bytes. */
  take(): Uint8Array {
    const copy = this.#bytes.slice(0, this.#length)
    if (this.#bytes.length > retainedBytesMax) this.#bytes = new Uint8Array(0)
    return copy
  }

  #value(value: unknown, maps: MapIndex | undefined): void {
    if (typeof value === 'string') this.#text(value)
    else if (typeof value !== 'object' || value === null) this.#literal(literalOf(value))
    else if (Array.isArray(value)) {
      this.#byte(openBracket)
      for (let index = 0; index < value.length; index++) {
        if (index > 0) this.#byte(comma)
        this.#value(value[index], maps)
      }
      this.#byte(closeBracket)
    } else {
      this.#byte(openBrace)
      const members = value as Record<string, unknown>
      if (maps?.mark) for (const name of Object.keys(members).sort()) this.member(name, members[name], maps)
      else for (const name in members) this.member(name, members[name], maps)
      this.#byte(closeBrace)
    }
  }

  #text(text: string): void {
    if (text.length > copiedLengthMax || !this.#asciiText(text)) this.#copy(encoder.encode(JSON.stringify(text)))
  }

  /** Returns false and writes nothing if the string is not entirely printable ASCII. */
  #asciiText(text: string): boolean {
    const { length } = text
    const bytes = this.#reserve(2 * length + 2)
    let at = this.#length
    bytes[at++] = quote
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index)
      if (code < space || code > tilde) return false
      if (code === quote || code === backslash) bytes[at++] = backslash
      bytes[at++] = code
    }
    bytes[at++] = quote
    this.#length = at
    return true
  }

  #literal(literal: string): void {
    const bytes = this.#reserve(literal.length)
    for (let index = 0; index < literal.length; index++) bytes[this.#length++] = literal.charCodeAt(index)
  }

  #copy(chunk: Uint8Array): void {
    this.#reserve(chunk.length).set(chunk, this.#length)
    this.#length += chunk.length
  }

  #byte(byte: number): void {
    this.#reserve(1)[this.#length++] = byte
  }

  #reserve(count: number): Uint8Array {
    if (this.#length + count > this.#bytes.length) this.#grow(count)
    return this.#bytes
  }

  #grow(count: number): void {
    const bytes = new Uint8Array(Math.max(retainedBytesMax, 2 * this.#length + count))
    bytes.set(this.#bytes.subarray(0, this.#length))
    this.#bytes = bytes
  }
}

const literalOf = (value: unknown): string =>
  value === undefined || (typeof value === 'number' && !Number.isFinite(value)) ? 'null' : String(value)
