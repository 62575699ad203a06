// Reads the definitions of the API types of an upstream release.
//
// The Go structs give the names, types and tags, which upstream's encoder and decoder use. The OpenAPI documents that
// upstream recorded from that release's API server specify which fields are required and how lists merge. If the two
// sources disagree about a type's fields, this throws.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { KubernetesVersion } from '../../lib/kubernetes/feature-gates/index.js'
import { customJsonSchemas, inlinedFields } from '../schemas/openapi-models.js'
import {
  type ApiType,
  type ApiTypes,
  modelName,
  packagePath,
  shortPackage,
  type TypeAttributes
} from '../schemas/table-of-go-structs.js'
import { readSource, sourcePath } from './upstream-source.js'

interface OpenApiSchema {
  readonly properties?: Readonly<Record<string, OpenApiSchema>>
  readonly required?: readonly string[]
  readonly default?: unknown
  readonly 'x-kubernetes-list-type'?: string
  readonly 'x-kubernetes-list-map-keys'?: readonly string[]
  readonly 'x-kubernetes-map-type'?: string
}

const flag = (isSet: boolean | undefined): '' | undefined => (isSet ? '' : undefined)

/** Returns those of `roots` that the release has, and all types that they contain. */
export function readTypes(version: KubernetesVersion, roots: readonly string[]): ApiTypes {
  const packages = new Map<string, ApiTypes>()
  const declared = (name: string): ApiType | undefined => {
    const [short = ''] = name.split('.')
    return packages.getOrInsertComputed(short, () => readPackage(version, short)).get(name)
  }
  const types = new Map<string, ApiType>()
  // Returns the name, or that of the type for which it is an alias.
  const visit = (name: string): string => {
    if (types.has(name) || customJsonSchemas[modelName(name)] !== undefined) return name
    const type = declared(name)
    if (type === undefined) throw new Error(`releases: ${version} does not declare ${name}`)
    if (type.attributes.type?.startsWith('= ')) return visit(type.attributes.type.slice(2))
    types.set(name, type)
    for (const attributes of [type.attributes, ...type.fields.values()])
      Object.assign(attributes, { type: attributes.type?.replace(/[\w/]+\.\w+/g, visit) })
    return name
  }
  for (const root of roots) if (declared(root) !== undefined) visit(root)
  addOpenApiAttributes(types, readDocuments(version))
  dropUnpublishedEnums(types, version)
  return types
}

/** Upstream's generator overlooks the markers of some types, so its server does not publish their values. */
function dropUnpublishedEnums(types: ApiTypes, version: KubernetesVersion): void {
  const generated = readSource(version, 'k8s.io/kubernetes/pkg/generated/openapi/zz_generated.openapi.go')
  for (const { attributes } of types.values())
    if (attributes.enum !== undefined && !generated.includes(`{"${attributes.enum.replaceAll('|', '", "')}"}`))
      Object.assign(attributes, { enum: undefined })
}

function readPackage(version: KubernetesVersion, short: string): ApiTypes {
  const directory = sourcePath(version, packagePath(short))
  const files = existsSync(directory)
    ? readdirSync(directory).filter(file => file.endsWith('.go') && !/_test|generated/.test(file))
    : []
  const codes = files.map(file => readFileSync(join(directory, file), 'utf8'))
  const types = new Map<string, ApiType>()
  for (const code of codes) {
    const qualify = qualifierOf(code, short)
    for (const [, comment = '', name = '', body, other] of code.matchAll(
      /^((?:\/\/.*\n)*)type (\w+) (?:struct ?\{(?:\}|([\s\S]*?)^\})|((?:= )?\S+))/gm
    )) {
      const values = /^\/\/ \+(k8s:)?enum$/m.test(comment) ? enumOf(name, codes.join(), version) : undefined
      types.set(`${short}.${name}`, {
        attributes: { type: other && qualify(other), enum: values },
        fields: fieldsOf(body ?? '', qualify)
      })
    }
  }
  return types
}

