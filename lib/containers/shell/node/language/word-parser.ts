// Parses the words of a script, including quotes, parameters and substitutions (POSIX, Shell Command Language, 2.2 and 2.6).

import { unescaped } from '../system/bytes.js'
import { unsupported } from '../system/failures.js'
import { type Dialect, type List, type Parameter, type Part, ScriptSyntaxError, type Word } from './syntax.js'

const nestingMax = 200
const wordEnds = ' \t\n;&|<>()'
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
  #counted = { at: 0, lines: 0 }

  constructor(text: string, dialect: Dialect, firstLine = 1, depth = 0) {
    this.text = text
    this.dialect = dialect
    this.#firstLine = firstLine
    this.#depth = depth
  }

  /** Parses the commands of a substitution and its closing `)`. */
  protected abstract substitution(): List
  /** Parses a separate text, such as the content of backquotes. */
  protected abstract script(text: string, depth: number): List

  /** Parses the whole text as the body of a here-document. */
  document(): Word {
    return this.#quoted('', '$`\\')
  }

  protected get line(): number {
    if (this.#counted.at > this.at) this.#counted = { at: 0, lines: 0 }
    for (; this.#counted.at < this.at; this.#counted.at++) if (this.text[this.#counted.at] === '\n') this.#counted.lines++
    return this.#firstLine + this.#counted.lines
  }

  protected fail(message: string, isUnfinished = this.at >= this.text.length): never {
    throw new ScriptSyntaxError(`syntax error: ${message}`, this.line, isUnfinished)
  }

  protected refuse(what: string): never {
    throw new ScriptSyntaxError(unsupported(what).message, this.line, false)
  }

  protected peek(form: RegExp): string | undefined {
    form.lastIndex = this.at
    return form.exec(this.text)?.[0]
  }

  protected take(form: RegExp | string): string | undefined {
    const found = typeof form === 'string' ? (this.text.startsWith(form, this.at) ? form : undefined) : this.peek(form)
    this.at += found?.length ?? 0
    return found
  }

  protected nested<T>(read: () => T): T {
    if (++this.#depth > nestingMax) this.refuse(`nesting deeper than ${nestingMax} levels`)
    try {
      return read()
    } finally {
      this.#depth--
    }
  }

  /** Parses an unquoted word, up to a character in `ends`. Such characters are ignored inside the brackets given by `pair`. */
  protected word(ends = wordEnds, pair = ''): Part[] {
    const parts: Part[] = []
    for (let open = 0; this.at < this.text.length; ) {
      const char = this.text[this.at] as string
      if (ends === wordEnds && this.peek(/[<>]\(/y)) {
        this.at += 2
        parts.push({ kind: 'process', isInput: char === '<', body: this.nested(() => this.substitution()) })
        continue
      }
      if (open === 0 && ends.includes(char)) break
      if (ends === wordEnds && this.peek(/[?*+@!]\((?!\s*\))/y)) this.refuse(`the extended pattern ${char}(...)`)
      open += char === pair[0] ? 1 : char === pair[1] ? -1 : 0
      if (this.take('\\\n')) continue
      if (this.take('\\')) add(parts, this.take(/./sy) ?? '\\', true)
      else if (this.take("'")) add(parts, (this.take(/[^']*'/y) ?? this.#unterminated()).slice(0, -1), true)
      else if (this.take("$'"))
        add(parts, unescaped((this.take(/(?:[^'\\]|\\.)*'/sy) ?? this.#unterminated()).slice(0, -1), 'format'), true)
      else if (this.take(/\$?"/y)) parts.push(...this.#doubleQuoted())
      else this.#expansionOrText(parts, false)
    }
    return parts
  }

  /** Parses an arithmetic expression up to `end`. Returns undefined if a single `)` closes it, which means that it was a subshell. */
  protected arithmetic(end: '))' | ';' | ']'): Word | undefined {
    const word = this.#quoted(end.charAt(0), '$`\\"', end === ']' ? '[]' : '()')
    if (this.at >= this.text.length) this.fail(`missing '${end}'`)
    return this.take(end) === undefined ? undefined : word
  }

  #unterminated(): never {
    return this.fail('unterminated quoted string', true)
  }

  #doubleQuoted(): Word {
    const parts = this.#quoted('"', '$`\\"')
    if (!this.take('"')) this.#unterminated()
    return parts.length > 0 ? parts : [{ kind: 'text', text: '', isQuoted: true }]
  }

  /** Parses text in which only `$`, backquotes and a backslash before a character in `escapable` are special. */
  #quoted(ends: string, escapable: string, pair = ''): Part[] {
    const parts: Part[] = []
    for (let open = 0; this.at < this.text.length; ) {
      const char = this.text[this.at] as string
      if (open === 0 && ends.includes(char)) break
      open += char === pair[0] ? 1 : char === pair[1] ? -1 : 0
      if (this.take('\\\n')) continue
      if (char === '\\' && escapable.includes(this.text[this.at + 1] ?? 'none')) {
        add(parts, this.text[this.at + 1] as string, true)
        this.at += 2
      } else if (ends !== '' && this.take('"')) parts.push(...this.#doubleQuoted())
      else this.#expansionOrText(parts, true, ends === '"')
    }
    return parts
  }

  #expansionOrText(parts: Part[], isQuoted: boolean, isInDoubleQuotes = false): void {
    const part =
      this.peek(/[$`]/y) && this.nested(() => (this.take('`') ? this.#backquoted(isQuoted, isInDoubleQuotes) : this.#dollar(isQuoted)))
    if (part) parts.push(part)
    else add(parts, this.take(/\w+|./sy) as string, isQuoted)
  }

  #backquoted(isQuoted: boolean, isInDoubleQuotes: boolean): Part {
    const source = (this.take(/(?:[^`\\]|\\.)*`/sy) ?? this.#unterminated()).slice(0, -1)
    return {
      kind: 'command',
      isQuoted,
      body: this.script(source.replace(isInDoubleQuotes ? /\\([$`\\"])/g : /\\([$`\\])/g, '$1'), this.#depth)
    }
  }

  #dollar(isQuoted: boolean): Part | undefined {
    const start = this.at
    if (this.take('$((') || (this.dialect === 'bash' && this.take('$['))) {
      const expression = this.arithmetic(this.at - start === 3 ? '))' : ']')
      if (expression !== undefined) return { kind: 'arithmetic', expression, isQuoted }
      this.at = start
    }
    if (this.take('$(')) return { kind: 'command', body: this.substitution(), isQuoted }
    if (this.take('${')) {
      const parameter = this.#braced(isQuoted)
      const isWhole = parameter !== undefined && this.text[this.at] === '}'
      if (!isWhole) this.word('}', '{}')
      if (!this.take('}')) this.fail("missing '}'")
      return isWhole ? parameter : { kind: 'bad', source: this.text.slice(start, this.at) }
    }
    const name = this.take(/\$(?:[A-Za-z_]\w*|[\d@*#?$!-])/y)?.slice(1)
    return name === undefined ? undefined : { kind: 'parameter', name, isQuoted }
  }

  #braced(isQuoted: boolean): Parameter | undefined {
    const isBash = this.dialect === 'bash'
    const prefix = this.take(isBash ? /#(?=\w|[@*#?$!-]\})|!(?=[\w#])/y : /#(?=\w|[@*#?$!-]\})/y) as '#' | '!' | undefined
    const name = this.take(/[A-Za-z_]\w*|\d+|[@*#?$!-]/y)
    if (name === undefined) return undefined
    const index = isBash && this.take('[') ? this.word(']', '[]') : undefined
    if (index !== undefined && !this.take(']')) return undefined
    const head: Parameter = { kind: 'parameter', name, isQuoted, ...(prefix && { prefix }), ...(index && { index }) }
    if (prefix === '!' && index === undefined && this.peek(/[@*]\}/y)) return { ...head, operator: `names${this.take(/./y)}` }
    const operator = prefix === '#' ? undefined : this.take(operators[this.dialect])
    if (operator === undefined) return head
    if (/^:?[-=+?]$/.test(operator)) return { ...head, operator, operand: isQuoted ? this.#quoted('}', '$`\\"}') : this.word('}') }
    const separator = operator === ':' || operator.startsWith('/') ? operator.charAt(0) : ''
    // In `${x////-}` the pattern is a slash.
    const slash: Word = operator === '//' && this.take('/') ? [{ kind: 'text', text: '/', isQuoted: true }] : []
    const operand = [...slash, ...this.word(`}${separator}`, operator === ':' ? '()' : '')]
    return { ...head, operator, operand, ...(separator !== '' && this.take(separator) && { second: this.word('}') }) }
  }
}

function add(parts: Part[], text: string, isQuoted: boolean): void {
  const last = parts.at(-1)
  if (last?.kind === 'text' && last.isQuoted === isQuoted) parts[parts.length - 1] = { ...last, text: last.text + text }
  else parts.push({ kind: 'text', text, isQuoted })
}
