// Runs compound commands: groups, conditionals, loops and `case` (POSIX, Shell Command Language, 2.9.4).

import { stringBytes } from '../system/process.js'
import { evaluateCondition } from './conditions.js'
import { expandNumber, expandText, expandToPattern, expandWords } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import { LoopJump, ScriptError } from './jumps.js'
import type { Compound, FunctionDefinition, List } from './syntax.js'

const functionBytes = 16 // The memory that is charged for each byte of a function's source.

export async function runCompound(shell: Interpreter, command: Compound, isLast: boolean): Promise<number> {
  switch (command.kind) {
    case 'group':
      return shell.run(command.body)
    case 'subshell':
      return isLast ? shell.runLast(command.body) : shell.process.wait(shell.subshell(sub => sub.runLast(command.body)).exited)
    case 'if':
      for (const { condition, body } of command.branches) if ((await shell.tested(() => shell.run(condition))) === 0) return shell.run(body)
      return shell.run(command.otherwise)
    case 'while':
    case 'until':
      return loop(
        shell,
        command.body,
        async () => ((await shell.tested(() => shell.run(command.condition))) === 0) === (command.kind === 'while')
      )
    case 'for':
      return runFor(shell, command)
    case 'count':
      return runCount(shell, command)
    case 'case':
      return runCase(shell, command)
    case 'arithmetic':
      return failing(shell, async () => (await expandNumber(shell, command.expression)) !== 0n)
    case 'test':
      return failing(shell, () => evaluateCondition(shell, command.condition))
    case 'function':
      define(shell, command)
      return 0
  }
}

export function define(shell: Interpreter, definition: FunctionDefinition): void {
  const { name, source } = definition
  const before = shell.functions.get(name)
  shell.process.charge((source.length - (before?.source.length ?? -stringBytes)) * functionBytes)
  shell.functions.set(name, { ...definition, isExported: before?.isExported === true })
}

/** Runs a test and returns its exit code. An error in the expression fails the test but does not abort the script. */
export async function failing(shell: Interpreter, test: () => Promise<boolean>): Promise<number> {
  try {
    return (await test()) ? 0 : 1
  } catch (error) {
    if (error instanceof ScriptError && !error.endsLine) throw error
    return shell.reportError(error)
  }
}

async function loop(shell: Interpreter, body: List, goesOn: () => Promise<boolean>): Promise<number> {
  let code = 0
  shell.loops++
  try {
    for (;;) {
      try {
        if (!(await goesOn())) return code
        code = await shell.run(body)
      } catch (jump) {
        if (!(jump instanceof LoopJump) || --jump.levels > 0) throw jump
        code = 0
        if (jump.kind === 'break') return code
      }
    }
  } finally {
    shell.loops--
  }
}

async function runFor(shell: Interpreter, { name, words, body }: Extract<Compound, { kind: 'for' }>): Promise<number> {
  const values = words === undefined ? shell.args : await expandWords(shell, words)
  let at = 0
  const next = async (): Promise<boolean> => {
    const value = values[at++]
    if (value !== undefined) shell.assign(name, value)
    return value !== undefined
  }
  return shell.deeper(bytesOf(values), () => loop(shell, body, next))
}

export const bytesOf = (values: readonly string[]): number => values.reduce((sum, value) => sum + value.length + stringBytes, 0)

function runCount(shell: Interpreter, { first, condition, step, body }: Extract<Compound, { kind: 'count' }>): Promise<number> {
  let before = first
  return loop(shell, body, async () => {
    await expandNumber(shell, before)
    before = step
    const test = await expandText(shell, condition)
    return test.trim() === '' || shell.calculate(test) !== 0n
  })
}

async function runCase(shell: Interpreter, { word, items }: Extract<Compound, { kind: 'case' }>): Promise<number> {
  const text = await expandText(shell, word)
  let [code, fallsThrough] = [0, false]
  for (const { patterns, body, end } of items) {
    let matches: boolean = fallsThrough
    for (const pattern of patterns) matches ||= (await expandToPattern(shell, pattern, shell.options.has('nocasematch'))).matches(text)
    if (!matches) continue
    code = await shell.run(body)
    if (end === ';;') break
    fallsThrough = end === ';&'
  }
  return code
}
