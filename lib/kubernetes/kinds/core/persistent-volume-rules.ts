// Validates the spec of a PersistentVolume, or of an inline volume in a VolumeAttachment
// (`ValidatePersistentVolumeSpec` in pkg/apis/core/validation).

import { dns1123LabelFaults, dns1123SubdomainFaults, formatQuantity, parseQuantity } from '../../object/index.js'
import { type Faults, inOrder } from '../faults.js'
import type { PersistentVolumeSpec } from './persistent-volume.js'
import { checkAccessModes, volumeModes } from './pod-rules/claims.js'
import { checkNoBacksteps } from './pod-rules/paths.js'
import { checkNodeSelector } from './pod-rules/scheduling.js'
import { checkDriverName, rareSources, type Source, type SourceCheck, text } from './pod-rules/volume-sources.js'
import { checkHostPath } from './pod-rules/volumes.js'
import type { NodeSelectorTerm, ResourceList } from './pod-spec.js'

/** Validates the source as for a pod's volume, and also requires its secret reference to have a namespace. */
const withSecret =
  (name: string): SourceCheck =>
  (faults, source) => {
    rareSources[name]?.(faults, source)
    const reference = source.secretRef as Source | undefined
    if (reference !== undefined) faults.needs('secretRef.namespace', text(reference, 'namespace'))
  }

const checks: Readonly<Record<string, SourceCheck>> = {
  ...rareSources,
  azureFile: (faults, source) => {
    rareSources.azureFile?.(faults, source)
    if (source.secretNamespace === '') faults.required('secretNamespace')
  },
  cinder: withSecret('cinder'),
  csi: checkCsi,
  glusterfs: (faults, source) => {
    rareSources.glusterfs?.(faults, source)
    const name = 'endpointsNamespace'
    if (source[name] === '') faults.invalid(name, '', 'if the endpointnamespace is set, it must be a valid namespace name')
    else faults.matchGiven(name, text(source, name), dns1123LabelFaults)
  },
  hostPath: checkHostPath,
  iscsi: (faults, source) => {
    rareSources.iscsi?.(faults, source)
    if (source.secretRef !== undefined) faults.needs('secretRef.name', text(source.secretRef as Source, 'name'))
  },
  local: (faults, source) => {
    faults.needs('path', text(source, 'path'))
    checkNoBacksteps(faults, 'path', text(source, 'path'))
  },
  storageos: withSecret('storageos')
}

/** The order is upstream's. The first source that is set is validated, and any others are forbidden. */
export const sourceNames = [
  ...['hostPath', 'gcePersistentDisk', 'awsElasticBlockStore', 'glusterfs', 'flocker', 'nfs', 'rbd', 'quobyte', 'cephfs', 'iscsi'],
  ...['cinder', 'fc', 'flexVolume', 'azureFile', 'vsphereVolume', 'photonPersistentDisk', 'portworxVolume', 'azureDisk', 'scaleIO'],
  ...['local', 'storageos', 'csi']
] as const
// For these sources, upstream's error path differs from the field name.
const checkedAt: Readonly<Record<string, string>> = { gcePersistentDisk: 'persistentDisk' }
const surplusAt: Readonly<Record<string, string>> = { cephfs: 'cephFS' }

const reclaimPolicies = ['Delete', 'Recycle', 'Retain']
const inline = 'in the context of inline volumes'

export function checkVolumeSpec(faults: Faults, spec: PersistentVolumeSpec): void {
  checkModes(faults, spec)
  if ((spec.capacity?.storage ?? '') === '' || Object.keys(spec.capacity ?? {}).length > 1) {
    if (spec.capacity === undefined) faults.required('capacity')
    faults.notSupported('capacity', spec.capacity === undefined ? null : inOrder(spec.capacity), ['storage'])
  }
  checkCapacity(faults, spec.capacity)
  faults.oneOfGiven('persistentVolumeReclaimPolicy', spec.persistentVolumeReclaimPolicy, reclaimPolicies)
  if (spec.nodeAffinity !== undefined) {
    if (spec.nodeAffinity.required === undefined) faults.required('nodeAffinity.required', 'must specify required node constraints')
    else faults.within('nodeAffinity.required', spec.nodeAffinity.required as { nodeSelectorTerms?: NodeSelectorTerm[] }, checkNodeSelector)
  }
  checkSources(faults, spec)
  if (spec.hostPath !== undefined && isRoot(spec.hostPath.path) && spec.persistentVolumeReclaimPolicy === 'Recycle') {
    faults.forbidden('persistentVolumeReclaimPolicy', "may not be 'recycle' for a hostPath mount of '/'")
  }
  faults.matchGiven('storageClassName', spec.storageClassName, dns1123SubdomainFaults)
  faults.oneOfGiven('volumeMode', spec.volumeMode, volumeModes)
  checkAttributesClass(faults, spec)
}

