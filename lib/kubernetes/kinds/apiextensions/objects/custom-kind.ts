// Builds the kinds that a CRD defines, one for each served version.
//
// Two hundred CRDs of a megabyte each may be installed at once, and most are hardly used. A schema is therefore
// compiled only on first use, and is kept without its descriptions.

import { defaultGates, type Gates } from '../../../gates/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  deepEqual,
  type Json,
  nameColumn,
  parseJsonPath,
  replaceMembers,
  type TableColumn,
  writeJson
} from '../../../object/index.js'
import { defineKind, keepStatus, nothingButStatus, scaleSubresource, statusSubresource } from '../../definition.js'
import type { ConversionWebhook, Kind } from '../../kind.js'
import { type CustomResourceDefinition, type DefinitionColumn, type DefinitionVersion, servedVersions } from '../definition.js'
import type { JsonSchema } from '../json-schema.js'
import { decodeBy, fillIn, fillInSent, readBy } from './decoding.js'
import { finalizerWarnings } from './finalizer-warnings.js'
import { ObjectRules } from './object-rules.js'
import type { ObjectSchema } from './object-schema.js'
import { scaleAt } from './scaling.js'

type CustomObject = ApiObject & { status?: unknown }

/** `read` reloads the full CRD on demand, because it is too large to retain. */
export function customKinds(
  definition: CustomResourceDefinition,
  read: () => CustomResourceDefinition,
  gates = defaultGates
): readonly Kind[] {
  const { versions = [], conversion } = definition.spec
  const storage = versions.find(version => version.storage === true)
  if (storage === undefined) return []
  const served = servedVersions(definition)
  const stored = kindOf(definition, storage, read, gates)
  // Every stored object was written with this exact schema, so it can be served without conversion.
  if (definition.metadata.generation === 1 && versions.length === 1) return served.length === 0 ? [] : [stored.kind]
  const webhook = conversion?.strategy === 'Webhook' ? (conversion.webhook ?? {}) : undefined
  return served.map(version => viewOf(stored, version === storage ? stored : kindOf(definition, version, read, gates), webhook))
}

/** This is a separate function because a closure retains its enclosing scope, which in the caller includes the large CRD. */
function viewOf(stored: Made, { kind, schema }: Made, webhook: ConversionWebhook | undefined): Kind {
  const apiVersion = `${kind.group}/${kind.version}`
  const storedAs = `${kind.group}/${stored.kind.version}`
  return {
    ...kind,
    viewOf: {
      kind: stored.kind,
      toStored: object => (apiVersion === storedAs ? object : readBy(stored.schema(), storedAs, object, 'as it is')),
      fromStored: object => {
        // Apply the defaults of the storage version first, because they carry over into the converted object.
        if (object.apiVersion === storedAs && apiVersion !== storedAs) fillIn(object, stored.schema())
        return readBy(schema(), apiVersion, object, 'filled in')
      },
      ...(webhook !== undefined && { webhook })
    }
  }
}

interface Made {
  readonly kind: Kind
  readonly schema: () => ObjectSchema
}

function kindOf(
  definition: CustomResourceDefinition,
  version: DefinitionVersion,
  read: () => CustomResourceDefinition,
  gates: Gates
): Made {
  const { spec, status, metadata } = definition
  const { plural = '', singular = '', kind = '', listKind = '', shortNames = [], categories = [] } = status?.acceptedNames ?? {}
  const { group = '' } = spec
  // The closures below live as long as the kind. They must not capture `version`, because its schema is large.
  const { name: versionName } = version
  const stated = (): JsonSchema | undefined => read().spec.versions?.find(({ name }) => name === versionName)?.schema?.openAPIV3Schema
  const hasStatus = version.subresources?.status !== undefined
  const scale = version.subresources?.scale === undefined ? undefined : scaleAt(version.subresources.scale)
  const rules = new ObjectRules(stated, scale, gates)
  const schema = (): ObjectSchema => rules.schema
  const made = defineKind<CustomObject>({
    gates,
    group,
    version: version.name,
    kind,
    listKind,
    plural,
    singular,
    shortNames,
    categories,
    namespaced: spec.scope === 'Namespaced',
    schemaName: `${group.split('.').reverse().join('.')}.${version.name}.${kind}`,
    schema,
    openApi: () => stated() as Readonly<Record<string, unknown>> | undefined,
    edition: `${metadata.uid} ${metadata.generation}`,
    decoder: ofMetadata => object => decodeBy(schema(), ofMetadata, object),
    storedUnder: `${group}/${plural}`,
    verbs: ['delete', 'deletecollection', 'get', 'list', 'patch', 'create', 'update', 'watch'], // The verbs are in upstream's order.
    subresources: [...(hasStatus ? [statusSubresource(kind)] : []), ...(scale === undefined ? [] : [scaleSubresource])],
    defaults: object => fillInSent(object, schema()),
    prepareForCreate: object => {
      if (hasStatus) delete object.status
    },
    prepareForUpdate: hasStatus ? keepStatus : () => undefined,
    prepareForStatusUpdate: keepAllButTheStatus,
    ...(gates.has('CRDStatusOwnership') && { statusResets: nothingButStatus }),
    generationChanged: (object, old) => !deepEqual({ ...object, metadata: undefined }, { ...old, metadata: undefined }),
    validateNew: object => rules.faults(object),
    validateUpdate: (object, old) => rules.updateFaults(object, old),
    validateStatusUpdate: (object, old) => rules.statusFaults(object, old),
    anyFinalizer: true,
    warnings: (object, old) => [...finalizerWarnings(object, old), ...rules.warnings(object)],
    ...(version.deprecated === true ? { deprecation: version.deprecationWarning ?? deprecationOf(definition, version.name) } : {}),
    allowUnconditionalUpdate: false,
    ...selectable(version),
    ...printed(version.additionalPrinterColumns ?? []),
    ...(scale === undefined ? {} : { scale })
  })
  return { kind: made, schema }
}

