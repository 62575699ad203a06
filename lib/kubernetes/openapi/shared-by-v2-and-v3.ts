// The code that OpenAPI v2 and v3 documents share. It selects the served operations, finds their kinds, and renders
// models.

import type { Schema } from '../object/index.js'
import type { DocumentedKind, Json, Model, Models } from './named-schema-with-descriptions.js'
import type { Operation } from './operation.js'

export interface GroupVersionKind {
  readonly group: string
  readonly version: string
  readonly kind: string
}

export interface ServedOperation extends Operation {
  /** The name of the document that contains the operation, such as `api/v1` or `apis/apps/v1`. */
  readonly document: string
  readonly action: string
  readonly gvk: GroupVersionKind
}

export const patchModel = 'io.k8s.apimachinery.pkg.apis.meta.v1.Patch'
export const patchDescription = 'A change to an object: which form it has follows from the content type.'
export const patchTypes = [
  'application/json-patch+json',
  'application/merge-patch+json',
  'application/strategic-merge-patch+json',
  'application/apply-patch+yaml'
] as const

export const infoOf = ({ version }: Models): Json => ({ title: 'Kubernetes', version: `v${version}.0` })

/** Returns the operations whose resource belongs to a served kind. */
export function selectServedOperations(
  operations: readonly Operation[],
  kinds: readonly DocumentedKind[],
  models: Models
): ServedOperation[] {
  const served: ServedOperation[] = []
  const groups = groupVersionKinds(kinds)
  for (const operation of operations) {
    const match =
      /^\/(api\/v1|apis\/([^/]+)\/([^/]+))(?:\/namespaces\/\{namespace\}(?=\/))?\/([a-z][a-z0-9-]*)(?:\/\{name\}(?:\/([a-z]+))?)?(\/\{path\})?$/.exec(
        operation.path
      )
    if (!match) continue
    const [, document = '', group = '', version = 'v1', resource = '', subresource] = match
    const kind = kinds.find(
      candidate => candidate.group === group && candidate.version === version && candidate.plural === resource
    )
    if (!kind) continue
    const gvk = subresource === undefined ? kind : kindOfSubresource(operation, kind, subresource, models, groups)
    served.push({
      ...operation,
      document,
      action: actionOf(operation),
      gvk: { group: gvk.group, version: gvk.version, kind: gvk.kind }
    })
  }
  return served
}

// The option kinds of the connect subresources. They are listed here because no operation has them as its body or
// response.
const connectKinds: Readonly<Record<string, string>> = {
  attach: 'PodAttachOptions',
  exec: 'PodExecOptions',
  portforward: 'PodPortForwardOptions'
}

function kindOfSubresource(
  operation: Operation,
  kind: DocumentedKind,
  subresource: string,
  models: Models,
  groups: ReadonlyMap<string, GroupVersionKind>
): GroupVersionKind {
  if (subresource === 'proxy') return { ...kind, kind: `${kind.kind}ProxyOptions` }
  if (connectKinds[subresource] !== undefined) return { ...kind, kind: connectKinds[subresource] }
  const type =
    operation.body !== undefined && operation.body !== 'any'
      ? operation.body
      : (operation.answers['200'] ?? operation.answers['201'])
  return groups.get(models.nameOfClass.get(type ?? '') ?? '') ?? kind
}

function actionOf({ name, method }: Operation): string {
  if (name.startsWith('connect')) return 'connect'
  if (name.startsWith('list')) return 'list'
  return name.startsWith('deleteCollection') ? 'deletecollection' : method
}

/**
 * Returns an operation ID such as `listAppsV1NamespacedDeployment` or `deleteAppsV1CollectionNamespacedDeployment`.
 * Code generators use it as the method name.
 */
export const operationIdOf = (operation: ServedOperation): string =>
  operation.name.replace(/^[a-z]+/, verb => verb + tagOf(operation).split('_').map(capitalize).join(''))

/** Returns a tag such as `core_v1` or `rbacAuthorization_v1`. Code generators group operations by it. */
export function tagOf({ document }: Pick<ServedOperation, 'document'>): string {
  const [, group = '', version] = document.split('/')
  if (version === undefined) return `core_${group}`
  const [first = '', ...words] = group.replace(/\.k8s\.io$/, '').split(/[.-]/)
  return `${first}${words.map(capitalize).join('')}_${version}`
}

const capitalize = (word: string): string => word.charAt(0).toUpperCase() + word.slice(1)

