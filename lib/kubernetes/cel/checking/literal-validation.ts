// Validates literals at compile time. Like upstream, it rejects lists and maps with mixed element types, and invalid
// durations, timestamps and regular expressions (cel-go, cel/validator.go).

import { parseGoDuration } from '../../../runtime/std/index.js'
import { compilePattern } from '../library/regex.js'
import { parseTimestamp } from '../library/time-format.js'
import type { Call, Expression } from '../syntax/expression.js'
import type { SourceError } from '../syntax/source-errors.js'
import type { CheckedExpression } from './checker.js'
import { formatType, isSameType, type Type, unwrapOptional } from './static-datatype-definitions.js'

const secondsMax = 253_402_300_799n
const secondsMin = -62_135_596_800n

const argumentValidators: Readonly<Record<string, (value: unknown) => boolean>> = {
  duration: value => typeof value !== 'string' || parseGoDuration(value) !== undefined,
  timestamp: value => {
    if (typeof value === 'bigint') return value >= secondsMin && value <= secondsMax
    return typeof value !== 'string' || parseTimestamp(value) !== undefined
  },
  matches: value => typeof value !== 'string' || typeof compilePattern(value) !== 'string'
}

export function validateLiterals(checked: CheckedExpression): readonly SourceError[] {
  const errors: SourceError[] = []
  const seen = new Set<Expression>()
  const visit = (expression: Expression, isExempt: boolean): void => {
    if (seen.has(expression)) return
    seen.add(expression)
    if (expression.kind === 'call') checkCall(expression, errors)
    if (!isExempt) checkTypes(expression, checked, errors)
    const exempts = isExempt || (expression.kind === 'call' && expression.name === 'format')
    for (const child of childrenOf(expression)) visit(child, exempts)
  }
  visit(checked.root, false)
  return errors
}

function checkCall({ name, args: [argument] }: Call, errors: SourceError[]): void {
  if (
    argument?.kind !== 'literal' ||
    !Object.hasOwn(argumentValidators, name) ||
    argumentValidators[name]?.(argument.value) === true
  )
    return
  errors.push({ at: argument.at, text: `invalid ${name} argument` })
}

function checkTypes(expression: Expression, { typeOf }: CheckedExpression, errors: SourceError[]): void {
  const compareAll = (elements: readonly { readonly at: number; readonly type: Type }[]): void => {
    const [first] = elements
    const other = elements.find(({ type }) => first !== undefined && !isSameType(first.type, type))
    if (first === undefined || other === undefined) return
    errors.push({
      at: other.at,
      text: `expected type '${formatType(first.type)}' but found '${formatType(other.type)}'`
    })
  }
  const typed = (value: Expression, isOptional: boolean) => ({
    at: value.at,
    type: isOptional ? unwrapOptional(typeOf(value))[0] : typeOf(value)
  })
  if (expression.kind === 'list') compareAll(expression.items.map(({ value, isOptional }) => typed(value, isOptional)))
  if (expression.kind !== 'map') return
  compareAll(expression.entries.map(({ key }) => typed(key, false)))
  compareAll(expression.entries.map(({ value, isOptional }) => typed(value, isOptional)))
}

export function childrenOf(expression: Expression): readonly Expression[] {
  switch (expression.kind) {
    case 'literal':
    case 'name':
      return []
    case 'select':
      return [expression.operand]
    case 'call':
      return expression.target === undefined ? expression.args : [expression.target, ...expression.args]
    case 'list':
      return expression.items.map(({ value }) => value)
    case 'map':
      return expression.entries.flatMap(({ key, value }) => [key, value])
    case 'message':
      return expression.fields.map(({ value }) => value)
    case 'fold':
      return [expression.range, expression.initial, expression.condition, expression.step, expression.result]
    case 'binding':
      return [expression.value, expression.result]
  }
}
