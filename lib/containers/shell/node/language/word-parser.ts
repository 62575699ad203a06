// Parses the words of a script, including quotes, parameters and substitutions (POSIX, Shell Command Language, 2.2 and
// 2.6).

import { expandEscapes } from '../system/byte-strings.js'
import { unsupported } from '../system/errors.js'
import {
  type Dialect,
  type Parameter,
  ScriptSyntaxError,
  type StatementList,
  type Word,
  type WordPart
} from './syntax-tree.js'

const nestingMax = 200
const wordTerminators = ' \t\n;&|<>()'
const operators = {
  bash: /:?[-=+?]|##?|%%?|\/[/#%]?|\^\^?|,,?|@[QULuE](?=\})|:/y,
  ash: /:?[-=+?]|##?|%%?|\/\/?|:/y
}

export abstract class WordParser {
  protected readonly text: string
  protected readonly dialect: Dialect
  protected at = 0
  #depth: number
  readonly #firstLine: number
  #lineCache = { at: 0, lines: 0 }

  constructor(text: string, dialect: Dialect, firstLine = 1, depth = 0) {
    this.text = text
    this.dialect = dialect
    this.#firstLine = firstLine
    this.#depth = depth
  }

  /** Parses the commands of a substitution and its closing `)`. */
  protected abstract substitution(): StatementList
  /** Parses a separate text, such as the content of backquotes. */
  protected abstract script(text: string, depth: number): StatementList

  /** Parses the whole text as the body of a here-document. */
  parseHereDoc(): Word {
    return this.#quoted('', '$`\\')
  }

