// Builds the kinds that a CRD defines, one for each served version.
//
// Two hundred CRDs of a megabyte each may be installed at once, and most are hardly used. A schema is therefore
// compiled only on first use, and is kept without its descriptions.

import { defaultGates, type Gates } from '../../../feature-gates/index.js'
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
import {
  defineKind,
  keepStatus,
  scaleSubresource,
  specAndMetadataFields,
  statusSubresource
} from '../../define-kind.js'
import type { ConversionWebhook, Kind } from '../../kind.js'
import { type CrdColumn, type CrdVersion, type CustomResourceDefinition, servedVersions } from '../crd-model.js'
import type { JsonSchema } from '../json-schema.js'
import type { ObjectSchema } from './compile-crd-schema.js'
import { applyDefaults, applyDefaultsWithLimit, convertToVersion, decodeCustomObject } from './decoding.js'
import { finalizerWarnings } from './finalizer-warnings.js'
import { createScaleMapping } from './scale-subresource.js'
import { CustomResourceValidator } from './validator.js'

type CustomObject = ApiObject & { status?: unknown }

/** `readDefinition` reloads the full CRD on demand, because it is too large to retain. */
export function customKinds(
  definition: CustomResourceDefinition,
  readDefinition: () => CustomResourceDefinition,
  gates = defaultGates
): readonly Kind[] {
  const { versions = [], conversion } = definition.spec
  const storage = versions.find(version => version.storage === true)
  if (storage === undefined) return []
  const served = servedVersions(definition)
  const stored = buildKind(definition, storage, readDefinition, gates)
  // Every stored object was written with this exact schema, so it can be served without conversion.
  if (definition.metadata.generation === 1 && versions.length === 1) return served.length === 0 ? [] : [stored.kind]
  const webhook = conversion?.strategy === 'Webhook' ? (conversion.webhook ?? {}) : undefined
  return served.map(version =>
    buildView(stored, version === storage ? stored : buildKind(definition, version, readDefinition, gates), webhook)
  )
}

/**
 * This is a separate function because a closure retains its enclosing scope, which in the caller includes the large
 * CRD.
 */
function buildView(
  stored: KindWithSchema,
  { kind, schema }: KindWithSchema,
  webhook: ConversionWebhook | undefined
): Kind {
  const apiVersion = `${kind.group}/${kind.version}`
  const storageApiVersion = `${kind.group}/${stored.kind.version}`
  return {
    ...kind,
    viewOf: {
      kind: stored.kind,
      toStored: object =>
        apiVersion === storageApiVersion
          ? object
          : convertToVersion(stored.schema(), storageApiVersion, object, 'as it is'),
      fromStored: object => {
        // Apply the defaults of the storage version first, because they carry over into the converted object.
        if (object.apiVersion === storageApiVersion && apiVersion !== storageApiVersion)
          applyDefaults(object, stored.schema())
        return convertToVersion(schema(), apiVersion, object, 'filled in')
      },
      ...(webhook !== undefined && { webhook })
    }
  }
}

interface KindWithSchema {
  readonly kind: Kind
  readonly schema: () => ObjectSchema
}

