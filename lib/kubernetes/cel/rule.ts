// Compiles and evaluates one entry of `x-kubernetes-validations` (apiextensions, pkg/apiserver/schema/cel).
//
// An evaluation stops when it reaches its cost limit and then returns an error, so a value is never accepted because it
// was too costly to check. The result depends only on the inputs.

import { defaultGates, type Gates } from '../gates/index.js'
import { type FieldError, field } from '../object/index.js'
import { optionalOf } from './checking/typing.js'
import { type Compiled, compileExpression, type Purpose } from './compile.js'
import { parseFieldPath } from './field-path.js'
import { evaluationCostMax, messageBytesMax } from './limits.js'
import { readData } from './schema/data.js'
import { declarationOf, requestBytesMax, sizeWithin } from './schema/declaration.js'
import type { RuleSchema, RuleText } from './schema/json-schema.js'
import { CostExceeded, Meter } from './values/meter.js'
import { Failure, nothing, Optional, type Value } from './values/value.js'

export interface RuleRequest {
  /** The schema of the value that the rule applies to. */
  readonly schema: RuleSchema
  readonly rule: RuleText
  readonly gates?: Gates | undefined
  /** Whether the value is a whole API object, with a kind and a name. */
  readonly isObject?: boolean
  /** The rule's path, for compilation errors, such as `….x-kubernetes-validations[0]`. */
  readonly path?: string
}

export type RuleResult = { readonly ok: true; readonly rule: Rule } | { readonly ok: false; readonly faults: readonly FieldError[] }

export interface Rule {
  /** Whether this is a transition rule, which is a rule that references `oldSelf`. */
  readonly isTransition: boolean
  /** The estimated worst-case cost of one evaluation, based on the size limits in the schema. */
  readonly costMax: number
  readonly messageCostMax: number
  /** The number of values of the rule's schema that fit into one request. It applies if the schema sets no limit. */
  readonly countMax: number
  evaluate(question: Question): Answer
}

export interface Question {
  readonly self: unknown
  /** The previous value, or undefined if there was none. */
  readonly oldSelf?: unknown
  /** The remaining cost budget for this object. */
  readonly budget: number
  /** The value's path, for error messages. */
  readonly path?: string
}

export interface Answer {
  /** This is undefined if the rule holds or does not apply. */
  readonly fault?: FieldError
  /** True if the value violates the rule. It is false if the rule holds or could not be evaluated. */
  readonly isBroken: boolean
  /** The remaining cost budget. If it is negative, no further rules are evaluated. */
  readonly budget: number
}

export function compileRule({ schema, rule, isObject = false, path = '', gates = defaultGates }: RuleRequest): RuleResult {
  const invalid = (name: string, detail: string): RuleResult => ({
    ok: false,
    faults: [field.invalid(field.child(path, name), printed(rule), detail)]
  })
  const declaration = declarationOf(schema, isObject || schema['x-kubernetes-embedded-resource'] === true)
  if (declaration === undefined) return invalid('rule', 'unable to convert structural schema to CEL declarations')
  const { type } = declaration
  const oldSelf = rule.optionalOldSelf === true ? optionalOf(type) : type
  const purpose: Omit<Purpose, 'gives'> = {
    variables: { self: type, oldSelf },
    gates,
    sizeAt: steps => sizeWithin(declaration, steps, gates.has('CELBoundedNames'))
  }
  const compiled = compileExpression(rule.rule, { ...purpose, gives: 'bool' })
  if (!compiled.ok) return invalid('rule', compiled.fault)
  const { messageExpression = '' } = rule
  const message = messageExpression === '' ? undefined : compileExpression(messageExpression, { ...purpose, gives: 'string' })
  if (message?.ok === false) return invalid('messageExpression', `messageExpression ${message.fault}`)
  const countMax = Math.floor(requestBytesMax / (declaration.bytesMin + 1))
  return { ok: true, rule: new CompiledRule({ schema, rule, isObject, gates }, compiled.compiled, message?.compiled, countMax) }
}

/** Uses the field names of the Go struct, which appear in upstream's error messages. */
const printed = (rule: RuleText): object => ({
  Rule: rule.rule,
  Message: rule.message ?? '',
  MessageExpression: rule.messageExpression ?? '',
  Reason: rule.reason ?? null,
  FieldPath: rule.fieldPath ?? '',
  OptionalOldSelf: rule.optionalOldSelf ?? null
})

const outOfBudget = 'running out of cost budget, no further validation rules will be run'

/** The value and the actual cost of one evaluation. */
interface Result {
  readonly value: Value
  readonly cost: number
  readonly isTooCostly: boolean
}

class CompiledRule implements Rule {
  readonly isTransition: boolean
  readonly costMax: number
  readonly messageCostMax: number
  readonly countMax: number
  readonly #schema: RuleSchema
  readonly #text: RuleText
  readonly #isObject: boolean
  readonly #gates: Gates | undefined
  readonly #rule: Compiled
  readonly #message: Compiled | undefined

  constructor({ schema, rule, isObject = false, gates }: RuleRequest, compiled: Compiled, message: Compiled | undefined, countMax: number) {
    this.#schema = schema
    this.#text = rule
    this.#isObject = isObject
    this.#gates = gates
    this.#rule = compiled
    this.#message = message
    this.isTransition = compiled.variables.has('oldSelf')
    this.costMax = compiled.costMax
    this.messageCostMax = message?.costMax ?? 0
    this.countMax = countMax
  }

