// Defines the StorageClass kind, which specifies how volumes are provisioned for the claims that name it.

import { getOwn } from '../../../runtime/std/index.js'
import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  type FieldError,
  immutableFault,
  nameColumn,
  parseTime,
  qualifiedNameFaults,
  type TableCell
} from '../../object/index.js'
import { oldLabels } from '../core/pod-warnings.js'
import { defineKind } from '../definition.js'
import { Faults, inOrder } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { Warnings } from '../warnings.js'
import { checkParameters, checkProvisioner, sameParameters } from './parameters.js'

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

/** The default storage class, with the same name and settings as in a kind cluster. */
export const standardStorageClass: Omit<StorageClass, 'apiVersion' | 'kind'> = {
  metadata: { name: 'standard', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
  provisioner: 'rancher.io/local-path',
  reclaimPolicy: 'Delete',
  volumeBindingMode: 'WaitForFirstConsumer'
}

const defaultAnnotations = ['storageclass.kubernetes.io/is-default-class', 'storageclass.beta.kubernetes.io/is-default-class']

export const storageClassKind: Kind<StorageClass> = defineKind<StorageClass>({
  ...names.storageClasses,
  answersDeleted: true,
  defaults: storage => {
    storage.reclaimPolicy ??= 'Delete'
    storage.volumeBindingMode ??= 'Immediate'
  },
  validate: validateClass,
  validateUpdate: validateClassUpdate,
  warnings: ({ allowedTopologies }) => {
    const warnings = new Warnings()
    warnings.each('allowedTopologies', allowedTopologies, (_warnings, { matchLabelExpressions }) => {
      warnings.each('matchLabelExpressions', matchLabelExpressions, (_inner, { key = '' }) => {
        const old = oldLabels.get(key)
        if (old !== undefined) warnings.tell('key', old)
      })
    })
    return warnings.texts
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
  varies: gates =>
    gates.has('EffectiveStorageClassMarked') ? { cells: (storage, nowMs) => cellsOf(storage, nowMs, false), cellsAmong } : {}
})

const isDefault = ({ metadata }: StorageClass): boolean => defaultAnnotations.some(name => getOwn(metadata.annotations, name) === 'true')

const cellsOf = ({ metadata, ...storage }: StorageClass, nowMs: number, isMarked: boolean): TableCell[] => [
  (metadata.name ?? '') + (isMarked ? ' (default)' : ''),
  storage.provisioner ?? '',
  storage.reclaimPolicy ?? 'Delete',
  storage.volumeBindingMode ?? 'Immediate',
  storage.allowVolumeExpansion ?? false,
  age(metadata.creationTimestamp, nowMs)
]

/** Marks only the effective default class, which is the newest one. A tie goes to the first in the list, which is sorted by name. */
function cellsAmong(classes: readonly StorageClass[]): (storage: ApiObject, nowMs: number) => TableCell[] {
  const createdMs = ({ metadata }: StorageClass): number => parseTime(metadata.creationTimestamp ?? '') ?? 0
  const [newest] = classes.filter(isDefault).sort((a, b) => createdMs(b) - createdMs(a))
  return (storage, nowMs) => cellsOf(storage as StorageClass, nowMs, storage.metadata.name === newest?.metadata.name)
}

const reclaimPolicies = ['Delete', 'Retain']
const bindingModes = ['Immediate', 'WaitForFirstConsumer']

function validateClass(storage: StorageClass): readonly FieldError[] {
  const faults = new Faults()
  checkProvisioner(faults, 'provisioner', storage.provisioner)
  checkParameters(faults, storage.parameters, true)
  if (storage.reclaimPolicy !== '') faults.oneOfGiven('reclaimPolicy', storage.reclaimPolicy, reclaimPolicies)
  faults.oneOfGiven('volumeBindingMode', storage.volumeBindingMode, bindingModes)
  const { allowedTopologies: topologies = [] } = storage
  // Upstream's list of previous terms starts out with empty entries, so an empty term counts as a duplicate.
  const seen = new Set([textOf({})])
  faults.each('allowedTopologies', topologies, (_faults, topology) => {
    checkTopology(faults, topology)
    const text = textOf(topology)
    if (seen.has(text)) faults.duplicate('matchLabelExpressions', '')
    seen.add(text)
  })
  return faults.errors
}

function checkTopology(faults: Faults, { matchLabelExpressions: expressions }: Topology): void {
  const keys = new Set<string>()
  faults.each('matchLabelExpressions', expressions, (_faults, { key = '', values = [] }) => {
    if (values.length === 0) faults.required('values')
    for (const [index, value] of values.entries()) if (faults.isRepeated(values, index)) faults.duplicate(`values[${index}]`, value)
    faults.match('key', key, qualifiedNameFaults)
    if (keys.has(key)) faults.duplicate('key', key)
    keys.add(key)
  })
}

/** Returns a key that is equal for terms that differ only in order. */
const textOf = ({ matchLabelExpressions: expressions = [] }: Topology): string =>
  JSON.stringify(expressions.map(({ key = '', values = [] }) => JSON.stringify([key, [...values].sort()])).sort())

function validateClassUpdate(storage: StorageClass, old: StorageClass, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  const refuse = (name: string, value: unknown): void =>
    faults.gates.has('ImmutableStorageClassFields')
      ? faults.invalid(name, value, immutableFault)
      : faults.forbidden(name, `updates to ${name} are forbidden.`)
  if (!sameParameters(storage.parameters, old.parameters)) refuse('parameters', storage.parameters && inOrder(storage.parameters))
  for (const name of ['provisioner', 'reclaimPolicy'] as const) {
    if (storage[name] !== old[name]) refuse(name, storage[name] ?? '')
  }
  checkImmutable(faults, 'volumeBindingMode', storage.volumeBindingMode, old.volumeBindingMode)
  return faults.errors
}