/** Unlike with built-in kinds, a status update of a custom resource cannot change any metadata. */
function keepAllButTheStatus(object: CustomObject, old: CustomObject): void {
  const { status, metadata } = object
  const { resourceVersion, managedFields } = metadata
  replaceMembers(object, old)
  object.metadata = { ...old.metadata }
  if (resourceVersion !== undefined) object.metadata.resourceVersion = resourceVersion
  if (managedFields === undefined) delete object.metadata.managedFields
  else object.metadata.managedFields = managedFields
  // Applying a null status to an object without a status changes nothing, so it passes validation upstream.
  if (status === undefined || (status === null && old.status === undefined)) delete object.status
  else object.status = status
}

function selectable({ selectableFields = [] }: DefinitionVersion): Pick<Kind, 'selectableFields' | 'fields'> {
  const paths = selectableFields.map(({ jsonPath = '' }) => ({ name: jsonPath.replace(/^\./, ''), path: parseJsonPath(jsonPath) }))
  return {
    selectableFields: paths.map(({ name }) => name),
    fields: object => Object.fromEntries(paths.map(({ name, path }) => [name, String(path?.find(object)[0] ?? '')]))
  }
}

/** The warning recommends the newest served version that is not deprecated (upstream's `defaultDeprecationWarning`). */
function deprecationOf({ spec: { group, names, versions = [] } }: CustomResourceDefinition, version: string): string {
  const newer = versions.filter(one => one.served === true && one.deprecated !== true && byAge(one.name, version) > 0)
  const [best] = newer.map(({ name }) => name).sort((a, b) => byAge(b, a))
  const old = `${group}/${version} ${names?.kind} is deprecated`
  return best === undefined ? old : `${old}; use ${group}/${best} ${names?.kind}`
}

const stages = ['alpha', 'beta', '']

function byAge(a: string, b: string): number {
  const rankOf = (version: string): number => {
    const [, major, stage = '', minor = '0'] = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version) ?? []
    return major === undefined ? -1 : stages.indexOf(stage) * 1e12 + Number(major) * 1e6 + Number(minor)
  }
  return rankOf(a) - rankOf(b)
}

function printed(given: readonly DefinitionColumn[]): Pick<Kind, 'columns' | 'cells'> {
  if (given.length === 0) {
    return {
      columns: [nameColumn, { ...ageColumn, type: 'date' }],
      cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
    }
  }
  const columns = given.map(({ name = '', type = 'string', format = '', description, priority = 0, jsonPath = '' }) => ({
    column: {
      name,
      type: type as TableColumn['type'],
      format,
      description: description || `Custom resource definition column (in JSONPath format): ${jsonPath}`,
      priority
    },
    path: parseJsonPath(jsonPath)
  }))
  return {
    columns: [nameColumn, ...columns.map(({ column }) => column)],
    cells: (object, nowMs) => [
      object.metadata.name ?? '',
      ...columns.map(({ column, path }) => cellOf(column.type, path?.find(object)[0] as Json | undefined, nowMs))
    ]
  }
}

/** As in upstream's table convertor, the cell is empty if the value does not have the column's type. */
function cellOf(type: TableColumn['type'], value: Json | undefined, nowMs: number): string | number | boolean | null {
  if (value === undefined || value === null) return null
  switch (type) {
    case 'string':
      return typeof value === 'object' ? writeJson(value) : String(value)
    case 'integer':
      if (typeof value === 'bigint') return value
      return typeof value === 'number' ? Math.trunc(value) : null
    case 'number':
      return typeof value === 'number' || typeof value === 'bigint' ? value : null
    case 'boolean':
      return typeof value === 'boolean' ? value : null
    case 'date': {
      if (typeof value !== 'string') return null
      const since = age(value, nowMs)
      return since === '<unknown>' ? '<invalid>' : since
    }
  }
}
