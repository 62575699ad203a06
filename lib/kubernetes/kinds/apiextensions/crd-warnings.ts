// Warns about settings in a CRD's schema that are accepted but ignored or unsupported.

import type { Gates } from '../../feature-gates/index.js'
import { field } from '../../object/index.js'
import type { CustomResourceDefinition } from './crd-model.js'
import { isKnownFormat } from './custom-resources/string-formats.js'
import { itemSchemaOf, type JsonSchema, someSchema } from './json-schema.js'
import { isTrivialSchema } from './schema-normalization.js'

/** Returns only the warnings that did not already apply to `old`. */
export function crdWarnings(
  definition: CustomResourceDefinition,
  old: CustomResourceDefinition | undefined,
  gates?: Gates
): readonly string[] {
  const previous = new Set(old === undefined ? [] : collectWarnings(old, gates))
  return [...new Set(collectWarnings(definition, gates))].filter(text => !previous.has(text))
}

function collectWarnings(
  { spec: { versions = [] } }: CustomResourceDefinition,
  gates: Gates | undefined
): readonly string[] {
  const formatWarnings: string[] = []
  const setWarnings: string[] = []
  const visit = (schema: JsonSchema): boolean => {
    const { format = '', type } = schema
    if (format !== '' && !isKnownFormat(format, type)) formatWarnings.push(`unrecognized format ${field.quote(format)}`)
    const item =
      schema['x-kubernetes-list-type'] === 'set' && gates?.has('CRDSetWarnings')
        ? itemSchemaOf(schema)?.type
        : undefined
    if (item === 'object' || item === 'array')
      setWarnings.push(
        `x-kubernetes-list-type: set for items of type "${item}" is not supported by server-side apply or CEL validation rules`
      )
    return false
  }
  for (const { schema } of versions)
    if (schema?.openAPIV3Schema !== undefined) someSchema(schema.openAPIV3Schema, visit, isTrivialSchema)
  return [...formatWarnings, ...setWarnings.sort()]
}
