// Merges the paths of an aggregated API server into our OpenAPI v2 document (kube-openapi, pkg/aggregator).

import { getOwn } from '../../runtime/std/index.js'
import type { Json } from './model.js'

const definition = '#/definitions/'

/** A part of an OpenAPI v2 document. */
export interface Part {
  readonly paths: Json
  readonly definitions: Json
}

/**
 * Returns the other document's paths under `prefix`, with the definitions that they refer to and that `ours` lacks. A
 * different definition with the same name gets a numeric suffix.
 */
export function partOfOther(ours: Json, other: Json, prefix: string): Part {
  const paths = Object.entries((other.paths ?? {}) as Json).filter(([path]) => path.startsWith(prefix))
  const theirs = (other.definitions ?? {}) as Json
  const names = new Map<string, string>()
  for (const name of spokenOf(Object.fromEntries(paths), theirs)) names.set(name, nameFor(name, theirs[name], ours))
  const renamed = (value: unknown): unknown =>
    JSON.parse(JSON.stringify(value), (key, text: unknown) =>
      key === '$ref' && typeof text === 'string' && text.startsWith(definition)
        ? definition + (names.get(text.slice(definition.length)) ?? text.slice(definition.length))
        : text
    )
  const added = [...names].filter(([, own]) => getOwn(ours, own) === undefined).map(([name, own]) => [own, renamed(getOwn(theirs, name))])
  return { paths: renamed(Object.fromEntries(paths)) as Json, definitions: Object.fromEntries(added) }
}

function nameFor(name: string, meaning: unknown, taken: Json): string {
  const text = JSON.stringify(meaning)
  let own = name
  for (let number = 2; getOwn(taken, own) !== undefined && JSON.stringify(getOwn(taken, own)) !== text; number++) own = `${name}_v${number}`
  return own
}

/** Returns the names of all definitions that the value refers to, directly or indirectly. */
function spokenOf(value: unknown, definitions: Json): ReadonlySet<string> {
  const found = new Set<string>()
  const wanted = [value]
  for (let one = wanted.pop(); one !== undefined; one = wanted.pop()) {
    for (const [, name = ''] of JSON.stringify(one).matchAll(/"\$ref":"#\/definitions\/([^"]+)"/g)) {
      if (found.has(name) || getOwn(definitions, name) === undefined) continue
      found.add(name)
      wanted.push(definitions[name])
    }
  }
  return found
}
