// Compiles and evaluates one entry of `x-kubernetes-validations` (apiextensions, pkg/apiserver/schema/cel).
//
// An evaluation stops when it reaches its cost limit and then returns an error, so a value is never accepted because it
// was too costly to check. The result depends only on the inputs.

import { defaultGates, type Gates } from '../feature-gates/index.js'
import { type FieldError, field } from '../object/index.js'
import { optionalOf } from './checking/static-datatype-definitions.js'
import { type CompiledExpression, type CompileOptions, compileExpression } from './compile.js'
import { evaluationCostMax, messageBytesMax } from './cost-limits.js'
import { parseFieldPath } from './field-path.js'
import { declarationOf, maxSizeAtPath, requestBytesMax } from './schema/derive-datatype-and-size-limits.js'
import type { RuleSchema, ValidationRuleSpec } from './schema/json-schema.js'
import { jsonToValue } from './schema/json-to-value.js'
import { CostExceeded, CostMeter } from './values/cost-meter.js'
import { ErrorValue, emptyOptional, Optional, type Value } from './values/value.js'

export interface RuleCompileOptions {
  /** The schema of the value that the rule applies to. */
  readonly schema: RuleSchema
  readonly rule: ValidationRuleSpec
  readonly gates?: Gates | undefined
  /** Whether the value is a whole API object, with a kind and a name. */
  readonly isObject?: boolean
  /** The rule's path, for compilation errors, such as `….x-kubernetes-validations[0]`. */
  readonly path?: string
}

export type RuleCompileResult =
  { readonly ok: true; readonly rule: ValidationRule } | { readonly ok: false; readonly errors: readonly FieldError[] }

export interface ValidationRule {
  /** Whether this is a transition rule, which is a rule that references `oldSelf`. */
  readonly isTransition: boolean
  /** The estimated worst-case cost of one evaluation, based on the size limits in the schema. */
  readonly costMax: number
  readonly messageCostMax: number
  /** The number of values of the rule's schema that fit into one request. It applies if the schema sets no limit. */
  readonly countMax: number
  evaluate(input: RuleInput): RuleOutcome
}

export interface RuleInput {
  readonly self: unknown
  /** The previous value, or undefined if there was none. */
  readonly oldSelf?: unknown
  /** The remaining cost budget for this object. */
  readonly budget: number
  /** The value's path, for error messages. */
  readonly path?: string
}

export interface RuleOutcome {
  /** This is undefined if the rule holds or does not apply. */
  readonly error?: FieldError
  /** True if the value violates the rule. It is false if the rule holds or could not be evaluated. */
  readonly isViolated: boolean
  /** The remaining cost budget. If it is negative, no further rules are evaluated. */
  readonly budget: number
}

export function compileRule({
  schema,
  rule,
  isObject = false,
  path = '',
  gates = defaultGates
}: RuleCompileOptions): RuleCompileResult {
  const invalid = (name: string, detail: string): RuleCompileResult => ({
    ok: false,
    errors: [field.invalid(field.child(path, name), withGoFieldNames(rule), detail)]
  })
  const declaration = declarationOf(schema, isObject || schema['x-kubernetes-embedded-resource'] === true)
  if (declaration === undefined) return invalid('rule', 'unable to convert structural schema to CEL declarations')
  const { type } = declaration
  const oldSelf = rule.optionalOldSelf === true ? optionalOf(type) : type
  const options: Omit<CompileOptions, 'resultKind'> = {
    variables: { self: type, oldSelf },
    gates,
    sizeAt: steps => maxSizeAtPath(declaration, steps, gates.has('CELBoundedNames'))
  }
  const compiled = compileExpression(rule.rule, { ...options, resultKind: 'bool' })
  if (!compiled.ok) return invalid('rule', compiled.error)
  const { messageExpression = '' } = rule
  const message =
    messageExpression === '' ? undefined : compileExpression(messageExpression, { ...options, resultKind: 'string' })
  if (message?.ok === false) return invalid('messageExpression', `messageExpression ${message.error}`)
  const countMax = Math.floor(requestBytesMax / (declaration.bytesMin + 1))
  return {
    ok: true,
    rule: new CompiledRule({ schema, rule, isObject, gates }, compiled.compiled, message?.compiled, countMax)
  }
}

