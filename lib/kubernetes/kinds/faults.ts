// Collects field errors while validation walks through an object.
//
// Each check is a function that receives the validator, positioned at the field to check. Validation runs on every
// write and nearly all objects are valid, so a valid field causes no string building and no allocation.

import { defaultGates, type Gates } from '../gates/index.js'
import { type FieldError, field, type LabelSelector, labelValueFaults, type NameCheck, qualifiedNameFaults } from '../object/index.js'
import { Walk } from './walk.js'

export const negativeFault = 'must be greater than or equal to 0'

export class Faults extends Walk {
  readonly errors: FieldError[] = []
  /** Validation rules may depend on these feature gates. */
  readonly gates: Gates
  #firsts: Map<readonly unknown[], ReadonlyMap<unknown, number>> | undefined

  constructor(root = '', gates = defaultGates) {
    super(...(root === '' ? [] : [root]))
    this.gates = gates
  }

  protected override isDone(): boolean {
    return field.isOverfull(this.errors)
  }

  /** Whether an earlier item is equal or has the same key. Each list is scanned only once. */
  isRepeated<T>(items: readonly T[], index: number, keyOf: (item: T) => unknown = item => item): boolean {
    if (index === 0) return false
    this.#firsts ??= new Map()
    const firsts = this.#firsts.get(items) ?? new Map(items.map((item, at) => [keyOf(item), at] as const).reverse())
    this.#firsts.set(items, firsts)
    return firsts.get(keyOf(items[index] as T)) !== index
  }

  required(name: string, detail = ''): void {
    field.addFault(this.errors, () => field.required(this.path(name), detail))
  }

  forbidden(name: string, detail: string): void {
    field.addFault(this.errors, () => field.forbidden(this.path(name), detail))
  }

  invalid(name: string, value: unknown, detail: string): void {
    field.addFault(this.errors, () => field.invalid(this.path(name), value, detail))
  }

  /** Reports an invalid field where upstream does not show the value. */
  wrong(name: string, detail: string): void {
    field.addFault(this.errors, () => ({ reason: 'FieldValueInvalid', field: this.path(name), message: `Invalid value: ${detail}` }))
  }

  duplicate(name: string, value: unknown, detail = ''): void {
    field.addFault(this.errors, () => detailed(field.duplicate(this.path(name), value), detail))
  }

  notFound(name: string, value: unknown, detail = ''): void {
    field.addFault(this.errors, () => detailed(field.notFound(this.path(name), value), detail))
  }

  notSupported(name: string, value: unknown, supported: readonly string[]): void {
    field.addFault(this.errors, () => field.notSupported(this.path(name), value, supported))
  }

  tooLong(name: string, bytesMax: number): void {
    field.addFault(this.errors, () => field.tooLong(this.path(name), bytesMax))
  }

  tooMany(name: string, count: number, max: number): void {
    field.addFault(this.errors, () => field.tooMany(this.path(name), count, max))
  }

  /** Reports a missing or empty value as required. */
  needs(name: string, value: string | undefined): void {
    if (value === undefined || value === '') this.required(name)
  }

  match(name: string, value: string, check: NameCheck): void {
    for (const fault of check(value)) this.invalid(name, value, fault)
  }

  /** Like `match`, but only if there is a value. */
  matchGiven(name: string, value: string | undefined, check: NameCheck): void {
    if (value !== undefined && value !== '') this.match(name, value, check)
  }

  /** The value is required and must match. */
  matchNeeded(name: string, value: string | undefined, check: NameCheck): void {
    if (value === undefined || value === '') this.required(name)
    else this.match(name, value, check)
  }

  /** The value is required and must be supported. */
  oneOf(name: string, value: string | undefined, supported: readonly string[]): void {
    if (value === undefined || value === '') this.required(name)
    else if (!supported.includes(value)) this.notSupported(name, value, supported)
  }

  /** The value must be supported if it is present. '' counts as present. */
  oneOfGiven(name: string, value: string | undefined, supported: readonly string[]): void {
    if (value !== undefined && !supported.includes(value)) this.notSupported(name, value, supported)
  }

  nonNegative(name: string, value: number | undefined): void {
    if (value !== undefined && value < 0) this.invalid(name, value, negativeFault)
  }

  labels(name: string, labels: Readonly<Record<string, string>> | undefined): void {
    for (const key in labels) {
      this.match(name, key, qualifiedNameFaults)
      this.match(name, labels[key] as string, labelValueFaults)
    }
  }

  /** Reports labels that do not match the object's own selector. */
  mislabelled(name: string, labels: Readonly<Record<string, string>> | undefined): void {
    this.invalid(name, labels === undefined ? null : inOrder(labels), '`selector` does not match template `labels`')
  }

  labelSelector(name: string, selector: LabelSelector | undefined): void {
    this.within(name, selector, validateSelector)
  }
}

/** Sorts the keys, as Go does when it prints a map. */
export const inOrder = (labels: Readonly<Record<string, string>>): object =>
  Object.fromEntries(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)))

const detailed = (error: FieldError, detail: string): FieldError =>
  detail === '' ? error : { ...error, message: `${error.message}: ${detail}` }

function validateSelector(faults: Faults, selector: LabelSelector): void {
  faults.labels('matchLabels', selector.matchLabels)
  faults.each('matchExpressions', selector.matchExpressions, validateRequirement)
}

interface Requirement {
  readonly key?: string
  readonly operator?: string
  readonly values?: readonly string[]
}

function validateRequirement(faults: Faults, { key = '', operator = '', values = noValues }: Requirement): void {
  if (operator === 'In' || operator === 'NotIn') {
    if (values.length === 0) faults.required('values', "must be specified when `operator` is 'In' or 'NotIn'")
  } else if (operator === 'Exists' || operator === 'DoesNotExist') {
    if (values.length > 0) faults.forbidden('values', "may not be specified when `operator` is 'Exists' or 'DoesNotExist'")
  } else faults.invalid('operator', operator, 'not a valid selector operator')
  faults.match('key', key, qualifiedNameFaults)
  faults.each('values', values, validateLabelValue)
}

const noValues: readonly string[] = []

export function validateLabelValue(faults: Faults, value: string): void {
  faults.match('', value, labelValueFaults)
}