/** An inline volume is not an object, so it has no capacity, claim or class. */
export function checkInlineVolumeSpec(faults: Faults, spec: PersistentVolumeSpec): void {
  for (const name of ['claimRef', 'capacity', 'nodeAffinity'] as const) {
    if (spec[name] !== undefined) faults.forbidden(name, `may not be specified ${inline}`)
  }
  if (spec.csi === undefined) faults.required('csi', `has to be specified ${inline}`)
  checkModes(faults, spec)
  const { persistentVolumeReclaimPolicy: policy, volumeMode: mode } = spec
  if (policy && policy !== 'Retain') faults.forbidden('persistentVolumeReclaimPolicy', `may only be Retain ${inline}`)
  checkSources(faults, spec)
  if (spec.storageClassName) faults.forbidden('storageClassName', `may not be specified ${inline}`)
  if (mode !== undefined && mode !== 'Filesystem')
    faults.forbidden('volumeMode', `may not specify volumeMode other than Filesystem ${inline}`)
}

function checkModes(faults: Faults, { accessModes = [] }: PersistentVolumeSpec): void {
  if (accessModes.length === 0) faults.required('accessModes')
  checkAccessModes(faults, accessModes)
}

function checkCapacity(faults: Faults, capacity: ResourceList | undefined): void {
  for (const name in capacity) {
    const parsed = parseQuantity(capacity[name] as string)
    if (!parsed.ok || parsed.quantity.nano > 0n) continue
    const shown = formatQuantity(parsed.quantity)
    if (parsed.quantity.nano < 0n) faults.invalid(`capacity[${name}]`, Number(shown), 'must be a valid resource quantity')
    faults.invalid(`capacity[${name}]`, shown, 'must be greater than zero')
  }
}

function checkSources(faults: Faults, spec: PersistentVolumeSpec): void {
  const [first, ...others] = sourceNames.filter(name => spec[name] !== undefined)
  if (first === undefined) return faults.required('', 'must specify a volume type')
  faults.within(checkedAt[first] ?? first, spec[first] as Source, checks[first] ?? (() => {}))
  if (first === 'local' && spec.nodeAffinity === undefined) faults.required('nodeAffinity', 'Local volume requires node affinity')
  for (const name of others) faults.forbidden(surplusAt[name] ?? name, 'may not specify more than 1 volume type')
}

function checkAttributesClass(faults: Faults, { volumeAttributesClassName: name, csi }: PersistentVolumeSpec): void {
  if (name === undefined) return
  if (name === '') faults.required('volumeAttributesClassName', 'an empty string is disallowed')
  faults.matchGiven('volumeAttributesClassName', name, dns1123SubdomainFaults)
  if (csi === undefined) faults.required('csi', 'has to be specified when using volumeAttributesClassName')
}

const secrets = ['controllerPublishSecretRef', 'controllerExpandSecretRef', 'nodePublishSecretRef', 'nodeExpandSecretRef']

function checkCsi(faults: Faults, source: Source): void {
  checkDriverName(faults, 'driver', text(source, 'driver'))
  faults.needs('volumeHandle', text(source, 'volumeHandle'))
  for (const name of secrets) {
    faults.within(name, source[name] as Source | undefined, (_faults, reference) => {
      faults.matchNeeded('name', text(reference, 'name'), dns1123SubdomainFaults)
      faults.matchNeeded('namespace', text(reference, 'namespace'), dns1123LabelFaults)
    })
  }
}

/** Returns whether the path normalizes to `/`. */
function isRoot(path = ''): boolean {
  const left: string[] = []
  for (const part of path.split('/')) {
    if (part === '..') left.pop()
    else if (part !== '' && part !== '.') left.push(part)
  }
  return path.startsWith('/') && left.length === 0
}