/** Uses the field names of the Go struct, which appear in upstream's error messages. */
const withGoFieldNames = (rule: ValidationRuleSpec): object => ({
  Rule: rule.rule,
  Message: rule.message ?? '',
  MessageExpression: rule.messageExpression ?? '',
  Reason: rule.reason ?? null,
  FieldPath: rule.fieldPath ?? '',
  OptionalOldSelf: rule.optionalOldSelf ?? null
})

const outOfBudget = 'running out of cost budget, no further validation rules will be run'

/** The value and the actual cost of one evaluation. */
interface EvaluationResult {
  readonly value: Value
  readonly cost: number
  readonly isTooCostly: boolean
}

class CompiledRule implements ValidationRule {
  readonly isTransition: boolean
  readonly costMax: number
  readonly messageCostMax: number
  readonly countMax: number
  readonly #schema: RuleSchema
  readonly #spec: ValidationRuleSpec
  readonly #isObject: boolean
  readonly #gates: Gates | undefined
  readonly #rule: CompiledExpression
  readonly #message: CompiledExpression | undefined

  constructor(
    { schema, rule, isObject = false, gates }: RuleCompileOptions,
    compiled: CompiledExpression,
    message: CompiledExpression | undefined,
    countMax: number
  ) {
    this.#schema = schema
    this.#spec = rule
    this.#isObject = isObject
    this.#gates = gates
    this.#rule = compiled
    this.#message = message
    this.isTransition = compiled.variables.has('oldSelf')
    this.costMax = compiled.costMax
    this.messageCostMax = message?.costMax ?? 0
    this.countMax = countMax
  }

