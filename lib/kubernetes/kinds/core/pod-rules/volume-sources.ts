// A table of checks for the less common volume sources, mostly for their required fields. The sources that kabuki's
// kubelet mounts itself are validated in `volumes.ts`.

import { byteLength, dns1123LabelFaults, dns1123SubdomainFaults, rangeFault } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import { checkRange } from '../../validation.js'
import { checkDescending } from './paths.js'

export type Source = Readonly<Record<string, unknown>>
export type SourceCheck = (faults: Faults, source: Source) => void

export const text = (source: Source, name: string): string => {
  const value = source[name]
  return typeof value === 'string' ? value : ''
}

/** Returns a check that the named strings and lists are present and not empty. */
const needs =
  (...names: readonly string[]): SourceCheck =>
  (faults, source) => {
    for (const name of names) {
      const value = source[name]
      if (value === undefined || value === '' || (Array.isArray(value) && value.length === 0)) faults.required(name)
    }
  }

const both =
  (...checks: readonly SourceCheck[]): SourceCheck =>
  (faults, source) => {
    for (const check of checks) check(faults, source)
  }

/** A secret reference must have a name. */
const secretName: SourceCheck = (faults, source) => {
  const reference = source.secretRef as Source | undefined
  if (reference !== undefined && text(reference, 'name') === '') faults.required('secretRef.name')
}

// Upstream's message gives 1 as the minimum, although its check allows 0.
const partition: SourceCheck = (faults, source) => {
  const value = (source.partition as number | undefined) ?? 0
  if (value < 0 || value > 255) faults.invalid('partition', value, rangeFault(1, 255))
}

export const rareSources: Readonly<Record<string, SourceCheck>> = {
  awsElasticBlockStore: both(needs('volumeID'), partition),
  azureDisk: checkAzureDisk,
  azureFile: needs('secretName', 'shareName'),
  cephfs: needs('monitors'),
  cinder: both(needs('volumeID'), secretName),
  csi: checkCsi,
  fc: checkFibreChannel,
  flexVolume: checkFlexVolume,
  flocker: checkFlocker,
  gcePersistentDisk: both(needs('pdName'), partition),
  gitRepo: both(needs('repository'), (faults, source) => checkDescending(faults, 'directory', text(source, 'directory'))),
  glusterfs: needs('endpoints', 'path'),
  iscsi: checkIscsi,
  nfs: both(needs('server', 'path'), (faults, source) => {
    const path = text(source, 'path')
    if (!path.startsWith('/')) faults.invalid('path', path, 'must be an absolute path')
  }),
  photonPersistentDisk: needs('pdID'),
  portworxVolume: needs('volumeID'),
  quobyte: checkQuobyte,
  rbd: needs('monitors', 'image'),
  scaleIO: needs('gateway', 'system', 'volumeName'),
  storageos: both((faults, source) => {
    faults.matchNeeded('volumeName', text(source, 'volumeName'), dns1123LabelFaults)
    faults.matchGiven('volumeNamespace', text(source, 'volumeNamespace'), dns1123LabelFaults)
  }, secretName),
  vsphereVolume: needs('volumePath')
}

const driverNameMax = 63

function checkCsi(faults: Faults, source: Source): void {
  checkDriverName(faults, 'driver', text(source, 'driver'))
  const reference = source.nodePublishSecretRef as Source | undefined
  if (reference === undefined) return
  const name = text(reference, 'name')
  if (name === '') faults.required('nodePublishSecretRef.name')
  else faults.match('name', name, dns1123SubdomainFaults)
}

/** Validates the name of a CSI driver. */
export function checkDriverName(faults: Faults, name: string, driver = ''): void {
  if (driver === '') faults.required(name)
  if (driver === '' && faults.gates.has('EmptyDriverNameOnlyRequired')) return
  if (byteLength(driver) > driverNameMax) faults.tooLong(name, driverNameMax)
  for (const fault of dns1123SubdomainFaults(driver.toLowerCase())) faults.invalid(name, driver, fault)
}

