// Parses the commands of a script (POSIX, Shell Command Language, 2.9 and 2.10, plus bash's extensions).
//
// Like a real shell, it parses one command line at a time, so the commands before a syntax error still run.

import {
  type Assignment,
  assignmentOf,
  type CaseItem,
  type Command,
  type CompoundCommand,
  isIdentifier,
  literalOf,
  type Pipeline,
  type Redirection,
  type SimpleCommand,
  type Statement,
  type StatementList,
  type TestExpression,
  type Word
} from './syntax-tree.js'
import { WordParser } from './word-parser.js'

const reservedWord = /(?:[a-z]+|[{}!]|\[\[|\]\])(?=[\s;&|<>()]|$)/y
const closingKeywords = new Set(['then', 'else', 'elif', 'fi', 'do', 'done', 'esac', '}'])
const redirectionPatterns = {
  bash: /(\d+|\{[A-Za-z_]\w*\})?(<<<|<<-|<<|<>|<&|>&|>>|>\||[<>](?!\())|()(&>>|&>)/y,
  ash: /(\d+)?(<<-|<<|<>|<&|>&|>>|>\||[<>](?!\())|()(&>)/y
}
const unaryOperator = /^-[abcdefghkLnNOGprsStuvwxzo]$/

interface PendingHereDoc {
  readonly redirection: Redirection
  readonly delimiter: string
  readonly isQuoted: boolean
}

export class ScriptParser extends WordParser {
  /** True if the text ended inside a here-document. */
  hasUnterminatedHereDoc = false
  #pendingHereDocs: PendingHereDoc[] = []

  /** Parses the next command line. Returns undefined at the end of the text. */
  next(): StatementList | undefined {
    this.#skipLines()
    if (this.at >= this.text.length) return undefined
    const statements: Statement[] = []
    do statements.push(this.#statement())
    while (!this.#newline() && this.at < this.text.length)
    this.#readHereDocs()
    return statements
  }

  get isAtEnd(): boolean {
    this.#skipLines()
    return this.at >= this.text.length
  }

  parseAll(): StatementList {
    const statements: Statement[] = []
    for (let list = this.next(); list !== undefined; list = this.next()) statements.push(...list)
    return statements
  }

  protected override substitution(): StatementList {
    const outer = this.#pendingHereDocs
    this.#pendingHereDocs = []
    const body = this.#list(true)
    this.#expect(')')
    this.#pendingHereDocs = [...outer, ...this.#pendingHereDocs]
    return body
  }

  protected override script(text: string, depth: number): StatementList {
    return new ScriptParser(text, this.dialect, this.line, depth).parseAll()
  }

  // Tokens ---------------------------------------------------------------------------------------------

  #skipBlanks(): void {
    this.accept(/(?:[ \t]|\\\n)*(?:#[^\n]*)?/y)
  }

  #newline(): boolean {
    this.#skipBlanks()
    if (!this.accept('\n')) return false
    this.#readHereDocs()
    return true
  }

  #skipLines(): void {
    while (this.#newline());
  }

  #token(pattern: RegExp | string): string | undefined {
    this.#skipBlanks()
    return this.accept(pattern)
  }

  #keyword(name: string): boolean {
    this.#skipBlanks()
    return this.peek(reservedWord) === name && this.accept(name) !== undefined
  }

  #expect(name: string): void {
    if (!(name === ')' ? this.#token(name) : this.#keyword(name))) this.#unexpected(` (expecting "${name}")`)
  }

  #unexpected(hint = ''): never {
    const found = this.peek(/;;|&&|\|\||[;&|<>()\n]|[^\s;&|<>()]+/y)
    return this.fail(
      `unexpected ${found === undefined ? 'end of file' : found === '\n' ? 'newline' : `"${found}"`}${hint}`
    )
  }

  #requiredWord(): Word {
    this.#skipBlanks()
    const word = this.word()
    return word.length > 0 ? word : this.#unexpected()
  }

  // Lists ----------------------------------------------------------------------------------------------

  #list(mayBeEmpty = false): StatementList {
    const statements: Statement[] = []
    for (this.#skipLines(); !this.#isAtCloser(); this.#skipLines()) statements.push(this.#statement())
    return statements.length > 0 || mayBeEmpty ? statements : this.#unexpected()
  }

  #isAtCloser(): boolean {
    return (
      this.at >= this.text.length ||
      this.peek(/\)|;[;&]/y) !== undefined ||
      closingKeywords.has(this.peek(reservedWord) ?? '')
    )
  }

  #listUntil(closer: string): StatementList {
    const list = this.#list()
    this.#expect(closer)
    return list
  }

  #statement(): Statement {
    this.#skipBlanks()
    const start = this.at
    const pipelines = [this.#pipeline(undefined)]
    for (let after = this.#token(/&&|\|\|/y); after !== undefined; after = this.#token(/&&|\|\|/y)) {
      this.#skipLines()
      pipelines.push(this.#pipeline(after as '&&' | '||'))
    }
    const source = this.text.slice(start, this.at).trim()
    const end = this.accept(/;(?![;&])|&/y)
    if (end === undefined && this.text[this.at] !== '\n' && !this.#isAtCloser()) this.#unexpected()
    return { pipelines, isBackground: end === '&', source }
  }

  #pipeline(precedingOperator: Pipeline['precedingOperator']): Pipeline {
    const isTimed = this.#keyword('time')
    let isNegated = false
    while (this.#keyword('!')) isNegated = !isNegated
    const commands = [this.#command()]
    for (let pipe = this.#token(/\|&|\|(?!\|)/y); pipe !== undefined; pipe = this.#token(/\|&|\|(?!\|)/y)) {
      if (pipe === '|&') {
        if (this.dialect === 'ash') this.fail('unexpected "&"', false)
        const last = commands.pop() as Command
        const stderrToStdout = {
          fd: 2,
          variable: undefined,
          operator: '>&',
          target: [{ kind: 'text', text: '1', isQuoted: false }]
        } as const
        commands.push({ ...last, redirections: [...last.redirections, stderrToStdout] })
      }
      this.#skipLines()
      commands.push(this.#command())
    }
    return { precedingOperator, commands, isNegated, isTimed }
  }

  // Commands -------------------------------------------------------------------------------------------

  #command(): Command {
    this.#skipBlanks()
    const { line } = this
    const redirections: Redirection[] = []
    const compound = this.nested(() => this.#compound())
    if (compound === undefined) return { ...this.#simple(redirections), redirections, line }
    while (this.#redirection(redirections));
    return { ...compound, redirections, line }
  }

  #compound(): CompoundCommand | undefined {
    const start = this.at
    if (this.dialect === 'bash' && this.accept('((')) {
      const expression = this.arithmetic('))')
      if (expression !== undefined) return { kind: 'arithmetic', expression }
      this.at = start
    }
    if (this.accept('(')) return { kind: 'subshell', body: this.#listUntil(')') }
    if (this.#keyword('{')) return { kind: 'group', body: this.#listUntil('}') }
    if (this.#keyword('if')) return this.#if()
    for (const kind of ['while', 'until'] as const)
      if (this.#keyword(kind)) return { kind, condition: this.#listUntil('do'), body: this.#listUntil('done') }
    if (this.#keyword('for')) return this.#for()
    if (this.#keyword('case')) return this.#case()
    if (this.#keyword('[[')) {
      const condition = this.#orCondition()
      this.#expect(']]')
      return { kind: 'test', condition }
    }
    for (const name of ['select', 'coproc'])
      if (this.dialect === 'bash' && this.#keyword(name)) this.failUnsupported(`"${name}"`)
    if (this.#isAtCloser()) this.#unexpected()
    const head = this.#keyword('function')
      ? this.#token(/[\w.:@+/-]+(?:[ \t]*\([ \t]*\))?/y)
      : this.accept(/[\w.:@+/-]+[ \t]*\([ \t]*\)/y)
    if (head === undefined) return undefined
    const name = head.replace(/[ \t(].*/, '')
    if (this.dialect === 'ash' && !isIdentifier(name)) this.fail('bad function name', false)
    this.#skipLines()
    const from = this.at
    return { kind: 'function', name, body: this.#command(), source: this.text.slice(from, this.at) }
  }

  #if(): CompoundCommand {
    const branches = []
    do branches.push({ condition: this.#listUntil('then'), body: this.#list() })
    while (this.#keyword('elif'))
    const otherwise = this.#keyword('else') ? this.#list() : []
    this.#expect('fi')
    return { kind: 'if', branches, otherwise }
  }

  #for(): CompoundCommand {
    if (this.dialect === 'bash' && this.#token('((')) {
      const [first, condition, step] = [this.arithmetic(';'), this.arithmetic(';'), this.arithmetic('))')]
      if (first === undefined || condition === undefined || step === undefined) this.#unexpected()
      return { kind: 'count', first, condition, step, body: this.#loopBody() }
    }
    const name = this.#token(/\w+/y) ?? ''
    if (!isIdentifier(name)) this.fail('bad for loop variable')
    this.#skipLines()
    const words = this.#keyword('in') ? this.#words(() => this.#skipBlanks()) : undefined
    return { kind: 'for', name, words, body: this.#loopBody() }
  }

  #words(skip: () => void): Word[] {
    const words: Word[] = []
    for (;;) {
      skip()
      const word = this.word()
      if (word.length === 0) return words
      words.push(word)
    }
  }

  #loopBody(): StatementList {
    this.#token(';')
    this.#skipLines()
    if (this.dialect === 'bash' && this.#keyword('{')) return this.#listUntil('}')
    this.#expect('do')
    return this.#listUntil('done')
  }

  #case(): CompoundCommand {
    const word = this.#requiredWord()
    this.#skipLines()
    this.#expect('in')
    const items: CaseItem[] = []
    for (this.#skipLines(); !this.#keyword('esac'); this.#skipLines()) {
      this.accept('(')
      const patterns = [this.#requiredWord()]
      while (this.#token('|')) patterns.push(this.#requiredWord())
      this.#expect(')')
      const body = this.#list(true)
      const end = this.accept(this.dialect === 'bash' ? /;;&|;;|;&/y : /;;/y)
      if (end === undefined && this.peek(reservedWord) !== 'esac') this.#unexpected(' (expecting ";;")')
      items.push({ patterns, body, end: end ?? ';;' })
    }
    return { kind: 'case', word, items }
  }

  #simple(redirections: Redirection[]): SimpleCommand {
    const start = this.at
    const [assignments, words] = [[] as Assignment[], [] as Word[]]
    for (;;) {
      if (this.#redirection(redirections)) continue
      const word = this.word()
      if (word.length === 0) break
      if (this.dialect === 'bash' && assignmentOf(word)?.value.length === 0 && this.accept('(')) {
        word.push({ kind: 'array', words: this.#words(() => this.#skipLines()) })
        this.#expect(')')
      }
      const assignment = words.length === 0 ? assignmentOf(word) : undefined
      if (
        assignment === undefined ||
        (this.dialect === 'ash' && (assignment.index !== undefined || assignment.appends))
      )
        words.push(word)
      else assignments.push(assignment)
    }
    if (assignments.length + words.length + redirections.length === 0) this.#unexpected()
    return { kind: 'simple', assignments, words, source: this.text.slice(start, this.at).trim() }
  }

  // Redirections ---------------------------------------------------------------------------------------

  #redirection(redirections: Redirection[]): boolean {
    const found = this.#token(redirectionPatterns[this.dialect])
    if (found === undefined) return false
    const [, before = '', operator = ''] = /^([^<>&]*)(.*)$/.exec(found) ?? []
    if (this.peek(/[<>](?!\()/y)) this.fail('unexpected redirection', false)
    this.#skipBlanks()
    const start = this.at
    const fd = /^\d/.test(before) ? Number(before) : undefined
    const redirection = {
      fd,
      variable: before.startsWith('{') ? before.slice(1, -1) : undefined,
      operator,
      target: this.#requiredWord()
    }
    redirections.push(redirection)
    if (operator === '<<' || operator === '<<-') {
      const rawDelimiter = this.text.slice(start, this.at)
      this.#pendingHereDocs.push({
        redirection,
        delimiter: rawDelimiter.replace(/['"\\]/g, ''),
        isQuoted: /['"\\]/.test(rawDelimiter)
      })
    }
    return true
  }

  #readHereDocs(): void {
    for (const { redirection, delimiter, isQuoted } of this.#pendingHereDocs.splice(0)) {
      const { line: first } = this
      let text = ''
      for (;;) {
        const line = (this.accept(/[^\n]*\n?/y) as string).replace(redirection.operator === '<<-' ? /^\t+/ : /^/, '')
        this.hasUnterminatedHereDoc ||= line === ''
        if (line === '' || line.replace(/\n$/, '') === delimiter) break
        text += line
      }
      redirection.target = isQuoted
        ? [{ kind: 'text', text, isQuoted }]
        : new ScriptParser(text, this.dialect, first).parseHereDoc()
    }
  }

  // Conditional expressions in `[[ ]]`

  #orCondition(): TestExpression {
    let left = this.#andCondition()
    while (this.#token('||') || (this.dialect === 'ash' && this.#token('-o ')))
      left = { kind: '||', left, right: this.#andCondition() }
    return left
  }

  #andCondition(): TestExpression {
    let left = this.#condition()
    for (this.#skipLines(); this.#token('&&') || (this.dialect === 'ash' && this.#token('-a ')); this.#skipLines())
      left = { kind: '&&', left, right: this.#condition() }
    return left
  }

  #condition(): TestExpression {
    this.#skipLines()
    if (this.#keyword('!')) return { kind: '!', inner: this.nested(() => this.#condition()) }
    if (this.accept('(')) {
      const inner = this.nested(() => this.#orCondition())
      this.#expect(')')
      return inner
    }
    const left = this.#requiredWord()
    const operator = this.#token(/(?:=~|[=!]?=|-(?:eq|ne|lt|le|gt|ge|nt|ot|ef))(?=\s)|[<>]/y)
    this.#skipBlanks()
    if (operator !== undefined)
      return {
        kind: 'binary',
        operator,
        left,
        right: operator === '=~' ? this.word(' \t\n)', '()') : this.#requiredWord()
      }
    const unary = literalOf(left) ?? ''
    if (unaryOperator.test(unary) && this.peek(reservedWord) !== ']]')
      return { kind: 'unary', operator: unary, word: this.#requiredWord() }
    return { kind: 'unary', operator: '-n', word: left }
  }
}
