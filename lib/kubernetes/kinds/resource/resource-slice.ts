// Defines the ResourceSlice kind, with which a driver publishes devices that one or several nodes can access.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  type FieldError,
  field,
  formatTime,
  nameColumn
} from '../../object/index.js'
import { checkNodeSelector } from '../core/pod-spec-validation/scheduling.js'
import { defineKind, specChanged } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { checkList, checkSet } from './device-claim.js'
import {
  type BindingConditions,
  type Counters,
  checkBindingConditions,
  checkCounterSets,
  checkRequestPolicy,
  checkTaint,
  type DeviceTaint,
  type RequestPolicy
} from './device-feature-validation.js'
import { checkDriver, isDeclarative, usesRevisedStrategies } from './format-validation.js'
import { checkPoolName } from './pool-name.js'
import { checkQualifiedName } from './qualified-name.js'

export interface ResourceSlice extends ApiObject {
  spec: ResourceSliceSpec
}

/** Which nodes can access a device, or all devices of a slice. */
export interface DeviceNodeSelection {
  allNodes?: boolean
  nodeName?: string
  nodeSelector?: Parameters<typeof checkNodeSelector>[1]
}

interface ResourceSliceSpec extends DeviceNodeSelection {
  devices?: Device[]
  driver?: string
  perDeviceNodeSelection?: boolean
  pool?: { generation?: number; name?: string; resourceSliceCount?: number }
  sharedCounters?: { counters?: Counters; name?: string }[]
}

export interface Device extends DeviceNodeSelection, BindingConditions {
  allowMultipleAllocations?: boolean
  attributes?: Record<string, DeviceAttribute>
  bindsToNode?: boolean
  capacity?: Record<string, { requestPolicy?: RequestPolicy; value?: string }>
  consumesCounters?: { counterSet?: string; counters?: Counters }[]
  name?: string
  taints?: DeviceTaint[]
}

interface DeviceAttribute {
  bool?: boolean
  int?: number
  string?: string
  version?: string
}

