// Defines the StorageVersionMigration kind, which requests that all objects of a resource be rewritten with the current
// storage version and encryption key.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  type Condition,
  column,
  dns1035LabelFaults,
  dns1123SubdomainFaults,
  errors,
  type FieldError,
  type GroupResource,
  immutableFault,
  isConditionTrue,
  nameColumn
} from '../../object/index.js'
import { checkConditions } from '../conditions.js'
import { defineKind, keepAllBeside, nothingButStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { immutable } from '../validation.js'

export interface StorageVersionMigration extends ApiObject {
  spec?: { resource?: Partial<GroupResource> }
  status?: { conditions?: readonly Condition[]; resourceVersion?: string }
}

const states = ['Running', 'Succeeded', 'Failed']

export const storageVersionMigrationKind: Kind<StorageVersionMigration> = defineKind<StorageVersionMigration>({
  ...names.storageVersionMigrations,
  gate: 'StorageVersionMigrator',
  subresources: [statusSubresource('StorageVersionMigration')],
  statusResets: nothingButStatus,
  allowUnconditionalUpdate: false,
  prepareForStatusUpdate: keepAllBeside,
  validate,
  // Upstream's error message prints its internal type, with Go field names.
  validateUpdate: (migration, old) => immutable('spec', { Resource: resourceOf(migration) }, { Resource: resourceOf(old) }),
  validateStatusUpdate,
  columns: [column('Name', nameColumn.description), column('Resource', 'What is stored anew.'), column('Status', 'How far it is.')],
  cells: migration => [
    migration.metadata.name ?? '',
    errors.resourceText(resourceOf(migration)),
    migration.status?.conditions?.findLast(({ type, status }) => status === 'True' && states.includes(type))?.type ?? 'Unknown'
  ]
})

const resourceOf = ({ spec }: StorageVersionMigration): GroupResource => ({ group: '', resource: '', ...spec?.resource })

function validate(migration: StorageVersionMigration): readonly FieldError[] {
  const faults = new Faults('spec.resource')
  const { group, resource } = resourceOf(migration)
  const joined = (all: readonly string[]): readonly string[] => (all.length === 0 ? all : [all.join()])
  if (resource === '') faults.required('resource', 'resource is required to be set')
  faults.matchGiven('resource', resource, text => joined(dns1035LabelFaults(text)))
  faults.matchGiven('group', group, text => joined(dns1123SubdomainFaults(text)))
  return faults.errors
}

function validateStatusUpdate(
  { status }: StorageVersionMigration,
  { status: old }: StorageVersionMigration,
  gates?: Gates
): readonly FieldError[] {
  const faults = new Faults('status', gates)
  const { conditions, resourceVersion: version = '' } = status ?? {}
  if (!/^([1-9]\d*)?$/.test(version)) faults.invalid('resourceVersion', version, `resource version is not well formed: ${version}`)
  checkConditions(faults, conditions)
  if (old?.resourceVersion && old.resourceVersion !== version) faults.invalid('resourceVersion', version, immutableFault)
  const refuse = (why: string): void => faults.invalid('conditions', conditions?.map(inGoOrder), why)
  const is = (type: string): boolean => isConditionTrue(conditions, type)
  if (is('Succeeded') && is('Failed')) refuse('Both success and failed conditions cannot be true at the same time')
  for (const [type, word] of Object.entries({ Succeeded: 'Success', Failed: 'Failed' })) {
    if (isConditionTrue(old?.conditions, type) && !is(type)) refuse(`${word} condition cannot be set to false once it is true`)
  }
  return faults.errors
}

const inGoOrder = ({ type = '', status, observedGeneration, lastTransitionTime, reason = '', message = '' }: Condition): object => ({
  type,
  status: status ?? '',
  ...(observedGeneration && { observedGeneration }),
  lastTransitionTime: lastTransitionTime ?? null,
  reason,
  message
})