  protected get line(): number {
    if (this.#lineCache.at > this.at) this.#lineCache = { at: 0, lines: 0 }
    for (; this.#lineCache.at < this.at; this.#lineCache.at++)
      if (this.text[this.#lineCache.at] === '\n') this.#lineCache.lines++
    return this.#firstLine + this.#lineCache.lines
  }

  protected fail(message: string, isIncomplete = this.at >= this.text.length): never {
    throw new ScriptSyntaxError(`syntax error: ${message}`, this.line, isIncomplete)
  }

  protected failUnsupported(feature: string): never {
    throw new ScriptSyntaxError(unsupported(feature).message, this.line, false)
  }

  protected peek(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at
    return pattern.exec(this.text)?.[0]
  }

  protected accept(pattern: RegExp | string): string | undefined {
    const found =
      typeof pattern === 'string' ? (this.text.startsWith(pattern, this.at) ? pattern : undefined) : this.peek(pattern)
    this.at += found?.length ?? 0
    return found
  }

  protected nested<T>(read: () => T): T {
    if (++this.#depth > nestingMax) this.failUnsupported(`nesting deeper than ${nestingMax} levels`)
    try {
      return read()
    } finally {
      this.#depth--
    }
  }

  /**
   * Parses a word, including its quoted parts, up to an unquoted character in `terminators`. Such characters do not end
   * the word inside the brackets given by `pair`.
   */
  protected word(terminators = wordTerminators, pair = ''): WordPart[] {
    const parts: WordPart[] = []
    for (let openPairs = 0; this.at < this.text.length;) {
      const char = this.text[this.at] as string
      if (terminators === wordTerminators && this.peek(/[<>]\(/y)) {
        this.at += 2
        parts.push({ kind: 'process', isInput: char === '<', body: this.nested(() => this.substitution()) })
        continue
      }
      if (openPairs === 0 && terminators.includes(char)) break
      if (terminators === wordTerminators && this.peek(/[?*+@!]\((?!\s*\))/y))
        this.failUnsupported(`the extended pattern ${char}(...)`)
      openPairs += char === pair[0] ? 1 : char === pair[1] ? -1 : 0
      if (this.accept('\\\n')) continue
      if (this.accept('\\')) appendText(parts, this.accept(/./sy) ?? '\\', true)
      else if (this.accept("'")) appendText(parts, (this.accept(/[^']*'/y) ?? this.#unterminated()).slice(0, -1), true)
      else if (this.accept("$'"))
        appendText(
          parts,
          expandEscapes((this.accept(/(?:[^'\\]|\\.)*'/sy) ?? this.#unterminated()).slice(0, -1), 'format'),
          true
        )
      else if (this.accept(/\$?"/y)) parts.push(...this.#doubleQuoted())
      else this.#expansionOrText(parts, false)
    }
    return parts
  }

  /**
   * Parses an arithmetic expression up to `end`. Returns undefined if a single `)` closes it, which means that it was a
   * subshell.
   */
  protected arithmetic(end: '))' | ';' | ']'): Word | undefined {
    const word = this.#quoted(end.charAt(0), '$`\\"', end === ']' ? '[]' : '()')
    if (this.at >= this.text.length) this.fail(`missing '${end}'`)
    return this.accept(end) === undefined ? undefined : word
  }

  #unterminated(): never {
    return this.fail('unterminated quoted string', true)
  }

  #doubleQuoted(): Word {
    const parts = this.#quoted('"', '$`\\"')
    if (!this.accept('"')) this.#unterminated()
    return parts.length > 0 ? parts : [{ kind: 'text', text: '', isQuoted: true }]
  }

  /**
   * Parses text as if it were in double quotes. `$` and backquotes start expansions, and a backslash escapes only a
   * newline or a character in `escapable`.
   */
  #quoted(terminators: string, escapable: string, pair = ''): WordPart[] {
    const parts: WordPart[] = []
    for (let openPairs = 0; this.at < this.text.length;) {
      const char = this.text[this.at] as string
      if (openPairs === 0 && terminators.includes(char)) break
      openPairs += char === pair[0] ? 1 : char === pair[1] ? -1 : 0
      if (this.accept('\\\n')) continue
      if (char === '\\' && escapable.includes(this.text[this.at + 1] ?? 'none')) {
        appendText(parts, this.text[this.at + 1] as string, true)
        this.at += 2
      } else if (terminators !== '' && this.accept('"')) parts.push(...this.#doubleQuoted())
      else this.#expansionOrText(parts, true, terminators === '"')
    }
    return parts
  }

  #expansionOrText(parts: WordPart[], isQuoted: boolean, isInDoubleQuotes = false): void {
    const part =
      this.peek(/[$`]/y) &&
      this.nested(() => (this.accept('`') ? this.#backquoted(isQuoted, isInDoubleQuotes) : this.#dollar(isQuoted)))
    if (part) parts.push(part)
    else appendText(parts, this.accept(/\w+|./sy) as string, isQuoted)
  }

  #backquoted(isQuoted: boolean, isInDoubleQuotes: boolean): WordPart {
    const source = (this.accept(/(?:[^`\\]|\\.)*`/sy) ?? this.#unterminated()).slice(0, -1)
    return {
      kind: 'command',
      isQuoted,
      body: this.script(source.replace(isInDoubleQuotes ? /\\([$`\\"])/g : /\\([$`\\])/g, '$1'), this.#depth)
    }
  }

  #dollar(isQuoted: boolean): WordPart | undefined {
    const start = this.at
    if (this.accept('$((') || (this.dialect === 'bash' && this.accept('$['))) {
      const expression = this.arithmetic(this.at - start === 3 ? '))' : ']')
      if (expression !== undefined) return { kind: 'arithmetic', expression, isQuoted }
      this.at = start
    }
    if (this.accept('$(')) return { kind: 'command', body: this.substitution(), isQuoted }
    if (this.accept('${')) {
      const parameter = this.#braced(isQuoted)
      const isWellFormed = parameter !== undefined && this.text[this.at] === '}'
      if (!isWellFormed) this.word('}', '{}')
      if (!this.accept('}')) this.fail("missing '}'")
      return isWellFormed ? parameter : { kind: 'bad', source: this.text.slice(start, this.at) }
    }
    const name = this.accept(/\$(?:[A-Za-z_]\w*|[\d@*#?$!-])/y)?.slice(1)
    return name === undefined ? undefined : { kind: 'parameter', name, isQuoted }
  }

  #braced(isQuoted: boolean): Parameter | undefined {
    const isBash = this.dialect === 'bash'
    const prefix = this.accept(isBash ? /#(?=\w|[@*#?$!-]\})|!(?=[\w#])/y : /#(?=\w|[@*#?$!-]\})/y) as
      | '#'
      | '!'
      | undefined
    const name = this.accept(/[A-Za-z_]\w*|\d+|[@*#?$!-]/y)
    if (name === undefined) return undefined
    const index = isBash && this.accept('[') ? this.word(']', '[]') : undefined
    if (index !== undefined && !this.accept(']')) return undefined
    const head: Parameter = { kind: 'parameter', name, isQuoted, ...(prefix && { prefix }), ...(index && { index }) }
    if (prefix === '!' && index === undefined && this.peek(/[@*]\}/y))
      return { ...head, operator: `names${this.accept(/./y)}` }
    const operator = prefix === '#' ? undefined : this.accept(operators[this.dialect])
    if (operator === undefined) return head
    if (/^:?[-=+?]$/.test(operator))
      return { ...head, operator, operand: isQuoted ? this.#quoted('}', '$`\\"}') : this.word('}') }
    const separator = operator === ':' || operator.startsWith('/') ? operator.charAt(0) : ''
    // In `${x////-}` the pattern is a slash.
    const slash: Word = operator === '//' && this.accept('/') ? [{ kind: 'text', text: '/', isQuoted: true }] : []
    const operand = [...slash, ...this.word(`}${separator}`, operator === ':' ? '()' : '')]
    return {
      ...head,
      operator,
      operand,
      ...(separator !== '' && this.accept(separator) && { secondOperand: this.word('}') })
    }
  }
}

function appendText(parts: WordPart[], text: string, isQuoted: boolean): void {
  const last = parts.at(-1)
  if (last?.kind === 'text' && last.isQuoted === isQuoted) parts[parts.length - 1] = { ...last, text: last.text + text }
  else parts.push({ kind: 'text', text, isQuoted })
}
