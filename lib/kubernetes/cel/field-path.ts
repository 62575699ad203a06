// Parses the `fieldPath` of a validation rule, such as `.spec['a.b'].c`. It names the field on which a violation is
// reported, relative to the rule's location (apiextensions, pkg/apiserver/schema/cel/validation.go).

import { getOwn } from '../../runtime/std/index.js'
import { type RuleSchema, valuesOf } from './schema/json-schema.js'

const step = /^(?:\.([^.[\]]+)|\['((?:[^'\\]|\\['\\abfnrtv])*)'\])/
const controls: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

/** Returns the path in the notation of field errors, or undefined if the schema has no such field. */
export function parseFieldPath(text: string, schema: RuleSchema): string | undefined {
  let at: RuleSchema | undefined = schema
  let path = ''
  for (let rest = text; rest !== ''; ) {
    const found = step.exec(rest)
    if (found === null || at === undefined) return undefined
    const name = found[1] ?? (found[2] ?? '').replace(/\\(.)/g, (_, letter: string) => controls[letter] ?? letter)
    const isField: boolean = at.properties !== undefined
    if (isField && !Object.hasOwn(at.properties ?? {}, name)) return undefined
    at = isField ? getOwn(at.properties, name) : valuesOf(at)
    if (at === undefined) return undefined
    path += isField ? `${path === '' ? '' : '.'}${name}` : `[${name}]`
    rest = rest.slice(found[0].length)
  }
  return path === '' ? undefined : path
}
