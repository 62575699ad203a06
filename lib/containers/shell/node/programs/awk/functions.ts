// The built-in functions of awk.

import { lowerCase, upperCase } from '../../system/byte-strings.js'
import { spawn } from '../../system/command-lookup.js'
import { ProgramError, unsupported } from '../../system/errors.js'
import { formatTime } from '../date.js'
import type { AwkExpression } from './parser.js'
import { type AwkState, type AwkValue, numberOf } from './state.js'

export interface AwkLvalue {
  get(): AwkValue
  set(value: AwkValue): void
}

interface Evaluator {
  values(args: readonly AwkExpression[]): Promise<AwkValue[]>
  text(expression: AwkExpression): Promise<string>
  /** Evaluates an expression as the source text of a regular expression. */
  regexSource(expression: AwkExpression): Promise<string>
  /** Resolves an assignment target. The default is the whole record, `$0`. */
  lvalue(expression: AwkExpression | undefined): Promise<AwkLvalue>
}

const mathFunctions: Readonly<Record<string, (a: number, b: number) => number>> = {
  ...{ int: Math.trunc, sqrt: Math.sqrt, exp: Math.exp, log: Math.log, sin: Math.sin, cos: Math.cos, atan2: Math.atan2 }
}

export class AwkFunctions {
  readonly #state: AwkState
  readonly #evaluator: Evaluator
  #seed = 0
  #random = 1

  constructor(state: AwkState, evaluator: Evaluator) {
    this.#state = state
    this.#evaluator = evaluator
  }

  /**
   * Calls a built-in function. Functions that take a regular expression, an array or an lvalue are handled here,
   * because they need unevaluated arguments.
   */
  async call(name: string, args: readonly AwkExpression[]): Promise<AwkValue> {
    const state = this.#state
    const [first, second, third] = args
    if (name === 'length' && first?.kind === 'variable' && state.cell(first.name).elements.size > 0)
      return state.cell(first.name).elements.size
    if (!/^(split|g?sub|match)$/.test(name)) return this.#callWithValues(name, await this.#evaluator.values(args))
    if (first === undefined || second === undefined) throw new ProgramError(`too few arguments to ${name}`, 2)
    if (name === 'match') {
      if (third !== undefined) throw unsupported('the third argument of match')
      const [text, source] = [await this.#evaluator.text(first), await this.#evaluator.regexSource(second)]
      const { start = -1, end = -2 } = state.regex(source).find(text) ?? {}
      state.set('RSTART', start + 1)
      state.set('RLENGTH', end - start)
      return start + 1
    }
    if (name === 'split') {
      if (second.kind !== 'variable') throw new ProgramError('the second argument of split is no array', 2)
      const fields = state.split(
        await this.#evaluator.text(first),
        third ? await this.#evaluator.regexSource(third) : state.text(state.get('FS')),
        third?.kind === 'regex'
      )
      state.remove(state.cell(second.name))
      for (const [at, input] of fields.entries())
        state.store(state.element(state.cell(second.name), String(at + 1)), { input })
      return fields.length
    }
    const [regex, template, lvalue] = [
      state.regex(await this.#evaluator.regexSource(first)),
      await this.#evaluator.text(second),
      await this.#evaluator.lvalue(third)
    ]
    const text = state.text(lvalue.get())
    let [result, from, count] = ['', 0, 0]
    for (const { start, end, groups } of regex.findAll(text)) {
      result +=
        text.slice(from, start) + template.replace(/\\([\\&])|&/g, (_, char?: string) => char ?? groups[0] ?? '')
      from = end
      state.process.checkMemory(result.length + ++count * 64)
      if (name === 'sub') break
      await state.process.yieldCpu()
    }
    if (count > 0) lvalue.set(result + text.slice(from))
    return count
  }

  async #callWithValues(name: string, values: readonly AwkValue[]): Promise<AwkValue> {
    const [state, process] = [this.#state, this.#state.process]
    const [text = state.text(state.field(0)), other = ''] = values.map(value => state.text(value))
    const [first, second, third = Number.POSITIVE_INFINITY] = values.map(numberOf)
    const nowSeconds = Math.floor(process.host.clusterMs() / 1000)
    const start = Math.max(1, Math.trunc(second ?? 1)) - 1
    const functions: Readonly<Record<string, () => AwkValue | Promise<AwkValue>>> = {
      length: () => text.length,
      substr: () => text.slice(start, start + Math.max(0, Math.trunc(third))),
      index: () => text.indexOf(other) + 1,
      sprintf: () => state.format(text, values.slice(1)),
      tolower: () => lowerCase(text),
      toupper: () => upperCase(text),
      system: () => process.wait(spawn(process, ['/bin/sh', '-c', text]).exited),
      close: () => state.close(text),
      fflush: () => 0, // Output is never buffered.
      systime: () => nowSeconds,
      strftime: () =>
        formatTime(
          first === undefined ? '%a %b %e %T %Z %Y' : text,
          (second ?? nowSeconds) * 1000,
          process.env.get('TZ')
        ),
      rand: () => {
        this.#random = (Math.imul(this.#random ^ (this.#random >>> 15), 0x2c1b3c6d) + 0x9e3779b9) >>> 0
        return this.#random / 2 ** 32
      },
      srand: () => {
        const previousSeed = this.#seed
        this.#seed = first ?? nowSeconds
        this.#random = this.#seed >>> 0
        return previousSeed
      }
    }
    const value = Object.hasOwn(functions, name) ? functions[name]?.() : mathFunctions[name]?.(first ?? 0, second ?? 0)
    if (value === undefined) throw unsupported(`the function ${name}`)
    return value
  }
}
