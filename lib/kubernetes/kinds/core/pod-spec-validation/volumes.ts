// Validates the volumes of a pod, including the files that are projected into them from ConfigMaps, Secrets, tokens and
// the downward API.

import {
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  type Json,
  type ObjectMeta,
  parseQuantity
} from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import { checkTemplateMetadata } from '../../validation.js'
import type { DownwardFile, KeyToPath, ProjectedSource, Volume } from '../pod-spec-interfaces.js'
import { certificatePaths, checkPodCertificate, checkTrustBundle } from './certificate-sources.js'
import { checkPullPolicy } from './containers.js'
import type { ValidVolumes } from './mounts.js'
import {
  stringField,
  type VolumeSourceCheck,
  type VolumeSourceFields,
  volumePluginChecks
} from './rare-volume-sources.js'
import { checkFieldReference, checkResourceReference, volumeFields } from './value-from-references.js'
import { checkClaimSpec } from './volume-and-resource-claims.js'
import { checkLocalFile, checkNoBacksteps } from './volume-paths.js'

const noVolumes: ValidVolumes = new Map()

/** Validates the volumes and returns the valid ones. `podName` is '' for a template. */
export function checkVolumes(
  validator: FieldValidator,
  volumes: readonly Volume[] | undefined,
  podName: string
): ValidVolumes {
  if (volumes === undefined || volumes.length === 0) return noVolumes
  const valid = new Map<string, Volume>()
  let ephemeralNames: ReadonlySet<string> | undefined // The names of the pod's ephemeral volumes.
  validator.enter('volumes')
  for (let index = 0; index < volumes.length; index++) {
    const volume = volumes[index] as Volume
    const errorCount = validator.errors.length
    validator.enter(index)
    checkSource(validator, volume, podName)
    validator.matchRequired('name', volume.name, dns1123LabelErrors)
    if (valid.has(volume.name)) validator.duplicate('name', volume.name)
    if (validator.errors.length === errorCount) valid.set(volume.name, volume)
    const claim = volume.persistentVolumeClaim?.claimName
    if (claim !== undefined)
      ephemeralNames ??= new Set(volumes.flatMap(other => (other.ephemeral === undefined ? [] : other.name)))
    if (claim?.startsWith(`${podName}-`) && ephemeralNames?.has(claim.slice(podName.length + 1))) {
      const detail = 'must not reference a PVC that gets created for an ephemeral volume'
      validator.invalid('persistentVolumeClaim.claimName', claim, detail)
    }
    validator.leave()
  }
  validator.leave()
  return valid
}

const checks: Readonly<Record<string, VolumeSourceCheck>> = {
  ...volumePluginChecks,
  configMap: (validator, source) => checkFiles(validator, source, 'name'),
  downwardAPI: (validator, source) => {
    checkMode(validator, 'defaultMode', source.defaultMode as number | undefined)
    for (const file of (source.items as DownwardFile[] | undefined) ?? []) checkDownwardFile(validator, file)
  },
  emptyDir: checkEmptyDir,
  ephemeral: checkEphemeral,
  hostPath: checkHostPath,
  image: (validator, source) => checkPullPolicy(validator, 'pullPolicy', source.pullPolicy as string | undefined),
  persistentVolumeClaim: (validator, source) =>
    validator.requireNonEmpty('claimName', stringField(source, 'claimName')),
  projected: checkProjected,
  secret: (validator, source) => checkFiles(validator, source, 'secretName')
}
// The order is upstream's. The first source that is set is validated, and any others are forbidden.
const sourceOrder = [
  ...[
    'emptyDir',
    'hostPath',
    'gitRepo',
    'gcePersistentDisk',
    'awsElasticBlockStore',
    'secret',
    'nfs',
    'iscsi',
    'glusterfs',
    'flocker'
  ],
  ...[
    'persistentVolumeClaim',
    'rbd',
    'cinder',
    'cephfs',
    'quobyte',
    'downwardAPI',
    'fc',
    'flexVolume',
    'configMap',
    'azureFile'
  ],
  ...[
    'vsphereVolume',
    'photonPersistentDisk',
    'portworxVolume',
    'azureDisk',
    'storageos',
    'projected',
    'scaleIO',
    'csi',
    'ephemeral'
  ],
  'image'
]
// For these sources, upstream's error path differs from the field name.
const errorPaths: Readonly<Record<string, string>> = { gcePersistentDisk: 'persistentDisk' }
const extraSourcePaths: Readonly<Record<string, string>> = { cephfs: 'cephFS', downwardAPI: 'downwarAPI' }

