// Collects field errors while validation walks through an object.
//
// Each check is a function that receives the validator, positioned at the field to check. Validation runs on every
// write and nearly all objects are valid, so a valid field causes no string building and no allocation.

import { defaultGates, type Gates } from '../feature-gates/index.js'
import {
  type FieldError,
  field,
  type LabelSelector,
  labelValueErrors,
  type NameCheck,
  qualifiedNameErrors
} from '../object/index.js'
import { FieldWalker } from './field-walker.js'

export const nonNegativeMessage = 'must be greater than or equal to 0'

export class FieldValidator extends FieldWalker {
  readonly errors: FieldError[] = []
  /** Validation rules may depend on these feature gates. */
  readonly gates: Gates
  #firstIndexes: Map<readonly unknown[], ReadonlyMap<unknown, number>> | undefined

  constructor(root = '', gates = defaultGates) {
    super(...(root === '' ? [] : [root]))
    this.gates = gates
  }

  protected override isDone(): boolean {
    return field.isErrorListFull(this.errors)
  }

  /**
   * Returns whether an earlier item has the same key, which by default is the item itself. Each list is scanned only
   * once.
   */
  isRepeated<T>(items: readonly T[], index: number, keyOf: (item: T) => unknown = item => item): boolean {
    if (index === 0) return false
    this.#firstIndexes ??= new Map()
    const firstIndexes = this.#firstIndexes.getOrInsertComputed(
      items,
      () => new Map(items.map((item, at) => [keyOf(item), at] as const).reverse())
    )
    return firstIndexes.get(keyOf(items[index] as T)) !== index
  }

  required(name: string, detail = ''): void {
    field.addError(this.errors, () => field.required(this.path(name), detail))
  }

  forbidden(name: string, detail: string): void {
    field.addError(this.errors, () => field.forbidden(this.path(name), detail))
  }

  invalid(name: string, value: unknown, detail: string): void {
    field.addError(this.errors, () => field.invalid(this.path(name), value, detail))
  }

  /** Reports an invalid field where upstream does not show the value. */
  invalidWithoutValue(name: string, detail: string): void {
    field.addError(this.errors, () => ({
      reason: 'FieldValueInvalid',
      field: this.path(name),
      message: `Invalid value: ${detail}`
    }))
  }

  duplicate(name: string, value: unknown, detail = ''): void {
    field.addError(this.errors, () => withDetail(field.duplicate(this.path(name), value), detail))
  }

  notFound(name: string, value: unknown, detail = ''): void {
    field.addError(this.errors, () => withDetail(field.notFound(this.path(name), value), detail))
  }

  notSupported(name: string, value: unknown, supported: readonly string[]): void {
    field.addError(this.errors, () => field.notSupported(this.path(name), value, supported))
  }

  tooLong(name: string, bytesMax: number): void {
    field.addError(this.errors, () => field.tooLong(this.path(name), bytesMax))
  }

  tooMany(name: string, count: number, max: number): void {
    field.addError(this.errors, () => field.tooMany(this.path(name), count, max))
  }

  /** Reports a missing or empty value as required. */
  requireNonEmpty(name: string, value: string | undefined): void {
    if (value === undefined || value === '') this.required(name)
  }

  match(name: string, value: string, check: NameCheck): void {
    for (const message of check(value)) this.invalid(name, value, message)
  }

  /** Like `match`, but only if there is a value. */
  matchIfSet(name: string, value: string | undefined, check: NameCheck): void {
    if (value !== undefined && value !== '') this.match(name, value, check)
  }

  /** The value is required and must match. */
  matchRequired(name: string, value: string | undefined, check: NameCheck): void {
    if (value === undefined || value === '') this.required(name)
    else this.match(name, value, check)
  }

  /** The value is required and must be supported. */
  oneOf(name: string, value: string | undefined, supported: readonly string[]): void {
    if (value === undefined || value === '') this.required(name)
    else if (!supported.includes(value)) this.notSupported(name, value, supported)
  }

  /** The value must be supported if it is present. '' counts as present. */
  oneOfIfSet(name: string, value: string | undefined, supported: readonly string[]): void {
    if (value !== undefined && !supported.includes(value)) this.notSupported(name, value, supported)
  }

  nonNegative(name: string, value: number | undefined): void {
    if (value !== undefined && value < 0) this.invalid(name, value, nonNegativeMessage)
  }

  labels(name: string, labels: Readonly<Record<string, string>> | undefined): void {
    for (const key in labels) {
      this.match(name, key, qualifiedNameErrors)
      this.match(name, labels[key] as string, labelValueErrors)
    }
  }

  /** Reports labels that do not match the object's own selector. */
  selectorMismatch(name: string, labels: Readonly<Record<string, string>> | undefined): void {
    this.invalid(name, labels === undefined ? null : sortedByKey(labels), '`selector` does not match template `labels`')
  }

  labelSelector(name: string, selector: LabelSelector | undefined): void {
    this.within(name, selector, validateSelector)
  }
}

/** Sorts the keys, as Go does when it prints a map. */
export const sortedByKey = (labels: Readonly<Record<string, string>>): object =>
  Object.fromEntries(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)))

const withDetail = (error: FieldError, detail: string): FieldError =>
  detail === '' ? error : { ...error, message: `${error.message}: ${detail}` }

function validateSelector(validator: FieldValidator, selector: LabelSelector): void {
  validator.labels('matchLabels', selector.matchLabels)
  validator.each('matchExpressions', selector.matchExpressions, validateRequirement)
}

interface Requirement {
  readonly key?: string
  readonly operator?: string
  readonly values?: readonly string[]
}

function validateRequirement(
  validator: FieldValidator,
  { key = '', operator = '', values = noValues }: Requirement
): void {
  if (operator === 'In' || operator === 'NotIn') {
    if (values.length === 0) validator.required('values', "must be specified when `operator` is 'In' or 'NotIn'")
  } else if (operator === 'Exists' || operator === 'DoesNotExist') {
    if (values.length > 0)
      validator.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
  } else validator.invalid('operator', operator, 'not a valid selector operator')
  validator.match('key', key, qualifiedNameErrors)
  validator.each('values', values, validateLabelValue)
}

const noValues: readonly string[] = []

export function validateLabelValue(validator: FieldValidator, value: string): void {
  validator.match('', value, labelValueErrors)
}
