// Builds the OpenAPI documents of custom kinds, which are added while the server runs.
//
// Their paths are copied from a built-in kind and renamed, and they use the standard models for metadata. The build
// stores those paths and models in one file, as a `CustomKindTemplate`.

import type { Schema } from '../object/index.js'
import type { SwaggerFragment } from './aggregation.js'
import {
  type DocumentedKind,
  type Json,
  type Model,
  type Models,
  reachableModels
} from './named-schema-with-descriptions.js'
import type { Operation } from './operation.js'
import { patchModel, patchTypes, selectServedOperations } from './shared-by-v2-and-v3.js'
import { buildSwagger } from './version-2.js'
import { buildDocuments } from './version-3.js'

export interface CustomKindTemplate {
  readonly version: string
  /** The operations of the kind that serves as a template. */
  readonly operations: readonly Operation[]
  readonly models: readonly Model[]
  readonly classes: Readonly<Record<string, string>>
}

export interface CustomKind extends DocumentedKind {
  readonly namespaced: boolean
  readonly listKind?: string
  readonly subresources: readonly { readonly name: string }[]
  readonly schema?: Schema
  readonly openApi?: Json
}

const group = '/apis/apps/v1/'
const plural = 'deployments'
const kindName = 'Deployment'
// As in upstream, custom kinds do not support strategic merge patches, which need a Go type.
const customPatchTypes = patchTypes.filter(type => !type.includes('strategic'))
const listMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ListMeta'
const scale = {
  group: 'autoscaling',
  version: 'v1',
  kind: 'Scale',
  plural: '',
  schemaName: 'io.k8s.api.autoscaling.v1.Scale'
}

/** Extracts the operations and models that the build must store for custom kinds. */
export function buildCustomKindTemplate(models: Models, operations: readonly Operation[]): CustomKindTemplate {
  const roots = ['DeleteOptions', 'ListMeta', 'ObjectMeta', 'Status'].map(
    name => `io.k8s.apimachinery.pkg.apis.meta.v1.${name}`
  )
  const sharedModels = reachableModels(models, [...roots, scale.schemaName])
  const names = new Set(sharedModels.map(({ name }) => name))
  return {
    version: models.version,
    operations: operations.filter(({ path }) => path.startsWith(group) && path.split('/').includes(plural)),
    models: sharedModels,
    classes: Object.fromEntries([...models.nameOfClass].filter(([, name]) => names.has(name)))
  }
}

/** Returns the OpenAPI v3 documents of the kinds, keyed by a name such as `apis/example.com/v1`. */
export const customDocuments = (template: CustomKindTemplate, kinds: readonly CustomKind[]): Map<string, Json> =>
  buildDocuments(...documentInputs(template, kinds))

/** Returns the paths and definitions that a custom kind adds to the OpenAPI v2 document. */
export function swaggerFragmentOf(template: CustomKindTemplate, kind: CustomKind): SwaggerFragment {
  const { paths, definitions } = buildSwagger(...documentInputs(template, [kind]))
  const common = new Set([patchModel, ...template.models.map(({ name }) => name)])
  return {
    paths: paths as Json,
    definitions: Object.fromEntries(Object.entries(definitions as Json).filter(([name]) => !common.has(name)))
  }
}

function documentInputs(template: CustomKindTemplate, kinds: readonly CustomKind[]): Parameters<typeof buildDocuments> {
  const customModels = kinds.flatMap(kind => modelsOf(kind, template))
  const models: Models = {
    version: template.version,
    byName: new Map([...template.models, ...customModels].map(model => [model.name, model])),
    nameOfClass: new Map([
      ...Object.entries(template.classes),
      ...customModels.map(({ name }) => [name, name] as const)
    ])
  }
  const operations = kinds
    .flatMap(kind => operationsFromTemplate(kind, template))
    .map(operation => ({ ...operation, patchTypes: customPatchTypes }))
  return [models, selectServedOperations(operations, [...kinds, scale], models), kinds]
}

function modelsOf(
  { schemaName, schema, openApi, kind, listKind = `${kind}List`, plural: resource }: CustomKind,
  { models }: CustomKindTemplate
): Model[] {
  const { apiVersion = '', kind: kindText = '' } =
    models.find(({ name }) => name === scale.schemaName)?.descriptions ?? {}
  const descriptions = { apiVersion, kind: kindText }
  const text: Schema = { type: 'string' }
  const list: Schema = {
    type: 'object',
    required: ['items'],
    properties: {
      apiVersion: text,
      items: { type: 'array', items: { ref: schemaName } },
      kind: text,
      metadata: { ref: listMeta }
    }
  }
  return [
    {
      zeros: {},
      name: schemaName,
      description: '',
      schema: schema ?? {},
      descriptions: { ...descriptions, metadata: "Standard object's metadata." },
      ...(openApi === undefined ? {} : { document: openApi })
    },
    {
      zeros: {},
      name: `${schemaName}List`,
      description: `${listKind} is a list of ${kind}`,
      schema: list,
      descriptions: { ...descriptions, items: `List of ${resource}.` }
    }
  ]
}

/** Returns the template's operations, renamed for the given kind. */
export function operationsFromTemplate(
  kind: Omit<CustomKind, 'schema' | 'openApi'>,
  { operations }: CustomKindTemplate
): Operation[] {
  const { group: kindGroup, version, kind: name, plural: resource, namespaced, subresources, schemaName } = kind
  const classOf = (type: string): string => type.replace(/^V1Deployment(?=List$|$)/, schemaName)
  return operations.flatMap(operation => {
    const [, subresource = ''] = operation.path.split(`${plural}/{name}/`)
    const isAllNamespaces = operation.path === `${group}${plural}`
    if (
      (subresource !== '' && !subresources.some(candidate => candidate.name === subresource)) ||
      (isAllNamespaces && !namespaced)
    )
      return []
    const path = operation.path.replace(group, `/apis/${kindGroup}/${version}/`).replace(`/${plural}`, `/${resource}`)
    const operationName = operation.name.replace(kindName, name)
    return {
      ...operation,
      path: namespaced ? path : path.replace('/namespaces/{namespace}', ''),
      name: namespaced ? operationName : operationName.replace('Namespaced', ''),
      description: operation.description.replace(kindName, name),
      pathParameters: operation.pathParameters
        .filter(parameter => namespaced || parameter.name !== 'namespace')
        .map(parameter => ({ ...parameter, description: parameter.description.replace(kindName, name) })),
      ...(operation.body === undefined ? {} : { body: classOf(operation.body) }),
      answers: Object.fromEntries(Object.entries(operation.answers).map(([status, type]) => [status, classOf(type)]))
    }
  })
}
