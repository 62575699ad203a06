// A recursive-descent parser for CEL. It stops at the first syntax error, and reproduces the message of upstream's
// parser where possible.

import type { Gates } from '../../feature-gates/index.js'
import { Uint } from '../values/value.js'
import type { Call, Expression, Literal } from './expression.js'
import { decodeBytesLiteral, decodeStringLiteral, type Token, tokenize } from './lexer.js'
import { bind, type Macro, macros } from './macros.js'
import { CelSyntaxError } from './source-errors.js'

/** These limits are cel-go's defaults. */
export const sourceCharactersMax = 100_000
export const depthMax = 250

const expressionStartTokens =
  "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}"
const keywords = new Set(['true', 'false', 'null', 'in'])
const reserved = new Set(
  'as break const continue else for function if import let loop package namespace return var void while'.split(' ')
)
const relations = new Set(['<', '<=', '>=', '>', '==', '!=', 'in'])
const intMax = 2n ** 63n - 1n
const uintMax = 2n ** 64n - 1n

export function parse(source: string, hasBindings = false, gates?: Gates): Expression {
  if (source.length > sourceCharactersMax) {
    throw new CelSyntaxError(
      0,
      `expression code point size exceeds limit: size: ${source.length}, limit ${sourceCharactersMax}`
    )
  }
  return new Parser(tokenize(source), hasBindings, gates).read()
}

class Parser {
  readonly #tokens: readonly Token[]
  readonly #hasBindings: boolean
  readonly #macros: readonly Macro[]
  #index = 0
  #nesting = 0

  constructor(tokens: readonly Token[], hasBindings: boolean, gates: Gates | undefined) {
    this.#macros = macros.filter(({ gate }) => gate === undefined || gates?.has(gate) !== false)
    this.#tokens = tokens
    this.#hasBindings = hasBindings
  }

  read(): Expression {
    const expression = this.#conditional()
    if (this.#next.kind !== 'end') this.#throwMismatch('<EOF>')
    return expression
  }

  #conditional(): Expression {
    if (++this.#nesting > depthMax) this.#throwTooDeep(this.#next.at)
    const condition = this.#logical('||')
    const token = this.#next
    let expression = condition
    if (this.#accept('?')) {
      const then = this.#logical('||')
      this.#expect(':')
      expression = this.#call(token.at, '_?_:_', [condition, then, this.#conditional()])
    }
    this.#nesting--
    return expression
  }

  /** A chain of logical operators is built as a balanced tree, so that a long chain does not nest deeply. */
  #logical(operator: '||' | '&&'): Expression {
    const term = (): Expression => (operator === '||' ? this.#logical('&&') : this.#relation())
    const terms = [term()]
    const operatorOffsets: number[] = []
    for (let at = this.#next.at; this.#accept(operator); at = this.#next.at) {
      operatorOffsets.push(at)
      terms.push(term())
    }
    const join = (from: number, to: number): Expression => {
      if (from === to) return terms[from] as Expression
      const middle = (from + to) >> 1
      return this.#call(operatorOffsets[middle] as number, `_${operator}_`, [join(from, middle), join(middle + 1, to)])
    }
    return join(0, terms.length - 1)
  }

  #relation(): Expression {
    let left = this.#sum()
    for (let token = this.#next; relations.has(token.text) && token.kind !== 'string'; token = this.#next) {
      this.#index++
      left = this.#call(token.at, token.text === 'in' ? '@in' : `_${token.text}_`, [left, this.#sum()])
    }
    return left
  }