function checkFibreChannel(faults: Faults, source: Source): void {
  const names = (source.targetWWNs as string[] | undefined) ?? []
  const ids = (source.wwids as string[] | undefined) ?? []
  if (names.length === 0 && ids.length === 0) faults.required('targetWWNs', 'must specify either targetWWNs or wwids, but not both')
  if (names.length > 0 && ids.length > 0) {
    faults.invalid('targetWWNs', names, 'targetWWNs and wwids can not be specified simultaneously')
  }
  if (names.length === 0) return
  if (source.lun === undefined) faults.required('lun', 'lun is required if targetWWNs is specified')
  else checkRange(faults, 'lun', source.lun as number, 0, 255)
}

function checkFlexVolume(faults: Faults, source: Source): void {
  faults.needs('driver', text(source, 'driver'))
  for (const key of Object.keys((source.options as Source | undefined) ?? {})) {
    const domain = `.${(key.split('/')[0] as string).toLowerCase()}`
    if (!domain.endsWith('.kubernetes.io') && !domain.endsWith('.k8s.io')) continue
    faults.invalid(`options[${key}]`, key, 'kubernetes.io and k8s.io namespaces are reserved')
  }
}

function checkFlocker(faults: Faults, source: Source): void {
  const name = text(source, 'datasetName')
  const uuid = text(source, 'datasetUUID')
  if (name === '' && uuid === '') faults.required('', 'one of datasetName and datasetUUID is required')
  if (name !== '' && uuid !== '') faults.invalid('', 'resource', 'datasetName and datasetUUID can not be specified simultaneously')
  if (name.includes('/')) faults.invalid('datasetName', name, "must not contain '/'")
}

function checkQuobyte(faults: Faults, source: Source): void {
  const pairs = 'must be a host:port pair or multiple pairs separated by commas'
  const registry = text(source, 'registry')
  if (registry === '') faults.required('registry', pairs)
  else if (text(source, 'tenant').length >= 65) faults.required('tenant', 'must be a UUID and may not exceed a length of 64 characters')
  else
    for (const pair of registry.split(',')) if (!/^(?:[^:[\]]*|\[[^[\]]*\]):[^:]*$/.test(pair)) faults.invalid('registry', registry, pairs)
  faults.needs('volume', text(source, 'volume'))
}

const diskKinds = ['Dedicated', 'Managed', 'Shared']
const cachingModes = ['None', 'ReadOnly', 'ReadWrite']

function checkAzureDisk(faults: Faults, source: Source): void {
  needs('diskName', 'diskURI')(faults, source)
  faults.oneOfGiven('cachingMode', source.cachingMode as string | undefined, cachingModes)
  faults.oneOfGiven('kind', source.kind as string | undefined, diskKinds)
  const uri = text(source, 'diskURI')
  const isManaged = source.kind === 'Managed'
  if (source.kind === undefined || uri.startsWith(isManaged ? '/subscriptions/' : 'https://')) return
  const form = isManaged
    ? '/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}'
    : 'https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd'
  faults.notSupported('diskURI', uri, [form])
}

const iscsiForms: Readonly<Record<string, RegExp>> = {
  iqn: /iqn\.\d{4}-\d{2}\.[A-Za-z0-9.-]+:[^,;*&$|\s]+$/,
  eui: /^eui.[A-Za-z0-9]{16}$/,
  naa: /^naa.[A-Za-z0-9]{32}$/
}

function checkIscsi(faults: Faults, source: Source): void {
  faults.needs('targetPortal', text(source, 'targetPortal'))
  const iqn = text(source, 'iqn')
  if (iqn === '') faults.required('iqn')
  else checkInitiator(faults, 'iqn', iqn)
  checkRange(faults, 'lun', (source.lun as number | undefined) ?? 0, 0, 255)
  if ((source.chapAuthDiscovery === true || source.chapAuthSession === true) && source.secretRef === undefined) faults.required('secretRef')
  if (source.initiatorName !== undefined) checkInitiator(faults, 'initiatorname', text(source, 'initiatorName'))
}

function checkInitiator(faults: Faults, name: string, value: string): void {
  const form = Object.hasOwn(iscsiForms, value.slice(0, 3)) ? iscsiForms[value.slice(0, 3)] : undefined
  if (form === undefined) faults.invalid(name, value, 'must be valid format starting with iqn, eui, or naa')
  else if (!form.test(value)) faults.invalid(name, value, 'must be valid format')
}
