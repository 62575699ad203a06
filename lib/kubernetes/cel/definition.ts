// Validates the CEL rules of a CustomResourceDefinition. Their fields must be well formed, they must compile, and their
// estimated cost must be within the limits (apiextensions, pkg/apis/apiextensions/validation).

import type { Gates } from '../gates/index.js'
import { type FieldError, field } from '../object/index.js'
import { parseFieldPath } from './field-path.js'
import { costFault, definitionCostMax, ruleCostMax, timesAtMost } from './limits.js'
import { compileRule, type Rule } from './rule.js'
import { itemsOf, type RuleSchema, type RuleText, valuesOf } from './schema/json-schema.js'

const reasons = ['FieldValueDuplicate', 'FieldValueForbidden', 'FieldValueInvalid', 'FieldValueRequired']
/** How many of the costliest rules are reported. Each must cost at least 1% of the total budget. */
const namedMax = 4

/** A node of the schema, with its position in the schema tree. */
interface Place {
  readonly schema: RuleSchema
  readonly path: string
  readonly isRoot: boolean
  /** The maximum number of values that one object can have at this node, or undefined if the schema sets no limit. */
  readonly countMax: number | undefined
  /** The path of the outermost enclosing list whose items cannot be matched to their previous values on an update. */
  readonly uncorrelated: string | undefined
}

/** Expects a schema that is otherwise valid. `path` is the schema's location. */
export function definitionFaults(schema: RuleSchema, path: string, gates?: Gates): readonly FieldError[] {
  const review = new Review()
  const places = [...placesOf({ schema, path, isRoot: true, countMax: 1, uncorrelated: undefined })]
  for (const place of places) for (const [index, rule] of rulesAt(place).entries()) review.read(rule, place, index)
  if (review.faults.length > 0) return review.faults
  for (const place of places) for (const [index, rule] of rulesAt(place).entries()) review.compile(rule, place, index, gates)
  review.addUp(path)
  return review.faults
}

const rulesAt = ({ schema }: Place): readonly RuleText[] => schema['x-kubernetes-validations'] ?? []

function* placesOf(place: Place): Generator<Place> {
  yield place
  const { schema, path } = place
  const within = (part: RuleSchema, name: string, max: number | undefined, isCorrelated: boolean): Place => ({
    schema: part,
    path: `${path}.${name}`,
    isRoot: false,
    countMax: place.countMax === undefined || max === undefined ? undefined : timesAtMost(place.countMax, Math.max(0, max)),
    uncorrelated: place.uncorrelated ?? (isCorrelated ? undefined : path)
  })
  for (const [name, part] of Object.entries(schema.properties ?? {})) yield* placesOf(within(part, `properties[${name}]`, 1, true))
  const values = valuesOf(schema)
  if (values !== undefined) yield* placesOf(within(values, 'additionalProperties', schema.maxProperties, true))
  const items = itemsOf(schema)
  if (items !== undefined) yield* placesOf(within(items, 'items', schema.maxItems, schema['x-kubernetes-list-type'] === 'map'))
}

class Review {
  readonly faults: FieldError[] = []
  readonly #costs: { readonly path: string; readonly cost: number }[] = []

  /** Runs the checks that do not require compiling the rule. */
  read({ rule, message = '', messageExpression = '', reason, fieldPath = '' }: RuleText, place: Place, index: number): void {
    const at = (name: string): string => `${place.path}.x-kubernetes-validations[${index}].${name}`
    const hasBreak = (text: string): boolean => /[\n\r]/.test(text)
    const isBlank = (text: string): boolean => text !== '' && text.trim() === ''
    if (rule.trim() === '') this.faults.push(field.required(at('rule'), 'rule is not specified'))
    else if (isBlank(message)) this.faults.push(field.invalid(at('message'), message, 'must be non-empty if specified'))
    else if (hasBreak(message.trim())) this.faults.push(field.invalid(at('message'), message, 'must not contain line breaks'))
    else if (hasBreak(rule.trim()) && message === '') {
      this.faults.push(field.required(at('message'), 'message must be specified if rule contains line breaks'))
    }
    if (isBlank(messageExpression))
      this.faults.push(field.required(at('messageExpression'), 'messageExpression must be non-empty if specified'))
    if (reason !== undefined && !reasons.includes(reason)) this.faults.push(field.notSupported(at('reason'), reason, reasons))
    if (isBlank(fieldPath)) this.faults.push(field.invalid(at('fieldPath'), fieldPath, 'must be non-empty if specified'))
    if (hasBreak(fieldPath)) this.faults.push(field.invalid(at('fieldPath'), fieldPath, 'must not contain line breaks'))
    if (fieldPath !== '' && parseFieldPath(fieldPath, place.schema) === undefined) {
      this.faults.push(field.invalid(at('fieldPath'), fieldPath, 'must be a valid path'))
    }
  }

  compile(text: RuleText, { schema, path, isRoot, countMax, uncorrelated }: Place, index: number, gates?: Gates): void {
    const own = `${path}.x-kubernetes-validations[${index}]`
    const result = compileRule({ schema, rule: text, isObject: isRoot, path: own, gates })
    if (!result.ok) {
      this.faults.push(...result.faults)
      return
    }
    const { rule } = result
    this.#weigh(rule, own, countMax ?? rule.countMax)
    if (rule.isTransition && uncorrelated !== undefined) {
      const detail = `oldSelf cannot be used on the uncorrelatable portion of the schema within ${uncorrelated}`
      this.faults.push(field.invalid(`${own}.rule`, text.rule, detail))
    }
    if (!rule.isTransition && text.optionalOldSelf !== undefined) {
      this.faults.push(field.invalid(`${own}.optionalOldSelf`, text.optionalOldSelf, 'may not be set if oldSelf is not used in rule'))
    }
  }

  #weigh({ costMax, messageCostMax }: Rule, path: string, count: number): void {
    const costs = [
      { path: `${path}.rule`, cost: timesAtMost(costMax, count), what: 'estimated rule cost' },
      { path: `${path}.messageExpression`, cost: messageCostMax, what: 'estimated messageExpression cost' }
    ]
    for (const { path: place, cost, what } of costs) {
      this.#costs.push({ path: place, cost })
      const fault = costFault(what, cost, ruleCostMax)
      if (fault !== undefined) this.faults.push(field.forbidden(place, fault))
    }
  }

  addUp(path: string): void {
    const total = this.#costs.reduce((sum, { cost }) => sum + cost, 0)
    const fault = costFault('x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema', total, definitionCostMax)
    if (fault === undefined) return
    const costly = this.#costs.filter(({ cost }) => cost >= definitionCostMax / 100).sort((a, b) => b.cost - a.cost)
    for (const { path: place } of costly.slice(0, namedMax)) {
      this.faults.push(field.forbidden(place, 'contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema'))
    }
    this.faults.push(field.forbidden(path, fault))
  }
}
