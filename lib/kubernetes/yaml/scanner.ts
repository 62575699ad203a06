// Splits YAML text into tokens. Indentation becomes explicit start and end tokens, and a `?` token precedes every key.
//
// The scanner accepts the same input as go-yaml, which is more lenient than the specification. Text in quotes or
// brackets need not be indented, and a comment needs no space before it. Errors use go-yaml's messages.
//
// A key is recognized only at its colon, so the tokens after a possible key are buffered for at most one line and 1,024
// characters.

import { YamlError } from './error.js'
import { isSeparator, YamlCursor, type YamlDialect } from './read-scalars-from-text.js'

type Indicator = '[' | ']' | '{' | '}' | ',' | '-' | '?' | ':' | '---' | '...'

export interface Token {
  /** `map` and `list` start an indented collection, and `outdent` ends one. `text` is a quoted or block scalar. */
  readonly type:
    | Indicator
    | 'map'
    | 'list'
    | 'outdent'
    | 'plain'
    | 'text'
    | 'alias'
    | 'anchor'
    | 'tag'
    | 'directive'
    | 'end'
  readonly text: string
  readonly line: number
}

interface PossibleKey {
  /** The number of tokens before the key. */
  readonly index: number
  /** The number of characters before the key. */
  readonly characters: number
  readonly line: number
  readonly column: number
  /** Whether the token must be a key, because it is at the indentation of the current block map. */
  readonly isRequired: boolean
  readonly level: number
}

