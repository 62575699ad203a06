// Implements awk(1), which applies a program's rules to each input record. `for (key in array)` iterates in insertion order.

import { compareBytes, unescaped } from '../../system/bytes.js'
import { Failure, trying } from '../../system/failures.js'
import { parseOptions } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { readFile } from '../../system/readers.js'
import type { Stream } from '../../system/streams.js'
import { AwkFunctions, type Place } from './functions.js'
import { AwkParser, type Expression, type Rule, type Statement } from './parser.js'
import { AwkState, isNumeric, isTrue, numberOf, unset, type Value, type Variable } from './state.js'

const callsMax = 1000
const assignmentForm = /^([A-Za-z_]\w*)=(.*)$/s

export const awk: Program = async (process, args) => {
  const options = parseOptions(args, '+ F= v= f=')
  const operands = [...options.operands]
  let text = options.has('f') ? '' : operands.shift()
  if (text === undefined) throw new Failure('no program was given', 2)
  for (const file of options.values('f')) text += `${await readFile(process, file, 2)}\n`
  const run = new Run(process, new AwkParser(text), operands)
  for (const separator of options.values('F')) run.assign(`FS=${separator}`)
  for (const assignment of options.values('v')) if (!run.assign(assignment)) throw new Failure(`improper assignment: -v ${assignment}`, 2)
  return run.main()
}

/** Thrown for control flow such as `break`, `next` or `return`, and caught by the enclosing loop, rule or function. */
class Jump {
  readonly kind: string
  readonly value: Value

  constructor(kind: string, value: Value) {
    this.kind = kind
    this.value = value
  }
}

/** Waits for `work` and returns the jump that ended it, if any. Jumps of other kinds are rethrown. */
const catching = (work: Promise<unknown>, ...kinds: readonly string[]): Promise<Jump | undefined> =>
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

class Run {
  readonly #process: Process
  readonly #program: AwkParser
  readonly #state: AwkState
  readonly #functions: AwkFunctions
  readonly #operands: string[]
  readonly #ranges = new Set<Rule>()
  #input: Stream | undefined
  #hasRead = false
  #calls = 0
  #code = 0

  constructor(process: Process, program: AwkParser, operands: readonly string[]) {
    this.#process = process
    this.#program = program
    this.#operands = [...operands]
    const state = new AwkState(process)
    this.#state = state
    this.#functions = new AwkFunctions(state, this)
    state.set('ARGC', operands.length + 1)
    for (const [at, input] of ['awk', ...operands].entries()) state.store(state.element(state.cell('ARGV'), String(at)), { input })
  }

  assign(text: string): boolean {
    const [, name, value = ''] = assignmentForm.exec(text) ?? []
    if (name !== undefined) this.#state.set(name, { input: unescaped(value, 'format') })
    return name !== undefined
  }

