// Defines the ResourceClaim kind, which requests devices for pods and records the devices that were allocated.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  type Condition,
  column,
  dns1123LabelErrors,
  type FieldError,
  field,
  type Json,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { checkConditions } from '../condition-validation.js'
import { checkNodeSelector } from '../core/pod-spec-validation/scheduling.js'
import {
  defineKind,
  keepSpecAndMetadata,
  keepStatus,
  resetStatus,
  specAndMetadataFields,
  statusSubresource
} from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable, checkInterfaceAddress, validateImmutable } from '../validation.js'
import {
  checkConfiguration,
  checkDeviceClaim,
  checkList,
  checkRawObject,
  checkReference,
  checkReferences,
  checkSet,
  checkToleration,
  type DeviceClaim,
  type DeviceConfiguration,
  type DeviceToleration,
  defaultDeviceClaim,
  deviceListItemsMax,
  dropTolerations,
  requestNames
} from './device-claim.js'
import { type BindingConditions, checkBindingConditions } from './device-feature-validation.js'
import { checkDriver, checkShareId, inGoOrder, isDeclarative, usesRevisedStrategies } from './format-validation.js'
import { checkPoolName } from './pool-name.js'

export interface ResourceClaim extends ApiObject {
  spec: ResourceClaimSpec
  status?: ResourceClaimStatus
}

export interface ResourceClaimSpec {
  devices?: DeviceClaim
}

export interface ResourceClaimStatus {
  allocation?: DeviceAllocation
  devices?: DeviceStatus[]
  reservedFor?: Consumer[]
}

export interface DeviceAllocation {
  allocationTimestamp?: string
  devices?: { config?: (DeviceConfiguration & { source?: string })[]; results?: AllocatedDevice[] }
  nodeSelector?: Parameters<typeof checkNodeSelector>[1]
}

export interface AllocatedDevice extends BindingConditions {
  adminAccess?: boolean
  consumedCapacity?: Record<string, string>
  device?: string
  driver?: string
  pool?: string
  request?: string
  shareID?: string
  tolerations?: DeviceToleration[]
}

/** The status that a driver reports for an allocated device. */
export interface DeviceStatus {
  conditions?: Condition[]
  data?: Json
  device?: string
  driver?: string
  networkData?: { hardwareAddress?: string; interfaceName?: string; ips?: string[] }
  pool?: string
  shareID?: string
}

export interface Consumer {
  apiGroup?: string
  name?: string
  resource?: string
  uid?: string
}

export const resourceClaimKind: Kind<ResourceClaim> = defineKind<ResourceClaim>({
  ...names.resourceClaims,
  returnsDeletedObject: true,
  subresources: [statusSubresource('ResourceClaim')],
  defaults: claim => {
    claim.spec ??= {}
    claim.spec.devices ??= {}
    defaultDeviceClaim(claim.spec.devices)
    for (const { tolerations = [] } of claim.status?.allocation?.devices?.results ?? []) {
      for (const toleration of tolerations) toleration.operator ||= 'Equal'
    }
  },
  prepareForCreate: (claim, gates) => {
    resetStatus(claim)
    dropTolerations(claim.spec.devices, undefined, gates)
  },
  prepareForUpdate: (claim, old, gates) => {
    keepStatus(claim, old)
    dropTolerations(claim.spec.devices, old.spec.devices, gates)
  },
  validate: validateSpec,
  overridesForGates: gates =>
    gates.has('DRARevisedStrategies')
      ? { validate: () => [], validateNew: validateSpec, statusResetFields: specAndMetadataFields }
      : {},
  validateUpdate: ({ spec }, { spec: old }, gates) => {
    const errors = validateImmutable('spec', spec, old)
    return errors.length > 0 && isDeclarative(new FieldValidator('', gates))
      ? [field.invalid('spec', null, 'field is immutable')]
      : errors
  },
  // When a device is deallocated, its status entry is removed too.
  prepareForStatusUpdate: (claim, old) => {
    keepSpecAndMetadata(claim, old)
    const { status } = claim
    if (status?.devices === undefined) return
    const allocated = devicesOf(status)
    const deallocated = [...devicesOf(old.status).difference(allocated)]
    const remaining = status.devices.filter(device => !deallocated.includes(idOf(device)))
    if (remaining.length > 0) status.devices = remaining
    else delete status.devices
  },
  validateStatusUpdate: validateStatus,
  columns: [nameColumn, column('State', 'Whether it was given devices, and whether pods have them.'), ageColumn],
  cells: ({ metadata, status }, nowMs) => {
    const isDeleting = metadata.deletionTimestamp !== undefined
    const states = [
      ...(isDeleting ? ['deleted'] : []),
      ...(status?.allocation === undefined ? (isDeleting ? [] : ['pending']) : ['allocated']),
      ...(status?.reservedFor?.length ? ['reserved'] : [])
    ]
    return [metadata.name ?? '', states.join(','), age(metadata.creationTimestamp, nowMs)]
  }
})

function validateSpec({ spec }: ResourceClaim, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  validator.within('devices', spec.devices, checkDeviceClaim)
  return validator.errors
}

const idOf = ({ driver, pool, device, shareID }: DeviceStatus): string =>
  `${driver}/${pool}/${device}${shareID ? `/${shareID}` : ''}`

