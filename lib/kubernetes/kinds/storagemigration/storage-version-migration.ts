// Defines the StorageVersionMigration kind, which requests that all objects of a resource be rewritten with the current
// storage version and encryption key.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  type Condition,
  column,
  dns1035LabelErrors,
  dns1123SubdomainErrors,
  errors,
  type FieldError,
  type GroupResource,
  immutableMessage,
  isConditionTrue,
  nameColumn
} from '../../object/index.js'
import { checkConditions } from '../condition-validation.js'
import { defineKind, keepSpecAndMetadata, specAndMetadataFields, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { validateImmutable } from '../validation.js'

export interface StorageVersionMigration extends ApiObject {
  spec?: { resource?: Partial<GroupResource> }
  status?: { conditions?: readonly Condition[]; resourceVersion?: string }
}

const states = ['Running', 'Succeeded', 'Failed']

export const storageVersionMigrationKind: Kind<StorageVersionMigration> = defineKind<StorageVersionMigration>({
  ...names.storageVersionMigrations,
  gate: 'StorageVersionMigrator',
  subresources: [statusSubresource('StorageVersionMigration')],
  statusResetFields: specAndMetadataFields,
  allowUnconditionalUpdate: false,
  prepareForStatusUpdate: keepSpecAndMetadata,
  validate,
  // Upstream's error message prints its internal type, with Go field names.
  validateUpdate: (migration, old) =>
    validateImmutable('spec', { Resource: resourceOf(migration) }, { Resource: resourceOf(old) }),
  validateStatusUpdate,
  columns: [
    column('Name', nameColumn.description),
    column('Resource', 'What is stored anew.'),
    column('Status', 'How far it is.')
  ],
  cells: migration => [
    migration.metadata.name ?? '',
    errors.resourceText(resourceOf(migration)),
    migration.status?.conditions?.findLast(({ type, status }) => status === 'True' && states.includes(type))?.type ??
      'Unknown'
  ]
})

const resourceOf = ({ spec }: StorageVersionMigration): GroupResource => ({
  group: '',
  resource: '',
  ...spec?.resource
})

function validate(migration: StorageVersionMigration): readonly FieldError[] {
  const validator = new FieldValidator('spec.resource')
  const { group, resource } = resourceOf(migration)
  const joinMessages = (messages: readonly string[]): readonly string[] =>
    messages.length === 0 ? messages : [messages.join()]
  if (resource === '') validator.required('resource', 'resource is required to be set')
  validator.matchIfSet('resource', resource, text => joinMessages(dns1035LabelErrors(text)))
  validator.matchIfSet('group', group, text => joinMessages(dns1123SubdomainErrors(text)))
  return validator.errors
}

function validateStatusUpdate(
  { status }: StorageVersionMigration,
  { status: old }: StorageVersionMigration,
  gates?: Gates
): readonly FieldError[] {
  const validator = new FieldValidator('status', gates)
  const { conditions, resourceVersion: version = '' } = status ?? {}
  if (!/^([1-9]\d*)?$/.test(version))
    validator.invalid('resourceVersion', version, `resource version is not well formed: ${version}`)
  checkConditions(validator, conditions)
  if (old?.resourceVersion && old.resourceVersion !== version)
    validator.invalid('resourceVersion', version, immutableMessage)
  const reject = (message: string): void => validator.invalid('conditions', conditions?.map(inGoOrder), message)
  const is = (type: string): boolean => isConditionTrue(conditions, type)
  if (is('Succeeded') && is('Failed')) reject('Both success and failed conditions cannot be true at the same time')
  for (const [type, label] of Object.entries({ Succeeded: 'Success', Failed: 'Failed' })) {
    if (isConditionTrue(old?.conditions, type) && !is(type))
      reject(`${label} condition cannot be set to false once it is true`)
  }
  return validator.errors
}

const inGoOrder = ({
  type = '',
  status,
  observedGeneration,
  lastTransitionTime,
  reason = '',
  message = ''
}: Condition): object => ({
  type,
  status: status ?? '',
  ...(observedGeneration && { observedGeneration }),
  lastTransitionTime: lastTransitionTime ?? null,
  reason,
  message
})
