// Validates a value against its schema, with upstream's messages (kube-openapi, pkg/validation/validate).
//
// If no alternative matches, the errors of the closest one are reported, so matches are counted as upstream counts them. An update may keep
// an invalid value that it does not change (apiextensions-apiserver, pkg/apiserver/validation/ratcheting.go).

import { getOwn } from '../../../../runtime/std/index.js'
import type { Gates } from '../../../gates/index.js'
import { deepEqual, type FieldError, field, isMap, writeJson } from '../../../object/index.js'
import { isInRange, isKnownFormat, isOfFormat } from './formats.js'
import type { ObjectSchema, ValueRules } from './object-schema.js'
import { matchesPattern } from './patterns.js'

/** Passed as the old value if there was none, or if the new value cannot be matched to one. */
export const unrelated = Symbol('unrelated')

/** `prefix` is the path of the value, with which all error paths start. */
export function valueFaults(
  value: unknown,
  schema: ObjectSchema,
  prefix = '',
  old: unknown = unrelated,
  gates?: Gates
): readonly FieldError[] {
  const check = new Check(prefix, gates?.has('CRDNumberFormats') === true)
  check.value(value, schema, old)
  if (check.faults.length < 2) return check.faults
  return [...new Map(check.faults.map(fault => [`${fault.field} ${fault.message}`, fault])).values()]
}

class Check {
  faults: FieldError[] = []
  readonly #prefix: string
  readonly #hasNumberFormats: boolean
  readonly #steps: (string | number)[] = []

  constructor(prefix: string, hasNumberFormats: boolean) {
    this.#hasNumberFormats = hasNumberFormats
    this.#prefix = prefix
  }

  /** Validates the value, and returns a score for how closely it matches the schema. */
  value(value: unknown, schema: ObjectSchema, old: unknown): number {
    const before = this.faults.length
    const matches = this.#alone(value, schema, old)
    if (this.faults.length > before && old !== unrelated && deepEqual(old, value)) this.faults.length = before
    return matches
  }

