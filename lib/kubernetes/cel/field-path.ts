// Parses the `fieldPath` of a validation rule, such as `.spec['a.b'].c`. It names the field on which a violation is
// reported, relative to the rule's location (apiextensions, pkg/apiserver/schema/cel/validation.go).

import { getOwn } from '../../runtime/std/index.js'
import { mapValueSchemaOf, type RuleSchema } from './schema/json-schema.js'

const segmentPattern = /^(?:\.([^.[\]]+)|\['((?:[^'\\]|\\['\\abfnrtv])*)'\])/
const controlEscapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v'
}

/** Returns the path in the notation of field errors, or undefined if the schema has no such field. */
export function parseFieldPath(text: string, schema: RuleSchema): string | undefined {
  let currentSchema: RuleSchema | undefined = schema
  let path = ''
  for (let rest = text; rest !== '';) {
    const match = segmentPattern.exec(rest)
    if (match === null || currentSchema === undefined) return undefined
    const name = match[1] ?? (match[2] ?? '').replace(/\\(.)/g, (_, letter: string) => controlEscapes[letter] ?? letter)
    const isField: boolean = currentSchema.properties !== undefined
    if (isField && !Object.hasOwn(currentSchema.properties ?? {}, name)) return undefined
    currentSchema = isField ? getOwn(currentSchema.properties, name) : mapValueSchemaOf(currentSchema)
    if (currentSchema === undefined) return undefined
    path += isField ? `${path === '' ? '' : '.'}${name}` : `[${name}]`
    rest = rest.slice(match[0].length)
  }
  return path === '' ? undefined : path
}
