// The types, defaults and validation of a DeviceClaim, which requests devices by class and attributes, and sets
// constraints across them.

import { compileDeviceSelector } from '../../cel/index.js'
import { defaultGates } from '../../feature-gates/index.js'
import {
  byteLength,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  type Json,
  labelValueErrors,
  type NameCheck,
  qualifiedNameErrors
} from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'
import { checkDriver, inGoOrder, isDeclarative, usesRevisedStrategies, validateLongName } from './format-validation.js'
import { checkFullyQualifiedName } from './qualified-name.js'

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

export const deviceListItemsMax = 32 // Applies to requests, constraints, configurations and selectors.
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
export function dropTolerations(
  claim: DeviceClaim | undefined,
  old: DeviceClaim | undefined,
  gates = defaultGates
): void {
  if (gates.has('DRADeviceTaints') || !gates.has('DRARevisedStrategies')) return
  const exactRequestsOf = (deviceClaim: DeviceClaim = {}): ExactRequest[] =>
    (deviceClaim.requests ?? []).flatMap(({ exactly = {}, firstAvailable = [] }) => [exactly, ...firstAvailable])
  if (!exactRequestsOf(old).some(({ tolerations }) => tolerations?.length))
    for (const request of exactRequestsOf(claim)) delete request.tolerations
}

/**
 * Returns the names by which the claim's requests can be referenced, in the forms `request` and `request/alternative`.
 */
export function requestNames({ requests = [] }: DeviceClaim): ReadonlySet<string> {
  return new Set(
    requests.flatMap(({ name = '', firstAvailable = [] }) => [
      name,
      ...firstAvailable.map(alternative => `${name}/${alternative.name}`)
    ])
  )
}

export function checkDeviceClaim(validator: FieldValidator, claim: DeviceClaim): void {
  const names = requestNames(claim)
  checkSet(validator, 'requests', claim.requests, deviceListItemsMax, checkRequest, ({ name = '' }) => name, 'name')
  checkList(
    validator,
    'constraints',
    claim.constraints,
    deviceListItemsMax,
    (_validator, { requests, matchAttribute, distinctAttribute }) => {
      checkReferences(validator, requests, names)
      if (matchAttribute !== undefined) checkFullyQualifiedName(validator, 'matchAttribute', matchAttribute)
      if (distinctAttribute !== undefined && (matchAttribute === undefined || isDeclarative(validator)))
        checkFullyQualifiedName(validator, 'distinctAttribute', distinctAttribute)
      if ((matchAttribute ?? distinctAttribute) !== undefined) return
      if (!validator.gates.has('DRAConsumableCapacity')) validator.required('matchAttribute')
      else
        validator.required(
          '',
          'exactly one of "matchAttribute" or "distinctAttribute" is required, but multiple fields are set'
        )
    }
  )
  checkList(validator, 'config', claim.config, deviceListItemsMax, (_validator, config) => {
    checkReferences(validator, config.requests, names)
    checkConfiguration(validator, config)
  })
}

type Check<T> = (validator: FieldValidator, item: T) => void

export function checkList<T>(
  validator: FieldValidator,
  name: string,
  items: readonly T[] | undefined,
  max: number,
  check: Check<T>
): void {
  if (items !== undefined && items.length > max) return validator.tooMany(name, items.length, max)
  validator.each(name, items, check)
}

/**
 * Validates a list whose items must have unique keys. `keyField` is the name of the key field, and `formatDuplicate`
 * returns the value to print for a duplicate item.
 */
export function checkSet<T>(
  validator: FieldValidator,
  name: string,
  items: readonly T[] | undefined,
  max: number,
  check: Check<T>,
  keyOf: (item: T) => string,
  keyField = '',
  formatDuplicate: (item: T) => unknown = isDeclarative(validator) ? inGoOrder : keyOf
): void {
  const keys = new Set<string>()
  checkList(validator, name, items, max, (_validator, item) => {
    check(validator, item)
    const key = keyOf(item)
    if (keys.has(key)) validator.duplicate(usesRevisedStrategies(validator) ? '' : keyField, formatDuplicate(item))
    keys.add(key)
  })
}