  #sum(): Expression {
    return this.#chain(['+', '-'], () => this.#chain(['*', '/', '%'], () => this.#unary()))
  }

  #chain(operators: readonly string[], parseOperand: () => Expression): Expression {
    let left = parseOperand()
    for (let token = this.#next; token.kind === 'symbol' && operators.includes(token.text); token = this.#next) {
      this.#index++
      left = this.#call(token.at, `_${token.text}_`, [left, parseOperand()])
    }
    return left
  }

  #unary(): Expression {
    const { at, text, kind } = this.#next
    if (kind !== 'symbol' || (text !== '!' && text !== '-')) return this.#member()
    let count = 0
    while (this.#next.text === text && this.#next.kind === 'symbol') {
      // A minus sign is part of a number literal, because the smallest int64 has no positive counterpart.
      const following = this.#tokens[this.#index + 1]
      if (text === '-' && (following?.kind === 'int' || following?.kind === 'float')) break
      this.#index++
      count++
    }
    const operand = this.#member()
    return count % 2 === 0 ? operand : this.#call(at, text === '!' ? '!_' : '-_', [operand])
  }

  #member(): Expression {
    let operand = this.#primary()
    for (;;) {
      const { at } = this.#next
      if (this.#accept('.')) operand = this.#select(operand, at)
      else if (this.#accept('[')) {
        const isOptional = this.#accept('?')
        const index = this.#conditional()
        this.#expect(']')
        operand = this.#call(at, isOptional ? '_[?_]' : '_[_]', [operand, index])
      } else {
        const name = this.#next.text === '{' ? dottedName(operand) : undefined
        if (name === undefined || !this.#accept('{')) return operand
        operand = this.#message(at, name)
      }
    }
  }

  #select(operand: Expression, at: number): Expression {
    const isOptional = this.#accept('?')
    const token = this.#next
    const isQuoted = token.kind === 'quoted name'
    if (!isQuoted && (token.kind !== 'name' || keywords.has(token.text))) this.#throwMismatch('IDENTIFIER')
    this.#index++
    const name = isQuoted ? token.text.slice(1, -1) : token.text
    if (isOptional) return this.#call(at, '_?._', [operand, { kind: 'literal', value: name, at: token.at, depth: 1 }])
    const open = this.#next
    if (!isQuoted && this.#accept('(')) return this.#callOrMacro(open.at, name, this.#arguments(')'), operand)
    return this.#checkDepth({
      kind: 'select',
      operand,
      field: name,
      isPresenceTest: false,
      at,
      depth: operand.depth + 1
    })
  }

  #primary(): Expression {
    const token = this.#next
    const { at, text } = token
    if (token.kind === 'symbol') return this.#primaryFromSymbol(token)
    if (token.kind === 'quoted name' || token.kind === 'end' || text === 'in')
      this.#throwMismatch(expressionStartTokens)
    this.#index++
    if (token.kind !== 'name') return literal(at, tokenValue(token, ''))
    if (keywords.has(text)) return literal(at, text === 'null' ? null : text === 'true')
    return this.#identifierOrCall(token, '')
  }

  #identifierOrCall({ text, at }: Token, dot: string): Expression {
    if (reserved.has(text)) throw new CelSyntaxError(at, `reserved identifier: ${text}`)
    const open = this.#next
    if (this.#accept('(')) return this.#callOrMacro(open.at, text, this.#arguments(')'))
    if (this.#accept('{')) return this.#message(open.at, dot + text)
    return { kind: 'name', name: text, at, depth: 1 }
  }

  #primaryFromSymbol({ at, text }: Token): Expression {
    this.#index++
    if (text === '(') {
      const inner = this.#conditional()
      this.#expect(')')
      return inner
    }
    if (text === '[') return this.#list(at)
    if (text === '{') return this.#map(at)
    const following = this.#next
    if (text === '.' && following.kind === 'name' && !keywords.has(following.text)) {
      this.#index++
      return this.#identifierOrCall(following, '.')
    }
    if (text === '-' && (following.kind === 'int' || following.kind === 'float')) {
      this.#index++
      return literal(at, tokenValue(following, '-'))
    }
    this.#index--
    return this.#throwMismatch(expressionStartTokens)
  }

  #list(at: number): Expression {
    const items: { value: Expression; isOptional: boolean }[] = []
    while (!this.#accept(']')) {
      const isOptional = this.#accept('?')
      items.push({ isOptional, value: this.#conditional() })
      if (!this.#accept(',') && this.#next.text !== ']') this.#throwMismatch("{']', ','}")
    }
    return this.#checkDepth({ kind: 'list', items, at, depth: parentDepth(items.map(({ value }) => value)) })
  }

  #map(at: number): Expression {
    const entries: { key: Expression; value: Expression; isOptional: boolean }[] = []
    while (!this.#accept('}')) {
      const isOptional = this.#accept('?')
      const key = this.#conditional()
      this.#expect(':')
      entries.push({ isOptional, key, value: this.#conditional() })
      if (!this.#accept(',') && this.#next.text !== '}') this.#throwMismatch("{'}', ','}")
    }
    return this.#checkDepth({
      kind: 'map',
      entries,
      at,
      depth: parentDepth(entries.flatMap(({ key, value }) => [key, value]))
    })
  }

  #message(at: number, name: string): Expression {
    const fields: { name: string; value: Expression; isOptional: boolean; at: number }[] = []
    while (!this.#accept('}')) {
      const isOptional = this.#accept('?')
      const field = this.#next
      if (field.kind !== 'name' && field.kind !== 'quoted name') this.#throwMismatch("{'}', ',', '?', IDENTIFIER}")
      this.#index++
      const colon = this.#next.at
      this.#expect(':')
      const isQuoted = field.kind === 'quoted name'
      fields.push({
        isOptional,
        at: colon,
        name: isQuoted ? field.text.slice(1, -1) : field.text,
        value: this.#conditional()
      })
      if (!this.#accept(',') && this.#next.text !== '}') this.#throwMismatch("{'}', ','}")
    }
    return this.#checkDepth({ kind: 'message', name, fields, at, depth: parentDepth(fields.map(({ value }) => value)) })
  }

  #arguments(end: string): Expression[] {
    const args: Expression[] = []
    if (this.#accept(end)) return args
    do args.push(this.#conditional())
    while (this.#accept(','))
    this.#expect(end)
    return args
  }

  #callOrMacro(at: number, name: string, args: readonly Expression[], target?: Expression): Expression {
    const macro = this.#macros.find(
      candidate =>
        candidate.name === name &&
        candidate.isMember === (target !== undefined) &&
        candidate.arities.includes(args.length)
    )
    if (macro !== undefined) return this.#checkDepth(macro.expand({ at, args, target: target as Expression }))
    if (this.#hasBindings && name === 'bind' && args.length === 3 && target?.kind === 'name' && target.name === 'cel') {
      return this.#checkDepth(bind(at, args))
    }
    return this.#call(at, name, args, target)
  }

  #call(at: number, name: string, args: readonly Expression[], target?: Expression): Expression {
    const depth = parentDepth(target === undefined ? args : [target, ...args])
    const call: Call = { kind: 'call', name, args, at, depth, ...(target === undefined ? {} : { target }) }
    return this.#checkDepth(call)
  }

  #checkDepth(expression: Expression): Expression {
    if (expression.depth > depthMax) this.#throwTooDeep(expression.at)
    return expression
  }

  #throwTooDeep(at: number): never {
    throw new CelSyntaxError(at, `expression recursion limit exceeded: ${depthMax}`)
  }

  get #next(): Token {
    return this.#tokens[this.#index] as Token
  }

  #accept(symbol: string): boolean {
    if (this.#next.kind !== 'symbol' || this.#next.text !== symbol) return false
    this.#index++
    return true
  }

  #expect(symbol: string): void {
    if (!this.#accept(symbol)) this.#throwMismatch(`'${symbol}'`)
  }

  #throwMismatch(expected: string): never {
    const { at, text } = this.#next
    const following = this.#tokens[this.#index + 1]
    // Upstream reports a token as extraneous if the token after it is the expected one.
    const problem = following !== undefined && isExpected(following, expected) ? 'extraneous' : 'mismatched'
    throw new CelSyntaxError(at, `Syntax error: ${problem} input '${text}' expecting ${expected}`)
  }
}