function displayedDeviceId(validator: FieldValidator, status: DeviceStatus): unknown {
  const { driver = '', pool = '', device = '', shareID = '' } = status
  return usesRevisedStrategies(validator)
    ? { Driver: driver, Pool: pool, Device: device, ShareID: shareID }
    : idOf(status)
}

const devicesOf = (status: ResourceClaimStatus = {}): ReadonlySet<string> =>
  new Set(status.allocation?.devices?.results?.map(idOf))

const consumersMax = 256
const deviceConditionsMax = 8
const deviceAddressesMax = 16
const interfaceNameBytesMax = 256
const hardwareAddressBytesMax = 128

function checkDeviceStatus(validator: FieldValidator, device: DeviceStatus, allocated: ReadonlySet<string>): void {
  const { driver, pool, device: name = '', conditions = [], data, networkData } = device
  checkDriver(validator, 'driver', driver)
  checkPoolName(validator, 'pool', pool)
  validator.match('device', name, dns1123LabelErrors)
  checkShareId(validator, device.shareID)
  if (!allocated.has(idOf(device)))
    validator.invalid('', displayedDeviceId(validator, device), 'must be an allocated device in the claim')
  if (conditions.length > deviceConditionsMax) validator.tooMany('conditions', conditions.length, deviceConditionsMax)
  checkConditions(validator, conditions)
  if (data !== undefined && data !== null) checkRawObject(validator, 'data', data)
  const { interfaceName = '', hardwareAddress = '', ips } = networkData ?? {}
  if (byteLength(interfaceName) > interfaceNameBytesMax)
    validator.tooLong('networkData.interfaceName', interfaceNameBytesMax)
  if (byteLength(hardwareAddress) > hardwareAddressBytesMax)
    validator.tooLong('networkData.hardwareAddress', hardwareAddressBytesMax)
  checkSet(validator, 'networkData.ips', ips, deviceAddressesMax, checkInterfaceAddress, address => address)
}

function validateStatus(
  { metadata, spec, status = {} }: ResourceClaim,
  old: ResourceClaim,
  gates?: Gates
): readonly FieldError[] {
  const validator = new FieldValidator('status', gates)
  const { reservedFor = [], allocation, devices } = status
  const validRequestNames = requestNames(spec.devices ?? {})
  checkSet(validator, 'reservedFor', reservedFor, consumersMax, checkConsumer, ({ uid = '' }) => uid, 'uid')
  const allocated = devicesOf(status)
  const checkStatus = (_validator: FieldValidator, device: DeviceStatus): void =>
    checkDeviceStatus(validator, device, allocated)
  checkSet(validator, 'devices', devices, Number.POSITIVE_INFINITY, checkStatus, idOf, 'deviceID', entry =>
    isDeclarative(validator) ? inGoOrder(entry) : displayedDeviceId(validator, entry)
  )
  if (reservedFor.length > 0 && allocation === undefined) {
    validator.forbidden('reservedFor', 'may not be specified when `allocated` is not set')
  } else if (metadata.deletionTimestamp !== undefined) {
    const before = old.status?.reservedFor ?? []
    if (reservedFor.some(entry => !before.some(other => semanticEqual(entry, other)))) {
      validator.forbidden(
        'reservedFor',
        'new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set'
      )
    }
  }
  const oldAllocation = old.status?.allocation
  if (oldAllocation === undefined) validator.within('allocation', allocation, checkAllocation, validRequestNames)
  else if (allocation !== undefined && !semanticEqual(allocation, oldAllocation)) {
    if (isDeclarative(validator)) validator.invalid('allocation', null, 'field cannot be modified once set')
    else checkImmutable(validator, 'allocation', allocation, oldAllocation)
  }
  return validator.errors
}

function checkConsumer(validator: FieldValidator, { resource, name, uid }: Consumer): void {
  validator.requireNonEmpty('resource', resource)
  validator.requireNonEmpty('name', name)
  validator.requireNonEmpty('uid', uid)
}

function checkAllocation(
  validator: FieldValidator,
  { devices = {}, nodeSelector }: DeviceAllocation,
  validRequestNames: ReadonlySet<string>
): void {
  checkList(validator, 'devices.results', devices.results, deviceListItemsMax, (_validator, result) => {
    checkReference(validator, 'request', result.request ?? '', validRequestNames)
    checkDriver(validator, 'driver', result.driver, isDeclarative(validator))
    checkPoolName(validator, 'pool', result.pool, isDeclarative(validator))
    validator.match('device', result.device ?? '', dns1123LabelErrors)
    checkBindingConditions(validator, result)
    if (validator.gates.has('DRADeclarativeValidation'))
      validator.each('tolerations', result.tolerations, checkToleration)
    checkShareId(validator, result.shareID)
  })
  checkList(validator, 'devices.config', devices.config, 2 * deviceListItemsMax, (_validator, config) => {
    validator.oneOf('source', config.source, ['FromClaim', 'FromClass'])
    if (usesRevisedStrategies(validator)) checkReferences(validator, config.requests, validRequestNames)
    else
      validator.each('requests', config.requests, (_inner, name) =>
        checkReference(validator, '', name, validRequestNames)
      )
    checkConfiguration(validator, config)
  })
  validator.within('nodeSelector', nodeSelector, checkNodeSelector)
}