function checkSource(validator: FieldValidator, volume: Volume, podName: string): void {
  let first: string | undefined
  let count = 0
  for (const name in volume) {
    if (name === 'name' || volume[name] === undefined) continue
    first = name
    count++
  }
  if (count > 1) {
    const present = sourceOrder.filter(name => volume[name] !== undefined)
    first = present[0]
    for (const name of present.slice(1))
      validator.forbidden(extraSourcePaths[name] ?? name, 'may not specify more than 1 volume type')
  }
  const check = first !== undefined && Object.hasOwn(checks, first) ? checks[first] : undefined
  if (first === undefined || check === undefined) return validator.required('', 'must specify a volume type')
  validator.within(errorPaths[first] ?? first, volume[first] as VolumeSourceFields, check)
  checkNameLength(validator, volume, podName)
}

const iscsiNameMax = 64

/** Checks the names that are derived from the volume's name, and that an image volume has a reference. */
function checkNameLength(validator: FieldValidator, volume: Volume, podName: string): void {
  const { name = '', iscsi, ephemeral, image } = volume
  if (iscsi?.initiatorName !== undefined && `${name}:${iscsi.targetPortal ?? ''}`.length > iscsiNameMax) {
    const rule =
      'Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is specified.'
    validator.invalid('name', name, rule)
  }
  if (
    image !== undefined &&
    !image.reference &&
    (podName !== '' || validator.gates.has('TemplateImageVolumeNeedsReference'))
  )
    validator.required('image.reference')
  if (podName === '' || ephemeral === undefined || name === '') return
  const claim = `${podName}-${name}`
  for (const message of dns1123SubdomainErrors(claim))
    validator.invalid('name', name, `PVC name ${JSON.stringify(claim)}: ${message}`)
}

function checkEmptyDir(validator: FieldValidator, source: VolumeSourceFields): void {
  if (source.sizeLimit === undefined) return
  const parsed = parseQuantity(String(source.sizeLimit))
  if (!parsed.ok || parsed.quantity.nano < 0n)
    validator.forbidden('sizeLimit', 'SizeLimit field must be a valid resource quantity')
}

const hostPathTypes = [
  '',
  'BlockDevice',
  'CharDevice',
  'Directory',
  'DirectoryOrCreate',
  'File',
  'FileOrCreate',
  'Socket'
]

export function checkHostPath(validator: FieldValidator, source: VolumeSourceFields): void {
  const path = stringField(source, 'path')
  if (path === '') return validator.required('path')
  checkNoBacksteps(validator, 'path', path)
  validator.oneOfIfSet('type', source.type as string | undefined, hostPathTypes)
}

const modeMax = 0o777

function checkMode(validator: FieldValidator, name: string, mode: number | undefined): void {
  if (mode === undefined || (mode >= 0 && mode <= modeMax)) return
  validator.invalid(name, mode, 'must be a number between 0 and 0777 (octal), both inclusive')
}

/** Validates a ConfigMap or Secret volume source. */
function checkFiles(validator: FieldValidator, source: VolumeSourceFields, nameField: string): void {
  validator.requireNonEmpty(nameField, stringField(source, nameField))
  checkMode(validator, 'defaultMode', source.defaultMode as number | undefined)
  validator.each('items', source.items as KeyToPath[] | undefined, checkItem)
}

function checkItem(validator: FieldValidator, { key, path = '', mode }: KeyToPath): void {
  validator.requireNonEmpty('key', key)
  validator.requireNonEmpty('path', path)
  checkLocalFile(validator, 'path', path)
  checkMode(validator, 'mode', mode)
}

