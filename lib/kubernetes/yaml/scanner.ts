// Splits YAML text into tokens. Indentation becomes explicit start and end tokens, and a `?` token precedes every key.
//
// The scanner accepts the same input as go-yaml, which is more lenient than the specification. Text in quotes or
// brackets need not be indented, and a comment needs no space before it. Errors use go-yaml's messages.
//
// A key is recognized only at its colon, so the tokens after a possible key are buffered for at most one line and 1,024
// characters.

import { Cursor, type Dialect, isSeparator } from './cursor.js'
import { YamlError } from './error.js'

type Sign = '[' | ']' | '{' | '}' | ',' | '-' | '?' | ':' | '---' | '...'

export interface Token {
  /** `map` and `list` start an indented collection, and `outdent` ends one. `text` is a quoted or block scalar. */
  readonly type: Sign | 'map' | 'list' | 'outdent' | 'plain' | 'text' | 'alias' | 'anchor' | 'tag' | 'directive' | 'end'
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
  readonly #cursor: Cursor
  readonly #dialect: Dialect
  readonly #queue: Token[] = []
  #taken = 0
  /** The columns of the maps and lists that are open. */
  readonly #indents = [-1]
  /** The possible key at the block level, followed by one for each open flow collection. */
  readonly #keys: (PossibleKey | undefined)[] = [undefined]
  readonly #keysByIndex = new Map<number, PossibleKey>()
  #mayBeKey = true

  constructor(text: string, dialect: Dialect) {
    this.#dialect = dialect
    this.#cursor = new Cursor(text, dialect)
  }

  peek(): Token {
    while (this.#queue.length === 0 || this.#isOpen(this.#keysByIndex.get(this.#taken))) this.#scan()
    return this.#queue[0] as Token
  }

  take(): Token {
    this.peek()
    this.#taken++
    return this.#queue.shift() as Token
  }

  get #isInFlow(): boolean {
    return this.#keys.length > 1
  }

