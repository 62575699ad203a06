// A table of checks for the less common volume sources, mostly for their required fields. The sources that kabuki's
// kubelet mounts itself are validated in `volumes.ts`.

import { byteLength, dns1123LabelErrors, dns1123SubdomainErrors, rangeMessage } from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import { checkRange } from '../../validation.js'
import { checkDescendingPath } from './volume-paths.js'

export type VolumeSourceFields = Readonly<Record<string, unknown>>
export type VolumeSourceCheck = (validator: FieldValidator, source: VolumeSourceFields) => void

export const stringField = (source: VolumeSourceFields, name: string): string => {
  const value = source[name]
  return typeof value === 'string' ? value : ''
}

/** Returns a check that the named strings and lists are present and not empty. */
const requireFields =
  (...names: readonly string[]): VolumeSourceCheck =>
  (validator, source) => {
    for (const name of names) {
      const value = source[name]
      if (value === undefined || value === '' || (Array.isArray(value) && value.length === 0)) validator.required(name)
    }
  }

const allOf =
  (...checks: readonly VolumeSourceCheck[]): VolumeSourceCheck =>
  (validator, source) => {
    for (const check of checks) check(validator, source)
  }

/** A secret reference must have a name. */
const checkSecretName: VolumeSourceCheck = (validator, source) => {
  const reference = source.secretRef as VolumeSourceFields | undefined
  if (reference !== undefined && stringField(reference, 'name') === '') validator.required('secretRef.name')
}

// Upstream's message gives 1 as the minimum, although its check allows 0.
const checkPartition: VolumeSourceCheck = (validator, source) => {
  const value = (source.partition as number | undefined) ?? 0
  if (value < 0 || value > 255) validator.invalid('partition', value, rangeMessage(1, 255))
}

export const volumePluginChecks: Readonly<Record<string, VolumeSourceCheck>> = {
  awsElasticBlockStore: allOf(requireFields('volumeID'), checkPartition),
  azureDisk: checkAzureDisk,
  azureFile: requireFields('secretName', 'shareName'),
  cephfs: requireFields('monitors'),
  cinder: allOf(requireFields('volumeID'), checkSecretName),
  csi: checkCsi,
  fc: checkFibreChannel,
  flexVolume: checkFlexVolume,
  flocker: checkFlocker,
  gcePersistentDisk: allOf(requireFields('pdName'), checkPartition),
  gitRepo: allOf(requireFields('repository'), (validator, source) =>
    checkDescendingPath(validator, 'directory', stringField(source, 'directory'))
  ),
  glusterfs: requireFields('endpoints', 'path'),
  iscsi: checkIscsi,
  nfs: allOf(requireFields('server', 'path'), (validator, source) => {
    const path = stringField(source, 'path')
    if (!path.startsWith('/')) validator.invalid('path', path, 'must be an absolute path')
  }),
  photonPersistentDisk: requireFields('pdID'),
  portworxVolume: requireFields('volumeID'),
  quobyte: checkQuobyte,
  rbd: requireFields('monitors', 'image'),
  scaleIO: requireFields('gateway', 'system', 'volumeName'),
  storageos: allOf((validator, source) => {
    validator.matchRequired('volumeName', stringField(source, 'volumeName'), dns1123LabelErrors)
    validator.matchIfSet('volumeNamespace', stringField(source, 'volumeNamespace'), dns1123LabelErrors)
  }, checkSecretName),
  vsphereVolume: requireFields('volumePath')
}

const driverNameMax = 63

function checkCsi(validator: FieldValidator, source: VolumeSourceFields): void {
  checkDriverName(validator, 'driver', stringField(source, 'driver'))
  const reference = source.nodePublishSecretRef as VolumeSourceFields | undefined
  if (reference === undefined) return
  const name = stringField(reference, 'name')
  if (name === '') validator.required('nodePublishSecretRef.name')
  else validator.match('name', name, dns1123SubdomainErrors)
}

/** Validates the name of a CSI driver. */
export function checkDriverName(validator: FieldValidator, name: string, driver = ''): void {
  if (driver === '') validator.required(name)
  if (driver === '' && validator.gates.has('EmptyDriverNameOnlyRequired')) return
  if (byteLength(driver) > driverNameMax) validator.tooLong(name, driverNameMax)
  for (const message of dns1123SubdomainErrors(driver.toLowerCase())) validator.invalid(name, driver, message)
}

