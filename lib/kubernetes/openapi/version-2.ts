// Builds the OpenAPI v2 document, a single document for all group versions that older clients use.

import { type DocumentedKind, type Json, type Models, reachableModels } from './named-schema-with-descriptions.js'
import {
  type Dialect,
  groupVersionKinds,
  infoOf,
  modelDocument,
  modelsOfOperation,
  operationIdOf,
  patchDescription,
  patchModel,
  patchTypes,
  type ServedOperation,
  schemaOfClass,
  tagOf
} from './shared-by-v2-and-v3.js'

export function buildSwagger(
  models: Models,
  operations: readonly ServedOperation[],
  kinds: readonly DocumentedKind[]
): Json {
  const gvks = groupVersionKinds(kinds)
  const roots = new Set(operations.flatMap(operation => [...modelsOfOperation(operation, models)]))
  for (const kind of kinds)
    for (const name of [kind.schemaName, `${kind.schemaName}List`]) if (models.byName.has(name)) roots.add(name)
  const definitions: Record<string, Json> = {}
  for (const model of reachableModels(models, roots))
    definitions[model.name] = modelDocument(model, models, dialect, gvks.get(model.name))
  definitions[patchModel] = { description: patchDescription, type: 'object' }
  const paths: Record<string, Record<string, unknown>> = {}
  for (const operation of operations) {
    paths[operation.path] ??= pathItem(operation)
    ;(paths[operation.path] as Record<string, unknown>)[operation.method] = operationDocument(operation, models)
  }
  const securityDefinitions = {
    BearerToken: { description: 'Bearer Token authentication', in: 'header', name: 'authorization', type: 'apiKey' }
  }
  return {
    swagger: '2.0',
    info: infoOf(models),
    paths,
    definitions,
    securityDefinitions,
    security: [{ BearerToken: [] }]
  }
}

function pathItem(operation: ServedOperation): Record<string, unknown> {
  const parameters = operation.pathParameters.map(({ name, description }) => ({
    ...(description ? { description } : {}),
    in: 'path',
    name,
    required: true,
    type: 'string',
    uniqueItems: true
  }))
  return parameters.length > 0 ? { parameters } : {}
}

function operationDocument(operation: ServedOperation, models: Models): Json {
  const parameters: Json[] = operation.queryParameters.map(({ name, description, type }) => ({
    ...(description ? { description } : {}),
    in: 'query',
    name,
    type: type === 'number' ? 'integer' : type,
    uniqueItems: true
  }))
  if (operation.body !== undefined) {
    const schema =
      operation.method === 'patch' ? reference(patchModel) : schemaOfClass(operation.body, models, reference)
    parameters.push({ in: 'body', name: 'body', ...(operation.method === 'delete' ? {} : { required: true }), schema })
  }
  const responses: Record<string, Json> = {}
  for (const [status, type] of Object.entries(operation.answers)) {
    responses[status] = {
      description: status === '200' ? 'OK' : status === '201' ? 'Created' : 'Accepted',
      schema: schemaOfClass(type, models, reference)
    }
  }
  if (Object.keys(responses).length === 0) responses['200'] = { description: 'OK' }
  return {
    consumes: operation.method === 'patch' ? (operation.patchTypes ?? patchTypes) : ['*/*'],
    description: operation.description,
    operationId: operationIdOf(operation),
    parameters,
    produces: [
      'application/json',
      'application/yaml',
      ...(operation.action === 'list' ? ['application/json;stream=watch'] : [])
    ],
    responses: { ...responses, '401': { description: 'Unauthorized' } },
    schemes: ['https'],
    tags: [tagOf(operation)],
    'x-kubernetes-action': operation.action,
    'x-kubernetes-group-version-kind': operation.gvk
  }
}

const reference = (model: string): Json => ({ $ref: `#/definitions/${model}` })

const v3OnlyKeywords: ReadonlySet<string> = new Set(['nullable', 'allOf', 'oneOf', 'anyOf', 'not'])

/**
 * Converts a v3 schema by removing the keywords that v2 lacks. An open or nullable schema also loses its type and
 * properties, because kubectl would assume that the listed fields are the only ones allowed (apiextensions-apiserver,
 * pkg/controller/openapi/v2/conversion.go).
 */
function toV2Schema(document: Json): Json {
  const isOpen = document['x-kubernetes-preserve-unknown-fields'] === true || document.nullable === true
  const entries = Object.entries(document).filter(
    ([keyword]) => !v3OnlyKeywords.has(keyword) && !(isOpen && ['items', 'properties', 'type'].includes(keyword))
  )
  const converted = entries.map(([keyword, value]) => {
    if (keyword === 'required') return [keyword, requiredOf(document)]
    if (keyword === 'properties') return [keyword, toV2Properties(value as Json)]
    const isSchema =
      (keyword === 'items' || keyword === 'additionalProperties') && typeof value === 'object' && value !== null
    return [keyword, isSchema ? toV2Schema(value as Json) : value]
  })
  return Object.fromEntries(converted.filter(([, value]) => value !== undefined))
}

/** Converts each property separately, because property names must not be treated as keywords. */
const toV2Properties = (properties: Json): Json =>
  Object.fromEntries(Object.entries(properties).map(([name, schema]) => [name, toV2Schema(schema as Json)]))

/** A nullable field is not required in v2. */
function requiredOf({ required, properties }: Json): readonly string[] | undefined {
  const schemas = (properties ?? {}) as Readonly<Record<string, Json>>
  const remaining = (required as readonly string[]).filter(name => schemas[name]?.nullable !== true)
  return remaining.length === 0 ? undefined : remaining
}

const dialect: Dialect = {
  convertExternal: toV2Schema,
  isOpaque: document => document['x-kubernetes-preserve-unknown-fields'] === true,
  reference,
  specialForm: ({ format, preserveUnknownFields, type }) => {
    if (format === 'quantity' || format === 'duration') return { type: 'string' }
    if (format === 'int-or-string') return { type: 'string', format }
    if (format === 'date-time-micro') return { type: 'string', format: 'date-time' }
    return preserveUnknownFields ? { ...(type ? { type } : {}) } : undefined
  }
}
