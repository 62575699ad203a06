// Warns about settings in a CRD's schema that are accepted but ignored or unsupported.

import type { Gates } from '../../gates/index.js'
import { field } from '../../object/index.js'
import type { CustomResourceDefinition } from './definition.js'
import { itemsOf, type JsonSchema, someSchema } from './json-schema.js'
import { isKnownFormat } from './objects/formats.js'
import { isPlain } from './schema-shape.js'

/** Returns only the warnings that did not already apply to `old`. */
export function definitionWarnings(
  definition: CustomResourceDefinition,
  old: CustomResourceDefinition | undefined,
  gates?: Gates
): readonly string[] {
  const before = new Set(old === undefined ? [] : textsOf(old, gates))
  return [...new Set(textsOf(definition, gates))].filter(text => !before.has(text))
}

function textsOf({ spec: { versions = [] } }: CustomResourceDefinition, gates: Gates | undefined): readonly string[] {
  const texts: string[] = []
  const ofSets: string[] = []
  const see = (schema: JsonSchema): boolean => {
    const { format = '', type } = schema
    if (format !== '' && !isKnownFormat(format, type)) texts.push(`unrecognized format ${field.quote(format)}`)
    const item = schema['x-kubernetes-list-type'] === 'set' && gates?.has('CRDSetWarnings') ? itemsOf(schema)?.type : undefined
    if (item === 'object' || item === 'array')
      ofSets.push(`x-kubernetes-list-type: set for items of type "${item}" is not supported by server-side apply or CEL validation rules`)
    return false
  }
  for (const { schema } of versions) if (schema?.openAPIV3Schema !== undefined) someSchema(schema.openAPIV3Schema, see, isPlain)
  return [...texts, ...ofSets.sort()]
}
