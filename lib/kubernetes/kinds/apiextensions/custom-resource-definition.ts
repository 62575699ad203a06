// Defines the CustomResourceDefinition kind, with which users add new kinds to the API.

import { names } from '../../names/index.js'
import { column, createdColumn, formatTime, nameColumn, subdomainName, wideColumn } from '../../object/index.js'
import { defineKind, specAndMetadataFields, specChanged, statusSubresource } from '../define-kind.js'
import type { Kind } from '../kind.js'
import {
  type CrdSpec,
  type CrdStatus,
  type CustomResourceDefinition,
  cleanupFinalizer,
  isEstablished,
  withCondition
} from './crd-model.js'
import { validateCrd, validateCrdStatus, validateCrdUpdate } from './crd-validation.js'
import { crdWarnings } from './crd-warnings.js'

const fullTable: Pick<Kind<CustomResourceDefinition>, 'columns' | 'cells'> = {
  columns: [
    nameColumn,
    column('Scope', 'Whether its objects are in namespaces.'),
    column('Versions', 'The versions that are served.'),
    createdColumn,
    wideColumn('Group', 'The group of its objects.'),
    wideColumn('Kind', 'The kind of its objects.'),
    wideColumn('ShortNames', 'Their short names.'),
    wideColumn('Established', 'Whether they are served.', 'boolean')
  ],
  cells: definition => {
    const { name = '', creationTimestamp = '' } = definition.metadata
    const { scope = '', group = '', versions = [], names: { kind = '', shortNames = [] } = {} } = definition.spec ?? {}
    const served = versions.flatMap(version =>
      version.served ? `${version.name}${version.storage ? '(storage)' : ''}` : []
    )
    return [
      name,
      scope,
      served.sort().join(),
      creationTimestamp,
      group,
      kind,
      shortNames.join(),
      isEstablished(definition)
    ]
  }
}

export const customResourceDefinitionKind: Kind<CustomResourceDefinition> = defineKind<CustomResourceDefinition>({
  ...names.customResourceDefinitions,
  allowsUnqualifiedFinalizers: true,
  validateName: (name, isPrefix, { spec }) => {
    const isExpectedName = name === `${spec.names?.plural ?? ''}.${spec.group ?? ''}`
    return [...subdomainName(name, isPrefix), ...(isExpectedName ? [] : ['must be spec.names.plural+"."+spec.group'])]
  },
  overridesForGates: gates => ({
    ...(!gates.has('CRDStatusOwnership') && { statusResetFields: specAndMetadataFields }),
    ...(gates.has('1.37') && fullTable)
  }),
  subresources: [statusSubresource('CustomResourceDefinition')],
  allowUnconditionalUpdate: false,
  returnsDeletedObject: true,
  // A CRD is removed only after its custom resources have been deleted.
  termination: {
    markTerminating: (definition, nowMs) => {
      const { metadata } = definition
      metadata.finalizers = [...new Set([...(metadata.finalizers ?? []), cleanupFinalizer])]
      const condition = {
        type: 'Terminating',
        status: 'True',
        reason: 'InstanceDeletionPending',
        message: 'CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon'
      }
      definition.status = withCondition(definition.status ?? {}, condition, formatTime(nowMs))
    },
    blocksDeletion: () => false
  },
  defaults: definition => {
    definition.spec ??= {}
    const { spec } = definition
    const specNames = spec.names ?? {}
    spec.names = {
      ...specNames,
      singular: specNames.singular || (specNames.kind ?? '').toLowerCase(),
      ...(specNames.listKind || !specNames.kind ? {} : { listKind: `${specNames.kind}List` })
    }
    if (spec.names.singular === '') delete spec.names.singular
    spec.conversion ??= { strategy: 'None' }
    const service = spec.conversion.webhook?.clientConfig?.service
    if (service !== undefined) service.port ??= 443
    if (spec.preserveUnknownFields === false) delete spec.preserveUnknownFields
    if (!definition.status?.storedVersions?.length)
      definition.status = withStorageVersion(definition.status ?? {}, spec)
  },
  prepareForCreate: definition => {
    definition.status = withStorageVersion({}, definition.spec)
  },
  prepareForUpdate: (definition, old) => {
    definition.status = withStorageVersion(old.status ?? {}, definition.spec)
  },
  generationChanged: specChanged,
  validate: validateCrd,
  validateUpdate: validateCrdUpdate,
  validateStatusUpdate: validateCrdStatus,
  warnings: crdWarnings,
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

/**
 * Adds the storage version to `storedVersions`, because objects may exist in any version that has ever been the storage
 * version.
 */
function withStorageVersion(status: CrdStatus, { versions = [] }: CrdSpec): CrdStatus {
  const { storedVersions = [] } = status
  const name = versions.find(({ storage }) => storage === true)?.name
  return name === undefined || storedVersions.includes(name)
    ? status
    : { ...status, storedVersions: [...storedVersions, name] }
}
