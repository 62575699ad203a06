// Compiles the source of a CEL expression into a program. Compilation errors have the same messages as upstream's.

import type { Gates } from '../gates/index.js'
import { type Checked, check, type Messages, type Variables } from './checking/checker.js'
import { literalFaults } from './checking/literals.js'
import type { Type } from './checking/typing.js'
import { TooComplex } from './checking/unifier.js'
import { estimateCost, type SizeAt } from './cost/estimator.js'
import { compilePattern } from './library/patterns.js'
import { compileProgram, type Program } from './running/program.js'
import type { Expression } from './syntax/expression.js'
import { parse } from './syntax/parser.js'
import { formatFaults, SyntaxFault } from './syntax/source.js'

export interface Compiled {
  readonly program: Program
  readonly type: Type
  /** The estimated worst-case cost of one evaluation. */
  readonly costMax: number
  /** The names of the variables that the expression references. */
  readonly variables: ReadonlySet<string>
}

export type CompileResult = { readonly ok: true; readonly compiled: Compiled } | { readonly ok: false; readonly fault: string }

export interface Purpose {
  readonly variables: Variables
  /** The required type of the result. If it is absent, any type is allowed. */
  readonly gives?: Type['kind']
  readonly sizeAt: SizeAt
  /** The object types that the expression may construct with a message literal. */
  readonly messages?: Messages
  /** Whether the macro `cel.bind(name, value, expression)` is available. */
  readonly hasBindings?: boolean
  /**
   * The feature gates that limit which functions a new expression may call. They are absent for a stored expression,
   * which may call all functions.
   */
  readonly gates?: Gates | undefined
}

export function compileExpression(source: string, purpose: Purpose): CompileResult {
  try {
    return compile(source, purpose)
  } catch (error) {
    if (error instanceof TooComplex) return { ok: false, fault: 'compilation failed: the types of the expression are too complex to check' }
    throw error
  }
}

function compile(source: string, { variables, gives, sizeAt, messages, hasBindings = false, gates }: Purpose): CompileResult {
  const read = readExpression(source, hasBindings, gates)
  if (typeof read === 'string') return { ok: false, fault: `compilation failed: ${read}` }
  const { checked, faults } = check(read, variables, messages, gates)
  const all = faults.length > 0 ? faults : literalFaults(checked)
  if (all.length > 0) return { ok: false, fault: `compilation failed: ${formatFaults(source, all)}` }
  if (gives !== undefined && checked.type.kind !== gives) {
    return { ok: false, fault: gives === 'bool' ? 'cel expression must evaluate to a bool' : `must evaluate to a ${gives}` }
  }
  const pattern = patternFault(checked)
  if (pattern !== undefined) return { ok: false, fault: `program instantiation failed: ${pattern}` }
  const program = compileProgram(checked, Object.keys(variables))
  return { ok: true, compiled: { program, type: checked.type, costMax: estimateCost(checked, sizeAt), variables: checked.variables } }
}

function readExpression(source: string, hasBindings: boolean, gates: Gates | undefined): Expression | string {
  try {
    return parse(source, hasBindings, gates)
  } catch (error) {
    if (error instanceof SyntaxFault) return formatFaults(source, [error.fault])
    throw error
  }
}

/**
 * Returns the error of the first invalid regex literal passed to `find` or `findAll`. Such literals are compiled ahead
 * of evaluation, so they must be valid.
 */
function patternFault({ overloads }: Checked): string | undefined {
  for (const call of overloads.keys()) {
    if (call.kind !== 'call' || (call.name !== 'find' && call.name !== 'findAll')) continue
    const [pattern] = call.parts
    const compiled = pattern?.kind === 'literal' && typeof pattern.value === 'string' ? compilePattern(pattern.value) : undefined
    if (typeof compiled === 'string') return compiled
  }
  return undefined
}
