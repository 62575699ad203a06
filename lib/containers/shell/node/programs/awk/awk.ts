// Implements awk(1), which applies a program's rules to each input record. `for (key in array)` iterates in insertion
// order.

import { compareBytes, expandEscapes } from '../../system/byte-strings.js'
import { ProgramError, withErrorContext } from '../../system/errors.js'
import { parseOptions } from '../../system/getopt-parser.js'
import { readFile } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import type { Stream } from '../../system/streams.js'
import { AwkFunctions, type AwkLvalue } from './functions.js'
import { type AwkExpression, AwkParser, type AwkRule, type AwkStatement } from './parser.js'
import { AwkState, type AwkValue, type AwkVariable, isNumeric, isTrue, numberOf, unsetValue } from './state.js'

const callDepthMax = 1000
const assignmentPattern = /^([A-Za-z_]\w*)=(.*)$/s

export const awk: Program = async (process, args) => {
  const options = parseOptions(args, '+ F= v= f=')
  const operands = [...options.operands]
  let text = options.has('f') ? '' : operands.shift()
  if (text === undefined) throw new ProgramError('no program was given', 2)
  for (const file of options.values('f')) text += `${await readFile(process, file, 2)}\n`
  const interpreter = new AwkInterpreter(process, new AwkParser(text), operands)
  for (const separator of options.values('F')) interpreter.assign(`FS=${separator}`)
  for (const assignment of options.values('v'))
    if (!interpreter.assign(assignment)) throw new ProgramError(`improper assignment: -v ${assignment}`, 2)
  return interpreter.main()
}

/** Thrown for control flow such as `break`, `next` or `return`, and caught by the enclosing loop, rule or function. */
class Jump {
  readonly kind: string
  readonly value: AwkValue

  constructor(kind: string, value: AwkValue) {
    this.kind = kind
    this.value = value
  }
}

/** Waits for `work` and returns the jump that ended it, if any. Jumps of other kinds are rethrown. */
const catchJump = (work: Promise<unknown>, ...kinds: readonly string[]): Promise<Jump | undefined> =>
  work.then(
    () => undefined,
    jump => (jump instanceof Jump && kinds.includes(jump.kind) ? jump : Promise.reject(jump))
  )

const arithmetic: Readonly<Record<string, (left: number, right: number) => number>> = {
  '+': (left, right) => left + right,
  '-': (left, right) => left - right,
  '*': (left, right) => left * right,
  '/': (left, right) => left / right,
  '%': (left, right) => left % right,
  '^': (left, right) => left ** right
}

class AwkInterpreter {
  readonly #process: Process
  readonly #program: AwkParser
  readonly #state: AwkState
  readonly #functions: AwkFunctions
  readonly #operands: string[]
  readonly #activeRanges = new Set<AwkRule>()
  #input: Stream | undefined
  #hasRead = false
  #callDepth = 0
  #exitCode = 0

  constructor(process: Process, program: AwkParser, operands: readonly string[]) {
    this.#process = process
    this.#program = program
    this.#operands = [...operands]
    const state = new AwkState(process)
    this.#state = state
    this.#functions = new AwkFunctions(state, this)
    state.set('ARGC', operands.length + 1)
    for (const [at, input] of ['awk', ...operands].entries())
      state.store(state.element(state.cell('ARGV'), String(at)), { input })
  }

  assign(text: string): boolean {
    const [, name, value = ''] = assignmentPattern.exec(text) ?? []
    if (name !== undefined) this.#state.set(name, { input: expandEscapes(value, 'format') })
    return name !== undefined
  }

