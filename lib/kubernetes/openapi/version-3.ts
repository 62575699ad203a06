// Builds the OpenAPI v3 documents, one per group version, and the index that lists them with their content hashes.
//
// kubectl reads them for `explain`, to find out whether a PATCH accepts `fieldValidation`, and to compute strategic
// merge patches.

import {
  type DocumentedKind,
  type Json,
  type Model,
  type Models,
  reachableModels
} from './named-schema-with-descriptions.js'
import type { Parameter } from './operation.js'
import {
  type Dialect,
  type GroupVersionKind,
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

/** Returns the documents, keyed by a name such as `api/v1` or `apis/apps/v1`. */
export function buildDocuments(
  models: Models,
  operations: readonly ServedOperation[],
  kinds: readonly DocumentedKind[]
): Map<string, Json> {
  const gvks = groupVersionKinds(kinds)
  const documents = new Map<string, Json>()
  // A kind that is only the body of a subresource appears in that subresource's document, and gets no document of its
  // own.
  for (const name of new Set(kinds.filter(kind => kind.plural !== '').map(documentOf))) {
    const documentOperations = operations.filter(operation => operation.document === name)
    const roots = new Set(documentOperations.flatMap(operation => [...modelsOfOperation(operation, models)]))
    for (const kind of kinds.filter(candidate => candidate.plural !== '' && documentOf(candidate) === name)) {
      for (const model of [kind.schemaName, `${kind.schemaName}List`]) if (models.byName.has(model)) roots.add(model)
    }
    documents.set(name, buildDocument(documentOperations, reachableModels(models, roots), models, gvks))
  }
  return documents
}

export const documentOf = ({ group, version }: { group: string; version: string }): string =>
  group === '' ? `api/${version}` : `apis/${group}/${version}`

/** Builds the response to `GET /openapi/v3` from the hashes of the documents. */
export function buildIndex(hashes: ReadonlyMap<string, string>): Json {
  const paths: Record<string, Json> = {}
  for (const [name, hash] of hashes) paths[name] = { serverRelativeURL: `/openapi/v3/${name}?hash=${hash}` }
  return { paths }
}

function buildDocument(
  operations: readonly ServedOperation[],
  used: readonly Model[],
  models: Models,
  gvks: ReadonlyMap<string, GroupVersionKind>
): Json {
  const schemas: Record<string, Json> = {}
  for (const model of used) schemas[model.name] = modelDocument(model, models, dialect, gvks.get(model.name))
  schemas[patchModel] = { description: patchDescription, type: 'object' }
  const paths: Record<string, Record<string, unknown>> = {}
  for (const operation of operations) {
    paths[operation.path] ??= pathItem(operation)
    ;(paths[operation.path] as Record<string, unknown>)[operation.method] = operationDocument(operation, models)
  }
  const securitySchemes = {
    BearerToken: { description: 'Bearer Token authentication', in: 'header', name: 'authorization', type: 'apiKey' }
  }
  return { openapi: '3.0.0', info: infoOf(models), paths, components: { schemas, securitySchemes } }
}

function pathItem(operation: ServedOperation): Record<string, unknown> {
  const parameters = operation.pathParameters.map(parameter => ({
    ...parameterDocument(parameter, 'path'),
    required: true
  }))
  return parameters.length > 0 ? { parameters } : {}
}

function operationDocument(operation: ServedOperation, models: Models): Json {
  const responses: Record<string, Json> = {}
  for (const [status, type] of Object.entries(operation.answers)) {
    responses[status] = {
      description: descriptions[status] ?? 'OK',
      content: contentOf(type, operation.action === 'list', models)
    }
  }
  if (Object.keys(responses).length === 0) responses['200'] = { description: 'OK' }
  return {
    description: operation.description,
    operationId: operationIdOf(operation),
    parameters: operation.queryParameters.map(parameter => parameterDocument(parameter, 'query')),
    ...(operation.body === undefined ? {} : { requestBody: requestBody(operation, models) }),
    responses: { ...responses, '401': { description: 'Unauthorized' } },
    tags: [tagOf(operation)],
    'x-kubernetes-action': operation.action,
    'x-kubernetes-group-version-kind': operation.gvk
  }
}

const descriptions: Readonly<Record<string, string>> = { '200': 'OK', '201': 'Created', '202': 'Accepted' }

function requestBody(operation: ServedOperation, models: Models): Json {
  const content: Record<string, Json> = {}
  if (operation.method === 'patch')
    for (const type of operation.patchTypes ?? patchTypes) content[type] = { schema: reference(patchModel) }
  else content['*/*'] = { schema: schemaOfClass(operation.body as string, models, reference) }
  return { content, ...(operation.method === 'delete' ? {} : { required: true }) }
}

function contentOf(type: string, isList: boolean, models: Models): Json {
  const schema = schemaOfClass(type, models, reference)
  if (type === 'string') return { '*/*': { schema }, 'text/plain': { schema } }
  const content = { 'application/json': { schema }, 'application/yaml': { schema } }
  return isList ? { ...content, 'application/json;stream=watch': { schema } } : content
}

const parameterDocument = ({ name, description, type }: Parameter, location: 'path' | 'query'): Json => ({
  ...(description ? { description } : {}),
  in: location,
  name,
  schema: { type: type === 'number' ? 'integer' : type, uniqueItems: true }
})

const reference = (model: string): Json => ({ $ref: `#/components/schemas/${model}` })

const dialect: Dialect = {
  convertExternal: document => document,
  isOpaque: () => false,
  // A reference may have no siblings in OpenAPI 3.0, so upstream wraps it.
  reference: model => ({ allOf: [reference(model)] }),
  specialForm: ({ format, preserveUnknownFields, type }) => {
    if (format === 'quantity') return { oneOf: [{ type: 'string' }, { type: 'number' }] }
    if (format === 'int-or-string') return { format, oneOf: [{ type: 'integer' }, { type: 'string' }] }
    if (format === 'date-time-micro') return { type: 'string', format: 'date-time' }
    if (format === 'duration') return { type: 'string' }
    return preserveUnknownFields ? { ...(type ? { type } : {}) } : undefined
  }
}
