// Defines the StatefulSet kind, which runs ordered pods that each have a stable name and their own volumes.

import { defaultGates, type Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  dns1123LabelFaults,
  type FieldError,
  type IntOrString,
  type LabelSelector,
  labelName,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { defaultClaim, type PersistentVolumeClaim, warnOfClaimSpec } from '../core/persistent-volume-claim.js'
import { defaultPodTemplate } from '../core/pod-defaults.js'
import { checkClaimSpec } from '../core/pod-rules/claims.js'
import type { PodTemplateSpec, Volume } from '../core/pod-spec.js'
import { warnOfTemplate } from '../core/pod-warnings.js'
import { defineKind, scaleSubresource, specChanged, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { amountOf, checkAtMostWhole, checkCountOrPercent, checkNotDecremented, immutable } from '../validation.js'
import { Warnings } from '../warnings.js'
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

const noStatus = (): StatefulSetStatus => ({ replicas: 0, availableReplicas: 0 })

export const statefulSetKind: Kind<StatefulSet> = defineKind<StatefulSet>({
  ...names.statefulSets,
  nameFaults: labelName,
  subresources: [scaleSubresource, statusSubresource('StatefulSet')],
  defaults: defaultStatefulSet,
  varies: gates => (gates.has('MaxUnavailableStatefulSet') ? { storedDefaults: defaultMaxUnavailable } : {}),
  prepareForCreate: set => {
    set.status = noStatus()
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
  set.status ??= noStatus()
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
  const faults = new Faults('spec', gates)
  const { podManagementPolicy = '', persistentVolumeClaimRetentionPolicy: retention = {} } = spec
  if (!managementPolicies.includes(podManagementPolicy)) {
    faults.invalid('podManagementPolicy', podManagementPolicy, "must be 'OrderedReady' or 'Parallel'")
  }
  checkUpdateStrategy(faults, spec.updateStrategy ?? {})
  faults.enter('persistentVolumeClaimRetentionPolicy')
  faults.oneOfGiven('whenDeleted', retention.whenDeleted, retentionPolicies)
  faults.oneOfGiven('whenScaled', retention.whenScaled, retentionPolicies)
  faults.leave()
  faults.nonNegative('replicas', spec.replicas)
  faults.nonNegative('minReadySeconds', spec.minReadySeconds)
  faults.nonNegative('ordinals.start', spec.ordinals?.start)
  checkSelectorAndTemplate(faults, spec.selector, templateOfPods(spec), 'StatefulSet')
  return faults.errors
}

function checkUpdateStrategy(faults: Faults, { type = '', rollingUpdate }: StatefulSetUpdateStrategy): void {
  if (type === 'OnDelete') {
    if (rollingUpdate === undefined) return
    return faults.invalid('updateStrategy.rollingUpdate', shownRolling(rollingUpdate), "only allowed for updateStrategy 'RollingUpdate'")
  }
  if (type !== 'RollingUpdate') {
    const shown = { Type: type, RollingUpdate: rollingUpdate === undefined ? null : shownRolling(rollingUpdate) }
    return faults.invalid('updateStrategy', shown, "must be 'RollingUpdate' or 'OnDelete'")
  }
  const { partition, maxUnavailable } = rollingUpdate ?? {}
  faults.enter('updateStrategy.rollingUpdate')
  faults.nonNegative('partition', partition)
  if (maxUnavailable !== undefined) {
    checkCountOrPercent(faults, 'maxUnavailable', maxUnavailable)
    if (amountOf(maxUnavailable) === 0) faults.invalid('maxUnavailable', maxUnavailable, 'cannot be 0')
    checkAtMostWhole(faults, 'maxUnavailable', maxUnavailable)
  }
  faults.leave()
}

// Upstream's error messages print its internal type, with Go field names.
const shownRolling = ({ partition, maxUnavailable }: NonNullable<StatefulSetUpdateStrategy['rollingUpdate']>): object => ({
  Partition: partition ?? 0,
  MaxUnavailable: maxUnavailable ?? null
})

/**
 * Returns the template to validate. It has a volume for each claim, and omits the hostname and subdomain, which the
 * controller sets.
 */
function templateOfPods({ template, volumeClaimTemplates: claims = [] }: StatefulSetSpec): PodTemplateSpec {
  const { spec } = template
  if (claims.length === 0 && !spec.subdomain && !spec.hostname) return template
  const volumes = new Map<string, Volume>()
  for (const { metadata } of claims) {
    const name = metadata?.name ?? ''
    volumes.set(name, { name, persistentVolumeClaim: { claimName: name } })
  }
  const others = (spec.volumes ?? []).filter(({ name }) => !volumes.has(name))
  const made = { ...spec, volumes: [...volumes.values(), ...others] }
  delete made.subdomain
  delete made.hostname
  return { ...template, spec: made }
}

/** These two fields are checked only on create. They are immutable, and objects that predate the checks must remain updatable. */
function validateNewStatefulSet({ spec }: StatefulSet): readonly FieldError[] {
  const faults = new Faults('spec')
  faults.matchGiven('serviceName', spec.serviceName, dns1123LabelFaults)
  faults.each('volumeClaimTemplates', spec.volumeClaimTemplates, (_faults, claim) => faults.within('spec', claim.spec, checkClaimSpec))
  return faults.errors
}

const fixed = ['selector', 'volumeClaimTemplates', 'serviceName', 'podManagementPolicy'] as const

function validateStatefulSetUpdate({ spec }: StatefulSet, { spec: old }: StatefulSet, gates?: Gates): readonly FieldError[] {
  if (gates?.has('ImmutableStatefulSetFields')) return fixed.flatMap(name => immutable(`spec.${name}`, spec[name], old[name]))
  if (fixed.every(name => semanticEqual(spec[name], old[name]))) return []
  const faults = new Faults()
  const detail =
    "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and 'minReadySeconds' are forbidden"
  faults.forbidden('spec', detail)
  return faults.errors
}

const parts = ['readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'] as const

function validateStatefulSetStatus({ status = noStatus() }: StatefulSet, old: StatefulSet): readonly FieldError[] {
  const faults = new Faults('status')
  for (const name of ['replicas', ...parts, 'observedGeneration', 'collisionCount'] as const) faults.nonNegative(name, status[name])
  for (const name of parts) {
    const count = status[name] ?? 0
    if (count > (status.replicas ?? 0)) faults.invalid(name, count, 'cannot be greater than status.replicas')
  }
  if ((status.availableReplicas ?? 0) > (status.readyReplicas ?? 0)) {
    faults.invalid('availableReplicas', status.availableReplicas, 'cannot be greater than status.readyReplicas')
  }
  checkNotDecremented(faults, 'collisionCount', status.collisionCount, old.status?.collisionCount)
  return faults.errors
}

function statefulSetWarnings(set: StatefulSet, old: StatefulSet | undefined): readonly string[] {
  const warnings = new Warnings('spec')
  if (old === undefined || specChanged(set, old)) warnings.within('template', set.spec.template, warnOfTemplate)
  warnings.each('volumeClaimTemplates', set.spec.volumeClaimTemplates, (_warnings, { spec }) => warnOfClaimSpec(warnings, spec))
  if ((set.spec.revisionHistoryLimit ?? 0) < 0) {
    warnings.tell('revisionHistoryLimit', 'a negative value retains all historical revisions; a value >= 0 is recommended')
  }
  return warnings.texts
}
