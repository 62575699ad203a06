// Parses an awk(1) program according to the POSIX grammar.

import { expandEscapes } from '../../system/byte-strings.js'
import { ProgramError } from '../../system/errors.js'

export type AwkExpression =
  | { readonly kind: 'value'; readonly value: string | number }
  | { readonly kind: 'regex'; readonly source: string }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'field'; readonly index: AwkExpression }
  | { readonly kind: 'element' | 'in' | 'call'; readonly name: string; readonly args: readonly AwkExpression[] }
  | { readonly kind: 'group'; readonly args: readonly AwkExpression[] }
  | { readonly kind: 'unary'; readonly operator: string; readonly operand: AwkExpression }
  | {
      readonly kind: 'binary' | 'assign'
      readonly operator: string
      readonly left: AwkExpression
      readonly right: AwkExpression
    }
  | { readonly kind: 'step'; readonly by: number; readonly isPrefix: boolean; readonly target: AwkExpression }
  | {
      readonly kind: 'choice'
      readonly condition: AwkExpression
      readonly consequent: AwkExpression
      readonly alternate: AwkExpression
    }
  | { readonly kind: 'getline'; readonly target: AwkExpression | undefined; readonly from?: AwkRedirect }

export interface AwkRedirect {
  readonly operator: string
  readonly name: AwkExpression
}

export type AwkStatement =
  | { readonly kind: 'block'; readonly body: readonly AwkStatement[] }
  | { readonly kind: 'expression'; readonly value: AwkExpression }
  | { readonly kind: 'print' | 'printf'; readonly args: readonly AwkExpression[]; readonly to: AwkRedirect | undefined }
  | {
      readonly kind: 'if'
      readonly condition: AwkExpression
      readonly consequent: AwkStatement
      readonly alternate: AwkStatement | undefined
    }
  | {
      readonly kind: 'loop'
      readonly condition: AwkExpression | undefined
      readonly step?: AwkStatement
      readonly body: AwkStatement
      readonly isDoWhile?: true
    }
  | { readonly kind: 'each'; readonly variable: string; readonly array: string; readonly body: AwkStatement }
  | { readonly kind: 'delete'; readonly name: string; readonly args: readonly AwkExpression[] | undefined }
  | {
      readonly kind: 'next' | 'nextfile' | 'break' | 'continue' | 'exit' | 'return'
      readonly value: AwkExpression | undefined
    }

export interface AwkRule {
  readonly from: AwkExpression | undefined
  readonly to: AwkExpression | undefined
  readonly action: AwkStatement
}

const keywords =
  /^(BEGIN|END|function|if|else|while|for|do|break|continue|next|nextfile|exit|return|delete|in|print|printf|getline)$/
const tokenPattern =
  /"(?:[^"\\\n]|\\.)*"|(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?|\w+|\+\+|--|&&|\|\||>>|!~|\*\*|[-+*/%^<>=!]=|./sy
const builtinFunctions =
  /^(length|substr|index|split|sub|gsub|match|sprintf|int|sqrt|exp|log|sin|cos|atan2|rand|srand|tolower|toupper|system|close|fflush|systime|strftime)$/
const isName = (token: string): boolean => /^[A-Za-z_]/.test(token) && !keywords.test(token)
const isLvalue = ({ kind }: AwkExpression): boolean => kind === 'variable' || kind === 'field' || kind === 'element'
const emptyStatement: AwkStatement = { kind: 'block', body: [] }

export class AwkParser {
  readonly begin: AwkStatement[] = []
  readonly end: AwkStatement[] = []
  readonly rules: AwkRule[] = []
  readonly functions = new Map<string, { readonly parameters: readonly string[]; readonly body: AwkStatement }>()
  readonly #text: string
  #at = 0
  /** In the arguments of `print`, `>` and `|` are output redirections rather than operators. */
  #isInPrint = false

