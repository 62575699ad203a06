// A cursor tracks a position in YAML text and reads the plain, quoted or block scalar that starts there (YAML 1.1,
// chapter 9).
//
// Each character is examined a constant number of times. The caller must already have replaced every `\r`.

import { YamlError } from './error.js'

/**
 * A request `body` is read exactly as go-yaml reads it. A `file` may also be JSON, as for kubectl: `\/` and escaped
 * surrogates are valid in it, and only ASCII characters end its lines.
 */
export type YamlDialect = 'body' | 'file'

const unicodeBreaks = /[\x85\u2028\u2029]/g

/** One line feed becomes a space, and the first of several breaks is dropped. U+2028 and U+2029 are never folded. */
const foldBreaks = (breaks: string): string => (breaks.startsWith('\n') ? breaks.slice(1) || ' ' : breaks)

/** Whether the character is a space, a tab, a line break or the end of the text. */
export const isSeparator = (character: string | undefined): boolean =>
  character === ' ' || character === '\n' || character === '\t' || character === undefined

const escapes = new Map(
  [...'0abt\tnvfre "\'/\\N_LP'].map((name, index) => [
    name,
    '\0\x07\b\t\t\n\v\f\r\x1b "\'/\\\x85\xa0\u2028\u2029'[index]
  ])
)
const hexDigitsByEscape = new Map([['x', 2], ['u', 4], ['U', 8]]) // biome-ignore format: one thought
const codePointMax = 0x10ffff
const blockHeader = /(?:([-+])([1-9])?|([1-9])([-+])?)?[ \t]*(?:#[^\n]*)?(?=\n|$)/y

export class YamlCursor {
  readonly text: string
  offset = 0
  /** Counted from 1. */
  line = 1
  #lineStart = 0
  #countedTo = 0
  #characters = 0
  readonly #isBody: boolean
  /** The character that ends each line, since `text` has `\n` for all of them. Undefined if they all are `\n`. */
  readonly #breaks: string | undefined

  constructor(text: string, dialect: YamlDialect) {
    this.#isBody = dialect === 'body'
    this.text = this.#isBody ? text.replace(unicodeBreaks, '\n') : text
    this.#breaks = this.text === text ? undefined : text.replaceAll('\x85', '\n').replace(/[^\n\u2028\u2029]+/g, '')
  }

  get column(): number {
    return this.offset - this.#lineStart
  }

  /** The number of characters before the current position. A surrogate pair counts as one. */
  get characters(): number {
    for (; this.#countedTo < this.offset; this.#countedTo++) {
      if ((this.text.charCodeAt(this.#countedTo) & 0xfc00) !== 0xdc00) this.#characters++
    }
    return this.#characters
  }

  createError = (reason: string): Error => YamlError.fromScanner(this.line, reason)

  #breaksSince(line: number): string {
    return this.#breaks?.slice(line - 1, this.line - 1) ?? '\n'.repeat(this.line - line)
  }

  /** Steps over a `\n`. */
  nextLine(): void {
    this.#lineStart = ++this.offset
    this.line++
  }

  skipToLineEnd(): void {
    const end = this.text.indexOf('\n', this.offset)
    this.offset = end < 0 ? this.text.length : end
  }

  /** Consumes a match of a sticky pattern. The match must not span lines. */
  take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.offset
    const match = pattern.exec(this.text)
    if (match !== null) this.offset = pattern.lastIndex
    return match
  }

  /** Whether the cursor is at a `---` or `...` that starts a line. */
  isAtDocumentMark(): boolean {
    const { text, offset } = this
    return (
      this.column === 0 &&
      (text.startsWith('---', offset) || text.startsWith('...', offset)) &&
      isSeparator(text[offset + 3])
    )
  }

  /**
   * Reads a plain scalar and the whitespace after it. Outside flow collections, a line that is indented less than
   * `indent` ends the scalar.
   */
  readPlainScalar(indent: number, isInFlow: boolean): { readonly text: string; readonly endsLine: boolean } {
    let text = ''
    let gap = ''
    let lastLine = this.line
    while (this.text[this.offset] !== '#' && !this.isAtDocumentMark()) {
      const word = this.#readWord(isInFlow)
      if (word === '') break
      text += gap + word
      lastLine = this.line
      gap = this.#readWhitespace(indent)
      if (!isInFlow && this.column < indent) break
    }
    return { text, endsLine: this.line > lastLine }
  }

  #readWord(isInFlow: boolean): string {
    const { text, offset: start } = this
    let at = start
    for (let character = text[at]; !isSeparator(character); character = text[++at]) {
      if (character === ':' ? isSeparator(text[at + 1]) : isInFlow && ',?[]{}'.includes(character as string)) break
    }
    this.offset = at
    return text.slice(start, at)
  }

  /** Consumes the whitespace between two words and returns its folded value. */
  #readWhitespace(indent: number): string {
    const { text, offset: start, line } = this
    for (
      let character = text[this.offset];
      character !== undefined && isSeparator(character);
      character = text[this.offset]
    ) {
      if (character === '\t' && this.line > line && this.column < indent)
        throw this.createError('found a tab character that violates indentation')
      if (character === '\n') this.nextLine()
      else this.offset++
    }
    if (this.line === line) return text.slice(start, this.offset)
    return foldBreaks(this.#breaksSince(line))
  }

  readQuotedScalar(): string {
    const { text } = this
    const quote = text[this.offset++]
    let value = ''
    for (;;) {
      if (this.isAtDocumentMark()) throw this.createError('found unexpected document indicator')
      const start = this.offset
      let character = text[start]
      while (character !== quote && !isSeparator(character) && (character !== '\\' || quote === "'"))
        character = text[++this.offset]
      value += text.slice(start, this.offset)
      if (character === undefined) throw this.createError('found unexpected end of stream')
      if (character === '\\') value += this.#readEscape()
      else if (character !== quote) value += this.#readWhitespace(0)
      else if (text[++this.offset] === "'" && quote === "'") value += text[this.offset++]
      else return value
    }
  }

  #readEscape(): string {
    const name = this.text[++this.offset] ?? ''
    if (name === '\n') {
      const { line } = this
      this.#readWhitespace(0)
      return this.#breaksSince(line + 1)
    }
    const digits = hexDigitsByEscape.get(name) ?? 0
    const code = this.text.slice(this.offset + 1, this.offset + 1 + digits)
    this.offset += 1 + digits
    if (digits === 0) {
      const character = escapes.get(name)
      if (character === undefined || (name === '/' && this.#isBody))
        throw this.createError('found unknown escape character')
      return character
    }
    if (code.length < digits || !/^[0-9a-fA-F]+$/.test(code))
      throw this.createError('did not find expected hexdecimal number')
    const point = Number.parseInt(code, 16)
    const isSurrogate = point >= 0xd800 && point <= 0xdfff
    if (point > codePointMax || (isSurrogate && this.#isBody))
      throw this.createError('found invalid Unicode character escape code')
    return String.fromCodePoint(point)
  }

  /**
   * Reads a block scalar, which starts with `|` or `>`. `parentIndent` is the column of the enclosing map or list, or
   * -1 at the top level.
   */
  readBlockScalar(parentIndent: number): string {
    const isFolded = this.text[this.offset++] === '>'
    const header = this.take(blockHeader)
    if (header === null) throw this.createError('did not find expected comment or line break')
    const [chomping, indentIndicator] = [header[1] ?? header[4], header[2] ?? header[3]]
    if (this.offset < this.text.length) this.nextLine()
    let lastLine = this.line // The first line whose line break has not been added to the value yet.
    const explicitIndent =
      indentIndicator === undefined ? undefined : Math.max(parentIndent, 0) + Number(indentIndicator)
    const widest = this.#skipEmptyLines(explicitIndent ?? Number.POSITIVE_INFINITY)
    const indent = explicitIndent ?? Math.max(widest, parentIndent + 1, 1)
    let value = ''
    let wasFolded = false
    while (this.column === indent && this.offset < this.text.length) {
      const { offset: start, line } = this
      const isFoldable = isFolded && !isSeparator(this.text[start])
      const breaks = this.#breaksSince(lastLine)
      this.skipToLineEnd()
      value += wasFolded && isFoldable ? foldBreaks(breaks) : breaks
      value += this.text.slice(start, this.offset)
      wasFolded = isFoldable
      lastLine = line
      if (this.offset < this.text.length) this.nextLine()
      this.#skipEmptyLines(indent)
    }
    const breaks = this.#breaksSince(lastLine)
    if (chomping === '+') return value + breaks
    return chomping === '-' || value === '' ? value : value + breaks.charAt(0)
  }

  /** Skips empty lines and the indentation of the next line. Returns the highest column reached on any of them. */
  #skipEmptyLines(indent: number): number {
    for (let widest = 0; ; this.nextLine()) {
      while (this.column < indent && this.text[this.offset] === ' ') this.offset++
      widest = Math.max(widest, this.column)
      const character = this.text[this.offset]
      if (character === '\t' && this.column < indent)
        throw this.createError('found a tab character where an indentation space is expected')
      if (character !== '\n') return widest
    }
  }
}
