// Validates the volumes of a pod, including the files that are projected into them from ConfigMaps, Secrets, tokens and
// the downward API.

import { dns1123LabelFaults, dns1123SubdomainFaults, type Json, type ObjectMeta, parseQuantity } from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import { checkTemplateMetadata } from '../../validation.js'
import type { DownwardFile, KeyToPath, ProjectedSource, Volume } from '../pod-spec.js'
import { certificatePaths, checkPodCertificate, checkTrustBundle } from './certificate-sources.js'
import { checkClaimSpec } from './claims.js'
import { checkPullPolicy } from './containers.js'
import type { KnownVolumes } from './mounts.js'
import { checkLocalFile, checkNoBacksteps } from './paths.js'
import { checkFieldReference, checkResourceReference, volumeFields } from './references.js'
import { rareSources, type Source, type SourceCheck, text } from './volume-sources.js'

const noVolumes: KnownVolumes = new Map()

/** Validates the volumes and returns the valid ones. `podName` is '' for a template. */
export function checkVolumes(faults: Faults, volumes: readonly Volume[] | undefined, podName: string): KnownVolumes {
  if (volumes === undefined || volumes.length === 0) return noVolumes
  const known = new Map<string, Volume>()
  let made: ReadonlySet<string> | undefined // The names of the pod's ephemeral volumes.
  faults.enter('volumes')
  for (let index = 0; index < volumes.length; index++) {
    const volume = volumes[index] as Volume
    const before = faults.errors.length
    faults.enter(index)
    checkSource(faults, volume, podName)
    faults.matchNeeded('name', volume.name, dns1123LabelFaults)
    if (known.has(volume.name)) faults.duplicate('name', volume.name)
    if (faults.errors.length === before) known.set(volume.name, volume)
    const claim = volume.persistentVolumeClaim?.claimName
    if (claim !== undefined) made ??= new Set(volumes.flatMap(other => (other.ephemeral === undefined ? [] : other.name)))
    if (claim?.startsWith(`${podName}-`) && made?.has(claim.slice(podName.length + 1))) {
      const detail = 'must not reference a PVC that gets created for an ephemeral volume'
      faults.invalid('persistentVolumeClaim.claimName', claim, detail)
    }
    faults.leave()
  }
  faults.leave()
  return known
}

const checks: Readonly<Record<string, SourceCheck>> = {
  ...rareSources,
  configMap: (faults, source) => checkFiles(faults, source, 'name'),
  downwardAPI: (faults, source) => {
    checkMode(faults, 'defaultMode', source.defaultMode as number | undefined)
    for (const file of (source.items as DownwardFile[] | undefined) ?? []) checkDownwardFile(faults, file)
  },
  emptyDir: checkEmptyDir,
  ephemeral: checkEphemeral,
  hostPath: checkHostPath,
  image: (faults, source) => checkPullPolicy(faults, 'pullPolicy', source.pullPolicy as string | undefined),
  persistentVolumeClaim: (faults, source) => faults.needs('claimName', text(source, 'claimName')),
  projected: checkProjected,
  secret: (faults, source) => checkFiles(faults, source, 'secretName')
}
// The order is upstream's. The first source that is set is validated, and any others are forbidden.
const order = [
  ...['emptyDir', 'hostPath', 'gitRepo', 'gcePersistentDisk', 'awsElasticBlockStore', 'secret', 'nfs', 'iscsi', 'glusterfs', 'flocker'],
  ...['persistentVolumeClaim', 'rbd', 'cinder', 'cephfs', 'quobyte', 'downwardAPI', 'fc', 'flexVolume', 'configMap', 'azureFile'],
  ...['vsphereVolume', 'photonPersistentDisk', 'portworxVolume', 'azureDisk', 'storageos', 'projected', 'scaleIO', 'csi', 'ephemeral'],
  'image'
]
// For these sources, upstream's error path differs from the field name.
const checkedAt: Readonly<Record<string, string>> = { gcePersistentDisk: 'persistentDisk' }
const surplusAt: Readonly<Record<string, string>> = { cephfs: 'cephFS', downwardAPI: 'downwarAPI' }

function checkSource(faults: Faults, volume: Volume, podName: string): void {
  let first: string | undefined
  let count = 0
  for (const name in volume) {
    if (name === 'name' || volume[name] === undefined) continue
    first = name
    count++
  }
  if (count > 1) {
    const given = order.filter(name => volume[name] !== undefined)
    first = given[0]
    for (const name of given.slice(1)) faults.forbidden(surplusAt[name] ?? name, 'may not specify more than 1 volume type')
  }
  const check = first !== undefined && Object.hasOwn(checks, first) ? checks[first] : undefined
  if (first === undefined || check === undefined) return faults.required('', 'must specify a volume type')
  faults.within(checkedAt[first] ?? first, volume[first] as Source, check)
  checkNameLength(faults, volume, podName)
}

const iscsiNameMax = 64

/** Checks the names that are derived from the volume's name, and that an image volume has a reference. */
function checkNameLength(faults: Faults, volume: Volume, podName: string): void {
  const { name = '', iscsi, ephemeral, image } = volume
  if (iscsi?.initiatorName !== undefined && `${name}:${iscsi.targetPortal ?? ''}`.length > iscsiNameMax) {
    const rule = 'Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is specified.'
    faults.invalid('name', name, rule)
  }
  if (image !== undefined && !image.reference && (podName !== '' || faults.gates.has('TemplateImageVolumeNeedsReference')))
    faults.required('image.reference')
  if (podName === '' || ephemeral === undefined || name === '') return
  const claim = `${podName}-${name}`
  for (const fault of dns1123SubdomainFaults(claim)) faults.invalid('name', name, `PVC name ${JSON.stringify(claim)}: ${fault}`)
}