  async main(): Promise<number> {
    const { begin, rules, end } = this.#program
    try {
      const hasExited = await catchJump(this.#run({ kind: 'block', body: begin }), 'exit')
      if (hasExited === undefined && rules.length + end.length > 0) await catchJump(this.#processRecords(), 'exit')
      await catchJump(this.#run({ kind: 'block', body: end }), 'exit')
      return this.#exitCode
    } catch (error) {
      throw error instanceof Jump ? new ProgramError(`${error.kind} is not allowed here`, 2) : error
    } finally {
      this.#closeInput()
      await this.#state.closeAll()
    }
  }

  async #processRecords(): Promise<void> {
    for (let record = await this.#nextRecord(); record !== undefined; record = await this.#nextRecord()) {
      this.#state.setField(0, record)
      if ((await catchJump(this.#applyRules(), 'next', 'nextfile'))?.kind === 'nextfile') this.#closeInput()
    }
  }

  async #applyRules(): Promise<void> {
    for (const rule of this.#program.rules) {
      if (rule.from !== undefined && !this.#activeRanges.has(rule) && !isTrue(await this.#evaluate(rule.from))) continue
      if (rule.to !== undefined) this.#activeRanges[isTrue(await this.#evaluate(rule.to)) ? 'delete' : 'add'](rule)
      await this.#run(rule.action)
    }
  }

  #closeInput(): void {
    this.#input?.release()
    this.#input = undefined
  }

  async #nextRecord(): Promise<string | undefined> {
    const state = this.#state
    for (;;) {
      const record = this.#input && (await state.readRecord(this.#input))
      if (record !== undefined) {
        for (const name of ['NR', 'FNR']) state.set(name, numberOf(state.get(name)) + 1)
        return record
      }
      this.#closeInput()
      const name = this.#operands.shift() ?? (this.#hasRead ? undefined : '-')
      if (name === undefined) return undefined
      if (this.assign(name)) continue
      this.#hasRead = true
      this.#input =
        name === '-'
          ? this.#process.file(0).retain()
          : await withErrorContext(name, this.#process.open(name, 'read'), this.#process.isBusyBox ? 1 : 2)
      state.set('FILENAME', name)
      state.set('FNR', 0)
    }
  }

  // Statements -----------------------------------------------------------------------------------------

  async #run(statement: AwkStatement | undefined): Promise<unknown> {
    const state = this.#state
    if (statement === undefined) return
    switch (statement.kind) {
      case 'block':
        for (const inner of statement.body) await this.#run(inner)
        return
      case 'expression':
        return this.#evaluate(statement.value)
      case 'print':
      case 'printf':
        return this.#print(statement)
      case 'if':
        return this.#run(isTrue(await this.#evaluate(statement.condition)) ? statement.consequent : statement.alternate)
      case 'loop':
        for (
          let skipsCondition = statement.isDoWhile === true;
          skipsCondition || !statement.condition || isTrue(await this.#evaluate(statement.condition));
          skipsCondition = false
        ) {
          await this.#process.yieldCpu()
          if ((await catchJump(this.#run(statement.body), 'break', 'continue'))?.kind === 'break') return
          await this.#run(statement.step)
        }
        return
      case 'each':
        for (const input of [...state.cell(statement.array).elements.keys()]) {
          await this.#process.yieldCpu()
          state.set(statement.variable, { input })
          if ((await catchJump(this.#run(statement.body), 'break', 'continue'))?.kind === 'break') return
        }
        return
      case 'delete':
        return state.remove(state.cell(statement.name), statement.args && (await this.#key(statement.args)))
      default: {
        const value = statement.value && (await this.#evaluate(statement.value))
        if (statement.kind === 'exit' && value !== undefined) this.#exitCode = numberOf(value)
        throw new Jump(statement.kind, value ?? unsetValue)
      }
    }
  }

  async #print({ kind, args, to }: Extract<AwkStatement, { kind: 'print' | 'printf' }>): Promise<void> {
    const state = this.#state
    const values = args.length === 0 ? [state.field(0)] : await this.values(args)
    const line = (): string =>
      values.map(value => state.text(value, 'OFMT')).join(state.text(state.get('OFS'))) + state.text(state.get('ORS'))
    const text = kind === 'print' ? line() : state.format(state.text(values[0] ?? ''), values.slice(1))
    if (to === undefined) return this.#process.print(text)
    const name = await this.text(to.name)
    const stream = await withErrorContext(
      name,
      state.stream(name, to.operator === '|' ? 'to' : to.operator === '>' ? 'write' : 'append'),
      2
    )
    await this.#process.write(stream, text)
  }

  // Expressions ----------------------------------------------------------------------------------------

  async values(args: readonly AwkExpression[]): Promise<AwkValue[]> {
    const values: AwkValue[] = []
    for (const arg of args) values.push(await this.#evaluate(arg))
    return values
  }

  async text(expression: AwkExpression): Promise<string> {
    return this.#state.text(await this.#evaluate(expression))
  }

  async #key(args: readonly AwkExpression[]): Promise<string> {
    return (await this.values(args))
      .map(value => this.#state.text(value))
      .join(this.#state.text(this.#state.get('SUBSEP')))
  }

  async regexSource(expression: AwkExpression): Promise<string> {
    return expression.kind === 'regex' ? expression.source : this.text(expression)
  }

  async lvalue(expression: AwkExpression | undefined): Promise<AwkLvalue> {
    const state = this.#state
    if (expression?.kind === 'variable')
      return { get: () => state.get(expression.name), set: value => state.set(expression.name, value) }
    if (expression?.kind === 'element') {
      const cell = state.element(state.cell(expression.name), await this.#key(expression.args))
      return { get: () => cell.value, set: value => state.store(cell, value) }
    }
    if (expression !== undefined && expression.kind !== 'field')
      throw new ProgramError('cannot assign to this expression', 2)
    const index = expression === undefined ? 0 : Math.trunc(numberOf(await this.#evaluate(expression.index)))
    return { get: () => state.field(index), set: value => state.setField(index, state.text(value)) }
  }

  async #evaluate(expression: AwkExpression): Promise<AwkValue> {
    const state = this.#state
    switch (expression.kind) {
      case 'value':
        return expression.value
      case 'regex':
        return Number(state.regex(expression.source).test(state.text(state.field(0))))
      case 'group':
        return (await this.values(expression.args))[0] ?? unsetValue
      case 'in':
        return Number(state.cell(expression.name).elements.has(await this.#key(expression.args)))
      case 'unary': {
        const value = await this.#evaluate(expression.operand)
        return expression.operator === '!'
          ? Number(!isTrue(value))
          : expression.operator === '-'
            ? -numberOf(value)
            : numberOf(value)
      }
      case 'binary':
        return this.#binary(expression.operator, await this.#evaluate(expression.left), expression.right)
      case 'assign': {
        const [right, lvalue] = [await this.#evaluate(expression.right), await this.lvalue(expression.left)]
        const value = expression.operator === '' ? right : calculate(expression.operator, lvalue.get(), right)
        lvalue.set(value)
        return value
      }
      case 'step': {
        const lvalue = await this.lvalue(expression.target)
        const before = numberOf(lvalue.get())
        lvalue.set(before + expression.by)
        return expression.isPrefix ? before + expression.by : before
      }
      case 'choice':
        return this.#evaluate(
          isTrue(await this.#evaluate(expression.condition)) ? expression.consequent : expression.alternate
        )
      case 'getline':
        return this.#getline(expression)
      case 'call':
        return this.#program.functions.has(expression.name)
          ? this.#call(expression.name, expression.args)
          : this.#functions.call(expression.name, expression.args)
      default:
        return (await this.lvalue(expression)).get()
    }
  }

  async #binary(operator: string, left: AwkValue, rightExpression: AwkExpression): Promise<AwkValue> {
    const state = this.#state
    if (operator === '&&' || operator === '||')
      return Number(isTrue(left) === (operator === '||') ? isTrue(left) : isTrue(await this.#evaluate(rightExpression)))
    if (operator.endsWith('~'))
      return Number(state.regex(await this.regexSource(rightExpression)).test(state.text(left)) === (operator === '~'))
    const right = await this.#evaluate(rightExpression)
    if (operator in arithmetic) return calculate(operator, left, right)
    const [leftText, rightText] = [state.text(left), state.text(right)]
    this.#process.checkMemory(leftText.length + rightText.length)
    if (operator === ' ') return leftText + rightText
    const order =
      isNumeric(left) && isNumeric(right) ? numberOf(left) - numberOf(right) : compareBytes(leftText, rightText)
    return Number(
      (order < 0 ? ['<', '<=', '!='] : order > 0 ? ['>', '>=', '!='] : ['==', '<=', '>=']).includes(operator)
    )
  }

  async #getline({ target, from }: Extract<AwkExpression, { kind: 'getline' }>): Promise<number> {
    const state = this.#state
    const stream =
      from &&
      (await state.stream(await this.text(from.name), from.operator === '|' ? 'from' : 'read').catch(() => null))
    if (stream === null) return -1
    const input = await (stream === undefined ? this.#nextRecord() : state.readRecord(stream))
    if (input !== undefined) (await this.lvalue(target)).set({ input })
    return Number(input !== undefined)
  }

  async #call(name: string, args: readonly AwkExpression[]): Promise<AwkValue> {
    const state = this.#state
    const { parameters = [], body } = this.#program.functions.get(name) ?? {}
    const locals = new Map<string, AwkVariable>()
    for (const [at, parameter] of parameters.entries()) {
      const arg = args[at]
      const cell = { value: unsetValue, elements: arg?.kind === 'variable' ? state.cell(arg.name).elements : new Map() }
      state.store(cell, arg === undefined ? unsetValue : await this.#evaluate(arg))
      locals.set(parameter, cell)
    }
    if (++this.#callDepth > callDepthMax)
      throw new ProgramError(`functions are nested deeper than ${callDepthMax} levels`, 2)
    await this.#process.yieldCpu()
    const outer = state.locals
    state.locals = locals
    try {
      return (await catchJump(this.#run(body), 'return'))?.value ?? unsetValue
    } finally {
      for (const [at, cell] of [...locals.values()].entries()) {
        state.store(cell, unsetValue)
        if (args[at]?.kind !== 'variable') state.remove(cell)
      }
      state.locals = outer
      this.#callDepth--
    }
  }
}

function calculate(operator: string, left: AwkValue, right: AwkValue): number {
  if ((operator === '/' || operator === '%') && numberOf(right) === 0) throw new ProgramError('division by zero', 2)
  return arithmetic[operator]?.(numberOf(left), numberOf(right)) ?? 0
}
