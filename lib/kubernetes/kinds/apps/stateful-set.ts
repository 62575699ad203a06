// Defines the StatefulSet kind, which runs ordered pods that each have a stable name and their own volumes.

import { defaultGates, type Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  dns1123LabelErrors,
  type FieldError,
  type IntOrString,
  type LabelSelector,
  labelName,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { defaultClaim, type PersistentVolumeClaim, warnOfClaimSpec } from '../core/persistent-volume-claim.js'
import { defaultPodTemplate } from '../core/pod-defaults.js'
import type { PodTemplateSpec, Volume } from '../core/pod-spec-interfaces.js'
import { checkClaimSpec } from '../core/pod-spec-validation/volume-and-resource-claims.js'
import { warnOfTemplate } from '../core/pod-warnings.js'
import { defineKind, scaleSubresource, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import {
  checkAtMost100Percent,
  checkCountOrPercent,
  checkNotDecremented,
  intOrPercentValue,
  validateImmutable
} from '../validation.js'
import { WarningCollector } from '../warnings.js'
import { checkSelectorAndTemplate, containerCells, containerColumns, replicaScale } from './workload-validation.js'

export interface StatefulSet extends ApiObject {
  spec: StatefulSetSpec
  status?: StatefulSetStatus
}

export interface StatefulSetSpec {
  minReadySeconds?: number
  ordinals?: { start?: number }
  persistentVolumeClaimRetentionPolicy?: { whenDeleted?: string; whenScaled?: string } // Delete, Retain
  podManagementPolicy?: string // OrderedReady, Parallel
  replicas?: number
  revisionHistoryLimit?: number
  selector: LabelSelector
  serviceName?: string
  template: PodTemplateSpec
  updateStrategy?: StatefulSetUpdateStrategy
  volumeClaimTemplates?: PersistentVolumeClaim[]
}

export interface StatefulSetUpdateStrategy {
  type?: string // OnDelete, RollingUpdate
  rollingUpdate?: { maxUnavailable?: IntOrString; partition?: number }
}

export interface StatefulSetStatus {
  availableReplicas?: number
  collisionCount?: number
  conditions?: Condition[]
  currentReplicas?: number
  currentRevision?: string
  observedGeneration?: number
  readyReplicas?: number
  replicas: number
  updateRevision?: string
  updatedReplicas?: number
}

const emptyStatus = (): StatefulSetStatus => ({ replicas: 0, availableReplicas: 0 })

export const statefulSetKind: Kind<StatefulSet> = defineKind<StatefulSet>({
  ...names.statefulSets,
  validateName: labelName,
  subresources: [scaleSubresource, statusSubresource('StatefulSet')],
  defaults: defaultStatefulSet,
  overridesForGates: gates => (gates.has('MaxUnavailableStatefulSet') ? { storedDefaults: defaultMaxUnavailable } : {}),
  prepareForCreate: set => {
    set.status = emptyStatus()
  },
  generationChanged: specChanged,
  validate: validateStatefulSet,
  validateNew: validateNewStatefulSet,
  validateUpdate: validateStatefulSetUpdate,
  validateStatusUpdate: validateStatefulSetStatus,
  warnings: statefulSetWarnings,
  columns: [nameColumn, column('Ready', 'Number of the pod with ready state'), ageColumn, ...containerColumns],
  cells: (set, nowMs) => [
    set.metadata.name ?? '',
    `${set.status?.readyReplicas ?? 0}/${set.spec.replicas ?? 0}`,
    age(set.metadata.creationTimestamp, nowMs),
    ...containerCells(set.spec.template)
  ],
  scale: replicaScale
})

const revisionHistoryLimit = 10

function defaultStatefulSet(set: StatefulSet, gates: Gates = defaultGates): void {
  set.spec ??= {} as StatefulSetSpec
  set.spec.serviceName ??= '' // Go serializes this field even if it is empty.
  set.status ??= emptyStatus()
  const { spec } = set
  spec.template ??= { spec: { containers: [] } }
  defaultPodTemplate(spec.template)
  spec.podManagementPolicy ||= 'OrderedReady'
  spec.updateStrategy ??= {}
  if (!spec.updateStrategy.type) {
    spec.updateStrategy.type = 'RollingUpdate'
    spec.updateStrategy.rollingUpdate ??= {}
  }
  const { type, rollingUpdate } = spec.updateStrategy
  if (type === 'RollingUpdate' && rollingUpdate !== undefined) {
    rollingUpdate.partition ??= 0
    if (gates.has('MaxUnavailableStatefulSet')) defaultMaxUnavailable(set)
  }
  spec.persistentVolumeClaimRetentionPolicy ??= {}
  spec.persistentVolumeClaimRetentionPolicy.whenDeleted ||= 'Retain'
  spec.persistentVolumeClaimRetentionPolicy.whenScaled ||= 'Retain'
  spec.replicas ??= 1
  if (spec.ordinals !== undefined) spec.ordinals.start ??= 0
  spec.revisionHistoryLimit ??= revisionHistoryLimit
  for (const claim of spec.volumeClaimTemplates ?? []) {
    Object.assign(claim, { apiVersion: 'v1', kind: 'PersistentVolumeClaim' })
    claim.metadata ??= {}
    defaultClaim(claim)
  }
}

function defaultMaxUnavailable({ spec }: StatefulSet): void {
  const { rollingUpdate } = spec.updateStrategy ?? {}
  if (rollingUpdate !== undefined) rollingUpdate.maxUnavailable ??= 1
}

// Validation --------------------------------------------------------------------------------------

const managementPolicies = ['OrderedReady', 'Parallel']
const retentionPolicies = ['Retain', 'Delete']

function validateStatefulSet({ spec }: StatefulSet, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  const { podManagementPolicy = '', persistentVolumeClaimRetentionPolicy: retention = {} } = spec
  if (!managementPolicies.includes(podManagementPolicy)) {
    validator.invalid('podManagementPolicy', podManagementPolicy, "must be 'OrderedReady' or 'Parallel'")
  }
  checkUpdateStrategy(validator, spec.updateStrategy ?? {})
  validator.enter('persistentVolumeClaimRetentionPolicy')
  validator.oneOfIfSet('whenDeleted', retention.whenDeleted, retentionPolicies)
  validator.oneOfIfSet('whenScaled', retention.whenScaled, retentionPolicies)
  validator.leave()
  validator.nonNegative('replicas', spec.replicas)
  validator.nonNegative('minReadySeconds', spec.minReadySeconds)
  validator.nonNegative('ordinals.start', spec.ordinals?.start)
  checkSelectorAndTemplate(validator, spec.selector, effectivePodTemplate(spec), 'StatefulSet')
  return validator.errors
}

function checkUpdateStrategy(validator: FieldValidator, { type = '', rollingUpdate }: StatefulSetUpdateStrategy): void {
  if (type === 'OnDelete') {
    if (rollingUpdate === undefined) return
    return validator.invalid(
      'updateStrategy.rollingUpdate',
      toInternalRollingUpdate(rollingUpdate),
      "only allowed for updateStrategy 'RollingUpdate'"
    )
  }
  if (type !== 'RollingUpdate') {
    const displayed = {
      Type: type,
      RollingUpdate: rollingUpdate === undefined ? null : toInternalRollingUpdate(rollingUpdate)
    }
    return validator.invalid('updateStrategy', displayed, "must be 'RollingUpdate' or 'OnDelete'")
  }
  const { partition, maxUnavailable } = rollingUpdate ?? {}
  validator.enter('updateStrategy.rollingUpdate')
  validator.nonNegative('partition', partition)
  if (maxUnavailable !== undefined) {
    checkCountOrPercent(validator, 'maxUnavailable', maxUnavailable)
    if (intOrPercentValue(maxUnavailable) === 0) validator.invalid('maxUnavailable', maxUnavailable, 'cannot be 0')
    checkAtMost100Percent(validator, 'maxUnavailable', maxUnavailable)
  }
  validator.leave()
}

// Upstream's error messages print its internal type, with Go field names.
const toInternalRollingUpdate = ({
  partition,
  maxUnavailable
}: NonNullable<StatefulSetUpdateStrategy['rollingUpdate']>): object => ({
  Partition: partition ?? 0,
  MaxUnavailable: maxUnavailable ?? null
})

/**
 * Returns the template to validate. It has a volume for each claim, and omits the hostname and subdomain, which the
 * controller sets.
 */
function effectivePodTemplate({ template, volumeClaimTemplates: claims = [] }: StatefulSetSpec): PodTemplateSpec {
  const { spec } = template
  if (claims.length === 0 && !spec.subdomain && !spec.hostname) return template
  const volumes = new Map<string, Volume>()
  for (const { metadata } of claims) {
    const name = metadata?.name ?? ''
    volumes.set(name, { name, persistentVolumeClaim: { claimName: name } })
  }
  const others = (spec.volumes ?? []).filter(({ name }) => !volumes.has(name))
  const podSpec = { ...spec, volumes: [...volumes.values(), ...others] }
  delete podSpec.subdomain
  delete podSpec.hostname
  return { ...template, spec: podSpec }
}

/**
 * `serviceName` and `volumeClaimTemplates` are checked only on create. They are immutable, and objects that predate the
 * checks must remain updatable.
 */
function validateNewStatefulSet({ spec }: StatefulSet): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  validator.matchIfSet('serviceName', spec.serviceName, dns1123LabelErrors)
  validator.each('volumeClaimTemplates', spec.volumeClaimTemplates, (_validator, claim) =>
    validator.within('spec', claim.spec, checkClaimSpec)
  )
  return validator.errors
}

const immutableFields = ['selector', 'volumeClaimTemplates', 'serviceName', 'podManagementPolicy'] as const

function validateStatefulSetUpdate(
  { spec }: StatefulSet,
  { spec: old }: StatefulSet,
  gates?: Gates
): readonly FieldError[] {
  if (gates?.has('ImmutableStatefulSetFields'))
    return immutableFields.flatMap(name => validateImmutable(`spec.${name}`, spec[name], old[name]))
  if (immutableFields.every(name => semanticEqual(spec[name], old[name]))) return []
  const validator = new FieldValidator()
  const detail =
    "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
  validator.forbidden('spec', detail)
  return validator.errors
}

const replicaSubsetFields = ['readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'] as const

function validateStatefulSetStatus({ status = emptyStatus() }: StatefulSet, old: StatefulSet): readonly FieldError[] {
  const validator = new FieldValidator('status')
  for (const name of ['replicas', ...replicaSubsetFields, 'observedGeneration', 'collisionCount'] as const)
    validator.nonNegative(name, status[name])
  for (const name of replicaSubsetFields) {
    const count = status[name] ?? 0
    if (count > (status.replicas ?? 0)) validator.invalid(name, count, 'cannot be greater than status.replicas')
  }
  if ((status.availableReplicas ?? 0) > (status.readyReplicas ?? 0)) {
    validator.invalid('availableReplicas', status.availableReplicas, 'cannot be greater than status.readyReplicas')
  }
  checkNotDecremented(validator, 'collisionCount', status.collisionCount, old.status?.collisionCount)
  return validator.errors
}

function statefulSetWarnings(set: StatefulSet, old: StatefulSet | undefined): readonly string[] {
  const warnings = new WarningCollector('spec')
  if (old === undefined || specChanged(set, old)) warnings.within('template', set.spec.template, warnOfTemplate)
  warnings.each('volumeClaimTemplates', set.spec.volumeClaimTemplates, (_warnings, { spec }) =>
    warnOfClaimSpec(warnings, spec)
  )
  if ((set.spec.revisionHistoryLimit ?? 0) < 0) {
    warnings.warn(
      'revisionHistoryLimit',
      'a negative value retains all historical revisions; a value >= 0 is recommended'
    )
  }
  return warnings.messages
}