export const keyCharactersMax = 1024
const directive = /%(?:YAML|TAG)[ \t][^\n]*/y
const anchorName = /[\w-]+(?=[ \t\n?:,\]}%@`]|$)/y
const tagText = /(?:!<[\w;/?:@&=+$,.!~*'()[\]%-]+>|![\w;/?:@&=+$,.!~*'()[\]%-]*)(?=[ \t\n]|$)/y

export class Scanner {
  readonly #cursor: YamlCursor
  readonly #dialect: YamlDialect
  readonly #queue: Token[] = []
  #consumedCount = 0
  /** The columns of the maps and lists that are open. */
  readonly #indents = [-1]
  /** The possible key at the block level, followed by one for each open flow collection. */
  readonly #possibleKeys: (PossibleKey | undefined)[] = [undefined]
  readonly #keysByIndex = new Map<number, PossibleKey>()
  #mayBeKey = true

  constructor(text: string, dialect: YamlDialect) {
    this.#dialect = dialect
    this.#cursor = new YamlCursor(text, dialect)
  }

  peek(): Token {
    while (this.#queue.length === 0 || this.#isKeyStillPossible(this.#keysByIndex.get(this.#consumedCount)))
      this.#scan()
    return this.#queue[0] as Token
  }

  take(): Token {
    this.peek()
    this.#consumedCount++
    return this.#queue.shift() as Token
  }

  get #isInFlow(): boolean {
    return this.#possibleKeys.length > 1
  }

  get #indent(): number {
    return this.#indents.at(-1) as number
  }

  #scan(): void {
    const cursor = this.#cursor
    this.#skipBlanks()
    this.#outdent(cursor.column)
    const { text, offset } = cursor
    const character = text[offset]
    if (character === undefined || cursor.isAtDocumentMark() || (character === '%' && cursor.column === 0))
      return this.#scanBoundary()
    const isBeforeSeparator = isSeparator(text[offset + 1])
    if (character === '-' && isBeforeSeparator) return this.#scanEntry('-', 'list', 'block sequence entries')
    if (character === '?' && (isBeforeSeparator || this.#isInFlow)) return this.#scanEntry('?', 'map', 'mapping keys')
    if (character === ':' && (isBeforeSeparator || this.#isInFlow)) return this.#scanColon()
    if (character === ',' || character === ']' || character === '}') {
      this.#dropKey(this.#possibleKeys.at(-1))
      if (character !== ',' && this.#isInFlow) this.#possibleKeys.pop()
      return this.#pushIndicator(character, character === ',')
    }
    if ((character === '|' || character === '>') && !this.#isInFlow) {
      this.#dropKey(this.#possibleKeys.at(-1))
      return this.#push('text', cursor.line, cursor.readBlockScalar(this.#indent), true)
    }
    this.#savePossibleKey()
    this.#scanNodeStart(character)
  }

  /** Scans the first token of a node, which may turn out to be a key. */
  #scanNodeStart(character: string): void {
    const cursor = this.#cursor
    const { line } = cursor
    if (character === '[' || character === '{') {
      this.#possibleKeys.push(undefined)
      this.#pushIndicator(character, true)
    } else if (character === '"' || character === "'") this.#push('text', line, cursor.readQuotedScalar(), false)
    else if (character === '*' || character === '&') {
      cursor.offset++
      const name = cursor.take(anchorName)?.[0]
      if (name === undefined) throw cursor.createError('did not find expected alphabetic or numeric character')
      this.#push(character === '*' ? 'alias' : 'anchor', line, name, false)
    } else if (character === '!') {
      const tag = cursor.take(tagText)?.[0]
      if (tag === undefined) throw cursor.createError('did not find expected whitespace or line break')
      this.#push('tag', line, tag, false)
    } else if ('\t|>%@`'.includes(character)) throw cursor.createError('found character that cannot start any token')
    else {
      const { text, endsLine } = cursor.readPlainScalar(this.#indent + 1, this.#isInFlow)
      this.#push('plain', line, text, endsLine)
    }
  }

  #skipBlanks(): void {
    const cursor = this.#cursor
    for (;;) {
      const character = cursor.text[cursor.offset]
      if (character === ' ' || (character === '\t' && (this.#isInFlow || !this.#mayBeKey))) cursor.offset++
      else if (character === '#') cursor.skipToLineEnd()
      else if (character === '\n') {
        cursor.nextLine()
        this.#mayBeKey ||= !this.#isInFlow
      } else return
    }
  }

  /** Scans the end of the text, a document marker or a directive. Each of them closes all block collections. */
  #scanBoundary(): void {
    const cursor = this.#cursor
    // go-yaml puts the end of the text on a line of its own.
    if (this.#dialect === 'body' && cursor.column > 0) cursor.line++
    const { text, offset, line } = cursor
    this.#outdent(-1)
    for (const key of offset === text.length ? this.#possibleKeys : this.#possibleKeys.slice(-1)) this.#dropKey(key)
    if (offset === text.length) this.#push('end', line, '', false)
    else if (text[offset] !== '%') this.#pushIndicator(text[offset] === '-' ? '---' : '...', false)
    else {
      if (cursor.take(directive) === null) throw cursor.createError('found unknown directive name')
      this.#push('directive', line, text.slice(offset, cursor.offset), false)
    }
  }

  /** Scans an entry indicator, and starts a list or map if none is open at its column. */
  #scanEntry(indicator: '-' | '?' | ':', opens: 'list' | 'map', description: string): void {
    const { column, line, createError } = this.#cursor
    if (!this.#isInFlow && !this.#mayBeKey) throw createError(`${description} are not allowed in this context`)
    if (this.#tryIndent(column)) this.#queue.push({ type: opens, text: '', line })
    this.#dropKey(this.#possibleKeys.at(-1))
    this.#pushIndicator(indicator, indicator === '-' || !this.#isInFlow)
  }

  #scanColon(): void {
    const key = this.#possibleKeys.at(-1)
    if (key === undefined || !this.#isKeyStillPossible(key)) return this.#scanEntry(':', 'map', 'mapping values')
    const queueIndex = key.index - this.#consumedCount
    this.#queue.splice(queueIndex, 0, { type: '?', text: '', line: key.line })
    if (this.#tryIndent(key.column)) this.#queue.splice(queueIndex, 0, { type: 'map', text: '', line: key.line })
    this.#forget(key)
    this.#pushIndicator(':', false)
  }

  /** Starts a new indentation level if the column is deeper than the current one. Returns whether it did. */
  #tryIndent(column: number): boolean {
    if (this.#isInFlow || column <= this.#indent) return false
    this.#indents.push(column)
    return true
  }

  #outdent(column: number): void {
    while (!this.#isInFlow && this.#indent > column) {
      this.#indents.pop()
      this.#queue.push({ type: 'outdent', text: '', line: this.#cursor.line })
    }
  }

  #pushIndicator(type: Indicator, mayBeKey: boolean): void {
    this.#cursor.offset += type.length
    this.#push(type, this.#cursor.line, '', mayBeKey)
  }

  /** `mayBeKey` specifies whether the next token may be a key. */
  #push(type: Token['type'], line: number, text: string, mayBeKey: boolean): void {
    this.#queue.push({ type, text, line })
    this.#mayBeKey = mayBeKey
  }

  // Possible keys -----------------------------------------------------------------------------------

  #savePossibleKey(): void {
    if (!this.#mayBeKey) return
    const { characters, line, column } = this.#cursor
    const level = this.#possibleKeys.length - 1
    this.#dropKey(this.#possibleKeys[level])
    const key = {
      index: this.#consumedCount + this.#queue.length,
      characters,
      line,
      column,
      isRequired: level === 0 && column === this.#indent,
      level
    }
    this.#possibleKeys[level] = key
    this.#keysByIndex.set(key.index, key)
  }

  /** Whether a colon could still turn the candidate into a key. If not, the candidate is dropped. */
  #isKeyStillPossible(key: PossibleKey | undefined): boolean {
    if (key === undefined) return false
    if (key.line === this.#cursor.line && this.#cursor.characters - key.characters <= keyCharactersMax) return true
    this.#dropKey(key)
    return false
  }

  #dropKey(key: PossibleKey | undefined): void {
    if (key?.isRequired === true)
      throw YamlError.fromScanner(key.line, "could not find expected ':'", this.#cursor.line)
    if (key !== undefined) this.#forget(key)
  }

  #forget(key: PossibleKey): void {
    this.#possibleKeys[key.level] = undefined
    this.#keysByIndex.delete(key.index)
  }
}
