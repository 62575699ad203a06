// The types, defaults and validation of a DeviceClaim, which requests devices by class and attributes, and sets
// constraints across them.

import { compileDeviceSelector } from '../../cel/index.js'
import { defaultGates } from '../../gates/index.js'
import {
  byteLength,
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  type Json,
  labelValueFaults,
  type NameCheck,
  qualifiedNameFaults
} from '../../object/index.js'
import type { Faults } from '../faults.js'
import { checkDriver, inGoOrder, isDeclarative, isRevised, longNameFaults } from './formats.js'
import { checkFullName } from './qualified-name.js'

export interface DeviceClaim {
  config?: DeviceConfiguration[]
  constraints?: DeviceConstraint[]
  requests?: DeviceRequest[]
}

export interface DeviceConfiguration {
  opaque?: { driver?: string; parameters?: Json }
  requests?: string[]
}

export interface DeviceConstraint {
  distinctAttribute?: string
  matchAttribute?: string
  requests?: string[]
}

export interface DeviceRequest {
  exactly?: ExactRequest
  firstAvailable?: (ExactRequest & { name?: string })[]
  name?: string
}

export interface ExactRequest {
  adminAccess?: boolean
  allocationMode?: string // All, ExactCount
  capacity?: { requests?: Record<string, string> }
  count?: number
  deviceClassName?: string
  selectors?: DeviceSelector[]
  tolerations?: DeviceToleration[]
}

export interface DeviceToleration {
  effect?: string // NoExecute, NoSchedule
  key?: string
  operator?: string // Equal, Exists
  tolerationSeconds?: number
  value?: string
}

export interface DeviceSelector {
  cel?: { expression?: string }
}

export const listMax = 32 // Applies to requests, constraints, configurations and selectors.
const alternativesMax = 8
const expressionBytesMax = 10 << 10
const parametersBytesMax = 10 << 10

export function defaultDeviceClaim({ requests = [] }: DeviceClaim): void {
  for (const { exactly, firstAvailable = [] } of requests) {
    for (const request of exactly === undefined ? firstAvailable : [exactly, ...firstAvailable]) {
      request.allocationMode ||= 'ExactCount'
      if (request.allocationMode === 'ExactCount') request.count ||= 1
      for (const toleration of request.tolerations ?? []) toleration.operator ||= 'Equal'
    }
  }
}

/**
 * Kubernetes 1.34 keeps tolerations even though their gate is disabled, so they are dropped here and not through the
 * table of gated fields.
 */
export function dropTolerations(claim: DeviceClaim | undefined, old: DeviceClaim | undefined, gates = defaultGates): void {
  if (gates.has('DRADeviceTaints') || !gates.has('DRARevisedStrategies')) return
  const all = (one: DeviceClaim = {}): ExactRequest[] =>
    (one.requests ?? []).flatMap(({ exactly = {}, firstAvailable = [] }) => [exactly, ...firstAvailable])
  if (!all(old).some(({ tolerations }) => tolerations?.length)) for (const request of all(claim)) delete request.tolerations
}

/** Returns the names by which the claim's requests can be referenced, in the forms `request` and `request/alternative`. */
export function requestNames({ requests = [] }: DeviceClaim): ReadonlySet<string> {
  return new Set(
    requests.flatMap(({ name = '', firstAvailable = [] }) => [name, ...firstAvailable.map(alternative => `${name}/${alternative.name}`)])
  )
}

export function checkDeviceClaim(faults: Faults, claim: DeviceClaim): void {
  const names = requestNames(claim)
  checkSet(faults, 'requests', claim.requests, listMax, checkRequest, ({ name = '' }) => name, 'name')
  checkList(faults, 'constraints', claim.constraints, listMax, (_faults, { requests, matchAttribute, distinctAttribute }) => {
    checkReferences(faults, requests, names)
    if (matchAttribute !== undefined) checkFullName(faults, 'matchAttribute', matchAttribute)
    if (distinctAttribute !== undefined && (matchAttribute === undefined || isDeclarative(faults)))
      checkFullName(faults, 'distinctAttribute', distinctAttribute)
    if ((matchAttribute ?? distinctAttribute) !== undefined) return
    if (!faults.gates.has('DRAConsumableCapacity')) faults.required('matchAttribute')
    else faults.required('', 'exactly one of "matchAttribute" or "distinctAttribute" is required, but multiple fields are set')
  })
  checkList(faults, 'config', claim.config, listMax, (_faults, config) => {
    checkReferences(faults, config.requests, names)
    checkConfiguration(faults, config)
  })
}

type Check<T> = (faults: Faults, item: T) => void

export function checkList<T>(faults: Faults, name: string, items: readonly T[] | undefined, max: number, check: Check<T>): void {
  if (items !== undefined && items.length > max) return faults.tooMany(name, items.length, max)
  faults.each(name, items, check)
}

/**
 * Validates a list whose items must have unique keys. `place` is the name of the key field, and `shown` returns the
 * value to print for a duplicate item.
 */
