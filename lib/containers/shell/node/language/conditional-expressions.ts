// Evaluates `[[ ]]` expressions, which support the operators of test(1), patterns and regular expressions.

import { testBinary, testUnary } from '../programs/test-and-expr.js'
import { Regex } from '../system/regex.js'
import { parseVariableRef } from './arithmetic.js'
import { expandText, expandToPattern } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import type { TestExpression } from './syntax-tree.js'

export async function evaluateCondition(shell: Interpreter, condition: TestExpression): Promise<boolean> {
  switch (condition.kind) {
    case '&&':
      return (await evaluateCondition(shell, condition.left)) && evaluateCondition(shell, condition.right)
    case '||':
      return (await evaluateCondition(shell, condition.left)) || evaluateCondition(shell, condition.right)
    case '!':
      return !(await evaluateCondition(shell, condition.inner))
    case 'unary':
      return testUnaryInShell(shell, condition.operator, await expandText(shell, condition.word))
    case 'binary':
      return compare(shell, condition)
  }
}

/** Evaluates a unary test operator, including `-o` and `-v`, which need the shell's state. */
export async function testUnaryInShell(shell: Interpreter, operator: string, operand: string): Promise<boolean> {
  if (operator === '-o' && shell.dialect === 'bash') return shell.options.has(operand)
  if (operator !== '-v' || shell.dialect !== 'bash') return testUnary(shell.process, operator, operand)
  const { name = operand, index } = parseVariableRef(operand) ?? {}
  if (index === '@' || index === '*') return shell.variables.entries(name).length > 0
  return (
    (index === undefined ? shell.parameter(name) : shell.variables.get(name, shell.keyOf(name, index))) !== undefined
  )
}

async function compare(
  shell: Interpreter,
  { operator, left, right }: Extract<TestExpression, { kind: 'binary' }>
): Promise<boolean> {
  const ignoresCase = shell.options.has('nocasematch')
  const text = await expandText(shell, left)
  if (/^[=!]?=$/.test(operator))
    return (await expandToPattern(shell, right, ignoresCase)).matches(text) === (operator !== '!=')
  if (operator === '=~') {
    // In BusyBox, `[[` is an ordinary command, so quoting does not make the expression literal.
    const source = await expandText(shell, right, quoted =>
      shell.dialect === 'ash' ? quoted : quoted.replace(/[\\.*+?^$|(){}[\]]/g, '\\$&')
    )
    const match = new Regex(source, 'extended', ignoresCase).find(text)
    if (shell.dialect === 'bash') shell.variables.setArray('BASH_REMATCH', match?.groups ?? [])
    return match !== undefined
  }
  const rightText = await expandText(shell, right)
  const isArithmetic = shell.dialect === 'bash' && /^-(eq|ne|[lg][te])$/.test(operator)
  const [leftValue = '', rightValue = ''] = [text, rightText].map(side =>
    isArithmetic ? String(shell.calculate(side)) : side
  )
  return testBinary(shell.process, leftValue, operator, rightValue)
}
