// Validates the taints, counters, binding conditions and request policies of a device.

import {
  addQuantities,
  dns1123LabelErrors,
  formatQuantity,
  labelValueErrors,
  qualifiedNameErrors,
  quantity
} from '../../object/index.js'
import { type FieldValidator, nonNegativeMessage } from '../field-validator.js'
import { checkList, checkSet, taintEffects } from './device-claim.js'
import { isDeclarative, validateShortName } from './format-validation.js'

export interface DeviceTaint {
  effect?: string
  key?: string
  timeAdded?: string
  value?: string
}

export type Counters = Record<string, { value?: string }>

export interface BindingConditions {
  bindingConditions?: string[]
  bindingFailureConditions?: string[]
}

/** Restricts the amounts of a shared device's capacity that a request may consume. */
export interface RequestPolicy {
  default?: string
  validRange?: { max?: string; min?: string; step?: string }
  validValues?: string[]
}

const countersMax = 32
const bindingConditionsMax = 4
const validValuesMax = 10

export function checkTaint(validator: FieldValidator, { key = '', value, effect }: DeviceTaint): void {
  validator.match('key', key, qualifiedNameErrors)
  validator.matchIfSet('value', value, labelValueErrors)
  validator.oneOf('effect', effect, taintEffects)
}

/** `key` is the field that holds the name of a counter set. */
export function checkCounterSets<K extends string>(
  validator: FieldValidator,
  path: string,
  sets: readonly (Partial<Record<K, string>> & { counters?: Counters })[] | undefined,
  max: number,
  key: K
): void {
  const validateName = isDeclarative(validator) ? validateShortName : dns1123LabelErrors
  const check = (_validator: FieldValidator, set: NonNullable<typeof sets>[number]): void => {
    validator.matchRequired(key, set[key], validateName)
    const names = Object.keys(set.counters ?? {})
    if (names.length === 0) validator.required('counters')
    else if (names.length > countersMax) validator.tooMany('counters', names.length, countersMax)
    else for (const name of names) validator.match('counters', name, validateName)
  }
  checkSet(validator, path, sets, max, check, set => set[key] ?? '')
}

export function checkBindingConditions(validator: FieldValidator, conditions: BindingConditions): void {
  const lists = ['bindingConditions', 'bindingFailureConditions'] as const
  const [ready, failed] = lists
  const readyTypes = new Set(conditions[ready])
  for (const list of lists)
    checkList(validator, list, conditions[list], bindingConditionsMax, (_validator, type) =>
      validator.match('', type, qualifiedNameErrors)
    )
  for (const list of lists) {
    const types = conditions[list] ?? []
    validator.each(list, types, (_validator, type, _context, index) => {
      if (validator.isRepeated(types, index)) validator.duplicate('', type)
      if (list === failed && readyTypes.has(type))
        validator.invalid('', type, `${failed} must not overlap with ${ready}`)
    })
  }
  for (const [list, other] of [lists, [failed, ready] as const])
    if (!conditions[list]?.length && conditions[other]?.length)
      validator.invalid(list, conditions[list], `${list} are required to use ${other}`)
}

const nanoOf = (amount: string): bigint => quantity(amount).nano
/** Returns the quantity in whole units, rounded away from zero. */
const unitsOf = (amount: string): bigint =>
  (nanoOf(amount) + (nanoOf(amount) < 0n ? -1n : 1n) * 999_999_999n) / 1_000_000_000n
const int64Max = 2n ** 63n - 1n

export function checkRequestPolicy(
  validator: FieldValidator,
  { default: defaultValue, validRange, validValues = [] }: RequestPolicy,
  capacity: string
): void {
  if (validValues.length === 0 && validRange === undefined) return
  if (validValues.length > 0 && validRange !== undefined)
    return validator.forbidden(
      '',
      'exactly one policy can be specified, cannot specify "validValues" and "validRange" at the same time'
    )
  if (defaultValue === undefined)
    return validator.required('default', `required when ${validRange ? 'validRange' : 'validValues'} is defined`)
  if (validRange !== undefined)
    return validator.within('validRange', { default: defaultValue, ...validRange }, checkRange, capacity)
  validator.each('validValues', validValues, (_validator, value, _context, index) => {
    if (nanoOf(validValues[index - 1] ?? value) > nanoOf(value))
      validator.invalid('', value, 'values must be sorted in ascending order')
  })
  const check = (_validator: FieldValidator, value: string): void => {
    if (nanoOf(value) > nanoOf(capacity))
      validator.invalid('', value, `option is larger than capacity value: ${capacity}`)
  }
  const keyOf = (value: string): string => String(unitsOf(value))
  checkSet(validator, 'validValues', validValues, validValuesMax, check, keyOf, '', keyOf)
  if (validValues.length > validValuesMax || !validValues.some(value => nanoOf(value) === nanoOf(defaultValue)))
    validator.invalid('validValues', defaultValue, 'default value is not valid according to the requestPolicy')
}

type Range = NonNullable<RequestPolicy['validRange']> & { default: string }

function checkRange(
  validator: FieldValidator,
  { default: defaultValue, min, max, step }: Range,
  capacity: string
): void {
  if (min === undefined) return validator.required('min', 'required when validRange is defined')
  const isStrict = validator.gates.has('DRADeclarativeValidation')
  const atMost = (path: string, value: string, limit: string, message: string, displayed = value): void => {
    if (nanoOf(value) > nanoOf(limit)) validator.invalid(path, displayed, `${message}: ${limit}`)
  }
  atMost('min', min, capacity, 'min is larger than capacity value')
  if (nanoOf(defaultValue) < nanoOf(min))
    validator.invalid(isStrict ? 'default' : 'min', defaultValue, `default is less than min: ${min}`)
  if (max !== undefined) {
    atMost('max', min, max, 'min is larger than max')
    atMost('max', max, capacity, 'max is larger than capacity value')
    atMost(isStrict ? 'default' : 'max', defaultValue, max, 'default is more than max')
  }
  if (step === undefined) return
  if (nanoOf(step) <= 0n) return validator.invalid('step', step, 'must be greater than zero')
  const minPlusStep = formatQuantity(addQuantities(quantity(min), quantity(step)))
  atMost('step', minPlusStep, capacity, `one step ${minPlusStep} is larger than capacity value`, step)
  const errorCount = validator.errors.length
  for (const [path, value = '0'] of isStrict ? Object.entries({ default: defaultValue, min, max, step }) : []) {
    if (nanoOf(value) < 0n) validator.invalid(path, value, nonNegativeMessage)
    else if (unitsOf(value) > int64Max) validator.invalid(path, value, `must not be larger than ${int64Max}`)
  }
  for (const value of validator.errors.length > errorCount ? [] : [defaultValue, max ?? min]) {
    if ((unitsOf(value) - unitsOf(min)) % unitsOf(step) !== 0n)
      validator.invalid('step', value, `value is not a multiple of a given step (${step}) from (${min})`)
  }
}
