// Parses an awk(1) program according to the POSIX grammar.

import { unescaped } from '../../system/bytes.js'
import { Failure } from '../../system/failures.js'

export type Expression =
  | { readonly kind: 'value'; readonly value: string | number }
  | { readonly kind: 'regex'; readonly source: string }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'field'; readonly index: Expression }
  | { readonly kind: 'element' | 'in' | 'call'; readonly name: string; readonly args: readonly Expression[] }
  | { readonly kind: 'group'; readonly args: readonly Expression[] }
  | { readonly kind: 'unary'; readonly operator: string; readonly operand: Expression }
  | { readonly kind: 'binary' | 'assign'; readonly operator: string; readonly left: Expression; readonly right: Expression }
  | { readonly kind: 'step'; readonly by: number; readonly isBefore: boolean; readonly target: Expression }
  | { readonly kind: 'choice'; readonly condition: Expression; readonly yes: Expression; readonly no: Expression }
  | { readonly kind: 'getline'; readonly target: Expression | undefined; readonly from?: Redirect }

export interface Redirect {
  readonly operator: string
  readonly name: Expression
}

export type Statement =
  | { readonly kind: 'block'; readonly body: readonly Statement[] }
  | { readonly kind: 'expression'; readonly value: Expression }
  | { readonly kind: 'print' | 'printf'; readonly args: readonly Expression[]; readonly to: Redirect | undefined }
  | { readonly kind: 'if'; readonly condition: Expression; readonly yes: Statement; readonly no: Statement | undefined }
  | {
      readonly kind: 'loop'
      readonly condition: Expression | undefined
      readonly step?: Statement
      readonly body: Statement
      readonly runsOnce?: true
    }
  | { readonly kind: 'each'; readonly variable: string; readonly array: string; readonly body: Statement }
  | { readonly kind: 'delete'; readonly name: string; readonly args: readonly Expression[] | undefined }
  | { readonly kind: 'next' | 'nextfile' | 'break' | 'continue' | 'exit' | 'return'; readonly value: Expression | undefined }

export interface Rule {
  readonly from: Expression | undefined
  readonly to: Expression | undefined
  readonly action: Statement
}

const keywords = /^(BEGIN|END|function|if|else|while|for|do|break|continue|next|nextfile|exit|return|delete|in|print|printf|getline)$/
const tokenForm = /"(?:[^"\\\n]|\\.)*"|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?|\w+|\+\+|--|&&|\|\||>>|!~|\*\*|[-+*/%^<>=!]=|./sy
const builtinFunctions =
  /^(length|substr|index|split|sub|gsub|match|sprintf|int|sqrt|exp|log|sin|cos|atan2|rand|srand|tolower|toupper|system|close|fflush|systime|strftime)$/
const isName = (token: string): boolean => /^[A-Za-z_]/.test(token) && !keywords.test(token)
const isPlace = ({ kind }: Expression): boolean => kind === 'variable' || kind === 'field' || kind === 'element'
const nothing: Statement = { kind: 'block', body: [] }

export class AwkParser {
  readonly begin: Statement[] = []
  readonly end: Statement[] = []
  readonly rules: Rule[] = []
  readonly functions = new Map<string, { readonly parameters: readonly string[]; readonly body: Statement }>()
  readonly #text: string
  #at = 0
  /** In the arguments of `print`, `>` and `|` are output redirections rather than operators. */
  #isInPrint = false