export const resourceSliceKind: Kind<ResourceSlice> = defineKind<ResourceSlice>({
  ...names.resourceSlices,
  returnsDeletedObject: true,
  defaults: slice => {
    slice.spec ??= {}
    if (slice.spec.pool !== undefined) slice.spec.pool.generation ??= 0
  },
  defaultTimestamps: ({ spec }, nowMs) => {
    for (const { taints = [] } of spec.devices ?? []) for (const taint of taints) taint.timeAdded ??= formatTime(nowMs)
  },
  generationChanged: specChanged,
  validate: ({ spec }, gates) => {
    const validator = new FieldValidator('spec', gates)
    checkDriver(validator, 'driver', spec.driver)
    checkPool(validator, spec.pool)
    checkNodeSelection(validator, spec)
    checkDevices(validator, spec)
    checkCounterSets(validator, 'sharedCounters', spec.sharedCounters, counterSetsMax, 'name')
    return validator.errors
  },
  validateUpdate: ({ spec }, { spec: old }): readonly FieldError[] => {
    const validator = new FieldValidator('spec')
    checkImmutable(validator, 'pool.name', spec.pool?.name, old.pool?.name)
    checkImmutable(validator, 'driver', spec.driver, old.driver)
    checkImmutable(validator, 'nodeName', spec.nodeName, old.nodeName)
    return validator.errors
  },
  warnings: ({ spec: { driver = '' } }, _old, gates) =>
    gates?.has('DRARevisedStrategies') && driver !== driver.toLowerCase()
      ? [`spec.driver: driver names should be lowercase; ${field.quote(driver)} contains uppercase characters`]
      : [],
  overridesForGates: gates =>
    gates.has('ResourceSlicePoolSelector')
      ? {
          selectableFields: ['spec.driver', 'spec.nodeName', 'spec.pool.name'],
          fields: slice => ({ ...resourceSliceKind.fields(slice), 'spec.pool.name': slice.spec.pool?.name ?? '' })
        }
      : {},
  selectableFields: ['spec.driver', 'spec.nodeName'],
  unsupportedFieldMessage: name => `field label not supported for resource.k8s.io/v1, Kind=ResourceSlice: ${name}`,
  fields: ({ spec }) => ({ 'spec.driver': spec.driver ?? '', 'spec.nodeName': spec.nodeName ?? '' }),
  columns: [
    nameColumn,
    column('Node', 'Whose devices they are.'),
    column('Driver', 'Who manages them.'),
    column('Pool', 'Which of its devices they belong to.'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs) => [
    metadata.name ?? '',
    spec.nodeName ?? '',
    spec.driver ?? '',
    spec.pool?.name ?? '',
    age(metadata.creationTimestamp, nowMs)
  ]
})

const devicesMax = 128
const advancedDevicesMax = 64 // This lower limit applies if any device has taints or consumes counters.
const counterSetsMax = 8
const consumptionsMax = 2
const taintsMax = 16
const propertiesMax = 32
const attributeValuesMax = 48
const attributeBytesMax = 64

function checkPool(
  validator: FieldValidator,
  { name, resourceSliceCount: count = 0, generation = 0 }: NonNullable<ResourceSliceSpec['pool']> = {}
): void {
  checkPoolName(validator, 'pool.name', name)
  if (count <= 0) validator.invalid('pool.resourceSliceCount', count, 'must be greater than zero')
  if (generation < 0) validator.invalid('pool.generation', generation, 'must be greater than or equal to zero')
}

function checkNodeSelection(validator: FieldValidator, spec: ResourceSliceSpec, isPerDevice = false): void {
  const { nodeName, nodeSelector } = spec
  const setFields: string[] = []
  if (nodeName === '')
    validator.invalid(
      'nodeName',
      nodeName,
      isPerDevice ? 'must not be empty' : 'must be either unset or set to a non-empty string'
    )
  else if (nodeName !== undefined) {
    setFields.push('`nodeName`')
    validator.match('nodeName', nodeName, dns1123SubdomainErrors)
  }
  if (nodeSelector !== undefined) {
    setFields.push('`nodeSelector`')
    validator.within('nodeSelector', nodeSelector, checkNodeSelector)
    const { nodeSelectorTerms: terms = [] } = nodeSelector
    if (terms.length !== 1 && !isPerDevice)
      validator.invalid('nodeSelector.nodeSelectorTerms', terms, 'must have exactly one node selector term')
  }
  for (const flag of ['allNodes', 'perDeviceNodeSelection'] as const) {
    if (spec[flag] === true) setFields.push(`\`${flag}\``)
    else if (spec[flag] === false) validator.invalid(flag, false, 'must be either unset or set to true')
  }
  const rest = isPerDevice
    ? `or \`allNodes\` is required when ${perDevice}`
    : '`allNodes`, `perDeviceNodeSelection` is required'
  const rule = `exactly one of \`nodeName\`, \`nodeSelector\`, ${rest}`
  if (setFields.length === 0) validator.required('', rule)
  else if (setFields.length > 1)
    validator.invalid('', `{${setFields.join(', ')}}`, isPerDevice ? rule : `${rule}, but multiple fields are set`)
}

const perDevice = '`perDeviceNodeSelection` is set to true in the ResourceSlice spec'

function checkDevices(
  validator: FieldValidator,
  { devices, sharedCounters, perDeviceNodeSelection }: ResourceSliceSpec
): void {
  if (devices !== undefined && sharedCounters !== undefined)
    validator.invalid('', '', 'only one of `sharedCounters` or `devices` is allowed')
  const isAdvanced = devices?.some(({ taints, consumesCounters }) => taints?.length || consumesCounters?.length)
  const nameOf = ({ name = '' }: Device): string => name
  const check = (_validator: FieldValidator, device: Device): void => {
    validator.match('name', nameOf(device), dns1123LabelErrors)
    checkProperties(validator, device)
    checkList(validator, 'taints', device.taints, taintsMax, checkTaint)
    checkCounterSets(validator, 'consumesCounters', device.consumesCounters, consumptionsMax, 'counterSet')
    if (perDeviceNodeSelection === true) checkNodeSelection(validator, device, true)
    else if ((device.nodeName ?? device.nodeSelector ?? device.allNodes) !== undefined)
      validator.invalid('', null, `\`nodeName\`, \`nodeSelector\` and \`allNodes\` can only be set if ${perDevice}`)
    checkBindingConditions(validator, device)
  }
  checkSet(validator, 'devices', devices, isAdvanced ? advancedDevicesMax : devicesMax, check, nameOf, 'name', nameOf)
}

function checkProperties(
  validator: FieldValidator,
  { attributes = {}, capacity = {}, allowMultipleAllocations }: Device
): void {
  const reportsOnMap = validator.gates.has('DRARevisedAttributes')
  for (const [key, attribute] of Object.entries(attributes)) {
    checkQualifiedName(validator, reportsOnMap ? 'attributes' : `attributes[${key}]`, key)
    validator.within(`attributes[${key}]`, attribute, checkAttribute)
  }
  for (const [key, { requestPolicy, value = '0' }] of Object.entries(capacity)) {
    checkQualifiedName(validator, reportsOnMap ? 'capacity' : `capacity[${key}]`, key)
    const policyPath = `capacity[${key}].requestPolicy`
    if (allowMultipleAllocations === true) validator.within(policyPath, requestPolicy, checkRequestPolicy, value)
    else if (requestPolicy !== undefined) validator.forbidden(policyPath, 'allowMultipleAllocations must be true')
  }
  const values = Object.keys(attributes).length
  const count = values + Object.keys(capacity).length
  if (count > propertiesMax)
    validator.invalid('', count, `the total number of attributes and capacities must not exceed ${propertiesMax}`)
  if (reportsOnMap && values > attributeValuesMax)
    validator.invalid('', values, `the total number of attribute values must not exceed ${attributeValuesMax}`)
}

const semanticVersion =
  /^(0|[1-9]\d*)\.(0|[1-9]\d*)\.(0|[1-9]\d*)(?:-(?:0|[1-9]\d*|\d*[a-zA-Z-][0-9a-zA-Z-]*)(?:\.(?:0|[1-9]\d*|\d*[a-zA-Z-][0-9a-zA-Z-]*))*)?(?:\+[0-9a-zA-Z-]+(?:\.[0-9a-zA-Z-]+)*)?$/

// Upstream's error message prints its internal type, with Go field names.
const toInternalAttribute = ({ int, bool, string, version }: DeviceAttribute, { gates }: FieldValidator): object => ({
  IntValue: int ?? null,
  BoolValue: bool ?? null,
  StringValue: string ?? null,
  VersionValue: version ?? null,
  ...(gates.has('DRARevisedAttributes') && {
    IntValues: null,
    BoolValues: null,
    StringValues: null,
    VersionValues: null
  })
})

function checkAttribute(validator: FieldValidator, attribute: DeviceAttribute): void {
  const { string, version } = attribute
  if (string !== undefined && byteLength(string) > attributeBytesMax) validator.tooLong('string', attributeBytesMax)
  if (version !== undefined) {
    const isLong = byteLength(version) > attributeBytesMax
    // The regular expression is too slow for arbitrarily long input, so an overlong value gets only a cheap check.
    if (isLong ? usesRevisedStrategies(validator) && !version.includes('.') : !semanticVersion.test(version))
      validator.invalid('version', version, 'must be a string compatible with semver.org spec 2.0.0')
    if (isLong) validator.tooLong('version', attributeBytesMax)
  }
  const count = Object.keys(attribute).length
  if (count === 1) return
  const rule = 'exactly one value must be specified'
  if (isDeclarative(validator)) {
    const setFields = count === 0 ? '' : `{${valueFields.filter(name => name in attribute).join(', ')}}`
    validator.invalid(
      '',
      setFields,
      `must specify ${count === 0 ? '' : 'exactly '}one of: \`${valueFields.join('`, `')}\``
    )
  } else if (count > 1) validator.invalid('', toInternalAttribute(attribute, validator), rule)
  else if (usesRevisedStrategies(validator)) validator.invalid('', '', rule)
  else validator.required('', rule)
}

const valueFields = ['int', 'bool', 'string', 'version', 'ints', 'bools', 'strings', 'versions']
