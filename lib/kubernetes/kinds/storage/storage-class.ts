// Defines the StorageClass kind, which specifies how volumes are provisioned for the claims that name it.

import { getOwn } from '../../../runtime/std/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { faultyProvisioner, names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  type FieldError,
  immutableMessage,
  nameColumn,
  parseTime,
  qualifiedNameErrors,
  type TableCell
} from '../../object/index.js'
import { deprecatedLabels } from '../core/pod-warnings.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator, sortedByKey } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { WarningCollector } from '../warnings.js'
import { checkParameters, checkProvisioner, sameParameters } from './class-parameter-validation.js'

export interface StorageClass extends ApiObject {
  allowedTopologies?: Topology[]
  allowVolumeExpansion?: boolean
  mountOptions?: string[]
  parameters?: Record<string, string>
  provisioner: string
  reclaimPolicy?: string // Delete, Retain
  volumeBindingMode?: string // Immediate, WaitForFirstConsumer
}

interface Topology {
  matchLabelExpressions?: { key?: string; values?: string[] }[]
}

/** The default storage class, with the same name and settings as in a cluster made by kind (Kubernetes in Docker). */
export const standardStorageClass: Omit<StorageClass, 'apiVersion' | 'kind'> = {
  metadata: { name: 'standard', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
  provisioner: 'rancher.io/local-path',
  reclaimPolicy: 'Delete',
  volumeBindingMode: 'WaitForFirstConsumer'
}

/**
 * The class of volumes that lose unsynced data, fill up and take disk faults. It exists in clusters with real
 * containers.
 */
export const faultyStorageClass = {
  ...standardStorageClass,
  metadata: { name: 'faulty' },
  provisioner: faultyProvisioner
}

const defaultAnnotations = [
  'storageclass.kubernetes.io/is-default-class',
  'storageclass.beta.kubernetes.io/is-default-class'
]

export const storageClassKind: Kind<StorageClass> = defineKind<StorageClass>({
  ...names.storageClasses,
  returnsDeletedObject: true,
  defaults: storage => {
    storage.reclaimPolicy ??= 'Delete'
    storage.volumeBindingMode ??= 'Immediate'
  },
  validate: validateClass,
  validateUpdate: validateClassUpdate,
  warnings: ({ allowedTopologies }) => {
    const warnings = new WarningCollector()
    warnings.each('allowedTopologies', allowedTopologies, (_warnings, { matchLabelExpressions }) => {
      warnings.each('matchLabelExpressions', matchLabelExpressions, (_inner, { key = '' }) => {
        const old = deprecatedLabels.get(key)
        if (old !== undefined) warnings.warn('key', old)
      })
    })
    return warnings.messages
  },
  columns: [
    nameColumn,
    column('Provisioner', 'Who makes the volumes.'),
    column('ReclaimPolicy', 'What becomes of them when their claims are deleted.'),
    column('VolumeBindingMode', 'Whether they are made before a pod needs them.'),
    column('AllowVolumeExpansion', 'Whether they can grow.'),
    ageColumn
  ],
  cells: (storage, nowMs) => cellsOf(storage, nowMs, isDefault(storage)),
  overridesForGates: gates =>
    gates.has('EffectiveStorageClassMarked')
      ? { cells: (storage, nowMs) => cellsOf(storage, nowMs, false), cellsForList }
      : {}
})

const isDefault = ({ metadata }: StorageClass): boolean =>
  defaultAnnotations.some(name => getOwn(metadata.annotations, name) === 'true')

const cellsOf = ({ metadata, ...storage }: StorageClass, nowMs: number, isMarked: boolean): TableCell[] => [
  (metadata.name ?? '') + (isMarked ? ' (default)' : ''),
  storage.provisioner ?? '',
  storage.reclaimPolicy ?? 'Delete',
  storage.volumeBindingMode ?? 'Immediate',
  storage.allowVolumeExpansion ?? false,
  age(metadata.creationTimestamp, nowMs)
]

/**
 * Marks only the effective default class, which is the newest one. A tie goes to the first in the list, which is sorted
 * by name.
 */
function cellsForList(classes: readonly StorageClass[]): (storage: ApiObject, nowMs: number) => TableCell[] {
  const createdMs = ({ metadata }: StorageClass): number => parseTime(metadata.creationTimestamp ?? '') ?? 0
  const [newest] = classes.filter(isDefault).sort((a, b) => createdMs(b) - createdMs(a))
  return (storage, nowMs) => cellsOf(storage as StorageClass, nowMs, storage.metadata.name === newest?.metadata.name)
}

const reclaimPolicies = ['Delete', 'Retain']
const bindingModes = ['Immediate', 'WaitForFirstConsumer']

function validateClass(storage: StorageClass): readonly FieldError[] {
  const validator = new FieldValidator()
  checkProvisioner(validator, 'provisioner', storage.provisioner)
  checkParameters(validator, storage.parameters, true)
  if (storage.reclaimPolicy !== '') validator.oneOfIfSet('reclaimPolicy', storage.reclaimPolicy, reclaimPolicies)
  validator.oneOfIfSet('volumeBindingMode', storage.volumeBindingMode, bindingModes)
  const { allowedTopologies: topologies = [] } = storage
  // Upstream's list of previous terms starts out with empty entries, so an empty term counts as a duplicate.
  const seen = new Set([topologyKeyOf({})])
  validator.each('allowedTopologies', topologies, (_validator, topology) => {
    checkTopology(validator, topology)
    const text = topologyKeyOf(topology)
    if (seen.has(text)) validator.duplicate('matchLabelExpressions', '')
    seen.add(text)
  })
  return validator.errors
}

function checkTopology(validator: FieldValidator, { matchLabelExpressions: expressions }: Topology): void {
  const keys = new Set<string>()
  validator.each('matchLabelExpressions', expressions, (_validator, { key = '', values = [] }) => {
    if (values.length === 0) validator.required('values')
    for (const [index, value] of values.entries())
      if (validator.isRepeated(values, index)) validator.duplicate(`values[${index}]`, value)
    validator.match('key', key, qualifiedNameErrors)
    if (keys.has(key)) validator.duplicate('key', key)
    keys.add(key)
  })
}

/** Returns a key that is equal for terms that differ only in order. */
const topologyKeyOf = ({ matchLabelExpressions: expressions = [] }: Topology): string =>
  JSON.stringify(expressions.map(({ key = '', values = [] }) => JSON.stringify([key, values.toSorted()])).sort())

function validateClassUpdate(storage: StorageClass, old: StorageClass, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const reject = (name: string, value: unknown): void =>
    validator.gates.has('ImmutableStorageClassFields')
      ? validator.invalid(name, value, immutableMessage)
      : validator.forbidden(name, `updates to ${name} are forbidden.`)
  if (!sameParameters(storage.parameters, old.parameters))
    reject('parameters', storage.parameters && sortedByKey(storage.parameters))
  for (const name of ['provisioner', 'reclaimPolicy'] as const) {
    if (storage[name] !== old[name]) reject(name, storage[name] ?? '')
  }
  checkImmutable(validator, 'volumeBindingMode', storage.volumeBindingMode, old.volumeBindingMode)
  return validator.errors
}
