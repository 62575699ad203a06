// Validates the CEL rules of a CustomResourceDefinition. Their fields must be well formed, they must compile, and their
// estimated cost must be within the limits (apiextensions, pkg/apis/apiextensions/validation).

import type { Gates } from '../feature-gates/index.js'
import { type FieldError, field } from '../object/index.js'
import { costLimitError, crdCostMax, ruleCostMax, saturatingMultiply } from './cost-limits.js'
import { parseFieldPath } from './field-path.js'
import { itemSchemaOf, mapValueSchemaOf, type RuleSchema, type ValidationRuleSpec } from './schema/json-schema.js'
import { compileRule, type ValidationRule } from './validation-rule.js'

const reasons = ['FieldValueDuplicate', 'FieldValueForbidden', 'FieldValueInvalid', 'FieldValueRequired']
/**
 * How many of the costliest rules are reported. A rule is reported only if it costs at least 1% of the total budget.
 */
const reportedRulesMax = 4

/** A node of the schema, with its position in the schema tree. */
interface SchemaLocation {
  readonly schema: RuleSchema
  readonly path: string
  readonly isRoot: boolean
  /** The maximum number of values that one object can have at this node, or undefined if the schema sets no limit. */
  readonly countMax: number | undefined
  /** The path of the outermost enclosing list whose items cannot be matched to their previous values on an update. */
  readonly uncorrelatablePath: string | undefined
}

/** Expects a schema that is otherwise valid. `path` is the schema's location. */
export function validateCrdRules(schema: RuleSchema, path: string, gates?: Gates): readonly FieldError[] {
  const validator = new RuleValidator()
  const locations = [...walkSchema({ schema, path, isRoot: true, countMax: 1, uncorrelatablePath: undefined })]
  for (const location of locations)
    for (const [index, rule] of rulesAt(location).entries()) validator.validateFields(rule, location, index)
  if (validator.errors.length > 0) return validator.errors
  for (const location of locations)
    for (const [index, rule] of rulesAt(location).entries()) validator.compile(rule, location, index, gates)
  validator.checkTotalCost(path)
  return validator.errors
}

const rulesAt = ({ schema }: SchemaLocation): readonly ValidationRuleSpec[] => schema['x-kubernetes-validations'] ?? []

function* walkSchema(location: SchemaLocation): Generator<SchemaLocation> {
  yield location
  const { schema, path } = location
  const childLocation = (
    childSchema: RuleSchema,
    name: string,
    max: number | undefined,
    isCorrelated: boolean
  ): SchemaLocation => ({
    schema: childSchema,
    path: `${path}.${name}`,
    isRoot: false,
    countMax:
      location.countMax === undefined || max === undefined
        ? undefined
        : saturatingMultiply(location.countMax, Math.max(0, max)),
    uncorrelatablePath: location.uncorrelatablePath ?? (isCorrelated ? undefined : path)
  })
  for (const [name, childSchema] of Object.entries(schema.properties ?? {}))
    yield* walkSchema(childLocation(childSchema, `properties[${name}]`, 1, true))
  const values = mapValueSchemaOf(schema)
  if (values !== undefined) yield* walkSchema(childLocation(values, 'additionalProperties', schema.maxProperties, true))
  const items = itemSchemaOf(schema)
  if (items !== undefined)
    yield* walkSchema(childLocation(items, 'items', schema.maxItems, schema['x-kubernetes-list-type'] === 'map'))
}

class RuleValidator {
  readonly errors: FieldError[] = []
  readonly #costs: { readonly path: string; readonly cost: number }[] = []

  /** Runs the checks that do not require compiling the rule. */
  validateFields(
    { rule, message = '', messageExpression = '', reason, fieldPath = '' }: ValidationRuleSpec,
    location: SchemaLocation,
    index: number
  ): void {
    const pathOf = (name: string): string => `${location.path}.x-kubernetes-validations[${index}].${name}`
    const hasLineBreak = (text: string): boolean => /[\n\r]/.test(text)
    const isBlank = (text: string): boolean => text !== '' && text.trim() === ''
    if (rule.trim() === '') this.errors.push(field.required(pathOf('rule'), 'rule is not specified'))
    else if (isBlank(message))
      this.errors.push(field.invalid(pathOf('message'), message, 'must be non-empty if specified'))
    else if (hasLineBreak(message.trim()))
      this.errors.push(field.invalid(pathOf('message'), message, 'must not contain line breaks'))
    else if (hasLineBreak(rule.trim()) && message === '') {
      this.errors.push(field.required(pathOf('message'), 'message must be specified if rule contains line breaks'))
    }
    if (isBlank(messageExpression))
      this.errors.push(field.required(pathOf('messageExpression'), 'messageExpression must be non-empty if specified'))
    if (reason !== undefined && !reasons.includes(reason))
      this.errors.push(field.notSupported(pathOf('reason'), reason, reasons))
    if (isBlank(fieldPath))
      this.errors.push(field.invalid(pathOf('fieldPath'), fieldPath, 'must be non-empty if specified'))
    if (hasLineBreak(fieldPath))
      this.errors.push(field.invalid(pathOf('fieldPath'), fieldPath, 'must not contain line breaks'))
    if (fieldPath !== '' && parseFieldPath(fieldPath, location.schema) === undefined) {
      this.errors.push(field.invalid(pathOf('fieldPath'), fieldPath, 'must be a valid path'))
    }
  }

  compile(
    text: ValidationRuleSpec,
    { schema, path, isRoot, countMax, uncorrelatablePath }: SchemaLocation,
    index: number,
    gates?: Gates
  ): void {
    const rulePath = `${path}.x-kubernetes-validations[${index}]`
    const result = compileRule({ schema, rule: text, isObject: isRoot, path: rulePath, gates })
    if (!result.ok) {
      this.errors.push(...result.errors)
      return
    }
    const { rule } = result
    this.#checkCost(rule, rulePath, countMax ?? rule.countMax)
    if (rule.isTransition && uncorrelatablePath !== undefined) {
      const detail = `oldSelf cannot be used on the uncorrelatable portion of the schema within ${uncorrelatablePath}`
      this.errors.push(field.invalid(`${rulePath}.rule`, text.rule, detail))
    }
    if (!rule.isTransition && text.optionalOldSelf !== undefined) {
      this.errors.push(
        field.invalid(
          `${rulePath}.optionalOldSelf`,
          text.optionalOldSelf,
          'may not be set if oldSelf is not used in rule'
        )
      )
    }
  }

  #checkCost({ costMax, messageCostMax }: ValidationRule, path: string, count: number): void {
    const costs = [
      { path: `${path}.rule`, cost: saturatingMultiply(costMax, count), label: 'estimated rule cost' },
      { path: `${path}.messageExpression`, cost: messageCostMax, label: 'estimated messageExpression cost' }
    ]
    for (const { path: location, cost, label } of costs) {
      this.#costs.push({ path: location, cost })
      const error = costLimitError(label, cost, ruleCostMax)
      if (error !== undefined) this.errors.push(field.forbidden(location, error))
    }
  }

  checkTotalCost(path: string): void {
    const total = this.#costs.reduce((sum, { cost }) => sum + cost, 0)
    const error = costLimitError(
      'x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema',
      total,
      crdCostMax
    )
    if (error === undefined) return
    const costly = this.#costs.filter(({ cost }) => cost >= crdCostMax / 100).sort((a, b) => b.cost - a.cost)
    for (const { path: location } of costly.slice(0, reportedRulesMax)) {
      this.errors.push(
        field.forbidden(
          location,
          'contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema'
        )
      )
    }
    this.errors.push(field.forbidden(path, error))
  }
}