  evaluate({ self, oldSelf, budget, path = '' }: RuleInput): RuleOutcome {
    const hasOld = oldSelf !== undefined && oldSelf !== null
    if (self === undefined || self === null || (this.isTransition && !hasOld && this.#spec.optionalOldSelf !== true)) {
      return { isViolated: false, budget }
    }
    const failed = (detail: string, remainingBudget: number): RuleOutcome => ({
      isViolated: false,
      budget: remainingBudget,
      error: field.invalid(path, this.#schema.type ?? '', detail)
    })
    if (budget <= 0) return failed(`validation failed due to ${outOfBudget}`, -1)
    const variables = this.#variables(self, hasOld ? oldSelf : undefined)
    const { value, cost, isTooCostly } = evaluate(this.#rule, variables, this.#gates)
    const remainingBudget = budget - cost
    if (remainingBudget < 0) return failed(`validation failed due to ${outOfBudget}`, -1)
    const ruleDescription = this.#spec.message?.trim() || this.#spec.rule.trim()
    if (isTooCostly) {
      const errorText = (value as ErrorValue).text
      return failed(
        `'${errorText}': no further validation rules will be run due to call cost exceeds limit for rule: ${ruleDescription}`,
        -1
      )
    }
    if (value instanceof ErrorValue) {
      const isMismatch = value.text.startsWith('no such overload')
      const detail = 'call arguments did not match a supported operator, function or macro signature for rule'
      return failed(
        isMismatch
          ? `'${value.text}': ${detail}: ${ruleDescription}`
          : `${value.text} evaluating rule: ${ruleDescription}`,
        remainingBudget
      )
    }
    return value === true
      ? { isViolated: false, budget: remainingBudget }
      : this.#reportViolation({ self, budget: remainingBudget, path }, variables)
  }

  #variables(self: unknown, oldSelf: unknown): Readonly<Record<string, Value>> {
    const read = (data: unknown): Value =>
      jsonToValue(data, this.#schema, this.#isObject || this.#schema['x-kubernetes-embedded-resource'] === true)
    const selfVariable = { self: read(self) }
    if (!this.isTransition) return selfVariable
    if (this.#spec.optionalOldSelf !== true) return { ...selfVariable, oldSelf: read(oldSelf) }
    return { ...selfVariable, oldSelf: oldSelf === undefined ? emptyOptional : new Optional(read(oldSelf)) }
  }

  #reportViolation({ self, budget, path = '' }: RuleInput, variables: Readonly<Record<string, Value>>): RuleOutcome {
    const { message = '', rule, reason, fieldPath = '' } = this.#spec
    const relativePath = fieldPath === '' ? undefined : parseFieldPath(fieldPath, this.#schema)
    const errorPath = relativePath === undefined ? path : field.child(path, relativePath)
    const evaluatedMessage =
      this.#message === undefined ? undefined : evaluateMessage(this.#message, variables, budget, this.#gates)
    if (evaluatedMessage !== undefined && evaluatedMessage.budget < 0) {
      return {
        isViolated: true,
        budget: -1,
        error: field.invalid(errorPath, this.#schema.type ?? '', evaluatedMessage.text ?? '')
      }
    }
    const detail = evaluatedMessage?.text ?? (message === '' ? `failed rule: ${rule.trim()}` : message.trim())
    const { type = '' } = this.#schema
    const scalar = type === 'object' || type === 'array' ? undefined : self
    const displayedValue = this.#gates?.has('CELErrorsShowValues') ? scalar : type
    return {
      isViolated: true,
      budget: evaluatedMessage?.budget ?? budget,
      error: createFieldError(reason, errorPath, displayedValue, detail)
    }
  }
}

/** `displayedValue` is the value to print in the message. If it is undefined, the message has no value. */
function createFieldError(
  reason: string | undefined,
  path: string,
  displayedValue: unknown,
  detail: string
): FieldError {
  if (reason === 'FieldValueForbidden') return field.forbidden(path, detail)
  if (reason === 'FieldValueRequired') return field.required(path, detail)
  const isDuplicate = reason === 'FieldValueDuplicate'
  const error = isDuplicate ? field.duplicate(path, displayedValue) : field.invalid(path, displayedValue, detail)
  return displayedValue === undefined
    ? { ...error, message: isDuplicate ? 'Duplicate value' : `Invalid value: ${detail}` }
    : error
}

function evaluate(
  { program }: CompiledExpression,
  variables: Readonly<Record<string, Value>>,
  gates?: Gates
): EvaluationResult {
  const meter = new CostMeter(evaluationCostMax, gates)
  try {
    return { value: program.run(variables, meter), cost: meter.cost, isTooCostly: false }
  } catch (error) {
    if (error instanceof CostExceeded)
      return { value: new ErrorValue(error.message), cost: meter.cost, isTooCostly: true }
    throw error
  }
}

/**
 * Evaluates a `messageExpression`. If the result has no `text`, the caller falls back to the rule's static message. If
 * its `budget` is negative, `text` explains why no further rules are evaluated.
 */
function evaluateMessage(
  message: CompiledExpression,
  variables: Readonly<Record<string, Value>>,
  budget: number,
  gates?: Gates
): { text?: string; budget: number } {
  const { value, cost, isTooCostly } = evaluate(message, variables, gates)
  const remainingBudget = budget - cost
  if (remainingBudget < 0) return { budget: -1, text: `messageExpression evaluation failed due to ${outOfBudget}` }
  if (isTooCostly)
    return {
      budget: -1,
      text: 'no further validation rules will be run due to call cost exceeds limit for messageExpression'
    }
  const text = typeof value === 'string' ? value.trim() : ''
  const isUsable = text !== '' && text.length <= messageBytesMax && !text.includes('\n')
  return isUsable ? { text, budget: remainingBudget } : { budget: remainingBudget }
}