  evaluate({ self, oldSelf, budget, path = '' }: Question): Answer {
    const hasOld = oldSelf !== undefined && oldSelf !== null
    if (self === undefined || self === null || (this.isTransition && !hasOld && this.#text.optionalOldSelf !== true)) {
      return { isBroken: false, budget }
    }
    const failed = (detail: string, left: number): Answer => ({
      isBroken: false,
      budget: left,
      fault: field.invalid(path, this.#schema.type ?? '', detail)
    })
    if (budget <= 0) return failed(`validation failed due to ${outOfBudget}`, -1)
    const variables = this.#variables(self, hasOld ? oldSelf : undefined)
    const { value, cost, isTooCostly } = evaluate(this.#rule, variables, this.#gates)
    const left = budget - cost
    if (left < 0) return failed(`validation failed due to ${outOfBudget}`, -1)
    const said = this.#text.message?.trim() || this.#text.rule.trim()
    if (isTooCostly) {
      const why = (value as Failure).text
      return failed(`'${why}': no further validation rules will be run due to call cost exceeds limit for rule: ${said}`, -1)
    }
    if (value instanceof Failure) {
      const isMismatch = value.text.startsWith('no such overload')
      const detail = 'call arguments did not match a supported operator, function or macro signature for rule'
      return failed(isMismatch ? `'${value.text}': ${detail}: ${said}` : `${value.text} evaluating rule: ${said}`, left)
    }
    return value === true ? { isBroken: false, budget: left } : this.#broken({ self, budget: left, path }, variables)
  }

  #variables(self: unknown, oldSelf: unknown): Readonly<Record<string, Value>> {
    const read = (data: unknown): Value =>
      readData(data, this.#schema, this.#isObject || this.#schema['x-kubernetes-embedded-resource'] === true)
    const own = { self: read(self) }
    if (!this.isTransition) return own
    if (this.#text.optionalOldSelf !== true) return { ...own, oldSelf: read(oldSelf) }
    return { ...own, oldSelf: oldSelf === undefined ? nothing : new Optional(read(oldSelf)) }
  }

  #broken({ self, budget, path = '' }: Question, variables: Readonly<Record<string, Value>>): Answer {
    const { message = '', rule, reason, fieldPath = '' } = this.#text
    const below = fieldPath === '' ? undefined : parseFieldPath(fieldPath, this.#schema)
    const place = below === undefined ? path : field.child(path, below)
    const spoken = this.#message === undefined ? undefined : evaluateMessage(this.#message, variables, budget, this.#gates)
    if (spoken !== undefined && spoken.budget < 0) {
      return { isBroken: true, budget: -1, fault: field.invalid(place, this.#schema.type ?? '', spoken.text ?? '') }
    }
    const detail = spoken?.text ?? (message === '' ? `failed rule: ${rule.trim()}` : message.trim())
    const { type = '' } = this.#schema
    const scalar = type === 'object' || type === 'array' ? undefined : self
    const shown = this.#gates?.has('CELErrorsShowValues') ? scalar : type
    return { isBroken: true, budget: spoken?.budget ?? budget, fault: faultOf(reason, place, shown, detail) }
  }
}

/** `shown` is the value to print in the message. If it is undefined, the message has no value. */
function faultOf(reason: string | undefined, path: string, shown: unknown, detail: string): FieldError {
  if (reason === 'FieldValueForbidden') return field.forbidden(path, detail)
  if (reason === 'FieldValueRequired') return field.required(path, detail)
  const isDuplicate = reason === 'FieldValueDuplicate'
  const fault = isDuplicate ? field.duplicate(path, shown) : field.invalid(path, shown, detail)
  return shown === undefined ? { ...fault, message: isDuplicate ? 'Duplicate value' : `Invalid value: ${detail}` } : fault
}

function evaluate({ program }: Compiled, variables: Readonly<Record<string, Value>>, gates?: Gates): Result {
  const meter = new Meter(evaluationCostMax, gates)
  try {
    return { value: program.run(variables, meter), cost: meter.cost, isTooCostly: false }
  } catch (error) {
    if (error instanceof CostExceeded) return { value: new Failure(error.message), cost: meter.cost, isTooCostly: true }
    throw error
  }
}

/**
 * Evaluates a `messageExpression`. If the result has no `text`, the caller falls back to the rule's static message. If
 * its `budget` is negative, `text` explains why no further rules are evaluated.
 */
function evaluateMessage(
  message: Compiled,
  variables: Readonly<Record<string, Value>>,
  budget: number,
  gates?: Gates
): { text?: string; budget: number } {
  const { value, cost, isTooCostly } = evaluate(message, variables, gates)
  const left = budget - cost
  if (left < 0) return { budget: -1, text: `messageExpression evaluation failed due to ${outOfBudget}` }
  if (isTooCostly)
    return { budget: -1, text: 'no further validation rules will be run due to call cost exceeds limit for messageExpression' }
  const text = typeof value === 'string' ? value.trim() : ''
  const isUsable = text !== '' && text.length <= messageBytesMax && !text.includes('\n')
  return isUsable ? { text, budget: left } : { budget: left }
}
