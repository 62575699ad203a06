// Defines the ResourceClaim kind, which requests devices for pods and records the devices that were allocated.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  type Condition,
  column,
  dns1123LabelFaults,
  type FieldError,
  field,
  type Json,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { checkConditions } from '../conditions.js'
import { checkNodeSelector } from '../core/pod-rules/scheduling.js'
import { defineKind, keepAllBeside, keepStatus, nothingButStatus, resetStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkImmutable, checkInterfaceAddress, immutable } from '../validation.js'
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
  dropTolerations,
  listMax,
  requestNames
} from './device-claim.js'
import { type BindingConditions, checkBindingConditions } from './device-features.js'
import { checkDriver, checkShareId, inGoOrder, isDeclarative, isRevised } from './formats.js'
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
  answersDeleted: true,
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
  varies: gates =>
    gates.has('DRARevisedStrategies') ? { validate: () => [], validateNew: validateSpec, statusResets: nothingButStatus } : {},
  validateUpdate: ({ spec }, { spec: old }, gates) => {
    const found = immutable('spec', spec, old)
    return found.length > 0 && isDeclarative(new Faults('', gates)) ? [field.invalid('spec', null, 'field is immutable')] : found
  },
  // When a device is deallocated, its status entry is removed too.
  prepareForStatusUpdate: (claim, old) => {
    keepAllBeside(claim, old)
    const { status } = claim
    if (status?.devices === undefined) return
    const given = devicesOf(status)
    const taken = [...devicesOf(old.status)].filter(device => !given.has(device))
    const left = status.devices.filter(device => !taken.includes(idOf(device)))
    if (left.length > 0) status.devices = left
    else delete status.devices
  },
  validateStatusUpdate: validateStatus,
  columns: [nameColumn, column('State', 'Whether it was given devices, and whether pods have them.'), ageColumn],
  cells: ({ metadata, status }, nowMs) => {
    const isGoing = metadata.deletionTimestamp !== undefined
    const states = [
      ...(isGoing ? ['deleted'] : []),
      ...(status?.allocation === undefined ? (isGoing ? [] : ['pending']) : ['allocated']),
      ...(status?.reservedFor?.length ? ['reserved'] : [])
    ]
    return [metadata.name ?? '', states.join(','), age(metadata.creationTimestamp, nowMs)]
  }
})

function validateSpec({ spec }: ResourceClaim, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  faults.within('devices', spec.devices, checkDeviceClaim)
  return faults.errors
}

const idOf = ({ driver, pool, device, shareID }: DeviceStatus): string => `${driver}/${pool}/${device}${shareID ? `/${shareID}` : ''}`

function shownId(faults: Faults, status: DeviceStatus): unknown {
  const { driver = '', pool = '', device = '', shareID = '' } = status
  return isRevised(faults) ? { Driver: driver, Pool: pool, Device: device, ShareID: shareID } : idOf(status)
}

const devicesOf = (status: ResourceClaimStatus = {}): ReadonlySet<string> => new Set(status.allocation?.devices?.results?.map(idOf))

const consumersMax = 256
const deviceConditionsMax = 8
const deviceAddressesMax = 16
const interfaceNameBytesMax = 256
const hardwareAddressBytesMax = 128

function checkDeviceStatus(faults: Faults, device: DeviceStatus, given: ReadonlySet<string>): void {
  const { driver, pool, device: name = '', conditions = [], data, networkData } = device
  checkDriver(faults, 'driver', driver)
  checkPoolName(faults, 'pool', pool)
  faults.match('device', name, dns1123LabelFaults)
  checkShareId(faults, device.shareID)
  if (!given.has(idOf(device))) faults.invalid('', shownId(faults, device), 'must be an allocated device in the claim')
  if (conditions.length > deviceConditionsMax) faults.tooMany('conditions', conditions.length, deviceConditionsMax)
  checkConditions(faults, conditions)
  if (data !== undefined && data !== null) checkRawObject(faults, 'data', data)
  const { interfaceName = '', hardwareAddress = '', ips } = networkData ?? {}
  if (byteLength(interfaceName) > interfaceNameBytesMax) faults.tooLong('networkData.interfaceName', interfaceNameBytesMax)
  if (byteLength(hardwareAddress) > hardwareAddressBytesMax) faults.tooLong('networkData.hardwareAddress', hardwareAddressBytesMax)
  checkSet(faults, 'networkData.ips', ips, deviceAddressesMax, checkInterfaceAddress, address => address)
}

function validateStatus({ metadata, spec, status = {} }: ResourceClaim, old: ResourceClaim, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('status', gates)
  const { reservedFor = [], allocation, devices } = status
  const known = requestNames(spec.devices ?? {})
  checkSet(faults, 'reservedFor', reservedFor, consumersMax, checkConsumer, ({ uid = '' }) => uid, 'uid')
  const given = devicesOf(status)
  const checkStatus = (_faults: Faults, device: DeviceStatus): void => checkDeviceStatus(faults, device, given)
  checkSet(faults, 'devices', devices, Number.POSITIVE_INFINITY, checkStatus, idOf, 'deviceID', one =>
    isDeclarative(faults) ? inGoOrder(one) : shownId(faults, one)
  )
  if (reservedFor.length > 0 && allocation === undefined) {
    faults.forbidden('reservedFor', 'may not be specified when `allocated` is not set')
  } else if (metadata.deletionTimestamp !== undefined) {
    const before = old.status?.reservedFor ?? []
    if (reservedFor.some(one => !before.some(other => semanticEqual(one, other)))) {
      faults.forbidden('reservedFor', 'new entries may not be added while `deallocationRequested` or `deletionTimestamp` are set')
    }
  }
  const oldAllocation = old.status?.allocation
  if (oldAllocation === undefined) faults.within('allocation', allocation, checkAllocation, known)
  else if (allocation !== undefined && !semanticEqual(allocation, oldAllocation)) {
    if (isDeclarative(faults)) faults.invalid('allocation', null, 'field cannot be modified once set')
    else checkImmutable(faults, 'allocation', allocation, oldAllocation)
  }
  return faults.errors
}

function checkConsumer(faults: Faults, { resource, name, uid }: Consumer): void {
  faults.needs('resource', resource)
  faults.needs('name', name)
  faults.needs('uid', uid)
}

function checkAllocation(faults: Faults, { devices = {}, nodeSelector }: DeviceAllocation, known: ReadonlySet<string>): void {
  checkList(faults, 'devices.results', devices.results, listMax, (_faults, result) => {
    checkReference(faults, 'request', result.request ?? '', known)
    checkDriver(faults, 'driver', result.driver, isDeclarative(faults))
    checkPoolName(faults, 'pool', result.pool, isDeclarative(faults))
    faults.match('device', result.device ?? '', dns1123LabelFaults)
    checkBindingConditions(faults, result)
    if (faults.gates.has('DRADeclarativeValidation')) faults.each('tolerations', result.tolerations, checkToleration)
    checkShareId(faults, result.shareID)
  })
  checkList(faults, 'devices.config', devices.config, 2 * listMax, (_faults, config) => {
    faults.oneOf('source', config.source, ['FromClaim', 'FromClass'])
    if (isRevised(faults)) checkReferences(faults, config.requests, known)
    else faults.each('requests', config.requests, (_inner, name) => checkReference(faults, '', name, known))
    checkConfiguration(faults, config)
  })
  faults.within('nodeSelector', nodeSelector, checkNodeSelector)
}