  #alone(value: unknown, schema: ObjectSchema, old: unknown): number {
    const { rules } = schema
    let matches = this.#type(value, schema)
    if (value === null) {
      if (rules?.enum !== undefined) this.#choice(value, rules.enum)
      return matches
    }
    matches += 3 + (rules === undefined ? 0 : this.#junctors(value, rules, old))
    if (typeof value === 'string') this.#text(value, schema)
    else if (typeof value === 'number' || typeof value === 'bigint') {
      matches += 2
      if (this.#hasNumberFormats) this.#ranges(value, schema)
      if (rules !== undefined) this.#number(value, rules)
    } else if (Array.isArray(value)) matches += 2 + this.#list(value, schema, old)
    if (rules?.enum !== undefined) this.#choice(value, rules.enum)
    if (isMap(value)) matches += 1 + this.#fields(value, schema, old)
    return matches
  }

  #type(value: unknown, { type, intOrString, nullable, format: given }: ObjectSchema): number {
    const types: readonly string[] = intOrString === true ? ['integer', 'string'] : type === undefined ? [] : [type]
    const format = given !== undefined && isKnownFormat(given, types.length === 1 ? types[0] : '') ? given : undefined
    if (types.length === 0 && format === undefined) return 0
    const wanted = types.join(',')
    if (value === null) {
      if (types.length > 0 && nullable !== true) this.#wrongType(wanted, 'null')
      return 1
    }
    const found = typeOf(value)
    const isNumeric = types.includes('number') || types.includes('integer')
    const holds = types.includes(found) || (found === 'integer' && types.includes('number'))
    const isText = typeof value === 'string' || Array.isArray(value)
    // As in upstream, a known format is checked in place of the type. Number formats are known only since 1.36.
    const isFormatted = format !== undefined && (!isNumeric || (this.#hasNumberFormats && !isText)) && isKnownFormat(format, wanted)
    if ((isText && isFormatted) || holds) return 2
    if (!isText && isFormatted) this.#wrongType(format, found === 'integer' ? 'int64' : found === 'number' ? 'float64' : '')
    else this.#wrongType(wanted, found)
    return 1
  }

  #text(value: string, { rules, format, type }: ObjectSchema): void {
    if (rules !== undefined) this.#length(value, rules)
    if (format === undefined || !isKnownFormat(format, type) || isOfFormat(value, format)) return
    const path = this.#name()
    field.addFault(this.faults, () =>
      field.typeInvalid(this.#path(), value, `${path} in body must be of type ${format}: ${JSON.stringify(value)}`)
    )
  }

  #length(value: string, { maxLength, minLength, pattern }: ValueRules): void {
    if (maxLength !== undefined && value.length > maxLength && [...value].length > maxLength) {
      field.addFault(this.faults, () => field.tooLong(this.#path(), maxLength))
    } else if (minLength !== undefined && (value.length < minLength || [...value].length < minLength)) {
      this.#refuse(value, `should be at least ${minLength} chars long`)
    } else if (pattern !== undefined && pattern !== '' && !matchesPattern(value, pattern)) {
      this.#refuse(value, `should match '${pattern}'`)
    }
  }

  /** As in upstream, a bound that does not fit the number format causes every value to be rejected. */
  #ranges(value: number | bigint, { type, format = '', rules }: ObjectSchema): void {
    const check = (what: string, number: number | bigint | undefined): void => {
      if (number === undefined || isInRange(number, type, format)) return
      const form = isKnownFormat(format, type) ? `with format ${format}` : '(default format)'
      field.addFault(this.faults, () => field.invalid(this.#prefix, '', `${what} value must be of type ${type} ${form} in ${this.#name()}`))
    }
    check('Checked', value)
    check('MultipleOf', rules?.multipleOf)
    check('Minimum boundary', rules?.minimum)
    check('Maximum boundary', rules?.maximum)
  }

  #number(value: number | bigint, { maximum, minimum, exclusiveMaximum, exclusiveMinimum, multipleOf }: ValueRules): void {
    if (multipleOf !== undefined && !isMultiple(Number(value), multipleOf)) this.#refuse(value, `should be a multiple of ${multipleOf}`)
    if (minimum !== undefined && (value < minimum || (exclusiveMinimum === true && Number(value) === Number(minimum)))) {
      this.#refuse(value, `should be greater than ${exclusiveMinimum === true ? '' : 'or equal to '}${minimum}`)
    }
    if (maximum !== undefined && (value > maximum || (exclusiveMaximum === true && Number(value) === Number(maximum)))) {
      this.#refuse(value, `should be less than ${exclusiveMaximum === true ? '' : 'or equal to '}${maximum}`)
    }
  }

  #list(list: readonly unknown[], { items, rules, listType, listMapKeys }: ObjectSchema, old: unknown): number {
    let matches = 0
    if (items !== undefined) {
      const before = listType === 'map' && listMapKeys !== undefined && Array.isArray(old) ? byKeys(old, listMapKeys) : undefined
      for (const [index, item] of list.entries()) {
        const counterpart = isMap(item) ? before?.get(keysOf(item, listMapKeys ?? [])) : undefined
        matches += this.#within(index, item, items, counterpart ?? unrelated)
      }
    }
    const { minItems, maxItems } = rules ?? {}
    if (minItems !== undefined && list.length < minItems) this.#refuse(list.length, `should have at least ${minItems} items`)
    if (maxItems !== undefined && list.length > maxItems)
      field.addFault(this.faults, () => field.tooMany(this.#path(), list.length, maxItems))
    return matches
  }

  #fields(fields: Readonly<Record<string, unknown>>, schema: ObjectSchema, old: unknown): number {
    const { properties = {}, additionalProperties, isClosed, required, rules, ofMetadata } = schema
    const before = isMap(old) ? old : {}
    const isRoot = this.#steps.length === 0
    let matches = 0
    if (rules !== undefined) this.#size(Object.keys(fields).length, rules)
    for (const name in fields) {
      const own = Object.hasOwn(properties, name) ? properties[name] : undefined
      const part = name === 'metadata' ? (ofMetadata ?? own) : own
      if (part === undefined && isClosed === true) this.#forbid(name)
      const wanted = part ?? additionalProperties
      const isVersion = isRoot && (name === 'kind' || name === 'apiVersion')
      if (wanted !== undefined)
        matches += this.#within(name, fields[name], wanted, Object.hasOwn(before, name) && !isVersion ? before[name] : unrelated)
    }
    for (const name of required ?? []) if (!Object.hasOwn(fields, name)) field.addFault(this.faults, () => field.required(this.#path(name)))
    return matches
  }

  #size(size: number, { minProperties, maxProperties }: ValueRules): void {
    if (minProperties !== undefined && size < minProperties) this.#refuse(size, `should have at least ${minProperties} properties`)
    if (maxProperties !== undefined && size > maxProperties)
      field.addFault(this.faults, () => field.tooMany(this.#path(), size, maxProperties))
  }

  #within(step: string | number, value: unknown, schema: ObjectSchema, old: unknown): number {
    this.#steps.push(step)
    const matches = this.value(value, schema, old)
    this.#steps.pop()
    return matches
  }

  #choice(value: unknown, choices: readonly unknown[]): void {
    if (choices.some(one => one !== null && deepEqual(one, value))) return
    const texts = (): string[] => choices.map(one => (typeof one === 'string' ? one : writeJson(one)))
    field.addFault(this.faults, () => field.notSupported(this.#path(), value, texts()))
  }

  #junctors(value: unknown, { allOf, anyOf, oneOf, not }: ValueRules, old: unknown): number {
    let matches = 0
    if (anyOf !== undefined) {
      const { holding, best } = this.#attempts(value, anyOf, old, true)
      if (holding === 0) this.#combined('must validate at least one schema (anyOf)')
      matches += this.#take(best)
    }
    if (oneOf !== undefined) {
      const { holding, best } = this.#attempts(value, oneOf, old, false)
      const found = holding === 0 ? 'Found none valid' : `Found ${holding} valid alternatives`
      if (holding !== 1) this.#combined(`must validate one and only one schema (oneOf). ${found}`)
      if (holding < 2) matches += this.#take(best)
    }
    if (allOf !== undefined) {
      const attempts = allOf.map(schema => this.#attempt(value, schema, old))
      for (const attempt of attempts) matches += this.#take(attempt)
      const holding = attempts.filter(({ faults }) => faults.length === 0).length
      if (holding < allOf.length) this.#combined(`must validate all the schemas (allOf)${holding === 0 ? '. None validated' : ''}`)
    }
    if (not !== undefined && this.#attempt(value, not, old).faults.length === 0) this.#combined('must not validate the schema (not)')
    return matches
  }

  /** Counts the valid alternatives. `best` is the first valid one, or the one with the highest score if none is valid. */
  #attempts(value: unknown, schemas: readonly ObjectSchema[], old: unknown, one: boolean): { holding: number; best: Attempt | undefined } {
    let holding = 0
    let best: Attempt | undefined
    for (const schema of schemas) {
      const attempt = this.#attempt(value, schema, old)
      if (attempt.faults.length === 0) {
        if (holding === 0) best = attempt
        holding++
        if (one) break
      } else if (holding === 0 && (best === undefined || attempt.matches > best.matches)) best = attempt
    }
    return { holding, best }
  }

  #attempt(value: unknown, schema: ObjectSchema, old: unknown): Attempt {
    const outer = this.faults
    this.faults = []
    const attempt = { matches: this.#alone(value, schema, old), faults: this.faults }
    this.faults = outer
    return attempt
  }

  #take(attempt: Attempt | undefined): number {
    for (const fault of attempt?.faults ?? []) field.addFault(this.faults, () => fault)
    return attempt?.matches ?? 0
  }

  #combined(what: string): void {
    field.addFault(this.faults, () => field.invalid(this.#prefix, '', `${JSON.stringify(this.#name())} ${what}`))
  }

  #refuse(value: unknown, what: string): void {
    field.addFault(this.faults, () => field.invalid(this.#path(), value, `${this.#name()} in body ${what}`))
  }

  #forbid(name: string): void {
    field.addFault(this.faults, () => field.invalid(this.#path(), name, `${this.#name()}.${name} in body is a forbidden property`))
  }

  #wrongType(wanted: string, found: string): void {
    const detail = (): string => `${this.#name()} in body must be of type ${wanted}: ${JSON.stringify(found)}`
    field.addFault(this.faults, () => field.typeInvalid(this.#path(), found, detail()))
  }

  /** Returns the current path relative to the root of the schema, as it appears inside messages. */
  #name(): string {
    return field.pathText(this.#steps)
  }

  #path(...more: readonly string[]): string {
    return field.child(this.#prefix, ...[this.#name(), ...more].filter(part => part !== ''))
  }
}

interface Attempt {
  readonly matches: number
  readonly faults: readonly FieldError[]
}

const keysOf = (item: Readonly<Record<string, unknown>>, keys: readonly string[]): string => writeJson(keys.map(key => getOwn(item, key)))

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
  return times === whole || Math.abs(times - whole) / (Math.abs(times) + Math.abs(whole)) < roundingMax
}

const roundingMax = 1e-9
