// A recursive-descent parser for CEL. It stops at the first syntax error, and reproduces the message of upstream's
// parser where possible.

import type { Gates } from '../../gates/index.js'
import { Uint } from '../values/value.js'
import type { Call, Expression, Literal } from './expression.js'
import { bytesOf, type Token, textOf, tokensOf } from './lexer.js'
import { bind, type Macro, macros } from './macros.js'
import { SyntaxFault } from './source.js'

/** These limits are cel-go's defaults. */
export const sourceCharactersMax = 100_000
export const depthMax = 250

const begins = "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}"
const keywords = new Set(['true', 'false', 'null', 'in'])
const reserved = new Set('as break const continue else for function if import let loop package namespace return var void while'.split(' '))
const relations = new Set(['<', '<=', '>=', '>', '==', '!=', 'in'])
const intMax = 2n ** 63n - 1n
const uintMax = 2n ** 64n - 1n

export function parse(source: string, hasBindings = false, gates?: Gates): Expression {
  if (source.length > sourceCharactersMax) {
    throw new SyntaxFault(0, `expression code point size exceeds limit: size: ${source.length}, limit ${sourceCharactersMax}`)
  }
  return new Parser(tokensOf(source), hasBindings, gates).read()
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
    const expression = this.#choice()
    if (this.#next.kind !== 'end') this.#mismatch('<EOF>')
    return expression
  }

  #choice(): Expression {
    if (++this.#nesting > depthMax) this.#tooDeep(this.#next.at)
    const condition = this.#logical('||')
    const token = this.#next
    let chosen = condition
    if (this.#take('?')) {
      const then = this.#logical('||')
      this.#expect(':')
      chosen = this.#call(token.at, '_?_:_', [condition, then, this.#choice()])
    }
    this.#nesting--
    return chosen
  }

  /** A chain of logical operators is built as a balanced tree, so that a long chain does not nest deeply. */
  #logical(operator: '||' | '&&'): Expression {
    const term = (): Expression => (operator === '||' ? this.#logical('&&') : this.#relation())
    const terms = [term()]
    const places: number[] = []
    for (let at = this.#next.at; this.#take(operator); at = this.#next.at) {
      places.push(at)
      terms.push(term())
    }
    const join = (from: number, to: number): Expression => {
      if (from === to) return terms[from] as Expression
      const middle = (from + to) >> 1
      return this.#call(places[middle] as number, `_${operator}_`, [join(from, middle), join(middle + 1, to)])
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

  #chain(operators: readonly string[], part: () => Expression): Expression {
    let left = part()
    for (let token = this.#next; token.kind === 'symbol' && operators.includes(token.text); token = this.#next) {
      this.#index++
      left = this.#call(token.at, `_${token.text}_`, [left, part()])
    }
    return left
  }

  #unary(): Expression {
    const { at, text, kind } = this.#next
    if (kind !== 'symbol' || (text !== '!' && text !== '-')) return this.#member()
    let count = 0
    while (this.#next.text === text && this.#next.kind === 'symbol') {
      // A minus sign is part of a number literal, because the smallest int64 has no positive counterpart.
      const after = this.#tokens[this.#index + 1]
      if (text === '-' && (after?.kind === 'int' || after?.kind === 'float')) break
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
      if (this.#take('.')) operand = this.#select(operand, at)
      else if (this.#take('[')) {
        const isOptional = this.#take('?')
        const index = this.#choice()
        this.#expect(']')
        operand = this.#call(at, isOptional ? '_[?_]' : '_[_]', [operand, index])
      } else {
        const name = this.#next.text === '{' ? dottedName(operand) : undefined
        if (name === undefined || !this.#take('{')) return operand
        operand = this.#message(at, name)
      }
    }
  }

  #select(operand: Expression, at: number): Expression {
    const isOptional = this.#take('?')
    const token = this.#next
    const isQuoted = token.kind === 'quoted name'
    if (!isQuoted && (token.kind !== 'name' || keywords.has(token.text))) this.#mismatch('IDENTIFIER')
    this.#index++
    const name = isQuoted ? token.text.slice(1, -1) : token.text
    if (isOptional) return this.#call(at, '_?._', [operand, { kind: 'literal', value: name, at: token.at, depth: 1 }])
    const open = this.#next
    if (!isQuoted && this.#take('(')) return this.#invoke(open.at, name, this.#parts(')'), operand)
    return this.#checked({ kind: 'select', operand, field: name, isTest: false, at, depth: operand.depth + 1 })
  }

  #primary(): Expression {
    const token = this.#next
    const { at, text } = token
    if (token.kind === 'symbol') return this.#composed(token)
    if (token.kind === 'quoted name' || token.kind === 'end' || text === 'in') this.#mismatch(begins)
    this.#index++
    if (token.kind !== 'name') return literal(at, tokenValue(token, ''))
    if (keywords.has(text)) return literal(at, text === 'null' ? null : text === 'true')
    return this.#named(token, '')
  }

  #named({ text, at }: Token, dot: string): Expression {
    if (reserved.has(text)) throw new SyntaxFault(at, `reserved identifier: ${text}`)
    const open = this.#next
    if (this.#take('(')) return this.#invoke(open.at, text, this.#parts(')'))
    if (this.#take('{')) return this.#message(open.at, dot + text)
    return { kind: 'name', name: text, at, depth: 1 }
  }

  #composed({ at, text }: Token): Expression {
    this.#index++
    if (text === '(') {
      const inner = this.#choice()
      this.#expect(')')
      return inner
    }
    if (text === '[') return this.#list(at)
    if (text === '{') return this.#map(at)
    const after = this.#next
    if (text === '.' && after.kind === 'name' && !keywords.has(after.text)) {
      this.#index++
      return this.#named(after, '.')
    }
    if (text === '-' && (after.kind === 'int' || after.kind === 'float')) {
      this.#index++
      return literal(at, tokenValue(after, '-'))
    }
    this.#index--
    return this.#mismatch(begins)
  }

  #list(at: number): Expression {
    const items: { value: Expression; isOptional: boolean }[] = []
    while (!this.#take(']')) {
      const isOptional = this.#take('?')
      items.push({ isOptional, value: this.#choice() })
      if (!this.#take(',') && this.#next.text !== ']') this.#mismatch("{']', ','}")
    }
    return this.#checked({ kind: 'list', items, at, depth: deepest(items.map(({ value }) => value)) })
  }

  #map(at: number): Expression {
    const entries: { key: Expression; value: Expression; isOptional: boolean }[] = []
    while (!this.#take('}')) {
      const isOptional = this.#take('?')
      const key = this.#choice()
      this.#expect(':')
      entries.push({ isOptional, key, value: this.#choice() })
      if (!this.#take(',') && this.#next.text !== '}') this.#mismatch("{'}', ','}")
    }
    return this.#checked({ kind: 'map', entries, at, depth: deepest(entries.flatMap(({ key, value }) => [key, value])) })
  }

  #message(at: number, name: string): Expression {
    const fields: { name: string; value: Expression; isOptional: boolean; at: number }[] = []
    while (!this.#take('}')) {
      const isOptional = this.#take('?')
      const field = this.#next
      if (field.kind !== 'name' && field.kind !== 'quoted name') this.#mismatch("{'}', ',', '?', IDENTIFIER}")
      this.#index++
      const colon = this.#next.at
      this.#expect(':')
      const isQuoted = field.kind === 'quoted name'
      fields.push({ isOptional, at: colon, name: isQuoted ? field.text.slice(1, -1) : field.text, value: this.#choice() })
      if (!this.#take(',') && this.#next.text !== '}') this.#mismatch("{'}', ','}")
    }
    return this.#checked({ kind: 'message', name, fields, at, depth: deepest(fields.map(({ value }) => value)) })
  }

  #parts(end: string): Expression[] {
    const parts: Expression[] = []
    if (this.#take(end)) return parts
    do parts.push(this.#choice())
    while (this.#take(','))
    this.#expect(end)
    return parts
  }

  #invoke(at: number, name: string, parts: readonly Expression[], target?: Expression): Expression {
    const macro = this.#macros.find(
      one => one.name === name && one.isMember === (target !== undefined) && one.counts.includes(parts.length)
    )
    if (macro !== undefined) return this.#checked(macro.expand({ at, parts, target: target as Expression }))
    if (this.#hasBindings && name === 'bind' && parts.length === 3 && target?.kind === 'name' && target.name === 'cel') {
      return this.#checked(bind(at, parts))
    }
    return this.#call(at, name, parts, target)
  }

  #call(at: number, name: string, parts: readonly Expression[], target?: Expression): Expression {
    const depth = deepest(target === undefined ? parts : [target, ...parts])
    const call: Call = { kind: 'call', name, parts, at, depth, ...(target === undefined ? {} : { target }) }
    return this.#checked(call)
  }

  #checked(expression: Expression): Expression {
    if (expression.depth > depthMax) this.#tooDeep(expression.at)
    return expression
  }

  #tooDeep(at: number): never {
    throw new SyntaxFault(at, `expression recursion limit exceeded: ${depthMax}`)
  }

  get #next(): Token {
    return this.#tokens[this.#index] as Token
  }

  #take(symbol: string): boolean {
    if (this.#next.kind !== 'symbol' || this.#next.text !== symbol) return false
    this.#index++
    return true
  }

  #expect(symbol: string): void {
    if (!this.#take(symbol)) this.#mismatch(`'${symbol}'`)
  }

  #mismatch(expected: string): never {
    const { at, text } = this.#next
    const after = this.#tokens[this.#index + 1]
    // Upstream reports a token as extraneous if the token after it is the expected one.
    const what = after !== undefined && isExpected(after, expected) ? 'extraneous' : 'mismatched'
    throw new SyntaxFault(at, `Syntax error: ${what} input '${text}' expecting ${expected}`)
  }
}

function isExpected({ kind, text }: Token, expected: string): boolean {
  if (kind === 'end') return expected === '<EOF>'
  if (kind === 'symbol') return expected.includes(`'${text}'`)
  if (kind === 'name') return keywords.has(text) ? expected.includes(`'${text}'`) : expected.includes('IDENTIFIER')
  return expected === begins && kind !== 'quoted name'
}

/** Returns a qualified name such as `a.b.c`, or undefined if the expression is anything else. */
export function dottedName(expression: Expression): string | undefined {
  if (expression.kind === 'name') return expression.name
  if (expression.kind !== 'select' || expression.isTest) return undefined
  const prefix = dottedName(expression.operand)
  return prefix === undefined ? undefined : `${prefix}.${expression.field}`
}

export const deepest = (parts: readonly Expression[]): number => 1 + parts.reduce((most, { depth }) => Math.max(most, depth), 0)

const literal = (at: number, value: Literal['value']): Literal => ({ kind: 'literal', value, at, depth: 1 })

function tokenValue(token: Token, sign: '' | '-'): Literal['value'] {
  const { kind, text, at } = token
  if (kind === 'string') return textOf(token)
  if (kind === 'bytes') return bytesOf(token)
  if (kind === 'float') {
    const value = Number(sign + text)
    if (!Number.isFinite(value)) throw new SyntaxFault(at, 'invalid double literal')
    return value
  }
  if (kind === 'uint') {
    const value = BigInt(text.slice(0, -1))
    if (value > uintMax) throw new SyntaxFault(at, 'invalid uint literal')
    return new Uint(value)
  }
  const value = sign === '-' ? -BigInt(text) : BigInt(text)
  if (value > intMax || value < -intMax - 1n) throw new SyntaxFault(at, 'invalid int literal')
  return value
}
