// Validates the spec of a PersistentVolume, or of an inline volume in a VolumeAttachment
// (`ValidatePersistentVolumeSpec` in pkg/apis/core/validation).

import { dns1123LabelErrors, dns1123SubdomainErrors, formatQuantity, parseQuantity } from '../../object/index.js'
import { type FieldValidator, sortedByKey } from '../field-validator.js'
import type { PersistentVolumeSpec } from './persistent-volume.js'
import type { NodeSelectorTerm, ResourceList } from './pod-spec-interfaces.js'
import {
  checkDriverName,
  stringField,
  type VolumeSourceCheck,
  type VolumeSourceFields,
  volumePluginChecks
} from './pod-spec-validation/rare-volume-sources.js'
import { checkNodeSelector } from './pod-spec-validation/scheduling.js'
import { checkAccessModes, volumeModes } from './pod-spec-validation/volume-and-resource-claims.js'
import { checkNoBacksteps } from './pod-spec-validation/volume-paths.js'
import { checkHostPath } from './pod-spec-validation/volumes.js'

/** Validates the source as for a pod's volume, and also requires its secret reference to have a namespace. */
const withSecretNamespace =
  (name: string): VolumeSourceCheck =>
  (validator, source) => {
    volumePluginChecks[name]?.(validator, source)
    const reference = source.secretRef as VolumeSourceFields | undefined
    if (reference !== undefined) validator.requireNonEmpty('secretRef.namespace', stringField(reference, 'namespace'))
  }

const checks: Readonly<Record<string, VolumeSourceCheck>> = {
  ...volumePluginChecks,
  azureFile: (validator, source) => {
    volumePluginChecks.azureFile?.(validator, source)
    if (source.secretNamespace === '') validator.required('secretNamespace')
  },
  cinder: withSecretNamespace('cinder'),
  csi: checkCsi,
  glusterfs: (validator, source) => {
    volumePluginChecks.glusterfs?.(validator, source)
    const name = 'endpointsNamespace'
    if (source[name] === '')
      validator.invalid(name, '', 'if the endpointnamespace is set, it must be a valid namespace name')
    else validator.matchIfSet(name, stringField(source, name), dns1123LabelErrors)
  },
  hostPath: checkHostPath,
  iscsi: (validator, source) => {
    volumePluginChecks.iscsi?.(validator, source)
    if (source.secretRef !== undefined)
      validator.requireNonEmpty('secretRef.name', stringField(source.secretRef as VolumeSourceFields, 'name'))
  },
  local: (validator, source) => {
    validator.requireNonEmpty('path', stringField(source, 'path'))
    checkNoBacksteps(validator, 'path', stringField(source, 'path'))
  },
  storageos: withSecretNamespace('storageos')
}

/** The order is upstream's. The first source that is set is validated, and any others are forbidden. */
export const sourceNames = [
  ...[
    'hostPath',
    'gcePersistentDisk',
    'awsElasticBlockStore',
    'glusterfs',
    'flocker',
    'nfs',
    'rbd',
    'quobyte',
    'cephfs',
    'iscsi'
  ],
  ...[
    'cinder',
    'fc',
    'flexVolume',
    'azureFile',
    'vsphereVolume',
    'photonPersistentDisk',
    'portworxVolume',
    'azureDisk',
    'scaleIO'
  ],
  ...['local', 'storageos', 'csi']
] as const
// For these sources, upstream's error path differs from the field name.
const errorPaths: Readonly<Record<string, string>> = { gcePersistentDisk: 'persistentDisk' }
const extraSourcePaths: Readonly<Record<string, string>> = { cephfs: 'cephFS' }

const reclaimPolicies = ['Delete', 'Recycle', 'Retain']
const inline = 'in the context of inline volumes'

export function checkVolumeSpec(validator: FieldValidator, spec: PersistentVolumeSpec): void {
  checkModes(validator, spec)
  if ((spec.capacity?.storage ?? '') === '' || Object.keys(spec.capacity ?? {}).length > 1) {
    if (spec.capacity === undefined) validator.required('capacity')
    validator.notSupported('capacity', spec.capacity === undefined ? null : sortedByKey(spec.capacity), ['storage'])
  }
  checkCapacity(validator, spec.capacity)
  validator.oneOfIfSet('persistentVolumeReclaimPolicy', spec.persistentVolumeReclaimPolicy, reclaimPolicies)
  if (spec.nodeAffinity !== undefined) {
    if (spec.nodeAffinity.required === undefined)
      validator.required('nodeAffinity.required', 'must specify required node constraints')
    else
      validator.within(
        'nodeAffinity.required',
        spec.nodeAffinity.required as { nodeSelectorTerms?: NodeSelectorTerm[] },
        checkNodeSelector
      )
  }
  checkSources(validator, spec)
  if (spec.hostPath !== undefined && isRoot(spec.hostPath.path) && spec.persistentVolumeReclaimPolicy === 'Recycle') {
    validator.forbidden('persistentVolumeReclaimPolicy', "may not be 'recycle' for a hostPath mount of '/'")
  }
  validator.matchIfSet('storageClassName', spec.storageClassName, dns1123SubdomainErrors)
  validator.oneOfIfSet('volumeMode', spec.volumeMode, volumeModes)
  checkAttributesClass(validator, spec)
}

