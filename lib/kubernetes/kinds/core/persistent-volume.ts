// Defines the PersistentVolume kind, which is storage that outlives pods and can be bound to one claim.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  type FieldError,
  formatTime,
  nameColumn,
  type ObjectReference,
  semanticEqual,
  wideColumn
} from '../../object/index.js'
import { defineKind, keepAllButStatus, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { WarningCollector } from '../warnings.js'
import { formatAccessModes, storageClassNameOf, warnOfClassAnnotation } from './persistent-volume-claim.js'
import { checkVolumeSpec, sourceNames } from './persistent-volume-validation.js'
import { defaultSources, roundResources } from './pod-defaults.js'
import type { NodeSelectorTerm, ResourceList } from './pod-spec-interfaces.js'
import { warnOfTerm } from './pod-warnings.js'

export interface PersistentVolume extends ApiObject {
  spec: PersistentVolumeSpec
  status?: PersistentVolumeStatus
}

/** Has one volume source among its other fields. Sources that kabuki does not use are stored unchanged. */
export interface PersistentVolumeSpec {
  accessModes?: string[]
  capacity?: ResourceList
  claimRef?: ObjectReference
  csi?: CsiPersistentVolumeSource
  hostPath?: { path?: string; type?: string }
  mountOptions?: string[]
  nodeAffinity?: { required?: { nodeSelectorTerms: NodeSelectorTerm[] } }
  persistentVolumeReclaimPolicy?: string // Delete, Recycle, Retain
  storageClassName?: string
  volumeAttributesClassName?: string
  volumeMode?: string
  [source: string]: unknown
}

/** A volume that a CSI driver manages. */
export interface CsiPersistentVolumeSource {
  controllerExpandSecretRef?: object
  driver?: string
  fsType?: string
  nodeExpandSecretRef?: SecretReference
  nodePublishSecretRef?: SecretReference
  nodeStageSecretRef?: SecretReference
  readOnly?: boolean
  volumeAttributes?: Record<string, string>
  volumeHandle?: string
}

export interface SecretReference {
  name?: string
  namespace?: string
}

export interface PersistentVolumeStatus {
  lastPhaseTransitionTime?: string
  message?: string
  phase?: string // Available, Bound, Failed, Pending, Released
  reason?: string
}

export const persistentVolumeKind: Kind<PersistentVolume> = defineKind<PersistentVolume>({
  ...names.persistentVolumes,
  returnsDeletedObject: true,
  subresources: [statusSubresource('PersistentVolume')],
  defaults: volume => {
    volume.spec ??= {}
    volume.status ??= {}
    volume.status.phase ||= 'Pending'
    const { spec } = volume
    spec.persistentVolumeReclaimPolicy ||= 'Retain'
    spec.volumeMode ??= 'Filesystem'
    if (spec.capacity !== undefined) roundResources(spec.capacity)
    defaultSources(spec)
  },
  prepareForCreate: volume => {
    const { creationTimestamp: now } = volume.metadata
    volume.status = { phase: 'Pending', ...(now === undefined ? {} : { lastPhaseTransitionTime: now }) }
  },
  prepareForUpdate: (volume, old) => {
    volume.status = old.status ?? { phase: 'Pending' }
  },
  prepareForStatusUpdate: (volume, old, nowMs) => {
    keepAllButStatus(volume, old)
    const { phase, lastPhaseTransitionTime: provided } = volume.status ?? {}
    const before = old.status?.lastPhaseTransitionTime
    if (provided !== undefined && provided !== before) return
    const lastPhaseTransitionTime = phase === old.status?.phase ? before : formatTime(nowMs)
    if (lastPhaseTransitionTime !== undefined) volume.status = { ...volume.status, lastPhaseTransitionTime }
  },
  validate: validateVolume,
  validateUpdate: validateVolumeUpdate,
  warnings: volumeWarnings,
  columns: [
    nameColumn,
    column('Capacity', 'What the volume holds.'),
    column('Access Modes', 'How the volume can be mounted.'),
    column('Reclaim Policy', 'What becomes of the volume when its claim is deleted.'),
    column('Status', 'Whether the volume is free or bound.'),
    column('Claim', 'The claim that the volume is bound to.'),
    column('StorageClass', 'StorageClass of the pv'),
    column('VolumeAttributesClass', 'VolumeAttributesClass of the pv'),
    column('Reason', 'Why the volume is in that status.'),
    ageColumn,
    wideColumn('VolumeMode', 'Whether it is mounted as a file system or used as a device.')
  ],
  cells: ({ metadata, spec, status = {} }, nowMs) => [
    metadata.name ?? '',
    spec.capacity?.storage ?? '0',
    formatAccessModes(spec.accessModes),
    spec.persistentVolumeReclaimPolicy ?? '',
    metadata.deletionTimestamp === undefined ? (status.phase ?? '') : 'Terminating',
    spec.claimRef === undefined ? '' : `${spec.claimRef.namespace ?? ''}/${spec.claimRef.name ?? ''}`,
    storageClassNameOf(metadata.annotations, spec.storageClassName),
    spec.volumeAttributesClassName ?? '<unset>',
    status.reason ?? '',
    age(metadata.creationTimestamp, nowMs),
    spec.volumeMode ?? '<unset>'
  ]
})

const optionsAnnotation = 'volume.beta.kubernetes.io/mount-options'
/** The volume types that do not support the mount options annotation (pkg/volume/validation). */
const sourcesWithoutMountOptions = new Set([
  'hostPath',
  'flocker',
  'fc',
  'flexVolume',
  'portworxVolume',
  'scaleIO',
  'local',
  'storageos',
  'csi'
])

function validateVolume({ metadata, spec }: PersistentVolume, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  validator.within('spec', spec, checkVolumeSpec)
  if (metadata.annotations?.[optionsAnnotation] !== undefined) {
    const takesOptions = sourceNames.some(name => spec[name] !== undefined && !sourcesWithoutMountOptions.has(name))
    const path = `metadata.annotations.${optionsAnnotation}`
    if (!takesOptions) validator.forbidden(path, 'may not specify mount options for this volume type')
  }
  return validator.errors
}

function validateVolumeUpdate({ spec }: PersistentVolume, { spec: old }: PersistentVolume): readonly FieldError[] {
  const validator = new FieldValidator()
  const changes = sourceNames.flatMap(name => {
    const [before, after] = [old[name], name === 'csi' ? withoutNewSecret(spec, old) : spec[name]]
    if (semanticEqual(before, after)) return []
    const line = (sign: string, value: unknown): string[] =>
      value === undefined ? [] : [`${sign} ${name}: ${JSON.stringify(value)}`]
    return [...line('-', before), ...line('+', after)]
  })
  if (changes.length > 0) {
    const detail = 'spec.persistentvolumesource is immutable after creation'
    validator.forbidden('spec.persistentvolumesource', [detail, ...changes].join('\n'))
  }
  checkImmutable(validator, 'volumeMode', spec.volumeMode, old.volumeMode)
  if (
    old.nodeAffinity !== undefined &&
    !semanticEqual(spec.nodeAffinity, upgradeBetaLabels(old.nodeAffinity, spec.nodeAffinity))
  ) {
    validator.invalid(
      'nodeAffinity',
      spec.nodeAffinity ?? null,
      'field is immutable, except for updating from beta label to GA'
    )
  }
  if (old.volumeAttributesClassName !== undefined && spec.volumeAttributesClassName === undefined) {
    validator.forbidden('spec.volumeAttributesClassName', 'update from non-nil value to nil is forbidden')
  }
  return validator.errors
}

type NodeAffinity = PersistentVolumeSpec['nodeAffinity']

/**
 * Returns the old affinity, with each beta label replaced by its GA name wherever the update makes that same change.
 */
function upgradeBetaLabels(old: NodeAffinity, updated: NodeAffinity): NodeAffinity {
  const terms = old?.required?.nodeSelectorTerms?.map((term, index) => {
    const updatedTerm = updated?.required?.nodeSelectorTerms?.[index]
    const upgrade = <T extends { key?: string }>(
      list: readonly T[] | undefined,
      other: readonly T[] | undefined
    ): T[] | undefined =>
      list?.map((requirement, position) =>
        gaLabelsByBetaLabel.get(requirement.key ?? '') === other?.[position]?.key
          ? { ...requirement, key: other?.[position]?.key }
          : requirement
      )
    const { matchExpressions, matchFields } = term
    return {
      ...term,
      ...(matchExpressions && { matchExpressions: upgrade(matchExpressions, updatedTerm?.matchExpressions) }),
      ...(matchFields && { matchFields: upgrade(matchFields, updatedTerm?.matchFields) })
    }
  })
  return terms === undefined
    ? old
    : ({ ...old, required: { ...old?.required, nodeSelectorTerms: terms } } as NodeAffinity)
}

const gaLabelsByBetaLabel = new Map([
  ['beta.kubernetes.io/arch', 'kubernetes.io/arch'],
  ['beta.kubernetes.io/os', 'kubernetes.io/os'],
  ['failure-domain.beta.kubernetes.io/region', 'topology.kubernetes.io/region'],
  ['failure-domain.beta.kubernetes.io/zone', 'topology.kubernetes.io/zone'],
  ['beta.kubernetes.io/instance-type', 'node.kubernetes.io/instance-type']
])

/** An update may add `controllerExpandSecretRef`, so it is left out of the comparison. */
function withoutNewSecret(
  { csi }: PersistentVolumeSpec,
  { csi: old }: PersistentVolumeSpec
): PersistentVolumeSpec['csi'] {
  if (csi === undefined || old === undefined || old.controllerExpandSecretRef !== undefined) return csi
  const { controllerExpandSecretRef: _added, ...rest } = csi
  return rest
}

const deprecatedSources: readonly (readonly [source: string, path: string, what: string])[] = [
  ['cephfs', 'cephfs', 'deprecated in v1.28, non-functional in v1.31+'],
  ['photonPersistentDisk', 'photonPersistentDisk', 'deprecated in v1.11, non-functional in v1.16+'],
  ['scaleIO', 'scaleIO', 'deprecated in v1.16, non-functional in v1.22+'],
  ['storageos', 'storageOS', 'deprecated in v1.22, non-functional in v1.25+'],
  ['glusterfs', 'glusterfs', 'deprecated in v1.25, non-functional in v1.26+'],
  ['rbd', 'rbd', 'deprecated in v1.28, non-functional in v1.31+']
]

function volumeWarnings({ metadata, spec }: PersistentVolume): readonly string[] {
  const warnings = new WarningCollector()
  warnOfClassAnnotation(warnings, metadata.annotations)
  if (metadata.annotations?.[optionsAnnotation] !== undefined) {
    warnings.warn(
      `metadata.annotations[${optionsAnnotation}]`,
      'deprecated since v1.31; use "mountOptions" attribute instead'
    )
  }
  warnings.enter('spec')
  if (spec.persistentVolumeReclaimPolicy === 'Recycle') {
    const recycleWarning =
      'The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning.'
    warnings.warn('persistentVolumeReclaimPolicy', recycleWarning)
  }
  warnings.each('nodeAffinity.required.nodeSelectorTerms', spec.nodeAffinity?.required?.nodeSelectorTerms, warnOfTerm)
  for (const [source, path, message] of deprecatedSources) if (spec[source] !== undefined) warnings.warn(path, message)
  return warnings.messages
}