// Upstream reports errors in these files on the volume source, not on the list element.
function checkDownwardFile(
  validator: FieldValidator,
  { path = '', fieldRef, resourceFieldRef, mode }: DownwardFile
): void {
  validator.requireNonEmpty('path', path)
  checkLocalFile(validator, 'path', path)
  if (fieldRef !== undefined) {
    validator.within('fieldRef', fieldRef, checkFieldReference, volumeFields)
    if (resourceFieldRef !== undefined) {
      validator.invalid('', 'resource', 'fieldRef and resourceFieldRef can not be specified simultaneously')
    }
  } else if (resourceFieldRef !== undefined)
    validator.within('resourceFieldRef', resourceFieldRef, checkResourceReference, true)
  else validator.required('', 'one of fieldRef and resourceFieldRef is required')
  checkMode(validator, 'mode', mode)
}

function checkProjected(validator: FieldValidator, source: VolumeSourceFields): void {
  checkMode(validator, 'defaultMode', source.defaultMode as number | undefined)
  const paths = new Set<string>()
  /** A duplicate path is reported on the projected volume as a whole. */
  const reservePath = (path: string, displayed: string): void => {
    if (path !== '' && paths.has(path)) validator.invalid('', displayed, 'conflicting duplicate paths')
    paths.add(path)
  }
  ;((source.sources as ProjectedSource[] | undefined) ?? []).forEach((projected, index) => {
    const { secret, configMap, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate } = projected
    validator.enter(`sources[${index}]`)
    for (const [name, projection] of [['secret', secret] as const, ['configMap', configMap] as const]) {
      validator.within(name, projection as VolumeSourceFields | undefined, (_validator, fields) =>
        checkFiles(validator, fields, 'name')
      )
    }
    validator.within('downwardAPI', downwardAPI, (_validator, { items = [] }) => {
      for (const file of items) checkDownwardFile(validator, file)
    })
    checkTokenExpiration(validator, serviceAccountToken?.expirationSeconds)
    validator.within('clusterTrustBundle', clusterTrustBundle, checkTrustBundle)
    validator.within('podCertificate', podCertificate, checkPodCertificate)
    const count = Object.values(projected).filter(projection => projection !== undefined).length
    if (count > 1) validator.forbidden('', 'may not specify more than 1 volume type per source')
    validator.leave()
    for (const projection of [secret, configMap])
      for (const { path } of projection?.items ?? []) reservePath(path ?? '', projection?.name ?? '')
    for (const { path } of downwardAPI?.items ?? []) reservePath(path ?? '', path)
    if (clusterTrustBundle !== undefined) reservePath(clusterTrustBundle.path ?? '', clusterTrustBundle.path)
    if (podCertificate !== undefined) for (const [, path] of certificatePaths(podCertificate)) reservePath(path, path)
    if (serviceAccountToken === undefined) return
    validator.requireNonEmpty('path', serviceAccountToken.path)
    checkLocalFile(validator, 'path', serviceAccountToken.path ?? '')
  })
}

const tokenSecondsMin = 600
const tokenSecondsMax = 2 ** 32

function checkTokenExpiration(validator: FieldValidator, seconds: number | undefined): void {
  if (seconds === undefined) return
  const name = 'serviceAccountToken.expirationSeconds'
  if (seconds < tokenSecondsMin) validator.invalid(name, seconds, 'may not specify a duration less than 10 minutes')
  if (seconds > tokenSecondsMax) validator.invalid(name, seconds, 'may not specify a duration larger than 2^32 seconds')
}

interface ClaimTemplate {
  readonly metadata?: ObjectMeta
  readonly spec?: Readonly<Record<string, Json>>
}

function checkEphemeral(validator: FieldValidator, source: VolumeSourceFields): void {
  const template = source.volumeClaimTemplate as ClaimTemplate | undefined
  if (template === undefined) return validator.required('volumeClaimTemplate')
  validator.enter('volumeClaimTemplate')
  validator.within('metadata', template.metadata, checkTemplateMetadata)
  validator.within('spec', template.spec ?? {}, checkClaimSpec)
  validator.leave()
}
