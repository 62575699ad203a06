// Builds the OpenAPI documents of custom kinds, which are added while the server runs.
//
// Their paths are copied from a built-in kind and renamed, and they use the standard models for metadata. The build
// stores those paths and models in one file, as a `Machinery`.

import type { Schema } from '../object/index.js'
import { patchModel, patchTypes, serve } from './documents.js'
import type { Part } from './joining.js'
import { closure, type DocumentedKind, type Json, type Model, type Models } from './model.js'
import type { Operation } from './operation.js'
import { buildSwagger } from './version-2.js'
import { buildDocuments } from './version-3.js'

export interface Machinery {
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
const ownPatchTypes = patchTypes.filter(type => !type.includes('strategic'))
const listMeta = 'io.k8s.apimachinery.pkg.apis.meta.v1.ListMeta'
const scale = { group: 'autoscaling', version: 'v1', kind: 'Scale', plural: '', schemaName: 'io.k8s.api.autoscaling.v1.Scale' }

/** Extracts the operations and models that the build must store for custom kinds. */
export function machineryOf(models: Models, operations: readonly Operation[]): Machinery {
  const roots = ['DeleteOptions', 'ListMeta', 'ObjectMeta', 'Status'].map(name => `io.k8s.apimachinery.pkg.apis.meta.v1.${name}`)
  const kept = closure(models, [...roots, scale.schemaName])
  const names = new Set(kept.map(({ name }) => name))
  return {
    version: models.version,
    operations: operations.filter(({ path }) => path.startsWith(group) && path.split('/').includes(plural)),
    models: kept,
    classes: Object.fromEntries([...models.nameOfClass].filter(([, name]) => names.has(name)))
  }
}

/** Returns the OpenAPI v3 documents of the kinds, keyed by a name such as `apis/example.com/v1`. */
export const customDocuments = (machinery: Machinery, kinds: readonly CustomKind[]): Map<string, Json> =>
  buildDocuments(...described(machinery, kinds))

/** Returns the paths and definitions that a custom kind adds to the OpenAPI v2 document. */
export function partOfKind(machinery: Machinery, kind: CustomKind): Part {
  const { paths, definitions } = buildSwagger(...described(machinery, [kind]))
  const common = new Set([patchModel, ...machinery.models.map(({ name }) => name)])
  return {
    paths: paths as Json,
    definitions: Object.fromEntries(Object.entries(definitions as Json).filter(([name]) => !common.has(name)))
  }
}

function described(machinery: Machinery, kinds: readonly CustomKind[]): Parameters<typeof buildDocuments> {
  const own = kinds.flatMap(kind => modelsOf(kind, machinery))
  const models: Models = {
    version: machinery.version,
    byName: new Map([...machinery.models, ...own].map(model => [model.name, model])),
    nameOfClass: new Map([...Object.entries(machinery.classes), ...own.map(({ name }) => [name, name] as const)])
  }
  const operations = kinds.flatMap(kind => operationsLike(kind, machinery)).map(operation => ({ ...operation, patchTypes: ownPatchTypes }))
  return [models, serve(operations, [...kinds, scale], models), kinds]
}

function modelsOf(
  { schemaName, schema, openApi, kind, listKind = `${kind}List`, plural: resource }: CustomKind,
  { models }: Machinery
): Model[] {
  const { apiVersion = '', kind: kindText = '' } = models.find(({ name }) => name === scale.schemaName)?.descriptions ?? {}
  const descriptions = { apiVersion, kind: kindText }
  const text: Schema = { type: 'string' }
  const list: Schema = {
    type: 'object',
    required: ['items'],
    properties: { apiVersion: text, items: { type: 'array', items: { ref: schemaName } }, kind: text, metadata: { ref: listMeta } }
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
export function operationsLike(kind: Omit<CustomKind, 'schema' | 'openApi'>, { operations }: Machinery): Operation[] {
  const { group: own, version, kind: name, plural: resource, namespaced, subresources, schemaName } = kind
  const classOf = (type: string): string => type.replace(/^V1Deployment(?=List$|$)/, schemaName)
  return operations.flatMap(operation => {
    const [, after = ''] = operation.path.split(`${plural}/{name}/`)
    const isEverywhere = operation.path === `${group}${plural}`
    if ((after !== '' && !subresources.some(one => one.name === after)) || (isEverywhere && !namespaced)) return []
    const path = operation.path.replace(group, `/apis/${own}/${version}/`).replace(`/${plural}`, `/${resource}`)
    const called = operation.name.replace(kindName, name)
    return {
      ...operation,
      path: namespaced ? path : path.replace('/namespaces/{namespace}', ''),
      name: namespaced ? called : called.replace('Namespaced', ''),
      description: operation.description.replace(kindName, name),
      pathParameters: operation.pathParameters
        .filter(parameter => namespaced || parameter.name !== 'namespace')
        .map(parameter => ({ ...parameter, description: parameter.description.replace(kindName, name) })),
      ...(operation.body === undefined ? {} : { body: classOf(operation.body) }),
      answers: Object.fromEntries(Object.entries(operation.answers).map(([status, type]) => [status, classOf(type)]))
    }
  })
}