function checkFibreChannel(validator: FieldValidator, source: VolumeSourceFields): void {
  const names = (source.targetWWNs as string[] | undefined) ?? []
  const ids = (source.wwids as string[] | undefined) ?? []
  if (names.length === 0 && ids.length === 0)
    validator.required('targetWWNs', 'must specify either targetWWNs or wwids, but not both')
  if (names.length > 0 && ids.length > 0) {
    validator.invalid('targetWWNs', names, 'targetWWNs and wwids can not be specified simultaneously')
  }
  if (names.length === 0) return
  if (source.lun === undefined) validator.required('lun', 'lun is required if targetWWNs is specified')
  else checkRange(validator, 'lun', source.lun as number, 0, 255)
}

function checkFlexVolume(validator: FieldValidator, source: VolumeSourceFields): void {
  validator.requireNonEmpty('driver', stringField(source, 'driver'))
  for (const key of Object.keys((source.options as VolumeSourceFields | undefined) ?? {})) {
    const domain = `.${(key.split('/')[0] as string).toLowerCase()}`
    if (!domain.endsWith('.kubernetes.io') && !domain.endsWith('.k8s.io')) continue
    validator.invalid(`options[${key}]`, key, 'kubernetes.io and k8s.io namespaces are reserved')
  }
}

function checkFlocker(validator: FieldValidator, source: VolumeSourceFields): void {
  const name = stringField(source, 'datasetName')
  const uuid = stringField(source, 'datasetUUID')
  if (name === '' && uuid === '') validator.required('', 'one of datasetName and datasetUUID is required')
  if (name !== '' && uuid !== '')
    validator.invalid('', 'resource', 'datasetName and datasetUUID can not be specified simultaneously')
  if (name.includes('/')) validator.invalid('datasetName', name, "must not contain '/'")
}

function checkQuobyte(validator: FieldValidator, source: VolumeSourceFields): void {
  const pairs = 'must be a host:port pair or multiple pairs separated by commas'
  const registry = stringField(source, 'registry')
  if (registry === '') validator.required('registry', pairs)
  else if (stringField(source, 'tenant').length >= 65)
    validator.required('tenant', 'must be a UUID and may not exceed a length of 64 characters')
  else
    for (const pair of registry.split(','))
      if (!/^(?:[^:[\]]*|\[[^[\]]*\]):[^:]*$/.test(pair)) validator.invalid('registry', registry, pairs)
  validator.requireNonEmpty('volume', stringField(source, 'volume'))
}

const diskKinds = ['Dedicated', 'Managed', 'Shared']
const cachingModes = ['None', 'ReadOnly', 'ReadWrite']

function checkAzureDisk(validator: FieldValidator, source: VolumeSourceFields): void {
  requireFields('diskName', 'diskURI')(validator, source)
  validator.oneOfIfSet('cachingMode', source.cachingMode as string | undefined, cachingModes)
  validator.oneOfIfSet('kind', source.kind as string | undefined, diskKinds)
  const uri = stringField(source, 'diskURI')
  const isManaged = source.kind === 'Managed'
  if (source.kind === undefined || uri.startsWith(isManaged ? '/subscriptions/' : 'https://')) return
  const format = isManaged
    ? '/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}'
    : 'https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd'
  validator.notSupported('diskURI', uri, [format])
}

const iscsiNamePatterns: Readonly<Record<string, RegExp>> = {
  iqn: /iqn\.\d{4}-\d{2}\.[A-Za-z0-9.-]+:[^,;*&$|\s]+$/,
  eui: /^eui.[A-Za-z0-9]{16}$/,
  naa: /^naa.[A-Za-z0-9]{32}$/
}

function checkIscsi(validator: FieldValidator, source: VolumeSourceFields): void {
  validator.requireNonEmpty('targetPortal', stringField(source, 'targetPortal'))
  const iqn = stringField(source, 'iqn')
  if (iqn === '') validator.required('iqn')
  else checkInitiator(validator, 'iqn', iqn)
  checkRange(validator, 'lun', (source.lun as number | undefined) ?? 0, 0, 255)
  if ((source.chapAuthDiscovery === true || source.chapAuthSession === true) && source.secretRef === undefined)
    validator.required('secretRef')
  if (source.initiatorName !== undefined)
    checkInitiator(validator, 'initiatorname', stringField(source, 'initiatorName'))
}

function checkInitiator(validator: FieldValidator, name: string, value: string): void {
  const format = Object.hasOwn(iscsiNamePatterns, value.slice(0, 3)) ? iscsiNamePatterns[value.slice(0, 3)] : undefined
  if (format === undefined) validator.invalid(name, value, 'must be valid format starting with iqn, eui, or naa')
  else if (!format.test(value)) validator.invalid(name, value, 'must be valid format')
}
