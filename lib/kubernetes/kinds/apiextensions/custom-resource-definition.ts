// Defines the CustomResourceDefinition kind, with which users add new kinds to the API.

import { names } from '../../names/index.js'
import { column, createdColumn, formatTime, nameColumn, subdomainName, wideColumn } from '../../object/index.js'
import { defineKind, nothingButStatus, specChanged, statusSubresource } from '../definition.js'
import type { Kind } from '../kind.js'
import {
  type CustomResourceDefinition,
  cleanupFinalizer,
  type DefinitionSpec,
  type DefinitionStatus,
  isEstablished,
  withCondition
} from './definition.js'
import { definitionFaults, definitionStatusFaults, definitionUpdateFaults } from './definition-rules.js'
import { definitionWarnings } from './definition-warnings.js'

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
    const served = versions.flatMap(one => (one.served ? `${one.name}${one.storage ? '(storage)' : ''}` : []))
    return [name, scope, served.sort().join(), creationTimestamp, group, kind, shortNames.join(), isEstablished(definition)]
  }
}

export const customResourceDefinitionKind: Kind<CustomResourceDefinition> = defineKind<CustomResourceDefinition>({
  ...names.customResourceDefinitions,
  anyFinalizer: true,
  nameFaults: (name, isPrefix, { spec }) => {
    const isWanted = name === `${spec.names?.plural ?? ''}.${spec.group ?? ''}`
    return [...subdomainName(name, isPrefix), ...(isWanted ? [] : ['must be spec.names.plural+"."+spec.group'])]
  },
  varies: gates => ({ ...(!gates.has('CRDStatusOwnership') && { statusResets: nothingButStatus }), ...(gates.has('1.37') && fullTable) }),
  subresources: [statusSubresource('CustomResourceDefinition')],
  allowUnconditionalUpdate: false,
  answersDeleted: true,
  // A CRD is removed only after its custom resources have been deleted.
  ending: {
    begin: (definition, nowMs) => {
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
    isHeld: () => false
  },
  defaults: definition => {
    definition.spec ??= {}
    const { spec } = definition
    const given = spec.names ?? {}
    spec.names = {
      ...given,
      singular: given.singular || (given.kind ?? '').toLowerCase(),
      ...(given.listKind || !given.kind ? {} : { listKind: `${given.kind}List` })
    }
    if (spec.names.singular === '') delete spec.names.singular
    spec.conversion ??= { strategy: 'None' }
    const service = spec.conversion.webhook?.clientConfig?.service
    if (service !== undefined) service.port ??= 443
    if (spec.preserveUnknownFields === false) delete spec.preserveUnknownFields
    if (!definition.status?.storedVersions?.length) definition.status = withStorageVersion(definition.status ?? {}, spec)
  },
  prepareForCreate: definition => {
    definition.status = withStorageVersion({}, definition.spec)
  },
  prepareForUpdate: (definition, old) => {
    definition.status = withStorageVersion(old.status ?? {}, definition.spec)
  },
  generationChanged: specChanged,
  validate: definitionFaults,
  validateUpdate: definitionUpdateFaults,
  validateStatusUpdate: definitionStatusFaults,
  warnings: definitionWarnings,
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

/** Adds the storage version to `storedVersions`, because objects may exist in any version that has ever been the storage version. */
function withStorageVersion(status: DefinitionStatus, { versions = [] }: DefinitionSpec): DefinitionStatus {
  const { storedVersions = [] } = status
  const name = versions.find(({ storage }) => storage === true)?.name
  return name === undefined || storedVersions.includes(name) ? status : { ...status, storedVersions: [...storedVersions, name] }
}
