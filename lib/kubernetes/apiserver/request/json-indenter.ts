// Pretty-prints JSON in the format of `JSON.stringify(value, undefined, 2)`. It works on bytes without parsing them, so
// the input can arrive in chunks.

const [quote, backslash, comma, colon] = [0x22, 0x5c, 0x2c, 0x3a]
const [brace, braceEnd, bracket, bracketEnd] = [0x7b, 0x7d, 0x5b, 0x5d]
const [space, newline] = [0x20, 0x0a]
const indentWidth = 2

export class JsonIndenter {
  #out = new Uint8Array(0)
  #length = 0
  #depth = 0
  /** True if the previous token opened an object or an array. */
  #isAfterOpener = false
  #isInString = false
  #isEscaped = false

  /** Indents the next chunk of input. */
  indent(json: Uint8Array): Uint8Array {
    this.#out = new Uint8Array(json.length * 2)
    this.#length = 0
    for (let at = 0; at < json.length; at++) {
      const byte = json[at] as number
      if (this.#isInString) this.#writeStringByte(byte)
      else if (byte > space) this.#writeTokenByte(byte)
    }
    return this.#out.subarray(0, this.#length)
  }

  #writeStringByte(byte: number): void {
    this.#put(byte)
    if (this.#isEscaped) this.#isEscaped = false
    else if (byte === backslash) this.#isEscaped = true
    else if (byte === quote) this.#isInString = false
  }

  #writeTokenByte(byte: number): void {
    const isEnd = byte === braceEnd || byte === bracketEnd
    if (isEnd) this.#depth--
    if (isEnd !== this.#isAfterOpener) this.#writeNewline()
    this.#isAfterOpener = byte === brace || byte === bracket
    this.#put(byte)
    if (this.#isAfterOpener) this.#depth++
    else if (byte === quote) this.#isInString = true
    else if (byte === comma) this.#writeNewline()
    else if (byte === colon) this.#put(space)
  }

  #writeNewline(): void {
    this.#put(newline)
    for (let count = this.#depth * indentWidth; count > 0; count--) this.#put(space)
  }

  #put(byte: number): void {
    if (this.#length === this.#out.length) {
      const grown = new Uint8Array(2 * this.#length + 64)
      grown.set(this.#out)
      this.#out = grown
    }
    this.#out[this.#length++] = byte
  }
}