function buildKind(
  definition: CustomResourceDefinition,
  version: CrdVersion,
  readDefinition: () => CustomResourceDefinition,
  gates: Gates
): KindWithSchema {
  const { spec, status, metadata } = definition
  const {
    plural = '',
    singular = '',
    kind = '',
    listKind = '',
    shortNames = [],
    categories = []
  } = status?.acceptedNames ?? {}
  const { group = '' } = spec
  // The closures below live as long as the kind. They must not capture `version`, because its schema is large.
  const { name: versionName } = version
  const readJsonSchema = (): JsonSchema | undefined =>
    readDefinition().spec.versions?.find(({ name }) => name === versionName)?.schema?.openAPIV3Schema
  const hasStatus = version.subresources?.status !== undefined
  const scale = version.subresources?.scale === undefined ? undefined : createScaleMapping(version.subresources.scale)
  const validator = new CustomResourceValidator(readJsonSchema, scale, gates)
  const schema = (): ObjectSchema => validator.schema
  const customKind = defineKind<CustomObject>({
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
    openApi: () => readJsonSchema() as Readonly<Record<string, unknown>> | undefined,
    schemaFingerprint: `${metadata.uid} ${metadata.generation}`,
    decoder: metadataDecoder => object => decodeCustomObject(schema(), metadataDecoder, object),
    storagePrefix: `${group}/${plural}`,
    // The verbs are in upstream's order.
    verbs: ['delete', 'deletecollection', 'get', 'list', 'patch', 'create', 'update', 'watch'],
    subresources: [...(hasStatus ? [statusSubresource(kind)] : []), ...(scale === undefined ? [] : [scaleSubresource])],
    defaults: object => applyDefaultsWithLimit(object, schema()),
    prepareForCreate: object => {
      if (hasStatus) delete object.status
    },
    prepareForUpdate: hasStatus ? keepStatus : () => undefined,
    prepareForStatusUpdate: prepareCustomStatusUpdate,
    ...(gates.has('CRDStatusOwnership') && { statusResetFields: specAndMetadataFields }),
    generationChanged: (object, old) => !deepEqual({ ...object, metadata: undefined }, { ...old, metadata: undefined }),
    validateNew: object => validator.validateCreate(object),
    validateUpdate: (object, old) => validator.validateUpdate(object, old),
    validateStatusUpdate: (object, old) => validator.validateStatusUpdate(object, old),
    allowsUnqualifiedFinalizers: true,
    warnings: (object, old) => [...finalizerWarnings(object, old), ...validator.warnings(object)],
    ...(version.deprecated === true
      ? { deprecation: version.deprecationWarning ?? deprecationOf(definition, version.name) }
      : {}),
    allowUnconditionalUpdate: false,
    ...selectableFieldsOf(version),
    ...tableColumnsOf(version.additionalPrinterColumns ?? []),
    ...(scale === undefined ? {} : { scale })
  })
  return { kind: customKind, schema }
}

/**
 * Unlike with most built-in kinds, a status update of a custom resource cannot change labels or annotations. All
 * metadata except `resourceVersion` and `managedFields` is restored from `old`.
 */
function prepareCustomStatusUpdate(object: CustomObject, old: CustomObject): void {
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

function selectableFieldsOf({ selectableFields = [] }: CrdVersion): Pick<Kind, 'selectableFields' | 'fields'> {
  const paths = selectableFields.map(({ jsonPath = '' }) => ({
    name: jsonPath.replace(/^\./, ''),
    path: parseJsonPath(jsonPath)
  }))
  return {
    selectableFields: paths.map(({ name }) => name),
    fields: object => Object.fromEntries(paths.map(({ name, path }) => [name, String(path?.find(object)[0] ?? '')]))
  }
}

/**
 * The warning recommends the highest-priority version that is served and not deprecated, if that ranks above `version`
 * (upstream's `defaultDeprecationWarning`).
 */
function deprecationOf({ spec: { group, names, versions = [] } }: CustomResourceDefinition, version: string): string {
  const newer = versions.filter(
    candidate =>
      candidate.served === true && candidate.deprecated !== true && compareVersionPriority(candidate.name, version) > 0
  )
  const [best] = newer.map(({ name }) => name).sort((a, b) => compareVersionPriority(b, a))
  const notice = `${group}/${version} ${names?.kind} is deprecated`
  return best === undefined ? notice : `${notice}; use ${group}/${best} ${names?.kind}`
}

const stages = ['alpha', 'beta', '']

function compareVersionPriority(a: string, b: string): number {
  const rankOf = (version: string): number => {
    const [, major, stage = '', minor = '0'] = /^v(\d+)(?:(alpha|beta)(\d+))?$/.exec(version) ?? []
    return major === undefined ? -1 : stages.indexOf(stage) * 1e12 + Number(major) * 1e6 + Number(minor)
  }
  return rankOf(a) - rankOf(b)
}

function tableColumnsOf(printerColumns: readonly CrdColumn[]): Pick<Kind, 'columns' | 'cells'> {
  if (printerColumns.length === 0) {
    return {
      columns: [nameColumn, { ...ageColumn, type: 'date' }],
      cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
    }
  }
  const columns = printerColumns.map(
    ({ name = '', type = 'string', format = '', description, priority = 0, jsonPath = '' }) => ({
      column: {
        name,
        type: type as TableColumn['type'],
        format,
        description: description || `Custom resource definition column (in JSONPath format): ${jsonPath}`,
        priority
      },
      path: parseJsonPath(jsonPath)
    })
  )
  return {
    columns: [nameColumn, ...columns.map(({ column }) => column)],
    cells: (object, nowMs) => [
      object.metadata.name ?? '',
      ...columns.map(({ column, path }) => cellOf(column.type, path?.find(object)[0] as Json | undefined, nowMs))
    ]
  }
}

/**
 * As in upstream's table convertor, a string column shows a value of any type. In other columns, the cell is empty if
 * the value has the wrong type.
 */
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
