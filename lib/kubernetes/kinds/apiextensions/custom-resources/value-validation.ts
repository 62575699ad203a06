// Validates a value against its schema, with upstream's messages (kube-openapi, pkg/validation/validate).
//
// If no alternative matches, the errors of the closest one are reported, so matches are counted as upstream counts
// them. An update may keep an invalid value that it does not change (apiextensions-apiserver,
// pkg/apiserver/validation/ratcheting.go).

import { getOwn } from '../../../../runtime/std/index.js'
import type { Gates } from '../../../feature-gates/index.js'
import { deepEqual, type FieldError, field, isMap, writeJson } from '../../../object/index.js'
import type { ObjectSchema, ValueConstraints } from './compile-crd-schema.js'
import { matchesPattern } from './regex-patterns.js'
import { isInRange, isKnownFormat, matchesFormat } from './string-formats.js'

/** Passed as the old value if there was none, or if the new value cannot be matched to one. */
export const uncorrelated = Symbol('unrelated')

/** `prefix` is the path of the value, with which all error paths start. */
export function validateValue(
  value: unknown,
  schema: ObjectSchema,
  prefix = '',
  old: unknown = uncorrelated,
  gates?: Gates
): readonly FieldError[] {
  const validator = new ValueValidator(prefix, gates?.has('CRDNumberFormats') === true)
  validator.value(value, schema, old)
  if (validator.errors.length < 2) return validator.errors
  return [...new Map(validator.errors.map(error => [`${error.field} ${error.message}`, error])).values()]
}

class ValueValidator {
  errors: FieldError[] = []
  readonly #prefix: string
  readonly #hasNumberFormats: boolean
  readonly #pathSegments: (string | number)[] = []

  constructor(prefix: string, hasNumberFormats: boolean) {
    this.#hasNumberFormats = hasNumberFormats
    this.#prefix = prefix
  }

  /** Validates the value, and returns a score for how closely it matches the schema. */
  value(value: unknown, schema: ObjectSchema, old: unknown): number {
    const before = this.errors.length
    const matches = this.#validateWithoutRatcheting(value, schema, old)
    if (this.errors.length > before && old !== uncorrelated && deepEqual(old, value)) this.errors.length = before
    return matches
  }

