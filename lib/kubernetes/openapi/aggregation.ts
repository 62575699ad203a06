// Merges the paths of an aggregated API server into our OpenAPI v2 document (kube-openapi, pkg/aggregator).

import { getOwn } from '../../runtime/std/index.js'
import type { Json } from './named-schema-with-descriptions.js'

const definitionPrefix = '#/definitions/'

/** A part of an OpenAPI v2 document. */
export interface SwaggerFragment {
  readonly paths: Json
  readonly definitions: Json
}

/**
 * Returns the other document's paths under `prefix`, with the definitions that they refer to and that `ours` lacks. A
 * different definition with the same name gets a numeric suffix.
 */
export function aggregatedFragmentOf(ours: Json, other: Json, prefix: string): SwaggerFragment {
  const paths = Object.entries((other.paths ?? {}) as Json).filter(([path]) => path.startsWith(prefix))
  const theirs = (other.definitions ?? {}) as Json
  const names = new Map<string, string>()
  for (const name of referencedDefinitions(Object.fromEntries(paths), theirs))
    names.set(name, uniqueNameFor(name, theirs[name], ours))
  const rewriteRefs = (value: unknown): unknown =>
    JSON.parse(JSON.stringify(value), (key, text: unknown) =>
      key === '$ref' && typeof text === 'string' && text.startsWith(definitionPrefix)
        ? definitionPrefix + (names.get(text.slice(definitionPrefix.length)) ?? text.slice(definitionPrefix.length))
        : text
    )
  const added = [...names]
    .filter(([, localName]) => getOwn(ours, localName) === undefined)
    .map(([name, localName]) => [localName, rewriteRefs(getOwn(theirs, name))])
  return { paths: rewriteRefs(Object.fromEntries(paths)) as Json, definitions: Object.fromEntries(added) }
}

function uniqueNameFor(name: string, schema: unknown, taken: Json): string {
  const text = JSON.stringify(schema)
  let localName = name
  for (
    let number = 2;
    getOwn(taken, localName) !== undefined && JSON.stringify(getOwn(taken, localName)) !== text;
    number++
  )
    localName = `${name}_v${number}`
  return localName
}

/** Returns the names of all definitions that the value refers to, directly or indirectly. */
function referencedDefinitions(value: unknown, definitions: Json): ReadonlySet<string> {
  const found = new Set<string>()
  const pending = [value]
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    for (const [, name = ''] of JSON.stringify(next).matchAll(/"\$ref":"#\/definitions\/([^"]+)"/g)) {
      if (found.has(name) || getOwn(definitions, name) === undefined) continue
      found.add(name)
      pending.push(definitions[name])
    }
  }
  return found
}