  async main(): Promise<number> {
    const { begin, rules, end } = this.#program
    try {
      const hasExited = await catching(this.#run({ kind: 'block', body: begin }), 'exit')
      if (hasExited === undefined && rules.length + end.length > 0) await catching(this.#records(), 'exit')
      await catching(this.#run({ kind: 'block', body: end }), 'exit')
      return this.#code
    } catch (error) {
      throw error instanceof Jump ? new Failure(`${error.kind} is not allowed here`, 2) : error
    } finally {
      this.#closeInput()
      await this.#state.closeAll()
    }
  }

  async #records(): Promise<void> {
    for (let record = await this.#nextRecord(); record !== undefined; record = await this.#nextRecord()) {
      this.#state.setField(0, record)
      if ((await catching(this.#rules(), 'next', 'nextfile'))?.kind === 'nextfile') this.#closeInput()
    }
  }

  async #rules(): Promise<void> {
    for (const rule of this.#program.rules) {
      if (rule.from !== undefined && !this.#ranges.has(rule) && !isTrue(await this.#value(rule.from))) continue
      if (rule.to !== undefined) this.#ranges[isTrue(await this.#value(rule.to)) ? 'delete' : 'add'](rule)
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
        name === '-' ? this.#process.file(0).hold() : await trying(name, this.#process.open(name, 'read'), this.#process.isBusyBox ? 1 : 2)
      state.set('FILENAME', name)
      state.set('FNR', 0)
    }
  }

  // Statements -----------------------------------------------------------------------------------------

  async #run(statement: Statement | undefined): Promise<unknown> {
    const state = this.#state
    if (statement === undefined) return
    switch (statement.kind) {
      case 'block':
        for (const inner of statement.body) await this.#run(inner)
        return
      case 'expression':
        return this.#value(statement.value)
      case 'print':
      case 'printf':
        return this.#print(statement)
      case 'if':
        return this.#run(isTrue(await this.#value(statement.condition)) ? statement.yes : statement.no)
      case 'loop':
        for (
          let isOwed = statement.runsOnce === true;
          isOwed || !statement.condition || isTrue(await this.#value(statement.condition));
          isOwed = false
        ) {
          await this.#process.breathe()
          if ((await catching(this.#run(statement.body), 'break', 'continue'))?.kind === 'break') return
          await this.#run(statement.step)
        }
        return
      case 'each':
        for (const input of [...state.cell(statement.array).elements.keys()]) {
          await this.#process.breathe()
          state.set(statement.variable, { input })
          if ((await catching(this.#run(statement.body), 'break', 'continue'))?.kind === 'break') return
        }
        return
      case 'delete':
        return state.remove(state.cell(statement.name), statement.args && (await this.#key(statement.args)))
      default: {
        const value = statement.value && (await this.#value(statement.value))
        if (statement.kind === 'exit' && value !== undefined) this.#code = numberOf(value)
        throw new Jump(statement.kind, value ?? unset)
      }
    }
  }

  async #print({ kind, args, to }: Extract<Statement, { kind: 'print' | 'printf' }>): Promise<void> {
    const state = this.#state
    const values = args.length === 0 ? [state.field(0)] : await this.values(args)
    const line = (): string =>
      values.map(value => state.text(value, 'OFMT')).join(state.text(state.get('OFS'))) + state.text(state.get('ORS'))
    const text = kind === 'print' ? line() : state.format(state.text(values[0] ?? ''), values.slice(1))
    if (to === undefined) return this.#process.print(text)
    const name = await this.text(to.name)
    const stream = await trying(name, state.stream(name, to.operator === '|' ? 'to' : to.operator === '>' ? 'write' : 'append'), 2)
    await this.#process.write(stream, text)
  }

  // Expressions ----------------------------------------------------------------------------------------

  async values(args: readonly Expression[]): Promise<Value[]> {
    const values: Value[] = []
    for (const arg of args) values.push(await this.#value(arg))
    return values
  }

  async text(expression: Expression): Promise<string> {
    return this.#state.text(await this.#value(expression))
  }

  async #key(args: readonly Expression[]): Promise<string> {
    return (await this.values(args)).map(value => this.#state.text(value)).join(this.#state.text(this.#state.get('SUBSEP')))
  }

  async source(expression: Expression): Promise<string> {
    return expression.kind === 'regex' ? expression.source : this.text(expression)
  }

  async place(expression: Expression | undefined): Promise<Place> {
    const state = this.#state
    if (expression?.kind === 'variable') return { get: () => state.get(expression.name), set: value => state.set(expression.name, value) }
    if (expression?.kind === 'element') {
      const cell = state.element(state.cell(expression.name), await this.#key(expression.args))
      return { get: () => cell.value, set: value => state.store(cell, value) }
    }
    if (expression !== undefined && expression.kind !== 'field') throw new Failure('cannot assign to this expression', 2)
    const index = expression === undefined ? 0 : Math.trunc(numberOf(await this.#value(expression.index)))
    return { get: () => state.field(index), set: value => state.setField(index, state.text(value)) }
  }

  async #value(expression: Expression): Promise<Value> {
    const state = this.#state
    switch (expression.kind) {
      case 'value':
        return expression.value
      case 'regex':
        return Number(state.regex(expression.source).test(state.text(state.field(0))))
      case 'group':
        return (await this.values(expression.args))[0] ?? unset
      case 'in':
        return Number(state.cell(expression.name).elements.has(await this.#key(expression.args)))
      case 'unary': {
        const value = await this.#value(expression.operand)
        return expression.operator === '!' ? Number(!isTrue(value)) : expression.operator === '-' ? -numberOf(value) : numberOf(value)
      }
      case 'binary':
        return this.#binary(expression.operator, await this.#value(expression.left), expression.right)
      case 'assign': {
        const [right, place] = [await this.#value(expression.right), await this.place(expression.left)]
        const value = expression.operator === '' ? right : calculate(expression.operator, place.get(), right)
        place.set(value)
        return value
      }
      case 'step': {
        const place = await this.place(expression.target)
        const before = numberOf(place.get())
        place.set(before + expression.by)
        return expression.isBefore ? before + expression.by : before
      }
      case 'choice':
        return this.#value(isTrue(await this.#value(expression.condition)) ? expression.yes : expression.no)
      case 'getline':
        return this.#getline(expression)
      case 'call':
        return this.#program.functions.has(expression.name)
          ? this.#call(expression.name, expression.args)
          : this.#functions.call(expression.name, expression.args)
      default:
        return (await this.place(expression)).get()
    }
  }

  async #binary(operator: string, left: Value, other: Expression): Promise<Value> {
    const state = this.#state
    if (operator === '&&' || operator === '||')
      return Number(isTrue(left) === (operator === '||') ? isTrue(left) : isTrue(await this.#value(other)))
    if (operator.endsWith('~')) return Number(state.regex(await this.source(other)).test(state.text(left)) === (operator === '~'))
    const right = await this.#value(other)
    if (operator in arithmetic) return calculate(operator, left, right)
    const [one, two] = [state.text(left), state.text(right)]
    this.#process.afford(one.length + two.length)
    if (operator === ' ') return one + two
    const order = isNumeric(left) && isNumeric(right) ? numberOf(left) - numberOf(right) : compareBytes(one, two)
    return Number((order < 0 ? ['<', '<=', '!='] : order > 0 ? ['>', '>=', '!='] : ['==', '<=', '>=']).includes(operator))
  }

  async #getline({ target, from }: Extract<Expression, { kind: 'getline' }>): Promise<number> {
    const state = this.#state
    const stream = from && (await state.stream(await this.text(from.name), from.operator === '|' ? 'from' : 'read').catch(() => null))
    if (stream === null) return -1
    const input = await (stream === undefined ? this.#nextRecord() : state.readRecord(stream))
    if (input !== undefined) (await this.place(target)).set({ input })
    return Number(input !== undefined)
  }

  async #call(name: string, args: readonly Expression[]): Promise<Value> {
    const state = this.#state
    const { parameters = [], body } = this.#program.functions.get(name) ?? {}
    const locals = new Map<string, Variable>()
    for (const [at, parameter] of parameters.entries()) {
      const arg = args[at]
      const cell = { value: unset, elements: arg?.kind === 'variable' ? state.cell(arg.name).elements : new Map() }
      state.store(cell, arg === undefined ? unset : await this.#value(arg))
      locals.set(parameter, cell)
    }
    if (++this.#calls > callsMax) throw new Failure(`functions are nested deeper than ${callsMax} levels`, 2)
    await this.#process.breathe()
    const outer = state.locals
    state.locals = locals
    try {
      return (await catching(this.#run(body), 'return'))?.value ?? unset
    } finally {
      for (const [at, cell] of [...locals.values()].entries()) {
        state.store(cell, unset)
        if (args[at]?.kind !== 'variable') state.remove(cell)
      }
      state.locals = outer
      this.#calls--
    }
  }
}

function calculate(operator: string, left: Value, right: Value): number {
  if ((operator === '/' || operator === '%') && numberOf(right) === 0) throw new Failure('division by zero', 2)
  return arithmetic[operator]?.(numberOf(left), numberOf(right)) ?? 0
}
