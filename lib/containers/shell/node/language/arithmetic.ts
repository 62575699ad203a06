// Evaluates `$(( ))` expressions, which apply C's operators to signed 64-bit integers.

import { ScriptError } from './control-flow-exceptions.js'

export interface ArithmeticVariables {
  get(name: string, index: string | undefined): string
  set(name: string, index: string | undefined, value: string): void
}

interface VariableRef {
  readonly name: string
  readonly index: string | undefined
}

const depthMax = 200
// This limit is needed because variables can hold expressions that refer to each other many times.
const stepsMax = 100_000
const tokenPattern =
  /\s*([A-Za-z_]\w*(?:\[(?:[^[\]]|\[[^\]]*\])*\])?|\d[\w#@]*|<<=|>>=|\*\*|\+\+|--|&&|\|\||<<|>>|[-+*/%&|^<>=!]=|\S)/gy
const precedenceLevels = [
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
const precedenceOf = new Map(
  precedenceLevels.flatMap((operators, level) => operators.map(operator => [operator, level] as const))
)
const fromBoolean = (value: boolean): bigint => (value ? 1n : 0n)

const operations: Readonly<Record<string, (left: bigint, right: bigint) => bigint>> = {
  '||': (left, right) => fromBoolean(left !== 0n || right !== 0n),
  '&&': (left, right) => fromBoolean(left !== 0n && right !== 0n),
  '|': (left, right) => left | right,
  '^': (left, right) => left ^ right,
  '&': (left, right) => left & right,
  '==': (left, right) => fromBoolean(left === right),
  '!=': (left, right) => fromBoolean(left !== right),
  '<': (left, right) => fromBoolean(left < right),
  '<=': (left, right) => fromBoolean(left <= right),
  '>': (left, right) => fromBoolean(left > right),
  '>=': (left, right) => fromBoolean(left >= right),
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

export function evaluateArithmetic(
  text: string,
  variables: ArithmeticVariables,
  counters = { depth: 0, steps: 0 }
): bigint {
  return /^(0|-?[1-9]\d{0,17})$/.test(text) ? BigInt(text) : new Evaluation(text, variables, counters).evaluate()
}

class Evaluation {
  readonly #text: string
  readonly #variables: ArithmeticVariables
  readonly #counters: { depth: number; steps: number }
  readonly #tokens: string[]
  #position = 0
  /** Greater than zero while parsing a branch of `&&`, `||` or `?` that must not be evaluated. */
  #skipping = 0

  constructor(text: string, variables: ArithmeticVariables, counters: { depth: number; steps: number }) {
    this.#text = text
    this.#variables = variables
    this.#counters = counters
    if (text.length > stepsMax) this.#fail('expression is too long')
    this.#tokens = [...text.matchAll(tokenPattern)].map(([, token]) => token as string)
  }

  evaluate(): bigint {
    const value = this.#tokens.length === 0 ? 0n : this.#sequence()
    return this.#position < this.#tokens.length ? this.#fail('arithmetic syntax error') : value
  }

  #fail(reason: string): never {
    throw new ScriptError(`${this.#text.trim().slice(0, 200)}: ${reason}`, true)
  }

  #accept(token: string): boolean {
    if (this.#tokens[this.#position] !== token) return false
    this.#position++
    return true
  }

  #sequence(): bigint {
    let value = this.#assignment()
    while (this.#accept(',')) value = this.#assignment()
    return value
  }

  #assignment(): bigint {
    const ref = parseVariableRef(this.#tokens[this.#position])
    const operator = /^([-+*/%&|^]|<<|>>)?=$/.exec(this.#tokens[this.#position + 1] ?? '')
    if (ref === undefined || operator === null) return this.#conditional()
    this.#position += 2
    const right = this.#nested(() => this.#assignment())
    return this.#store(ref, operator[1] === undefined ? right : this.#apply(operator[1], this.#load(ref), right))
  }

  #conditional(): bigint {
    const condition = this.#binary(0)
    if (!this.#accept('?')) return condition
    const ifTrue = this.#nested(() => this.#sequence(), condition === 0n)
    if (!this.#accept(':')) this.#fail('arithmetic syntax error')
    const ifFalse = this.#nested(() => this.#assignment(), condition !== 0n)
    return condition === 0n ? ifFalse : ifTrue
  }

  #binary(levelMin: number): bigint {
    let left = this.#nested(() => this.#unary())
    for (;;) {
      const token = this.#tokens[this.#position] ?? ''
      if (token === '++' || token === '--') this.#tokens.splice(this.#position, 1, token.charAt(0), token.charAt(0))
      const operator = this.#tokens[this.#position] ?? ''
      const level = precedenceOf.get(operator) ?? -1
      if (level < levelMin) return left
      this.#position++
      const isShortCircuited = operator === '&&' ? left === 0n : operator === '||' && left !== 0n
      const right = this.#nested(() => this.#binary(operator === '**' ? level : level + 1), isShortCircuited)
      left = this.#apply(operator, left, right)
    }
  }

  #unary(): bigint {
    const token = this.#tokens[this.#position++] ?? ''
    const operand = (): bigint => this.#nested(() => this.#unary())
    if (token === '++' || token === '--') {
      const ref = parseVariableRef(this.#tokens[this.#position])
      if (ref === undefined) return operand()
      this.#position++
      return this.#store(ref, this.#apply(token.charAt(0), this.#load(ref), 1n))
    }
    if (token === '+' || token === '-') return this.#apply(token, 0n, operand())
    if (token === '!') return fromBoolean(operand() === 0n)
    if (token === '~') return ~operand()
    if (token === '(') {
      const value = this.#sequence()
      return this.#accept(')') ? value : this.#fail("missing ')'")
    }
    const ref = parseVariableRef(token)
    if (ref === undefined) return this.#number(token)
    const value = this.#load(ref)
    for (const step of ['+', '-']) if (this.#accept(step + step)) this.#store(ref, this.#apply(step, value, 1n))
    return value
  }

  #number(token: string): bigint {
    const [, prefix, digits] = /^(0[xX]|\d+#|0|(?=\d))(\w*)$/.exec(token) ?? []
    if (prefix === undefined || digits === undefined) this.#fail('arithmetic syntax error')
    const base = prefix === '' ? 10 : prefix === '0' ? 8 : prefix.endsWith('#') ? Number.parseInt(prefix, 10) : 16
    return [...digits].reduce((value, char) => {
      const digit = Number.parseInt(char, 36)
      return digit < base
        ? BigInt.asIntN(64, value * BigInt(base) + BigInt(digit))
        : this.#fail('value too great for base')
    }, 0n)
  }

  #nested(read: () => bigint, isSkipped = false): bigint {
    if (++this.#counters.depth > depthMax || ++this.#counters.steps > stepsMax)
      this.#fail('expression recursion level exceeded')
    this.#skipping += Number(isSkipped)
    const value = read()
    this.#skipping -= Number(isSkipped)
    this.#counters.depth--
    return value
  }

  #apply(operator: string, left: bigint, right: bigint): bigint {
    if (this.#skipping > 0) return 0n
    if (right === 0n && (operator === '/' || operator === '%')) this.#fail('division by 0')
    if (right < 0n && operator === '**') this.#fail('exponent less than 0')
    return BigInt.asIntN(64, operations[operator]?.(left, right) ?? 0n)
  }

  #load({ name, index }: VariableRef): bigint {
    return this.#skipping > 0
      ? 0n
      : evaluateArithmetic(this.#variables.get(name, index), this.#variables, this.#counters)
  }

  #store({ name, index }: VariableRef, value: bigint): bigint {
    if (this.#skipping === 0) this.#variables.set(name, index, String(value))
    return value
  }
}

export function parseVariableRef(token = ''): VariableRef | undefined {
  const [, name, index] = /^([A-Za-z_]\w*)(?:\[(.*)\])?$/s.exec(token) ?? []
  return name === undefined ? undefined : { name, index }
}