  constructor(text: string) {
    this.#text = text
    for (this.#skipTerminators(); this.#peek() !== ''; this.#skipTerminators()) {
      if (this.#accept('BEGIN')) this.begin.push(this.#block())
      else if (this.#accept('END')) this.end.push(this.#block())
      else if (this.#accept('function')) this.#function()
      else {
        const from = this.#peek() === '{' ? undefined : this.#expression()
        const to = this.#accept(',') ? this.#expression() : undefined
        this.rules.push({
          from,
          to,
          action: this.#peek() === '{' ? this.#block() : { kind: 'print', args: [], to: undefined }
        })
      }
    }
  }

  #peek(): string {
    const blanks = /(?:[ \t\r]|\\\n)*(?:#[^\n]*)?/y
    blanks.lastIndex = this.#at
    this.#at += blanks.exec(this.#text)?.[0].length ?? 0
    tokenPattern.lastIndex = this.#at
    return tokenPattern.exec(this.#text)?.[0] ?? ''
  }

  #next(): string {
    const token = this.#peek()
    this.#at += token.length
    if (/^(,|&&|\|\||\{|\?|:|do|else)$/.test(token)) while (this.#accept('\n'));
    return token
  }

  #accept(...tokens: readonly string[]): string | undefined {
    return tokens.includes(this.#peek()) ? this.#next() : undefined
  }

  #expect(token: string): void {
    if (!this.#accept(token)) this.#fail()
  }

  #fail(): never {
    throw new ProgramError(`syntax error at or near '${this.#peek().replace('\n', '\\n') || 'end of program'}'`, 2)
  }

  #name(): string {
    return isName(this.#peek()) ? this.#next() : this.#fail()
  }

  #skipTerminators(): void {
    while (this.#accept('\n', ';'));
  }

  #function(): void {
    const [name, parameters] = [this.#name(), [] as string[]]
    this.#expect('(')
    for (; !this.#accept(')'); this.#accept(',')) parameters.push(this.#name())
    this.functions.set(name, { parameters, body: this.#statement() })
  }

  // Statements -----------------------------------------------------------------------------------------

  #block(): AwkStatement {
    this.#expect('{')
    const body: AwkStatement[] = []
    for (this.#skipTerminators(); !this.#accept('}'); this.#skipTerminators()) body.push(this.#statement())
    return { kind: 'block', body }
  }

  #statement(): AwkStatement {
    while (this.#accept('\n'));
    if (this.#peek() === '{') return this.#block()
    if (this.#accept(';')) return emptyStatement
    if (this.#accept('if')) {
      const [condition, consequent] = [this.#condition(), this.#statement()]
      this.#skipTerminators()
      return { kind: 'if', condition, consequent, alternate: this.#accept('else') ? this.#statement() : undefined }
    }
    if (this.#accept('while')) return { kind: 'loop', condition: this.#condition(), body: this.#statement() }
    if (this.#accept('do')) {
      const body = this.#statement()
      this.#skipTerminators()
      this.#expect('while')
      return { kind: 'loop', body, condition: this.#condition(), isDoWhile: true }
    }
    if (this.#accept('for')) return this.#for()
    const statement = this.#simple()
    return this.#isAtEnd() ? statement : this.#fail()
  }

  #isAtEnd(): boolean {
    return ['', '\n', ';', '}'].includes(this.#peek())
  }

  #condition(): AwkExpression {
    this.#expect('(')
    const condition = this.#expression()
    this.#expect(')')
    return condition
  }

  #for(): AwkStatement {
    this.#expect('(')
    const [head, variable, array = ''] = /^\s*(\w+)\s+in\s+(\w+)\s*\)/.exec(this.#text.slice(this.#at)) ?? []
    this.#at += head?.length ?? 0
    if (variable !== undefined) return { kind: 'each', variable, array, body: this.#statement() }
    const clause = <T>(end: string, read: () => T): T | undefined => {
      const found = this.#peek() === end ? undefined : read()
      this.#expect(end)
      return found
    }
    const first = clause(';', () => this.#simple()) ?? emptyStatement
    const condition = clause(';', () => this.#expression())
    const step = clause(')', () => this.#simple()) ?? emptyStatement
    return { kind: 'block', body: [first, { kind: 'loop', condition, step, body: this.#statement() }] }
  }

  #simple(): AwkStatement {
    const jump = this.#accept('next', 'nextfile', 'break', 'continue', 'exit', 'return')
    if (jump !== undefined) return { kind: jump as 'next', value: this.#isAtEnd() ? undefined : this.#expression() }
    if (this.#accept('delete'))
      return { kind: 'delete', name: this.#name(), args: this.#accept('[') ? this.#list(']') : undefined }
    const kind = this.#accept('print', 'printf') as 'print' | 'printf' | undefined
    if (kind === undefined) return { kind: 'expression', value: this.#expression() }
    this.#isInPrint = true
    const args = this.#isAtEnd() || /^[>|]/.test(this.#peek()) ? [] : [this.#expression()]
    while (this.#accept(',')) args.push(this.#expression())
    const operator = this.#accept('>', '>>', '|')
    const to = operator === undefined ? undefined : { operator, name: this.#concatenation() }
    this.#isInPrint = false
    return { kind, args: args.length === 1 && args[0]?.kind === 'group' ? args[0].args : args, to }
  }

  // Expressions, from lowest to highest precedence

  #list(end: string): AwkExpression[] {
    const wasInPrint = this.#isInPrint
    this.#isInPrint = false
    const args = this.#peek() === end ? [] : [this.#expression()]
    while (this.#accept(',')) args.push(this.#expression())
    this.#expect(end)
    this.#isInPrint = wasInPrint
    return args
  }

  #expression(): AwkExpression {
    const left = this.#chain(['||'], () => this.#chain(['&&'], () => this.#membership()))
    if (!this.#accept('?')) return left
    const consequent = this.#expression()
    this.#expect(':')
    return { kind: 'choice', condition: left, consequent, alternate: this.#expression() }
  }

  #chain(operators: readonly string[], operand: () => AwkExpression): AwkExpression {
    let left = operand()
    for (let operator = this.#accept(...operators); operator !== undefined; operator = this.#accept(...operators))
      left = { kind: 'binary', operator, left, right: operand() }
    return left
  }

  #membership(): AwkExpression {
    const comparisons = ['<', '<=', '==', '!=', '>=', ...(this.#isInPrint ? [] : ['>'])]
    let left = this.#chain(['~', '!~'], () => this.#chain(comparisons, () => this.#piped()))
    while (this.#accept('in'))
      left = { kind: 'in', args: left.kind === 'group' ? left.args : [left], name: this.#name() }
    return left
  }

  #piped(): AwkExpression {
    const left = this.#concatenation()
    if (this.#isInPrint || !this.#accept('|')) return left
    this.#expect('getline')
    return { kind: 'getline', target: this.#getlineTarget(), from: { operator: '|', name: left } }
  }

  #getlineTarget(): AwkExpression | undefined {
    return isName(this.#peek()) || this.#peek() === '$' ? this.#primary() : undefined
  }

  #concatenation(): AwkExpression {
    const sum = (): AwkExpression => this.#chain(['+', '-'], () => this.#chain(['*', '/', '%'], () => this.#unary()))
    let left = sum()
    while (isName(this.#peek()) || /^["\d.$(]/.test(this.#peek()))
      left = { kind: 'binary', operator: ' ', left, right: sum() }
    return left
  }

  #unary(): AwkExpression {
    const operator = this.#accept('!', '-', '+')
    if (operator !== undefined) return { kind: 'unary', operator, operand: this.#unary() }
    const prefixOperator = this.#accept('++', '--')
    let left = this.#primary()
    const step = prefixOperator ?? (isLvalue(left) ? this.#accept('++', '--') : undefined)
    if (step !== undefined)
      left = { kind: 'step', by: step === '++' ? 1 : -1, isPrefix: prefixOperator !== undefined, target: left }
    const assignOperator = isLvalue(left) ? this.#accept('=', '+=', '-=', '*=', '/=', '%=', '^=') : undefined
    if (assignOperator !== undefined)
      return { kind: 'assign', operator: assignOperator.slice(0, -1), left, right: this.#expression() }
    return this.#accept('^', '**') ? { kind: 'binary', operator: '^', left, right: this.#unary() } : left
  }

  #primary(): AwkExpression {
    const token = this.#peek()
    if (token.startsWith('/')) {
      const [all, source] =
        /^\/((?:\[\^?\]?(?:\[:\w+:\]|\\.|[^\]\n])*\]|\\.|[^/\\\n])*)\//.exec(this.#text.slice(this.#at)) ?? this.#fail()
      this.#at += all.length
      return { kind: 'regex', source: source ?? '' }
    }
    if (/^".*"$/s.test(token))
      return { kind: 'value', value: expandEscapes(this.#next().slice(1, -1).replaceAll('\\/', '/'), 'format') }
    if (/^\.?\d/.test(token)) return { kind: 'value', value: Number(this.#next()) }
    if (this.#accept('$'))
      return { kind: 'field', index: /^(\+\+|--|-)$/.test(this.#peek()) ? this.#unary() : this.#primary() }
    if (this.#accept('(')) return { kind: 'group', args: this.#list(')') }
    if (this.#accept('getline')) {
      const target = this.#getlineTarget()
      return { kind: 'getline', target, ...(this.#accept('<') && { from: { operator: '<', name: this.#primary() } }) }
    }
    const name = this.#name()
    if ((this.#text[this.#at] === '(' || builtinFunctions.test(name)) && this.#accept('('))
      return { kind: 'call', name, args: this.#list(')') }
    if (name === 'length') return { kind: 'call', name, args: [] }
    return this.#accept('[') ? { kind: 'element', name, args: this.#list(']') } : { kind: 'variable', name }
  }
}
