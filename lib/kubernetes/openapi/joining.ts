// Joining: what another server says of its paths, as a part of our document of version 2 (kube-openapi, pkg/aggregator).

import { getOwn } from '../../runtime/std/index.js'
import type { Json } from './model.js'

const definition = '#/definitions/'

/** A part of an OpenAPI v2 document. */
export interface Part {
  readonly paths: Json
  readonly definitions: Json
}

/** The paths under `prefix`, and what they speak of that is not among `ours`. A definition that says something else under the same name gets a number. */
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

/** Names of definitions, and of those that they speak of. */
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