/**
 * Returns a function that qualifies the names in a Go type expression from this file with their short package, as in
 * `core/v1.PodSpec`.
 */
function qualifierOf(code: string, currentPackage: string): (type: string) => string {
  const imported = code.matchAll(/^(?:import |\t)(?:(\w+) )?"(k8s\.io\/.*?(\w+))"/gm)
  const imports = new Map([...imported].map(([, alias, path = '', last]) => [alias ?? last, shortPackage(path)]))
  return type =>
    type.replace(
      /\b(?:(\w+)\.)?([A-Z]\w*)/g,
      (_, from, name) => `${from === undefined ? currentPackage : imports.get(from)}.${name}`
    )
}

/**
 * Returns the values of an enum type. Each constant is either a string literal or a reference to a constant of the core
 * group.
 */
function enumOf(name: string, code: string, version: KubernetesVersion): string {
  const constants = code.matchAll(
    new RegExp(`^\\s*(?:const )?\\w+ +(?:${name} += |= ${name}\\()(?:"(.*?)"|v1\\.(\\w+))`, 'gm')
  )
  const coreConstant = (other = '') =>
    new RegExp(`\\t${other} .*= "(.*?)"`).exec(readSource(version, 'k8s.io/api/core/v1/types.go'))?.[1]
  return [...new Set([...constants].map(([, value, other]) => value ?? coreConstant(other)))].sort().join('|')
}

function fieldsOf(body: string, qualify: (type: string) => string): Map<string, TypeAttributes> {
  const fields = new Map<string, TypeAttributes>()
  for (const [, comment = '', declared = '', text = ''] of body.matchAll(
    /^((?:\t\/\/.*\n)*)\t(?:\w+ +)?([^\s/]+) +`(.*?)`/gm
  )) {
    const tags: TypeAttributes = Object.fromEntries(
      text.matchAll(/(\w+):"(.*?)"/g).map(([, name, value]) => [name, value])
    )
    const [json, ...options] = (tags.json ?? '').split(',')
    const type = qualify(declared)
    if (json === '-') continue
    fields.set(json || `+${type.split('.').at(-1)}`, {
      type,
      number: tags.protobuf?.split(',')[1],
      omitempty: flag(options.includes('omitempty')),
      omitzero: flag(options.includes('omitzero')),
      patch: tags.patchStrategy,
      patchKey: tags.patchMergeKey,
      gate: /\+featureGate= ?([\w,]+)/.exec(comment)?.[1]
    })
  }
  return fields
}

function readDocuments(version: KubernetesVersion): Record<string, OpenApiSchema> {
  const directory = sourcePath(version, 'k8s.io/kubernetes/api/openapi-spec/v3')
  return Object.assign(
    {},
    ...readdirSync(directory).map(file => JSON.parse(readFileSync(join(directory, file), 'utf8')).components?.schemas)
  )
}

/**
 * Adds the attributes from the OpenAPI documents. Those of an inlined field are recorded on the struct that declares
 * the field.
 */
function addOpenApiAttributes(types: ApiTypes, documents: Readonly<Record<string, OpenApiSchema>>): void {
  for (const [name, type] of types) {
    const document = documents[modelName(name)]
    if (document === undefined) continue
    const { properties = {}, required } = document
    const fields = inlinedFields(type, types)
    if ([...fields.keys()].join() !== Object.keys(properties).sort().join())
      throw new Error(`releases: ${name} has ${[...fields.keys()]} in Go, but ${Object.keys(properties)} in OpenAPI`)
    Object.assign(type.attributes, { map: document['x-kubernetes-map-type'] })
    for (const [json, property] of Object.entries(properties)) {
      Object.assign(fields.get(json) as TypeAttributes, {
        required: flag(required?.includes(json)),
        list: property['x-kubernetes-list-type'],
        listKeys: property['x-kubernetes-list-map-keys']?.join(),
        map: property['x-kubernetes-map-type'],
        default: JSON.stringify(property.default)
      })
    }
  }
}