  constructor(text: string) {
    this.#text = text
    for (this.#skipEnds(); this.#peek() !== ''; this.#skipEnds()) {
      if (this.#take('BEGIN')) this.begin.push(this.#block())
      else if (this.#take('END')) this.end.push(this.#block())
      else if (this.#take('function')) this.#function()
      else {
        const from = this.#peek() === '{' ? undefined : this.#expression()
        const to = this.#take(',') ? this.#expression() : undefined
        this.rules.push({ from, to, action: this.#peek() === '{' ? this.#block() : { kind: 'print', args: [], to: undefined } })
      }
    }
  }

  #peek(): string {
    const blanks = /(?:[ \t\r]|\\\n)*(?:#[^\n]*)?/y
    blanks.lastIndex = this.#at
    this.#at += blanks.exec(this.#text)?.[0].length ?? 0
    tokenForm.lastIndex = this.#at
    return tokenForm.exec(this.#text)?.[0] ?? ''
  }

  #next(): string {
    const token = this.#peek()
    this.#at += token.length
    if (/^(,|&&|\|\||\{|\?|:|do|else)$/.test(token)) while (this.#take('\n'));
    return token
  }

  #take(...tokens: readonly string[]): string | undefined {
    return tokens.includes(this.#peek()) ? this.#next() : undefined
  }

  #expect(token: string): void {
    if (!this.#take(token)) this.#fail()
  }

  #fail(): never {
    throw new Failure(`syntax error at or near '${this.#peek().replace('\n', '\\n') || 'end of program'}'`, 2)
  }

  #name(): string {
    return isName(this.#peek()) ? this.#next() : this.#fail()
  }

  #skipEnds(): void {
    while (this.#take('\n', ';'));
  }

  #function(): void {
    const [name, parameters] = [this.#name(), [] as string[]]
    this.#expect('(')
    for (; !this.#take(')'); this.#take(',')) parameters.push(this.#name())
    this.functions.set(name, { parameters, body: this.#statement() })
  }

  // Statements -----------------------------------------------------------------------------------------

  #block(): Statement {
    this.#expect('{')
    const body: Statement[] = []
    for (this.#skipEnds(); !this.#take('}'); this.#skipEnds()) body.push(this.#statement())
    return { kind: 'block', body }
  }

  #statement(): Statement {
    while (this.#take('\n'));
    if (this.#peek() === '{') return this.#block()
    if (this.#take(';')) return nothing
    if (this.#take('if')) {
      const [condition, yes] = [this.#condition(), this.#statement()]
      this.#skipEnds()
      return { kind: 'if', condition, yes, no: this.#take('else') ? this.#statement() : undefined }
    }
    if (this.#take('while')) return { kind: 'loop', condition: this.#condition(), body: this.#statement() }
    if (this.#take('do')) {
      const body = this.#statement()
      this.#skipEnds()
      this.#expect('while')
      return { kind: 'loop', body, condition: this.#condition(), runsOnce: true }
    }
    if (this.#take('for')) return this.#for()
    const statement = this.#simple()
    return this.#isAtEnd() ? statement : this.#fail()
  }

  #isAtEnd(): boolean {
    return ['', '\n', ';', '}'].includes(this.#peek())
  }

  #condition(): Expression {
    this.#expect('(')
    const condition = this.#expression()
    this.#expect(')')
    return condition
  }

  #for(): Statement {
    this.#expect('(')
    const [head, variable, array = ''] = /^\s*(\w+)\s+in\s+(\w+)\s*\)/.exec(this.#text.slice(this.#at)) ?? []
    this.#at += head?.length ?? 0
    if (variable !== undefined) return { kind: 'each', variable, array, body: this.#statement() }
    const part = <T>(end: string, read: () => T): T | undefined => {
      const found = this.#peek() === end ? undefined : read()
      this.#expect(end)
      return found
    }
    const first = part(';', () => this.#simple()) ?? nothing
    const condition = part(';', () => this.#expression())
    const step = part(')', () => this.#simple()) ?? nothing
    return { kind: 'block', body: [first, { kind: 'loop', condition, step, body: this.#statement() }] }
  }

  #simple(): Statement {
    const jump = this.#take('next', 'nextfile', 'break', 'continue', 'exit', 'return')
    if (jump !== undefined) return { kind: jump as 'next', value: this.#isAtEnd() ? undefined : this.#expression() }
    if (this.#take('delete')) return { kind: 'delete', name: this.#name(), args: this.#take('[') ? this.#list(']') : undefined }
    const kind = this.#take('print', 'printf') as 'print' | 'printf' | undefined
    if (kind === undefined) return { kind: 'expression', value: this.#expression() }
    this.#isInPrint = true
    const args = this.#isAtEnd() || /^[>|]/.test(this.#peek()) ? [] : [this.#expression()]
    while (this.#take(',')) args.push(this.#expression())
    const operator = this.#take('>', '>>', '|')
    const to = operator === undefined ? undefined : { operator, name: this.#concatenation() }
    this.#isInPrint = false
    return { kind, args: args.length === 1 && args[0]?.kind === 'group' ? args[0].args : args, to }
  }

  // Expressions, from lowest to highest precedence

  #list(end: string): Expression[] {
    const wasInPrint = this.#isInPrint
    this.#isInPrint = false
    const args = this.#peek() === end ? [] : [this.#expression()]
    while (this.#take(',')) args.push(this.#expression())
    this.#expect(end)
    this.#isInPrint = wasInPrint
    return args
  }

  #expression(): Expression {
    const left = this.#chain(['||'], () => this.#chain(['&&'], () => this.#membership()))
    if (!this.#take('?')) return left
    const yes = this.#expression()
    this.#expect(':')
    return { kind: 'choice', condition: left, yes, no: this.#expression() }
  }

  #chain(operators: readonly string[], operand: () => Expression): Expression {
    let left = operand()
    for (let operator = this.#take(...operators); operator !== undefined; operator = this.#take(...operators))
      left = { kind: 'binary', operator, left, right: operand() }
    return left
  }

  #membership(): Expression {
    const comparisons = ['<', '<=', '==', '!=', '>=', ...(this.#isInPrint ? [] : ['>'])]
    let left = this.#chain(['~', '!~'], () => this.#chain(comparisons, () => this.#piped()))
    while (this.#take('in')) left = { kind: 'in', args: left.kind === 'group' ? left.args : [left], name: this.#name() }
    return left
  }

  #piped(): Expression {
    const left = this.#concatenation()
    if (this.#isInPrint || !this.#take('|')) return left
    this.#expect('getline')
    return { kind: 'getline', target: this.#getlineTarget(), from: { operator: '|', name: left } }
  }

  #getlineTarget(): Expression | undefined {
    return isName(this.#peek()) || this.#peek() === '$' ? this.#primary() : undefined
  }

  #concatenation(): Expression {
    const sum = (): Expression => this.#chain(['+', '-'], () => this.#chain(['*', '/', '%'], () => this.#unary()))
    let left = sum()
    while (isName(this.#peek()) || /^["\d.$(]/.test(this.#peek())) left = { kind: 'binary', operator: ' ', left, right: sum() }
    return left
  }

  #unary(): Expression {
    const operator = this.#take('!', '-', '+')
    if (operator !== undefined) return { kind: 'unary', operator, operand: this.#unary() }
    const before = this.#take('++', '--')
    let left = this.#primary()
    const step = before ?? (isPlace(left) ? this.#take('++', '--') : undefined)
    if (step !== undefined) left = { kind: 'step', by: step === '++' ? 1 : -1, isBefore: before !== undefined, target: left }
    const assigns = isPlace(left) ? this.#take('=', '+=', '-=', '*=', '/=', '%=', '^=') : undefined
    if (assigns !== undefined) return { kind: 'assign', operator: assigns.slice(0, -1), left, right: this.#expression() }
    return this.#take('^', '**') ? { kind: 'binary', operator: '^', left, right: this.#unary() } : left
  }

  #primary(): Expression {
    const token = this.#peek()
    if (token.startsWith('/')) {
      const [all, source] = /^\/((?:\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\n])*\]|\\.|[^/\\\n])*)\//.exec(this.#text.slice(this.#at)) ?? this.#fail()
      this.#at += all.length
      return { kind: 'regex', source: source ?? '' }
    }
    if (/^".*"$/s.test(token)) return { kind: 'value', value: unescaped(this.#next().slice(1, -1).replaceAll('\\/', '/'), 'format') }
    if (/^\.?\d/.test(token)) return { kind: 'value', value: Number(this.#next()) }
    if (this.#take('$')) return { kind: 'field', index: /^(\+\+|--|-)$/.test(this.#peek()) ? this.#unary() : this.#primary() }
    if (this.#take('(')) return { kind: 'group', args: this.#list(')') }
    if (this.#take('getline')) {
      const target = this.#getlineTarget()
      return { kind: 'getline', target, ...(this.#take('<') && { from: { operator: '<', name: this.#primary() } }) }
    }
    const name = this.#name()
    if ((this.#text[this.#at] === '(' || builtinFunctions.test(name)) && this.#take('('))
      return { kind: 'call', name, args: this.#list(')') }
    if (name === 'length') return { kind: 'call', name, args: [] }
    return this.#take('[') ? { kind: 'element', name, args: this.#list(']') } : { kind: 'variable', name }
  }
}