function isExpected({ kind, text }: Token, expected: string): boolean {
  if (kind === 'end') return expected === '<EOF>'
  if (kind === 'symbol') return expected.includes(`'${text}'`)
  if (kind === 'name') return keywords.has(text) ? expected.includes(`'${text}'`) : expected.includes('IDENTIFIER')
  return expected === expressionStartTokens && kind !== 'quoted name'
}

/** Returns a qualified name such as `a.b.c`, or undefined if the expression is anything else. */
export function dottedName(expression: Expression): string | undefined {
  if (expression.kind === 'name') return expression.name
  if (expression.kind !== 'select' || expression.isPresenceTest) return undefined
  const prefix = dottedName(expression.operand)
  return prefix === undefined ? undefined : `${prefix}.${expression.field}`
}

export const parentDepth = (children: readonly Expression[]): number =>
  1 + children.reduce((max, { depth }) => Math.max(max, depth), 0)

const literal = (at: number, value: Literal['value']): Literal => ({ kind: 'literal', value, at, depth: 1 })

function tokenValue(token: Token, sign: '' | '-'): Literal['value'] {
  const { kind, text, at } = token
  if (kind === 'string') return decodeStringLiteral(token)
  if (kind === 'bytes') return decodeBytesLiteral(token)
  if (kind === 'float') {
    const value = Number(sign + text)
    if (!Number.isFinite(value)) throw new CelSyntaxError(at, 'invalid double literal')
    return value
  }
  if (kind === 'uint') {
    const value = BigInt(text.slice(0, -1))
    if (value > uintMax) throw new CelSyntaxError(at, 'invalid uint literal')
    return new Uint(value)
  }
  const value = sign === '-' ? -BigInt(text) : BigInt(text)
  if (value > intMax || value < -intMax - 1n) throw new CelSyntaxError(at, 'invalid int literal')
  return value
}