function checkEmptyDir(faults: Faults, source: Source): void {
  if (source.sizeLimit === undefined) return
  const parsed = parseQuantity(String(source.sizeLimit))
  if (!parsed.ok || parsed.quantity.nano < 0n) faults.forbidden('sizeLimit', 'SizeLimit field must be a valid resource quantity')
}

const hostPathTypes = ['', 'BlockDevice', 'CharDevice', 'Directory', 'DirectoryOrCreate', 'File', 'FileOrCreate', 'Socket']

export function checkHostPath(faults: Faults, source: Source): void {
  const path = text(source, 'path')
  if (path === '') return faults.required('path')
  checkNoBacksteps(faults, 'path', path)
  faults.oneOfGiven('type', source.type as string | undefined, hostPathTypes)
}

const modeMax = 0o777

function checkMode(faults: Faults, name: string, mode: number | undefined): void {
  if (mode === undefined || (mode >= 0 && mode <= modeMax)) return
  faults.invalid(name, mode, 'must be a number between 0 and 0777 (octal), both inclusive')
}

/** Validates a ConfigMap or Secret volume source. */
function checkFiles(faults: Faults, source: Source, nameField: string): void {
  faults.needs(nameField, text(source, nameField))
  checkMode(faults, 'defaultMode', source.defaultMode as number | undefined)
  faults.each('items', source.items as KeyToPath[] | undefined, checkItem)
}

function checkItem(faults: Faults, { key, path = '', mode }: KeyToPath): void {
  faults.needs('key', key)
  faults.needs('path', path)
  checkLocalFile(faults, 'path', path)
  checkMode(faults, 'mode', mode)
}

// Upstream reports errors in these files on the volume source, not on the list element.
function checkDownwardFile(faults: Faults, { path = '', fieldRef, resourceFieldRef, mode }: DownwardFile): void {
  faults.needs('path', path)
  checkLocalFile(faults, 'path', path)
  if (fieldRef !== undefined) {
    faults.within('fieldRef', fieldRef, checkFieldReference, volumeFields)
    if (resourceFieldRef !== undefined) {
      faults.invalid('', 'resource', 'fieldRef and resourceFieldRef can not be specified simultaneously')
    }
  } else if (resourceFieldRef !== undefined) faults.within('resourceFieldRef', resourceFieldRef, checkResourceReference, true)
  else faults.required('', 'one of fieldRef and resourceFieldRef is required')
  checkMode(faults, 'mode', mode)
}

function checkProjected(faults: Faults, source: Source): void {
  checkMode(faults, 'defaultMode', source.defaultMode as number | undefined)
  const paths = new Set<string>()
  /** A duplicate path is reported on the projected volume as a whole. */
  const take = (path: string, shown: string): void => {
    if (path !== '' && paths.has(path)) faults.invalid('', shown, 'conflicting duplicate paths')
    paths.add(path)
  }
  ;((source.sources as ProjectedSource[] | undefined) ?? []).forEach((projected, index) => {
    const { secret, configMap, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate } = projected
    faults.enter(`sources[${index}]`)
    for (const [name, part] of [['secret', secret] as const, ['configMap', configMap] as const]) {
      faults.within(name, part as Source | undefined, (_faults, given) => checkFiles(faults, given, 'name'))
    }
    faults.within('downwardAPI', downwardAPI, (_faults, { items = [] }) => {
      for (const file of items) checkDownwardFile(faults, file)
    })
    checkTokenTime(faults, serviceAccountToken?.expirationSeconds)
    faults.within('clusterTrustBundle', clusterTrustBundle, checkTrustBundle)
    faults.within('podCertificate', podCertificate, checkPodCertificate)
    const count = Object.values(projected).filter(part => part !== undefined).length
    if (count > 1) faults.forbidden('', 'may not specify more than 1 volume type per source')
    faults.leave()
    for (const part of [secret, configMap]) for (const { path } of part?.items ?? []) take(path ?? '', part?.name ?? '')
    for (const { path } of downwardAPI?.items ?? []) take(path ?? '', path)
    if (clusterTrustBundle !== undefined) take(clusterTrustBundle.path ?? '', clusterTrustBundle.path)
    if (podCertificate !== undefined) for (const [, path] of certificatePaths(podCertificate)) take(path, path)
    if (serviceAccountToken === undefined) return
    faults.needs('path', serviceAccountToken.path)
    checkLocalFile(faults, 'path', serviceAccountToken.path ?? '')
  })
}

const tokenSecondsMin = 600
const tokenSecondsMax = 2 ** 32

function checkTokenTime(faults: Faults, seconds: number | undefined): void {
  if (seconds === undefined) return
  const name = 'serviceAccountToken.expirationSeconds'
  if (seconds < tokenSecondsMin) faults.invalid(name, seconds, 'may not specify a duration less than 10 minutes')
  if (seconds > tokenSecondsMax) faults.invalid(name, seconds, 'may not specify a duration larger than 2^32 seconds')
}

interface ClaimTemplate {
  readonly metadata?: ObjectMeta
  readonly spec?: Readonly<Record<string, Json>>
}

function checkEphemeral(faults: Faults, source: Source): void {
  const template = source.volumeClaimTemplate as ClaimTemplate | undefined
  if (template === undefined) return faults.required('volumeClaimTemplate')
  faults.enter('volumeClaimTemplate')
  faults.within('metadata', template.metadata, checkTemplateMetadata)
  faults.within('spec', template.spec ?? {}, checkClaimSpec)
  faults.leave()
}