  get #indent(): number {
    return this.#indents.at(-1) as number
  }

  #scan(): void {
    const cursor = this.#cursor
    this.#skipBlanks()
    this.#outdent(cursor.column)
    const { text, at } = cursor
    const character = text[at]
    if (character === undefined || cursor.isAtDocumentMark() || (character === '%' && cursor.column === 0)) return this.#boundary()
    const isAlone = isSeparator(text[at + 1])
    if (character === '-' && isAlone) return this.#entry('-', 'list', 'block sequence entries')
    if (character === '?' && (isAlone || this.#isInFlow)) return this.#entry('?', 'map', 'mapping keys')
    if (character === ':' && (isAlone || this.#isInFlow)) return this.#colon()
    if (character === ',' || character === ']' || character === '}') {
      this.#dropKey(this.#keys.at(-1))
      if (character !== ',' && this.#isInFlow) this.#keys.pop()
      return this.#sign(character, character === ',')
    }
    if ((character === '|' || character === '>') && !this.#isInFlow) {
      this.#dropKey(this.#keys.at(-1))
      return this.#push('text', cursor.line, cursor.block(this.#indent), true)
    }
    this.#noteKey()
    this.#node(character)
  }

  /** Scans the first token of a node, which may turn out to be a key. */
  #node(character: string): void {
    const cursor = this.#cursor
    const { line } = cursor
    if (character === '[' || character === '{') {
      this.#keys.push(undefined)
      this.#sign(character, true)
    } else if (character === '"' || character === "'") this.#push('text', line, cursor.quoted(), false)
    else if (character === '*' || character === '&') {
      cursor.at++
      const name = cursor.take(anchorName)?.[0]
      if (name === undefined) throw cursor.fault('did not find expected alphabetic or numeric character')
      this.#push(character === '*' ? 'alias' : 'anchor', line, name, false)
    } else if (character === '!') {
      const tag = cursor.take(tagText)?.[0]
      if (tag === undefined) throw cursor.fault('did not find expected whitespace or line break')
      this.#push('tag', line, tag, false)
    } else if ('\t|>%@`'.includes(character)) throw cursor.fault('found character that cannot start any token')
    else {
      const { text, endsLine } = cursor.plain(this.#indent + 1, this.#isInFlow)
      this.#push('plain', line, text, endsLine)
    }
  }

  #skipBlanks(): void {
    const cursor = this.#cursor
    for (;;) {
      const character = cursor.text[cursor.at]
      if (character === ' ' || (character === '\t' && (this.#isInFlow || !this.#mayBeKey))) cursor.at++
      else if (character === '#') cursor.toLineEnd()
      else if (character === '\n') {
        cursor.nextLine()
        this.#mayBeKey ||= !this.#isInFlow
      } else return
    }
  }

  /** Scans the end of the text, a document marker or a directive. Each of them closes all block collections. */
  #boundary(): void {
    const cursor = this.#cursor
    // go-yaml puts the end of the text on a line of its own.
    if (this.#dialect === 'body' && cursor.column > 0) cursor.line++
    const { text, at, line } = cursor
    this.#outdent(-1)
    for (const key of at === text.length ? this.#keys : this.#keys.slice(-1)) this.#dropKey(key)
    if (at === text.length) this.#push('end', line, '', false)
    else if (text[at] !== '%') this.#sign(text[at] === '-' ? '---' : '...', false)
    else {
      if (cursor.take(directive) === null) throw cursor.fault('found unknown directive name')
      this.#push('directive', line, text.slice(at, cursor.at), false)
    }
  }

  /** Scans an entry indicator, and starts a list or map if none is open at its column. */
  #entry(sign: '-' | '?' | ':', opens: 'list' | 'map', what: string): void {
    const { column, line, fault } = this.#cursor
    if (!this.#isInFlow && !this.#mayBeKey) throw fault(`${what} are not allowed in this context`)
    if (this.#deepens(column)) this.#queue.push({ type: opens, text: '', line })
    this.#dropKey(this.#keys.at(-1))
    this.#sign(sign, sign === '-' || !this.#isInFlow)
  }

  #colon(): void {
    const key = this.#keys.at(-1)
    if (key === undefined || !this.#isOpen(key)) return this.#entry(':', 'map', 'mapping values')
    const place = key.index - this.#taken
    this.#queue.splice(place, 0, { type: '?', text: '', line: key.line })
    if (this.#deepens(key.column)) this.#queue.splice(place, 0, { type: 'map', text: '', line: key.line })
    this.#forget(key)
    this.#sign(':', false)
  }

  /** Starts a new indentation level if the column is deeper than the current one. Returns whether it did. */
  #deepens(column: number): boolean {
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

  #sign(type: Sign, mayBeKey: boolean): void {
    this.#cursor.at += type.length
    this.#push(type, this.#cursor.line, '', mayBeKey)
  }

  /** `mayBeKey` specifies whether the next token may be a key. */
  #push(type: Token['type'], line: number, text: string, mayBeKey: boolean): void {
    this.#queue.push({ type, text, line })
    this.#mayBeKey = mayBeKey
  }

  // Possible keys -----------------------------------------------------------------------------------

  #noteKey(): void {
    if (!this.#mayBeKey) return
    const { characters, line, column } = this.#cursor
    const level = this.#keys.length - 1
    this.#dropKey(this.#keys[level])
    const key = {
      index: this.#taken + this.#queue.length,
      characters,
      line,
      column,
      isRequired: level === 0 && column === this.#indent,
      level
    }
    this.#keys[level] = key
    this.#keysByIndex.set(key.index, key)
  }

  /** Whether a colon could still turn the candidate into a key. If not, the candidate is dropped. */
  #isOpen(key: PossibleKey | undefined): boolean {
    if (key === undefined) return false
    if (key.line === this.#cursor.line && this.#cursor.characters - key.characters <= keyCharactersMax) return true
    this.#dropKey(key)
    return false
  }

  #dropKey(key: PossibleKey | undefined): void {
    if (key?.isRequired === true) throw YamlError.ofScanner(key.line, "could not find expected ':'", this.#cursor.line)
    if (key !== undefined) this.#forget(key)
  }

  #forget(key: PossibleKey): void {
    this.#keys[key.level] = undefined
    this.#keysByIndex.delete(key.index)
  }
}
