// Evaluates `$(( ))` expressions, which apply C's operators to signed 64-bit integers.

import { ScriptError } from './jumps.js'

export interface Operands {
  get(name: string, index: string | undefined): string
  set(name: string, index: string | undefined, value: string): void
}

interface Place {
  readonly name: string
  readonly index: string | undefined
}

const depthMax = 200
const stepsMax = 100_000 // This limit is needed because variables can hold expressions that refer to each other many times.
const tokenForm = /\s*([A-Za-z_]\w*(?:\[(?:[^[\]]|\[[^\]]*\])*\])?|\d[\w#@]*|<<=|>>=|\*\*|\+\+|--|&&|\|\||<<|>>|[-+*/%&|^<>=!]=|\S)/gy
const levels = [
  ['||'],
  ['&&'],
  ['|'],
  ['^'],
  ['&'],
  ['==', '!='],
  ['<', '<=', '>', '>='],
  ['<<', '>>'],
  ['+', '-'],
  ['*', '/', '%'],
  ['**']
]
const levelOf = new Map(levels.flatMap((operators, level) => operators.map(operator => [operator, level] as const)))
const truth = (value: boolean): bigint => (value ? 1n : 0n)

const operations: Readonly<Record<string, (left: bigint, right: bigint) => bigint>> = {
  '||': (left, right) => truth(left !== 0n || right !== 0n),
  '&&': (left, right) => truth(left !== 0n && right !== 0n),
  '|': (left, right) => left | right,
  '^': (left, right) => left ^ right,
  '&': (left, right) => left & right,
  '==': (left, right) => truth(left === right),
  '!=': (left, right) => truth(left !== right),
  '<': (left, right) => truth(left < right),
  '<=': (left, right) => truth(left <= right),
  '>': (left, right) => truth(left > right),
  '>=': (left, right) => truth(left >= right),
  '<<': (left, right) => left << (right & 63n),
  '>>': (left, right) => left >> (right & 63n),
  '+': (left, right) => left + right,
  '-': (left, right) => left - right,
  '*': (left, right) => left * right,
  '/': (left, right) => left / right,
  '%': (left, right) => left % right,
  '**': power
}

function power(base: bigint, exponent: bigint): bigint {
  if (exponent === 0n) return 1n
  const root = power(base, exponent >> 1n)
  return BigInt.asIntN(64, root * root * (exponent & 1n ? base : 1n))
}

export function evaluate(text: string, operands: Operands, effort = { depth: 0, steps: 0 }): bigint {
  return /^(0|-?[1-9]\d{0,17})$/.test(text) ? BigInt(text) : new Evaluation(text, operands, effort).whole()
}

class Evaluation {
  readonly #text: string
  readonly #operands: Operands
  readonly #effort: { depth: number; steps: number }
  readonly #tokens: string[]
  #at = 0
  /** Greater than zero while parsing a branch of `&&`, `||` or `?` that must not be evaluated. */
  #skipping = 0

  constructor(text: string, operands: Operands, effort: { depth: number; steps: number }) {
    this.#text = text
    this.#operands = operands
    this.#effort = effort
    if (text.length > stepsMax) this.#fail('expression is too long')
    this.#tokens = [...text.matchAll(tokenForm)].map(([, token]) => token as string)
  }

  whole(): bigint {
    const value = this.#tokens.length === 0 ? 0n : this.#sequence()
    return this.#at < this.#tokens.length ? this.#fail('arithmetic syntax error') : value
  }

  #fail(why: string): never {
    throw new ScriptError(`${this.#text.trim().slice(0, 200)}: ${why}`, true)
  }

  #take(token: string): boolean {
    if (this.#tokens[this.#at] !== token) return false
    this.#at++
    return true
  }

  #sequence(): bigint {
    let value = this.#assignment()
    while (this.#take(',')) value = this.#assignment()
    return value
  }

  #assignment(): bigint {
    const place = placeOf(this.#tokens[this.#at])
    const operator = /^([-+*/%&|^]|<<|>>)?=$/.exec(this.#tokens[this.#at + 1] ?? '')
    if (place === undefined || operator === null) return this.#choice()
    this.#at += 2
    const right = this.#deeper(() => this.#assignment())
    return this.#store(place, operator[1] === undefined ? right : this.#apply(operator[1], this.#load(place), right))
  }

  #choice(): bigint {
    const condition = this.#binary(0)
    if (!this.#take('?')) return condition
    const yes = this.#deeper(() => this.#sequence(), condition === 0n)
    if (!this.#take(':')) this.#fail('arithmetic syntax error')
    const no = this.#deeper(() => this.#assignment(), condition !== 0n)
    return condition === 0n ? no : yes
  }

  #binary(least: number): bigint {
    let left = this.#deeper(() => this.#unary())
    for (;;) {
      const token = this.#tokens[this.#at] ?? ''
      if (token === '++' || token === '--') this.#tokens.splice(this.#at, 1, token.charAt(0), token.charAt(0))
      const operator = this.#tokens[this.#at] ?? ''
      const level = levelOf.get(operator) ?? -1
      if (level < least) return left
      this.#at++
      const isDecided = operator === '&&' ? left === 0n : operator === '||' && left !== 0n
      const right = this.#deeper(() => this.#binary(operator === '**' ? level : level + 1), isDecided)
      left = this.#apply(operator, left, right)
    }
  }

  #unary(): bigint {
    const token = this.#tokens[this.#at++] ?? ''
    const operand = (): bigint => this.#deeper(() => this.#unary())
    if (token === '++' || token === '--') {
      const place = placeOf(this.#tokens[this.#at])
      if (place === undefined) return operand()
      this.#at++
      return this.#store(place, this.#apply(token.charAt(0), this.#load(place), 1n))
    }
    if (token === '+' || token === '-') return this.#apply(token, 0n, operand())
    if (token === '!') return truth(operand() === 0n)
    if (token === '~') return ~operand()
    if (token === '(') {
      const value = this.#sequence()
      return this.#take(')') ? value : this.#fail("missing ')'")
    }
    const place = placeOf(token)
    if (place === undefined) return this.#number(token)
    const value = this.#load(place)
    for (const step of ['+', '-']) if (this.#take(step + step)) this.#store(place, this.#apply(step, value, 1n))
    return value
  }

  #number(token: string): bigint {
    const [, prefix, digits] = /^(0[xX]|\d+#|0|(?=\d))(\w*)$/.exec(token) ?? []
    if (prefix === undefined || digits === undefined) this.#fail('arithmetic syntax error')
    const base = prefix === '' ? 10 : prefix === '0' ? 8 : prefix.endsWith('#') ? Number.parseInt(prefix, 10) : 16
    return [...digits].reduce((value, char) => {
      const digit = Number.parseInt(char, 36)
      return digit < base ? BigInt.asIntN(64, value * BigInt(base) + BigInt(digit)) : this.#fail('value too great for base')
    }, 0n)
  }

  #deeper(read: () => bigint, isSkipped = false): bigint {
    if (++this.#effort.depth > depthMax || ++this.#effort.steps > stepsMax) this.#fail('expression recursion level exceeded')
    this.#skipping += Number(isSkipped)
    const value = read()
    this.#skipping -= Number(isSkipped)
    this.#effort.depth--
    return value
  }

  #apply(operator: string, left: bigint, right: bigint): bigint {
    if (this.#skipping > 0) return 0n
    if (right === 0n && (operator === '/' || operator === '%')) this.#fail('division by 0')
    if (right < 0n && operator === '**') this.#fail('exponent less than 0')
    return BigInt.asIntN(64, operations[operator]?.(left, right) ?? 0n)
  }

  #load({ name, index }: Place): bigint {
    return this.#skipping > 0 ? 0n : evaluate(this.#operands.get(name, index), this.#operands, this.#effort)
  }

  #store({ name, index }: Place, value: bigint): bigint {
    if (this.#skipping === 0) this.#operands.set(name, index, String(value))
    return value
  }
}

export function placeOf(token = ''): Place | undefined {
  const [, name, index] = /^([A-Za-z_]\w*)(?:\[(.*)\])?$/s.exec(token) ?? []
  return name === undefined ? undefined : { name, index }
}
