// Runs compound commands: groups, conditionals, loops and `case` (POSIX, Shell Command Language, 2.9.4).

import { stringOverheadBytes } from '../system/process.js'
import { evaluateCondition } from './conditional-expressions.js'
import { LoopJump, ScriptError } from './control-flow-exceptions.js'
import { expandNumber, expandText, expandToPattern, expandWords } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import type { CompoundCommand, FunctionDefinition, StatementList } from './syntax-tree.js'

const bytesPerSourceByte = 16 // The memory that is charged for each byte of a function's source.

export async function runCompound(shell: Interpreter, command: CompoundCommand, isLast: boolean): Promise<number> {
  switch (command.kind) {
    case 'group':
      return shell.run(command.body)
    case 'subshell':
      return isLast
        ? shell.runLast(command.body)
        : shell.process.wait(shell.subshell(sub => sub.runLast(command.body)).exited)
    case 'if':
      for (const { condition, body } of command.branches)
        if ((await shell.runAsCondition(() => shell.run(condition))) === 0) return shell.run(body)
      return shell.run(command.otherwise)
    case 'while':
    case 'until':
      return loop(
        shell,
        command.body,
        async () =>
          ((await shell.runAsCondition(() => shell.run(command.condition))) === 0) === (command.kind === 'while')
      )
    case 'for':
      return runFor(shell, command)
    case 'count':
      return runArithmeticFor(shell, command)
    case 'case':
      return runCase(shell, command)
    case 'arithmetic':
      return testExitCode(shell, async () => (await expandNumber(shell, command.expression)) !== 0n)
    case 'test':
      return testExitCode(shell, () => evaluateCondition(shell, command.condition))
    case 'function':
      defineFunction(shell, command)
      return 0
  }
}

export function defineFunction(shell: Interpreter, definition: FunctionDefinition): void {
  const { name, source } = definition
  const previous = shell.functions.get(name)
  shell.process.chargeMemory((source.length - (previous?.source.length ?? -stringOverheadBytes)) * bytesPerSourceByte)
  shell.functions.set(name, { ...definition, isExported: previous?.isExported === true })
}

/**
 * Runs a test and returns its exit code. An error such as division by zero only fails the test. Errors that always
 * abort a script, such as an unset variable under `set -u`, are rethrown.
 */
export async function testExitCode(shell: Interpreter, test: () => Promise<boolean>): Promise<number> {
  try {
    return (await test()) ? 0 : 1
  } catch (error) {
    if (error instanceof ScriptError && !error.abortsLineOnly) throw error
    return shell.reportError(error)
  }
}

async function loop(shell: Interpreter, body: StatementList, shouldContinue: () => Promise<boolean>): Promise<number> {
  let code = 0
  shell.loopDepth++
  try {
    for (;;) {
      try {
        if (!(await shouldContinue())) return code
        code = await shell.run(body)
      } catch (jump) {
        if (!(jump instanceof LoopJump) || --jump.levels > 0) throw jump
        code = 0
        if (jump.kind === 'break') return code
      }
    }
  } finally {
    shell.loopDepth--
  }
}

async function runFor(
  shell: Interpreter,
  { name, words, body }: Extract<CompoundCommand, { kind: 'for' }>
): Promise<number> {
  const values = words === undefined ? shell.args : await expandWords(shell, words)
  let at = 0
  const next = async (): Promise<boolean> => {
    const value = values[at++]
    if (value !== undefined) shell.assign(name, value)
    return value !== undefined
  }
  return shell.runNested(memoryBytesOf(values), () => loop(shell, body, next))
}

export const memoryBytesOf = (values: readonly string[]): number =>
  values.reduce((sum, value) => sum + value.length + stringOverheadBytes, 0)

function runArithmeticFor(
  shell: Interpreter,
  { first, condition, step, body }: Extract<CompoundCommand, { kind: 'count' }>
): Promise<number> {
  let update = first
  return loop(shell, body, async () => {
    await expandNumber(shell, update)
    update = step
    const test = await expandText(shell, condition)
    return test.trim() === '' || shell.calculate(test) !== 0n
  })
}

async function runCase(
  shell: Interpreter,
  { word, items }: Extract<CompoundCommand, { kind: 'case' }>
): Promise<number> {
  const text = await expandText(shell, word)
  let [code, fallsThrough] = [0, false]
  for (const { patterns, body, end } of items) {
    let matches: boolean = fallsThrough
    for (const pattern of patterns)
      matches ||= (await expandToPattern(shell, pattern, shell.options.has('nocasematch'))).matches(text)
    if (!matches) continue
    code = await shell.run(body)
    if (end === ';;') break
    fallsThrough = end === ';&'
  }
  return code
}