function checkRequest(validator: FieldValidator, { name = '', exactly, firstAvailable = [] }: DeviceRequest): void {
  validator.match('name', name, dns1123LabelErrors)
  const checkAlternative: Check<(typeof firstAvailable)[number]> = (_validator, alternative) => {
    validator.match('name', alternative.name ?? '', dns1123LabelErrors)
    checkExact(validator, alternative, isDeclarative(validator) ? validateLongName : undefined)
  }
  const hasBoth = exactly !== undefined && firstAvailable.length > 0
  if (!hasBoth || !usesRevisedStrategies(validator)) {
    checkSet(
      validator,
      'firstAvailable',
      firstAvailable,
      alternativesMax,
      checkAlternative,
      subRequest => subRequest.name ?? '',
      'name'
    )
    validator.within('exactly', exactly, checkExact, dns1123SubdomainErrors)
  }
  const rule = 'exactly one of `exactly` or `firstAvailable` is required'
  if (exactly === undefined && firstAvailable.length === 0) validator.required('', rule)
  if (hasBoth) validator.invalid('', null, `${rule}, but multiple fields are set`)
}

const modes = ['All', 'ExactCount']

function checkExact(
  validator: FieldValidator,
  { deviceClassName, selectors, allocationMode = '', count = 0, tolerations }: ExactRequest,
  validateClassName: NameCheck = dns1123SubdomainErrors
): void {
  validator.matchRequired('deviceClassName', deviceClassName, validateClassName)
  checkSelectors(validator, selectors)
  if (!modes.includes(allocationMode)) validator.notSupported('allocationMode', allocationMode, modes)
  else if (allocationMode === 'ExactCount' && count <= 0) validator.invalid('count', count, 'must be greater than zero')
  else if (allocationMode === 'All' && count !== 0)
    validator.invalid('count', count, "must not be specified when allocationMode is 'All'")
  validator.each('tolerations', tolerations, checkToleration)
}

export const taintEffects = ['NoExecute', 'NoSchedule', 'None']

export function checkToleration(
  validator: FieldValidator,
  { key, operator = '', value = '', effect }: DeviceToleration
): void {
  validator.matchIfSet('key', key, qualifiedNameErrors)
  if (operator === 'Exists') {
    if (value !== '') validator.invalid('value', value, 'must be empty for operator `Exists`')
  } else if (operator === 'Equal') validator.match('value', value, labelValueErrors)
  else validator.notSupported('operator', operator, ['Equal', 'Exists'])
  if (effect)
    validator.oneOfIfSet('effect', effect, usesRevisedStrategies(validator) ? taintEffects : taintEffects.slice(0, 2))
}

export function checkSelectors(validator: FieldValidator, selectors: readonly DeviceSelector[] | undefined): void {
  checkList(validator, 'selectors', selectors, deviceListItemsMax, (_validator, { cel }) => {
    if (cel === undefined) validator.required('cel')
    else checkExpression(validator, cel.expression ?? '')
  })
}

function checkExpression(validator: FieldValidator, expression: string): void {
  if (byteLength(expression) > expressionBytesMax) return validator.tooLong('cel.expression', expressionBytesMax)
  const compiled = compileDeviceSelector(expression, validator.gates)
  if (compiled.ok) return
  if (compiled.exceedsCostLimit === true) validator.forbidden('cel.expression', compiled.error)
  else validator.invalid('cel.expression', expression, compiled.error)
}

const requestReferenceMessage =
  "must be the name of a request in the claim or the name of a request and a subrequest separated by '/'"

export function checkReferences(
  validator: FieldValidator,
  requests: readonly string[] | undefined,
  names: ReadonlySet<string>
): void {
  const check: Check<string> = (_validator, name) => checkReference(validator, '', name, names)
  checkSet(validator, 'requests', requests, deviceListItemsMax, check, name => name)
}

export function checkReference(
  validator: FieldValidator,
  path: string,
  name: string,
  names: ReadonlySet<string>
): void {
  const segments = name.split('/')
  if (segments.length <= 2) for (const segment of segments) validator.match(path, segment, dns1123LabelErrors)
  if (!names.has(name)) validator.invalid(path, name, requestReferenceMessage)
}

export function checkConfiguration(validator: FieldValidator, { opaque }: DeviceConfiguration): void {
  if (opaque === undefined) return validator.required('opaque')
  checkDriver(validator, 'opaque.driver', opaque.driver, isDeclarative(validator))
  checkRawObject(validator, 'opaque.parameters', opaque.parameters)
}

/** Validates an opaque JSON object that only the driver interprets. */
export function checkRawObject(validator: FieldValidator, name: string, value: Json | undefined): void {
  if (value === undefined || value === null) return validator.required(name)
  if (typeof value !== 'object' || Array.isArray(value))
    validator.invalid(name, '<value omitted>', 'must be a valid JSON object')
  else if (byteLength(JSON.stringify(value)) > parametersBytesMax) validator.tooLong(name, parametersBytesMax)
}