/** An inline volume is not an object, so it has no capacity, claim or class. */
export function checkInlineVolumeSpec(validator: FieldValidator, spec: PersistentVolumeSpec): void {
  for (const name of ['claimRef', 'capacity', 'nodeAffinity'] as const) {
    if (spec[name] !== undefined) validator.forbidden(name, `may not be specified ${inline}`)
  }
  if (spec.csi === undefined) validator.required('csi', `has to be specified ${inline}`)
  checkModes(validator, spec)
  const { persistentVolumeReclaimPolicy: policy, volumeMode: mode } = spec
  if (policy && policy !== 'Retain')
    validator.forbidden('persistentVolumeReclaimPolicy', `may only be Retain ${inline}`)
  checkSources(validator, spec)
  if (spec.storageClassName) validator.forbidden('storageClassName', `may not be specified ${inline}`)
  if (mode !== undefined && mode !== 'Filesystem')
    validator.forbidden('volumeMode', `may not specify volumeMode other than Filesystem ${inline}`)
}

function checkModes(validator: FieldValidator, { accessModes = [] }: PersistentVolumeSpec): void {
  if (accessModes.length === 0) validator.required('accessModes')
  checkAccessModes(validator, accessModes)
}

function checkCapacity(validator: FieldValidator, capacity: ResourceList | undefined): void {
  for (const name in capacity) {
    const parsed = parseQuantity(capacity[name] as string)
    if (!parsed.ok || parsed.quantity.nano > 0n) continue
    const displayed = formatQuantity(parsed.quantity)
    if (parsed.quantity.nano < 0n)
      validator.invalid(`capacity[${name}]`, Number(displayed), 'must be a valid resource quantity')
    validator.invalid(`capacity[${name}]`, displayed, 'must be greater than zero')
  }
}

function checkSources(validator: FieldValidator, spec: PersistentVolumeSpec): void {
  const [first, ...others] = sourceNames.filter(name => spec[name] !== undefined)
  if (first === undefined) return validator.required('', 'must specify a volume type')
  validator.within(errorPaths[first] ?? first, spec[first] as VolumeSourceFields, checks[first] ?? (() => {}))
  if (first === 'local' && spec.nodeAffinity === undefined)
    validator.required('nodeAffinity', 'Local volume requires node affinity')
  for (const name of others)
    validator.forbidden(extraSourcePaths[name] ?? name, 'may not specify more than 1 volume type')
}

function checkAttributesClass(
  validator: FieldValidator,
  { volumeAttributesClassName: name, csi }: PersistentVolumeSpec
): void {
  if (name === undefined) return
  if (name === '') validator.required('volumeAttributesClassName', 'an empty string is disallowed')
  validator.matchIfSet('volumeAttributesClassName', name, dns1123SubdomainErrors)
  if (csi === undefined) validator.required('csi', 'has to be specified when using volumeAttributesClassName')
}

const secrets = [
  'controllerPublishSecretRef',
  'controllerExpandSecretRef',
  'nodePublishSecretRef',
  'nodeExpandSecretRef'
]

function checkCsi(validator: FieldValidator, source: VolumeSourceFields): void {
  checkDriverName(validator, 'driver', stringField(source, 'driver'))
  validator.requireNonEmpty('volumeHandle', stringField(source, 'volumeHandle'))
  for (const name of secrets) {
    validator.within(name, source[name] as VolumeSourceFields | undefined, (_validator, reference) => {
      validator.matchRequired('name', stringField(reference, 'name'), dns1123SubdomainErrors)
      validator.matchRequired('namespace', stringField(reference, 'namespace'), dns1123LabelErrors)
    })
  }
}

/** Returns whether the path normalizes to `/`. */
function isRoot(path = ''): boolean {
  const segments: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '' && segment !== '.') segments.push(segment)
  }
  return path.startsWith('/') && segments.length === 0
}
