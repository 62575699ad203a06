// Reads and writes `api.txt`, a table of the Go types of upstream's API in every version.
//
// Each line is a type, or an indented field of the type above it. The name is followed by attributes, each written as
// `key` or `key=value`. `since` and `until` give the first and last version to which the line applies.
// docs/contributing/schemas.md lists the other attributes.

import { readFileSync } from 'node:fs'
import {
  type KubernetesVersion,
  kubernetesVersions,
  latestVersion,
  minorOf
} from '../../lib/kubernetes/feature-gates/index.js'
import { checkout } from '../paths.js'

/** An attribute without a value maps to the empty string. */
export type TypeAttributes = Readonly<Record<string, string | undefined>>

export interface ApiType {
  readonly attributes: TypeAttributes
  /** The fields by JSON name, in declaration order. The key of an inlined struct is `+` followed by its type name. */
  readonly fields: Map<string, TypeAttributes>
}

/** The API types, keyed by short name, such as `core/v1.PodSpec`. */
export type ApiTypes = ReadonlyMap<string, ApiType>

export const apiTableFile = `${checkout}build/schemas/api.txt`

/** The Go packages that are not below `k8s.io/api`, by their short names. */
const packages: Readonly<Record<string, string>> = {
  'apiextensions/v1': 'k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1',
  'apiregistration/v1': 'k8s.io/kube-aggregator/pkg/apis/apiregistration/v1',
  'meta/v1': 'k8s.io/apimachinery/pkg/apis/meta/v1',
  intstr: 'k8s.io/apimachinery/pkg/util/intstr',
  resource: 'k8s.io/apimachinery/pkg/api/resource',
  runtime: 'k8s.io/apimachinery/pkg/runtime',
  types: 'k8s.io/apimachinery/pkg/types'
}

export const packagePath = (short: string): string => packages[short] ?? `k8s.io/api/${short}`
export const shortPackage = (path: string): string =>
  Object.keys(packages).find(short => packages[short] === path) ?? path.replace('k8s.io/api/', '')

/** Returns the name of a type in OpenAPI: `io.k8s.api.core.v1.PodSpec`. */
export const modelName = (type: string): string =>
  type.replace(/^[^.]+/, short => packagePath(short).replace('k8s.io', 'io.k8s').replaceAll('/', '.'))

export const typeName = (model: string): string =>
  model.replace(/^io\.k8s\.(.*)(?=\.)/, (_, path: string) => shortPackage(`k8s.io/${path.replaceAll('.', '/')}`))

export function readApiTable(version: KubernetesVersion, text = readFileSync(apiTableFile, 'utf8')): ApiTypes {
  const types = new Map<string, ApiType>()
  let fields = new Map<string, TypeAttributes>()
  for (const [, indent, name = '', rest = ''] of text.matchAll(/^( *)([^#\s]+)(.*)$/gm)) {
    const pairs = [...rest.matchAll(/(\w+)(?:=(?:'([^']*)'|(\S+)))?/g)].map(([, key, quoted, plain]) => [
      key,
      quoted ?? plain ?? ''
    ])
    const { since = version, until = version, ...attributes } = Object.fromEntries(pairs)
    const applies = minorOf(since) <= minorOf(version) && minorOf(version) <= minorOf(until)
    if (applies && indent === '') {
      fields = new Map()
      types.set(name, { attributes, fields })
    } else if (applies) fields.set(name, attributes)
  }
  return types
}

export const formatAttributes = (attributes: TypeAttributes): string =>
  Object.entries(attributes)
    .map(([key, value]) =>
      value === undefined ? '' : value === '' ? ` ${key}` : ` ${key}=${value.includes(' ') ? `'${value}'` : value}`
    )
    .join('')

export function formatApiTable(releases: ReadonlyMap<KubernetesVersion, ApiTypes>): string {
  const lines = [
    "# The Go types of upstream's API. `npm run releases` writes this file, and table-of-go-structs.ts explains it."
  ]
  const newestFirst = [...releases.values()].reverse()
  for (const name of [...new Set(newestFirst.flatMap(types => [...types.keys()]))].sort()) {
    lines.push(...linesOf(name, version => releases.get(version)?.get(name)?.attributes))
    for (const field of new Set(newestFirst.flatMap(types => [...(types.get(name)?.fields.keys() ?? [])])))
      lines.push(...linesOf(`  ${field}`, version => releases.get(version)?.get(name)?.fields.get(field)))
  }
  return `${lines.join('\n')}\n`
}

/** Returns one line for each range of consecutive versions with the same attributes. */
function linesOf(name: string, attributesIn: (version: KubernetesVersion) => TypeAttributes | undefined): string[] {
  const runs: { readonly text: string | undefined; readonly since: string | undefined; until?: string | undefined }[] =
    []
  for (const version of kubernetesVersions) {
    const attributes = attributesIn(version)
    const text = attributes && formatAttributes(attributes)
    const last = runs.at(-1)
    const until = version === latestVersion ? undefined : version
    if (last !== undefined && last.text === text) last.until = until
    else runs.push({ text, since: last && version, until })
  }
  return runs.flatMap(({ text, since, until }) =>
    text === undefined ? [] : name + text + formatAttributes({ since, until })
  )
}
