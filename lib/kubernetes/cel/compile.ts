// Compiles the source of a CEL expression into a program. Compilation errors have the same messages as upstream's.

import type { Gates } from '../feature-gates/index.js'
import { type CheckedExpression, type MessageTypeLookup, typeCheck, type VariableTypes } from './checking/checker.js'
import { validateLiterals } from './checking/literal-validation.js'
import type { Type } from './checking/static-datatype-definitions.js'
import { TypeTooComplexError } from './checking/unifier.js'
import { estimateCost, type MaxSizeLookup } from './cost/estimator.js'
import { compileProgram, type Program } from './interpreter/program.js'
import { compilePattern } from './library/regex.js'
import type { Expression } from './syntax/expression.js'
import { parse } from './syntax/parser.js'
import { CelSyntaxError, formatSourceErrors } from './syntax/source-errors.js'

export interface CompiledExpression {
  readonly program: Program
  readonly type: Type
  /** The estimated worst-case cost of one evaluation. */
  readonly costMax: number
  /** The names of the variables that the expression references. */
  readonly variables: ReadonlySet<string>
}

export type CompileResult =
  { readonly ok: true; readonly compiled: CompiledExpression } | { readonly ok: false; readonly error: string }

export interface CompileOptions {
  readonly variables: VariableTypes
  /** The required type of the result. If it is absent, any type is allowed. */
  readonly resultKind?: Type['kind']
  readonly sizeAt: MaxSizeLookup
  /** The object types that the expression may construct with a message literal. */
  readonly messageTypes?: MessageTypeLookup
  /** Whether the macro `cel.bind(name, value, expression)` is available. */
  readonly hasBindings?: boolean
  /**
   * The feature gates that limit which functions a new expression may call. They are absent for a stored expression,
   * which may call all functions.
   */
  readonly gates?: Gates | undefined
}

export function compileExpression(source: string, options: CompileOptions): CompileResult {
  try {
    return compile(source, options)
  } catch (error) {
    if (error instanceof TypeTooComplexError)
      return { ok: false, error: 'compilation failed: the types of the expression are too complex to check' }
    throw error
  }
}

function compile(
  source: string,
  { variables, resultKind, sizeAt, messageTypes, hasBindings = false, gates }: CompileOptions
): CompileResult {
  const parsed = tryParse(source, hasBindings, gates)
  if (typeof parsed === 'string') return { ok: false, error: `compilation failed: ${parsed}` }
  const { checked, errors: typeErrors } = typeCheck(parsed, variables, messageTypes, gates)
  const errors = typeErrors.length > 0 ? typeErrors : validateLiterals(checked)
  if (errors.length > 0) return { ok: false, error: `compilation failed: ${formatSourceErrors(source, errors)}` }
  if (resultKind !== undefined && checked.type.kind !== resultKind) {
    return {
      ok: false,
      error: resultKind === 'bool' ? 'cel expression must evaluate to a bool' : `must evaluate to a ${resultKind}`
    }
  }
  const regexError = findRegexError(checked)
  if (regexError !== undefined) return { ok: false, error: `program instantiation failed: ${regexError}` }
  const program = compileProgram(checked, Object.keys(variables))
  return {
    ok: true,
    compiled: { program, type: checked.type, costMax: estimateCost(checked, sizeAt), variables: checked.variables }
  }
}

function tryParse(source: string, hasBindings: boolean, gates: Gates | undefined): Expression | string {
  try {
    return parse(source, hasBindings, gates)
  } catch (error) {
    if (error instanceof CelSyntaxError) return formatSourceErrors(source, [error.sourceError])
    throw error
  }
}

/**
 * Returns the error of the first invalid regex literal passed to `find` or `findAll`. Such literals are compiled ahead
 * of evaluation, so they must be valid.
 */
function findRegexError({ overloads }: CheckedExpression): string | undefined {
  for (const call of overloads.keys()) {
    if (call.kind !== 'call' || (call.name !== 'find' && call.name !== 'findAll')) continue
    const [pattern] = call.args
    const compiled =
      pattern?.kind === 'literal' && typeof pattern.value === 'string' ? compilePattern(pattern.value) : undefined
    if (typeof compiled === 'string') return compiled
  }
  return undefined
}
