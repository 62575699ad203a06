// ResourceClaim: devices that pods ask for, and which they were given.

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
  type Json,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { checkConditions } from '../conditions.js'
import { checkNodeSelector } from '../core/pod-rules/scheduling.js'
import { checkDriverName } from '../core/pod-rules/volume-sources.js'
import { defineKind, keepAllBeside, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkImmutable, checkInterfaceAddress, immutable } from '../validation.js'
import {
  checkConfiguration,
  checkDeviceClaim,
  checkList,
  checkRawObject,
  checkReference,
  checkSet,
  type DeviceClaim,
  type DeviceConfiguration,
  type DeviceToleration,
  defaultDeviceClaim,
  listMax,
  requestNames
} from './device-claim.js'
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

export interface AllocatedDevice {
  adminAccess?: boolean
  device?: string
  driver?: string
  pool?: string
  request?: string
  tolerations?: DeviceToleration[]
}

/** What a driver says of a device that was given. */
export interface DeviceStatus {
  conditions?: Condition[]
  data?: Json
  device?: string
  driver?: string
  networkData?: { hardwareAddress?: string; interfaceName?: string; ips?: string[] }
  pool?: string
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
  validate: ({ spec }) => {
    const faults = new Faults('spec')
    faults.within('devices', spec.devices, checkDeviceClaim)
    return faults.errors
  },
  validateUpdate: ({ spec }, { spec: old }) => immutable('spec', spec, old),
  // What was said of devices goes with them.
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

const idOf = ({ driver, pool, device }: DeviceStatus): string => `${driver}/${pool}/${device}`
const devicesOf = (status: ResourceClaimStatus = {}): ReadonlySet<string> => new Set(status.allocation?.devices?.results?.map(idOf))

const consumersMax = 256
const deviceConditionsMax = 8
const deviceAddressesMax = 16
const interfaceNameBytesMax = 256
const hardwareAddressBytesMax = 128

function checkDeviceStatus(faults: Faults, device: DeviceStatus, given: ReadonlySet<string>): void {
  const { driver, pool, device: name = '', conditions = [], data, networkData } = device
  checkDriverName(faults, 'driver', driver)
  checkPoolName(faults, 'pool', pool)
  faults.match('device', name, dns1123LabelFaults)
  if (!given.has(idOf(device))) faults.invalid('', idOf(device), 'must be an allocated device in the claim')
  if (conditions.length > deviceConditionsMax) faults.tooMany('conditions', conditions.length, deviceConditionsMax)
  checkConditions(faults, conditions)
  if (data !== undefined && data !== null) checkRawObject(faults, 'data', data)
  const { interfaceName = '', hardwareAddress = '', ips } = networkData ?? {}
  if (byteLength(interfaceName) > interfaceNameBytesMax) faults.tooLong('networkData.interfaceName', interfaceNameBytesMax)
  if (byteLength(hardwareAddress) > hardwareAddressBytesMax) faults.tooLong('networkData.hardwareAddress', hardwareAddressBytesMax)
  checkSet(faults, 'networkData.ips', ips, deviceAddressesMax, checkInterfaceAddress, address => address)
}

function validateStatus({ metadata, spec, status = {} }: ResourceClaim, old: ResourceClaim): readonly FieldError[] {
  const faults = new Faults('status')
  const { reservedFor = [], allocation, devices } = status
  const known = requestNames(spec.devices ?? {})
  checkSet(faults, 'reservedFor', reservedFor, consumersMax, checkConsumer, ({ uid = '' }) => uid, 'uid')
  const given = devicesOf(status)
  const checkStatus = (_faults: Faults, device: DeviceStatus): void => checkDeviceStatus(faults, device, given)
  checkSet(faults, 'devices', devices, Number.POSITIVE_INFINITY, checkStatus, idOf, 'deviceID')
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
  else if (allocation !== undefined) checkImmutable(faults, 'allocation', allocation, oldAllocation)
  return faults.errors
}

function checkConsumer(faults: Faults, { resource, name, uid }: Consumer): void {
  faults.needs('resource', resource)
  faults.needs('name', name)
  faults.needs('uid', uid)
}

function checkAllocation(faults: Faults, { devices = {}, nodeSelector }: DeviceAllocation, known: ReadonlySet<string>): void {
  checkList(faults, 'devices.results', devices.results, listMax, (_faults, { request = '', driver, pool, device = '' }) => {
    checkReference(faults, 'request', request, known)
    checkDriverName(faults, 'driver', driver)
    checkPoolName(faults, 'pool', pool)
    faults.match('device', device, dns1123LabelFaults)
  })
  checkList(faults, 'devices.config', devices.config, 2 * listMax, (_faults, config) => {
    faults.oneOf('source', config.source, ['FromClaim', 'FromClass'])
    faults.each('requests', config.requests, (_inner, name) => checkReference(faults, '', name, known))
    checkConfiguration(faults, config)
  })
  faults.within('nodeSelector', nodeSelector, checkNodeSelector)
}