/** Maps the name of each model that is a kind, including list kinds, to its group, version and kind. */
export function groupVersionKinds(kinds: readonly DocumentedKind[]): Map<string, GroupVersionKind> {
  const found = new Map<string, GroupVersionKind>()
  for (const { group, version, kind, plural, schemaName: name } of kinds) {
    found.set(name, { group, version, kind })
    if (plural !== '') found.set(`${name}List`, { group, version, kind: `${kind}List` })
  }
  for (const kind of [
    'APIGroup',
    'APIGroupList',
    'APIResourceList',
    'APIVersions',
    'DeleteOptions',
    'Status',
    'WatchEvent'
  ]) {
    found.set(`io.k8s.apimachinery.pkg.apis.meta.v1.${kind}`, { group: '', version: 'v1', kind })
  }
  return found
}

/** Yields the models of an operation's body and responses. */
export function* modelsOfOperation(operation: Operation, models: Models): Generator<string> {
  for (const type of [operation.body, ...Object.values(operation.answers)]) {
    const name = models.nameOfClass.get(type ?? '')
    if (name !== undefined) yield name
  }
}

/** Returns the schema of a request or response body, given its class name. */
export function schemaOfClass(type: string, models: Models, reference: (model: string) => Json): Json {
  const name = models.nameOfClass.get(type)
  return name === undefined ? { type: type === 'string' ? 'string' : 'object' } : reference(name)
}

/** The differences in how OpenAPI v2 and v3 express a schema. */
export interface Dialect {
  readonly reference: (model: string) => Json
  readonly specialForm: (schema: Schema) => Json | undefined
  /** Converts an external v3 schema, such as a CRD's, by removing the keywords that this version lacks. */
  readonly convertExternal: (document: Json) => Json
  /** Returns whether an external schema is published as a plain object, without even apiVersion, kind and metadata. */
  readonly isOpaque: (document: Json) => boolean
}

export function modelDocument(model: Model, models: Models, dialect: Dialect, gvk: GroupVersionKind | undefined): Json {
  const description = model.description ? { description: model.description } : {}
  const special = dialect.specialForm(model.schema)
  if (special) return { ...description, ...special }
  const properties: Record<string, unknown> = {}
  for (const [name, schema] of Object.entries(model.schema.properties ?? {})) {
    // The JavaScript client, which is our source, lacks descriptions for some properties. The description of the
    // referenced model is used instead.
    const text = model.descriptions[name] ?? models.byName.get(schema.ref ?? '')?.description
    const zero = schema.default ?? model.zeros[name]
    properties[name] = {
      ...(text ? { description: text } : {}),
      ...(zero === undefined ? {} : { default: zero }),
      ...schemaDocument(schema, dialect)
    }
  }
  const gvks = gvk ? { 'x-kubernetes-group-version-kind': [gvk] } : {}
  if (model.document !== undefined && dialect.isOpaque(model.document)) return { type: 'object', ...gvks }
  if (model.document !== undefined) {
    const { apiVersion, kind, metadata } = properties
    const document = dialect.convertExternal(model.document)
    return {
      ...document,
      type: 'object',
      properties: { ...(document.properties as Json | undefined), apiVersion, kind, metadata },
      ...gvks
    }
  }
  return {
    ...description,
    ...schemaDocument({ ...model.schema, properties: {} }, dialect),
    ...(Object.keys(properties).length > 0 ? { properties } : {}),
    ...gvks
  }
}

function schemaDocument(schema: Schema, dialect: Dialect): Json {
  if (schema.ref !== undefined) return { ...dialect.reference(schema.ref), ...extensions(schema) }
  const special = dialect.specialForm(schema)
  return {
    ...(special ?? {
      ...(schema.type ? { type: schema.type } : {}),
      ...(schema.format ? { format: schema.format } : {})
    }),
    ...(schema.enum ? { enum: schema.enum } : {}),
    ...(schema.required ? { required: schema.required } : {}),
    ...(schema.items ? { items: elementDocument(schema.items, dialect) } : {}),
    ...(schema.additionalProperties
      ? { additionalProperties: elementDocument(schema.additionalProperties, dialect) }
      : {}),
    ...extensions(schema)
  }
}

// Upstream also declares the zero value of list and map elements as their default.
function elementDocument(schema: Schema, dialect: Dialect): Json {
  const zero =
    schema.type === 'string' && schema.format !== 'byte'
      ? ''
      : schema.type === 'integer' || schema.type === 'number'
        ? 0
        : undefined
  return { ...schemaDocument(schema, dialect), ...(zero === undefined ? {} : { default: zero }) }
}

function extensions(schema: Schema): Json {
  return {
    ...(schema.patchStrategy ? { 'x-kubernetes-patch-strategy': schema.patchStrategy.join(',') } : {}),
    ...(schema.patchMergeKey === undefined ? {} : { 'x-kubernetes-patch-merge-key': schema.patchMergeKey }),
    ...(schema.listType ? { 'x-kubernetes-list-type': schema.listType } : {}),
    ...(schema.listMapKeys ? { 'x-kubernetes-list-map-keys': schema.listMapKeys } : {}),
    ...(schema.mapType ? { 'x-kubernetes-map-type': schema.mapType } : {})
  }
}
