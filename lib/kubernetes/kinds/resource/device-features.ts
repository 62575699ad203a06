// Validates the taints, counters, binding conditions and request policies of a device.

import { addQuantities, dns1123LabelFaults, formatQuantity, labelValueFaults, qualifiedNameFaults, quantity } from '../../object/index.js'
import { type Faults, negativeFault } from '../faults.js'
import { checkList, checkSet, taintEffects } from './device-claim.js'
import { isDeclarative, shortNameFaults } from './formats.js'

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

export function checkTaint(faults: Faults, { key = '', value, effect }: DeviceTaint): void {
  faults.match('key', key, qualifiedNameFaults)
  faults.matchGiven('value', value, labelValueFaults)
  faults.oneOf('effect', effect, taintEffects)
}

/** `key` is the field that holds the name of a counter set. */
export function checkCounterSets<K extends string>(
  faults: Faults,
  at: string,
  sets: readonly (Partial<Record<K, string>> & { counters?: Counters })[] | undefined,
  max: number,
  key: K
): void {
  const nameFaults = isDeclarative(faults) ? shortNameFaults : dns1123LabelFaults
  const check = (_faults: Faults, set: NonNullable<typeof sets>[number]): void => {
    faults.matchNeeded(key, set[key], nameFaults)
    const names = Object.keys(set.counters ?? {})
    if (names.length === 0) faults.required('counters')
    else if (names.length > countersMax) faults.tooMany('counters', names.length, countersMax)
    else for (const name of names) faults.match('counters', name, nameFaults)
  }
  checkSet(faults, at, sets, max, check, set => set[key] ?? '')
}

export function checkBindingConditions(faults: Faults, conditions: BindingConditions): void {
  const lists = ['bindingConditions', 'bindingFailureConditions'] as const
  const [ready, failed] = lists
  const readyTypes = new Set(conditions[ready])
  for (const list of lists)
    checkList(faults, list, conditions[list], bindingConditionsMax, (_faults, type) => faults.match('', type, qualifiedNameFaults))
  for (const list of lists) {
    const types = conditions[list] ?? []
    faults.each(list, types, (_faults, type, _none, index) => {
      if (faults.isRepeated(types, index)) faults.duplicate('', type)
      if (list === failed && readyTypes.has(type)) faults.invalid('', type, `${failed} must not overlap with ${ready}`)
    })
  }
  for (const [list, other] of [lists, [failed, ready] as const])
    if (!conditions[list]?.length && conditions[other]?.length)
      faults.invalid(list, conditions[list], `${list} are required to use ${other}`)
}

const nanoOf = (amount: string): bigint => quantity(amount).nano
/** Returns the quantity in whole units, rounded away from zero. */
const unitsOf = (amount: string): bigint => (nanoOf(amount) + (nanoOf(amount) < 0n ? -1n : 1n) * 999_999_999n) / 1_000_000_000n
const int64Max = 2n ** 63n - 1n

export function checkRequestPolicy(
  faults: Faults,
  { default: usual, validRange, validValues = [] }: RequestPolicy,
  capacity: string
): void {
  if (validValues.length === 0 && validRange === undefined) return
  if (validValues.length > 0 && validRange !== undefined)
    return faults.forbidden('', 'exactly one policy can be specified, cannot specify "validValues" and "validRange" at the same time')
  if (usual === undefined) return faults.required('default', `required when ${validRange ? 'validRange' : 'validValues'} is defined`)
  if (validRange !== undefined) return faults.within('validRange', { default: usual, ...validRange }, checkRange, capacity)
  faults.each('validValues', validValues, (_faults, value, _none, index) => {
    if (nanoOf(validValues[index - 1] ?? value) > nanoOf(value)) faults.invalid('', value, 'values must be sorted in ascending order')
  })
  const check = (_faults: Faults, value: string): void => {
    if (nanoOf(value) > nanoOf(capacity)) faults.invalid('', value, `option is larger than capacity value: ${capacity}`)
  }
  const keyOf = (value: string): string => String(unitsOf(value))
  checkSet(faults, 'validValues', validValues, validValuesMax, check, keyOf, '', keyOf)
  if (validValues.length > validValuesMax || !validValues.some(value => nanoOf(value) === nanoOf(usual)))
    faults.invalid('validValues', usual, 'default value is not valid according to the requestPolicy')
}

type Range = NonNullable<RequestPolicy['validRange']> & { default: string }

function checkRange(faults: Faults, { default: usual, min, max, step }: Range, capacity: string): void {
  if (min === undefined) return faults.required('min', 'required when validRange is defined')
  const isStrict = faults.gates.has('DRADeclarativeValidation')
  const atMost = (at: string, value: string, limit: string, fault: string, shown = value): void => {
    if (nanoOf(value) > nanoOf(limit)) faults.invalid(at, shown, `${fault}: ${limit}`)
  }
  atMost('min', min, capacity, 'min is larger than capacity value')
  if (nanoOf(usual) < nanoOf(min)) faults.invalid(isStrict ? 'default' : 'min', usual, `default is less than min: ${min}`)
  if (max !== undefined) {
    atMost('max', min, max, 'min is larger than max')
    atMost('max', max, capacity, 'max is larger than capacity value')
    atMost(isStrict ? 'default' : 'max', usual, max, 'default is more than max')
  }
  if (step === undefined) return
  if (nanoOf(step) <= 0n) return faults.invalid('step', step, 'must be greater than zero')
  const second = formatQuantity(addQuantities(quantity(min), quantity(step)))
  atMost('step', second, capacity, `one step ${second} is larger than capacity value`, step)
  const before = faults.errors.length
  for (const [at, value = '0'] of isStrict ? Object.entries({ default: usual, min, max, step }) : []) {
    if (nanoOf(value) < 0n) faults.invalid(at, value, negativeFault)
    else if (unitsOf(value) > int64Max) faults.invalid(at, value, `must not be larger than ${int64Max}`)
  }
  for (const value of faults.errors.length > before ? [] : [usual, max ?? min]) {
    if ((unitsOf(value) - unitsOf(min)) % unitsOf(step) !== 0n)
      faults.invalid('step', value, `value is not a multiple of a given step (${step}) from (${min})`)
  }
}