export function checkSet<T>(
  faults: Faults,
  name: string,
  items: readonly T[] | undefined,
  max: number,
  check: Check<T>,
  keyOf: (item: T) => string,
  place = '',
  shown: (item: T) => unknown = isDeclarative(faults) ? inGoOrder : keyOf
): void {
  const keys = new Set<string>()
  checkList(faults, name, items, max, (_faults, item) => {
    check(faults, item)
    const key = keyOf(item)
    if (keys.has(key)) faults.duplicate(isRevised(faults) ? '' : place, shown(item))
    keys.add(key)
  })
}

function checkRequest(faults: Faults, { name = '', exactly, firstAvailable = [] }: DeviceRequest): void {
  faults.match('name', name, dns1123LabelFaults)
  const checkAlternative: Check<(typeof firstAvailable)[number]> = (_faults, alternative) => {
    faults.match('name', alternative.name ?? '', dns1123LabelFaults)
    checkExact(faults, alternative, isDeclarative(faults) ? longNameFaults : undefined)
  }
  const hasBoth = exactly !== undefined && firstAvailable.length > 0
  if (!hasBoth || !isRevised(faults)) {
    checkSet(faults, 'firstAvailable', firstAvailable, alternativesMax, checkAlternative, one => one.name ?? '', 'name')
    faults.within('exactly', exactly, checkExact, dns1123SubdomainFaults)
  }
  const rule = 'exactly one of `exactly` or `firstAvailable` is required'
  if (exactly === undefined && firstAvailable.length === 0) faults.required('', rule)
  if (hasBoth) faults.invalid('', null, `${rule}, but multiple fields are set`)
}

const modes = ['All', 'ExactCount']

function checkExact(
  faults: Faults,
  { deviceClassName, selectors, allocationMode = '', count = 0, tolerations }: ExactRequest,
  classFaults: NameCheck = dns1123SubdomainFaults
): void {
  faults.matchNeeded('deviceClassName', deviceClassName, classFaults)
  checkSelectors(faults, selectors)
  if (!modes.includes(allocationMode)) faults.notSupported('allocationMode', allocationMode, modes)
  else if (allocationMode === 'ExactCount' && count <= 0) faults.invalid('count', count, 'must be greater than zero')
  else if (allocationMode === 'All' && count !== 0) faults.invalid('count', count, "must not be specified when allocationMode is 'All'")
  faults.each('tolerations', tolerations, checkToleration)
}

export const taintEffects = ['NoExecute', 'NoSchedule', 'None']

export function checkToleration(faults: Faults, { key, operator = '', value = '', effect }: DeviceToleration): void {
  faults.matchGiven('key', key, qualifiedNameFaults)
  if (operator === 'Exists') {
    if (value !== '') faults.invalid('value', value, 'must be empty for operator `Exists`')
  } else if (operator === 'Equal') faults.match('value', value, labelValueFaults)
  else faults.notSupported('operator', operator, ['Equal', 'Exists'])
  if (effect) faults.oneOfGiven('effect', effect, isRevised(faults) ? taintEffects : taintEffects.slice(0, 2))
}

export function checkSelectors(faults: Faults, selectors: readonly DeviceSelector[] | undefined): void {
  checkList(faults, 'selectors', selectors, listMax, (_faults, { cel }) => {
    if (cel === undefined) faults.required('cel')
    else checkExpression(faults, cel.expression ?? '')
  })
}

function checkExpression(faults: Faults, expression: string): void {
  if (byteLength(expression) > expressionBytesMax) return faults.tooLong('cel.expression', expressionBytesMax)
  const compiled = compileDeviceSelector(expression, faults.gates)
  if (compiled.ok) return
  if (compiled.isCostly === true) faults.forbidden('cel.expression', compiled.fault)
  else faults.invalid('cel.expression', expression, compiled.fault)
}

const referenceFault = "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'"

export function checkReferences(faults: Faults, requests: readonly string[] | undefined, names: ReadonlySet<string>): void {
  const check: Check<string> = (_faults, name) => checkReference(faults, '', name, names)
  checkSet(faults, 'requests', requests, listMax, check, name => name)
}

export function checkReference(faults: Faults, at: string, name: string, names: ReadonlySet<string>): void {
  const segments = name.split('/')
  if (segments.length <= 2) for (const segment of segments) faults.match(at, segment, dns1123LabelFaults)
  if (!names.has(name)) faults.invalid(at, name, referenceFault)
}

export function checkConfiguration(faults: Faults, { opaque }: DeviceConfiguration): void {
  if (opaque === undefined) return faults.required('opaque')
  checkDriver(faults, 'opaque.driver', opaque.driver, isDeclarative(faults))
  checkRawObject(faults, 'opaque.parameters', opaque.parameters)
}

/** Validates an opaque JSON object that only the driver interprets. */
export function checkRawObject(faults: Faults, name: string, value: Json | undefined): void {
  if (value === undefined || value === null) return faults.required(name)
  if (typeof value !== 'object' || Array.isArray(value)) faults.invalid(name, '<value omitted>', 'must be a valid JSON object')
  else if (byteLength(JSON.stringify(value)) > parametersBytesMax) faults.tooLong(name, parametersBytesMax)
}