  #validateWithoutRatcheting(value: unknown, schema: ObjectSchema, old: unknown): number {
    const { rules } = schema
    let matches = this.#checkType(value, schema)
    if (value === null) {
      if (rules?.enum !== undefined) this.#checkEnum(value, rules.enum)
      return matches
    }
    matches += 3 + (rules === undefined ? 0 : this.#checkJunctors(value, rules, old))
    if (typeof value === 'string') this.#checkString(value, schema)
    else if (typeof value === 'number' || typeof value === 'bigint') {
      matches += 2
      if (this.#hasNumberFormats) this.#checkNumberFormat(value, schema)
      if (rules !== undefined) this.#checkNumber(value, rules)
    } else if (Array.isArray(value)) matches += 2 + this.#checkList(value, schema, old)
    if (rules?.enum !== undefined) this.#checkEnum(value, rules.enum)
    if (isMap(value)) matches += 1 + this.#checkFields(value, schema, old)
    return matches
  }

  #checkType(value: unknown, { type, intOrString, nullable, format: declaredFormat }: ObjectSchema): number {
    const types: readonly string[] = intOrString === true ? ['integer', 'string'] : type === undefined ? [] : [type]
    const format =
      declaredFormat !== undefined && isKnownFormat(declaredFormat, types.length === 1 ? types[0] : '')
        ? declaredFormat
        : undefined
    if (types.length === 0 && format === undefined) return 0
    const expected = types.join(',')
    if (value === null) {
      if (types.length > 0 && nullable !== true) this.#wrongType(expected, 'null')
      return 1
    }
    const found = typeOf(value)
    const isNumeric = types.includes('number') || types.includes('integer')
    const hasType = types.includes(found) || (found === 'integer' && types.includes('number'))
    const isText = typeof value === 'string' || Array.isArray(value)
    // As in upstream, a known format is checked in place of the type. Number formats are known only since 1.36.
    const isFormatted =
      format !== undefined && (!isNumeric || (this.#hasNumberFormats && !isText)) && isKnownFormat(format, expected)
    if ((isText && isFormatted) || hasType) return 2
    if (!isText && isFormatted)
      this.#wrongType(format, found === 'integer' ? 'int64' : found === 'number' ? 'float64' : '')
    else this.#wrongType(expected, found)
    return 1
  }

  #checkString(value: string, { rules, format, type }: ObjectSchema): void {
    if (rules !== undefined) this.#checkStringConstraints(value, rules)
    if (format === undefined || !isKnownFormat(format, type) || matchesFormat(value, format)) return
    const path = this.#relativePath()
    field.addError(this.errors, () =>
      field.typeInvalid(this.#path(), value, `${path} in body must be of type ${format}: ${JSON.stringify(value)}`)
    )
  }

  #checkStringConstraints(value: string, { maxLength, minLength, pattern }: ValueConstraints): void {
    if (maxLength !== undefined && value.length > maxLength && [...value].length > maxLength) {
      field.addError(this.errors, () => field.tooLong(this.#path(), maxLength))
    } else if (minLength !== undefined && (value.length < minLength || [...value].length < minLength)) {
      this.#reject(value, `should be at least ${minLength} chars long`)
    } else if (pattern !== undefined && pattern !== '' && !matchesPattern(value, pattern)) {
      this.#reject(value, `should match '${pattern}'`)
    }
  }

  /** As in upstream, a bound that does not fit the number format causes every value to be rejected. */
  #checkNumberFormat(value: number | bigint, { type, format = '', rules }: ObjectSchema): void {
    const check = (description: string, number: number | bigint | undefined): void => {
      if (number === undefined || isInRange(number, type, format)) return
      const formatText = isKnownFormat(format, type) ? `with format ${format}` : '(default format)'
      field.addError(this.errors, () =>
        field.invalid(
          this.#prefix,
          '',
          `${description} value must be of type ${type} ${formatText} in ${this.#relativePath()}`
        )
      )
    }
    check('Checked', value)
    check('MultipleOf', rules?.multipleOf)
    check('Minimum boundary', rules?.minimum)
    check('Maximum boundary', rules?.maximum)
  }

  #checkNumber(
    value: number | bigint,
    { maximum, minimum, exclusiveMaximum, exclusiveMinimum, multipleOf }: ValueConstraints
  ): void {
    if (multipleOf !== undefined && !isMultiple(Number(value), multipleOf))
      this.#reject(value, `should be a multiple of ${multipleOf}`)
    if (
      minimum !== undefined &&
      (value < minimum || (exclusiveMinimum === true && Number(value) === Number(minimum)))
    ) {
      this.#reject(value, `should be greater than ${exclusiveMinimum === true ? '' : 'or equal to '}${minimum}`)
    }
    if (
      maximum !== undefined &&
      (value > maximum || (exclusiveMaximum === true && Number(value) === Number(maximum)))
    ) {
      this.#reject(value, `should be less than ${exclusiveMaximum === true ? '' : 'or equal to '}${maximum}`)
    }
  }

  #checkList(list: readonly unknown[], { items, rules, listType, listMapKeys }: ObjectSchema, old: unknown): number {
    let matches = 0
    if (items !== undefined) {
      const before =
        listType === 'map' && listMapKeys !== undefined && Array.isArray(old) ? byKeys(old, listMapKeys) : undefined
      for (const [index, item] of list.entries()) {
        const counterpart = isMap(item) ? before?.get(keysOf(item, listMapKeys ?? [])) : undefined
        matches += this.#validateChild(index, item, items, counterpart ?? uncorrelated)
      }
    }
    const { minItems, maxItems } = rules ?? {}
    if (minItems !== undefined && list.length < minItems)
      this.#reject(list.length, `should have at least ${minItems} items`)
    if (maxItems !== undefined && list.length > maxItems)
      field.addError(this.errors, () => field.tooMany(this.#path(), list.length, maxItems))
    return matches
  }

  #checkFields(fields: Readonly<Record<string, unknown>>, schema: ObjectSchema, old: unknown): number {
    const { properties = {}, additionalProperties, isClosed, required, rules, ofMetadata: metadataSchema } = schema
    const before = isMap(old) ? old : {}
    const isRoot = this.#pathSegments.length === 0
    let matches = 0
    if (rules !== undefined) this.#checkPropertyCount(Object.keys(fields).length, rules)
    for (const name in fields) {
      const declared = Object.hasOwn(properties, name) ? properties[name] : undefined
      const propertySchema = name === 'metadata' ? (metadataSchema ?? declared) : declared
      if (propertySchema === undefined && isClosed === true) this.#forbid(name)
      const fieldSchema = propertySchema ?? additionalProperties
      const isVersion = isRoot && (name === 'kind' || name === 'apiVersion')
      if (fieldSchema !== undefined)
        matches += this.#validateChild(
          name,
          fields[name],
          fieldSchema,
          Object.hasOwn(before, name) && !isVersion ? before[name] : uncorrelated
        )
    }
    for (const name of required ?? [])
      if (!Object.hasOwn(fields, name)) field.addError(this.errors, () => field.required(this.#path(name)))
    return matches
  }

  #checkPropertyCount(size: number, { minProperties, maxProperties }: ValueConstraints): void {
    if (minProperties !== undefined && size < minProperties)
      this.#reject(size, `should have at least ${minProperties} properties`)
    if (maxProperties !== undefined && size > maxProperties)
      field.addError(this.errors, () => field.tooMany(this.#path(), size, maxProperties))
  }

  #validateChild(step: string | number, value: unknown, schema: ObjectSchema, old: unknown): number {
    this.#pathSegments.push(step)
    const matches = this.value(value, schema, old)
    this.#pathSegments.pop()
    return matches
  }

  #checkEnum(value: unknown, choices: readonly unknown[]): void {
    if (choices.some(choice => choice !== null && deepEqual(choice, value))) return
    const texts = (): string[] => choices.map(choice => (typeof choice === 'string' ? choice : writeJson(choice)))
    field.addError(this.errors, () => field.notSupported(this.#path(), value, texts()))
  }

  #checkJunctors(value: unknown, { allOf, anyOf, oneOf, not }: ValueConstraints, old: unknown): number {
    let matches = 0
    if (anyOf !== undefined) {
      const { validCount, best } = this.#tryAlternatives(value, anyOf, old, true)
      if (validCount === 0) this.#reportJunctorError('must validate at least one schema (anyOf)')
      matches += this.#mergeAttempt(best)
    }
    if (oneOf !== undefined) {
      const { validCount, best } = this.#tryAlternatives(value, oneOf, old, false)
      const found = validCount === 0 ? 'Found none valid' : `Found ${validCount} valid alternatives`
      if (validCount !== 1) this.#reportJunctorError(`must validate one and only one schema (oneOf). ${found}`)
      if (validCount < 2) matches += this.#mergeAttempt(best)
    }
    if (allOf !== undefined) {
      const attempts = allOf.map(schema => this.#attempt(value, schema, old))
      for (const attempt of attempts) matches += this.#mergeAttempt(attempt)
      const validCount = attempts.filter(({ errors }) => errors.length === 0).length
      if (validCount < allOf.length)
        this.#reportJunctorError(`must validate all the schemas (allOf)${validCount === 0 ? '. None validated' : ''}`)
    }
    if (not !== undefined && this.#attempt(value, not, old).errors.length === 0)
      this.#reportJunctorError('must not validate the schema (not)')
    return matches
  }

  /**
   * Counts the valid alternatives. `best` is the first valid one, or the one with the highest score if none is valid.
   */
  #tryAlternatives(
    value: unknown,
    schemas: readonly ObjectSchema[],
    old: unknown,
    stopsAtFirst: boolean
  ): { validCount: number; best: Attempt | undefined } {
    let validCount = 0
    let best: Attempt | undefined
    for (const schema of schemas) {
      const attempt = this.#attempt(value, schema, old)
      if (attempt.errors.length === 0) {
        if (validCount === 0) best = attempt
        validCount++
        if (stopsAtFirst) break
      } else if (validCount === 0 && (best === undefined || attempt.matches > best.matches)) best = attempt
    }
    return { validCount, best }
  }

  #attempt(value: unknown, schema: ObjectSchema, old: unknown): Attempt {
    const outer = this.errors
    this.errors = []
    const attempt = { matches: this.#validateWithoutRatcheting(value, schema, old), errors: this.errors }
    this.errors = outer
    return attempt
  }

  #mergeAttempt(attempt: Attempt | undefined): number {
    for (const error of attempt?.errors ?? []) field.addError(this.errors, () => error)
    return attempt?.matches ?? 0
  }

  #reportJunctorError(description: string): void {
    field.addError(this.errors, () =>
      field.invalid(this.#prefix, '', `${JSON.stringify(this.#relativePath())} ${description}`)
    )
  }

  #reject(value: unknown, description: string): void {
    field.addError(this.errors, () =>
      field.invalid(this.#path(), value, `${this.#relativePath()} in body ${description}`)
    )
  }

  #forbid(name: string): void {
    field.addError(this.errors, () =>
      field.invalid(this.#path(), name, `${this.#relativePath()}.${name} in body is a forbidden property`)
    )
  }

  #wrongType(expected: string, found: string): void {
    const detail = (): string => `${this.#relativePath()} in body must be of type ${expected}: ${JSON.stringify(found)}`
    field.addError(this.errors, () => field.typeInvalid(this.#path(), found, detail()))
  }

  /** Returns the current path relative to the root of the schema, as it appears inside messages. */
  #relativePath(): string {
    return field.pathText(this.#pathSegments)
  }

  #path(...more: readonly string[]): string {
    return field.child(this.#prefix, ...[this.#relativePath(), ...more].filter(part => part !== ''))
  }
}

interface Attempt {
  readonly matches: number
  readonly errors: readonly FieldError[]
}

const keysOf = (item: Readonly<Record<string, unknown>>, keys: readonly string[]): string =>
  writeJson(keys.map(key => getOwn(item, key)))

/** If several items have the same keys, the first one wins. */
function byKeys(list: readonly unknown[], keys: readonly string[]): ReadonlyMap<string, unknown> {
  const found = new Map<string, unknown>()
  for (const item of list.filter(isMap).reverse()) found.set(keysOf(item, keys), item)
  return found
}

function typeOf(value: unknown): string {
  if (typeof value === 'bigint') return 'integer'
  if (typeof value === 'number') return Number.isInteger(value) ? 'integer' : 'number'
  return Array.isArray(value) ? 'array' : typeof value
}

/**
 * Tolerates rounding errors as Go's libraries do, so that 0.07 is a multiple of 0.01 although the floating-point
 * quotient is slightly above 7.
 */
function isMultiple(value: number, factor: number): boolean {
  if (factor <= 0) return false
  const times = factor < 1 ? (1 / factor) * value : value / factor
  const whole = Math.trunc(times)
  return times === whole || Math.abs(times - whole) / (Math.abs(times) + Math.abs(whole)) < relativeErrorMax
}

const relativeErrorMax = 1e-9
