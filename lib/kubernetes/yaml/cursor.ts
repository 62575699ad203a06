// YAML cursor: a place in a text, and the scalars that begin there: plain, quoted, and blocks (YAML 1.1, chapter 9).
//
// Each character is looked at a fixed number of times. Lines end with `\n` alone.

export const yamlError = (line: number, why: string): Error => new Error(`yaml: line ${line}: ${why}`)

/** A blank, the end of a line, or the end of the text. */
export const isSeparator = (character: string | undefined): boolean =>
  character === ' ' || character === '\n' || character === '\t' || character === undefined

const escapes = new Map(
  [...'0abt\tnvfre "\'/\\N_LP'].map((name, index) => [name, '\0\x07\b\t\t\n\v\f\r\x1b "\'/\\\x85\xa0\u2028\u2029'[index]])
)
const codeDigits = new Map([['x', 2], ['u', 4], ['U', 8]]) // biome-ignore format: one thought
const codePointMax = 0x10ffff
const blockHeader = /(?:([-+])([1-9])?|([1-9])([-+])?)?[ \t]*(?:#[^\n]*)?(?=\n|$)/y

export class Cursor {
  readonly text: string
  at = 0
  /** Counted from 1. */
  line = 1
  #lineStart = 0

  constructor(text: string) {
    this.text = text
  }

  get column(): number {
    return this.at - this.#lineStart
  }

  fault = (why: string): Error => yamlError(this.line, why)

  /** Steps over a `\n`. */
  nextLine(): void {
    this.#lineStart = ++this.at
    this.line++
  }

  toLineEnd(): void {
    const end = this.text.indexOf('\n', this.at)
    this.at = end < 0 ? this.text.length : end
  }

  /** Steps over what a sticky pattern matches within the line. */
  take(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.at
    const found = pattern.exec(this.text)
    if (found !== null) this.at = pattern.lastIndex
    return found
  }

  /** `---` or `...` at the beginning of a line. */
  isAtDocumentMark(): boolean {
    const { text, at } = this
    return this.column === 0 && (text.startsWith('---', at) || text.startsWith('...', at)) && isSeparator(text[at + 3])
  }

  /** `indent`: the column before which a further line is no part of it, outside of brackets. Ends after the blanks that follow it. */
  plain(indent: number, isInFlow: boolean): { readonly text: string; readonly endsLine: boolean } {
    let text = ''
    let gap = ''
    let lastLine = this.line
    while (this.text[this.at] !== '#' && !this.isAtDocumentMark()) {
      const word = this.#word(isInFlow)
      if (word === '') break
      text += gap + word
      lastLine = this.line
      gap = this.#gap(indent)
      if (!isInFlow && this.column < indent) break
    }
    return { text, endsLine: this.line > lastLine }
  }

  #word(isInFlow: boolean): string {
    const { text, at: start } = this
    let at = start
    for (let character = text[at]; !isSeparator(character); character = text[++at]) {
      if (character === ':' ? isSeparator(text[at + 1]) : isInFlow && ',?[]{}'.includes(character as string)) break
    }
    this.at = at
    return text.slice(start, at)
  }

  /** What blanks and line breaks between two words stand for: one break is a space, and of several the first does not count. */
  #gap(indent: number): string {
    const { text, at: start, line } = this
    for (let character = text[this.at]; character !== undefined && isSeparator(character); character = text[this.at]) {
      if (character === '\t' && this.line > line && this.column < indent)
        throw this.fault('found a tab character that violates indentation')
      if (character === '\n') this.nextLine()
      else this.at++
    }
    if (this.line === line) return text.slice(start, this.at)
    return this.line === line + 1 ? ' ' : '\n'.repeat(this.line - line - 1)
  }

  quoted(): string {
    const { text } = this
    const quote = text[this.at++]
    let value = ''
    for (;;) {
      if (this.isAtDocumentMark()) throw this.fault('found unexpected document indicator')
      const start = this.at
      let character = text[start]
      while (character !== quote && !isSeparator(character) && (character !== '\\' || quote === "'")) character = text[++this.at]
      value += text.slice(start, this.at)
      if (character === undefined) throw this.fault('found unexpected end of stream')
      if (character === '\\') value += this.#escaped()
      else if (character !== quote) value += this.#gap(0)
      else if (text[++this.at] === "'" && quote === "'") value += text[this.at++]
      else return value
    }
  }

  #escaped(): string {
    const name = this.text[++this.at] ?? ''
    if (name === '\n') {
      const { line } = this
      this.#gap(0)
      return '\n'.repeat(this.line - line - 1)
    }
    const digits = codeDigits.get(name) ?? 0
    const code = this.text.slice(this.at + 1, this.at + 1 + digits)
    this.at += 1 + digits
    if (digits === 0) {
      const character = escapes.get(name)
      if (character === undefined) throw this.fault('found unknown escape character')
      return character
    }
    if (code.length < digits || !/^[0-9a-fA-F]+$/.test(code)) throw this.fault('did not find expected hexdecimal number')
    if (Number.parseInt(code, 16) > codePointMax) throw this.fault('found invalid Unicode character escape code')
    return String.fromCodePoint(Number.parseInt(code, 16))
  }

  /** After `|` or `>`. `outer`: the column of the map or list that it is in; -1 outside of any. */
  block(outer: number): string {
    const isFolded = this.text[this.at++] === '>'
    const header = this.take(blockHeader)
    if (header === null) throw this.fault('did not find expected comment or line break')
    const [chomping, more] = [header[1] ?? header[4], header[2] ?? header[3]]
    if (this.at < this.text.length) this.nextLine()
    let lastLine = this.line // The first whose line break is not in the value yet.
    const given = more === undefined ? undefined : Math.max(outer, 0) + Number(more)
    const widest = this.#emptyLines(given ?? Number.POSITIVE_INFINITY)
    const indent = given ?? Math.max(widest, outer + 1, 1)
    let value = ''
    let wasFolded = false
    while (this.column === indent && this.at < this.text.length) {
      const { at: start, line } = this
      const isFoldable = isFolded && !isSeparator(this.text[start])
      const breaks = line - lastLine
      this.toLineEnd()
      value += wasFolded && isFoldable ? '\n'.repeat(breaks - 1) || ' ' : '\n'.repeat(breaks)
      value += this.text.slice(start, this.at)
      wasFolded = isFoldable
      lastLine = line
      if (this.at < this.text.length) this.nextLine()
      this.#emptyLines(indent)
    }
    const breaks = this.line - lastLine
    if (chomping === '+') return value + '\n'.repeat(breaks)
    return chomping === '-' || value === '' || breaks === 0 ? value : `${value}\n`
  }

  /** Steps over them, and over the indentation of the next line. Answers the last column that it reached in any. */
  #emptyLines(indent: number): number {
    for (let widest = 0; ; this.nextLine()) {
      while (this.column < indent && this.text[this.at] === ' ') this.at++
      widest = Math.max(widest, this.column)
      const character = this.text[this.at]
      if (character === '\t' && this.column < indent) throw this.fault('found a tab character where an indentation space is expected')
      if (character !== '\n') return widest
    }
  }
}
