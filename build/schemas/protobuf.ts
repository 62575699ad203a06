// Protobuf: `resources/protobuf.json`, how the fields of upstream's messages are numbered, from the tags of the Go types.
//
// Per model a list of fields: `[number, JSON name ('' for an inlined message), type, presence]`. Types: `s` string, `i` integer, `b` boolean,
// `d` double, `y` bytes, `q` Quantity, `x` IntOrString, `t` Time, `u` MicroTime, `f` FieldsV1, `r` RawExtension, `l` a message that holds
// a list of strings, `m:<model>`; `B:`, `A:`, `P:` and a model: it, or a boolean, a list of it, a list of strings; before it `[]` for a list,
// `{}` for a map of strings to it. Presence: 0, it is written if it is there; 1, always, and JSON leaves out the zero value; 2, always.

import type { Schema } from '../../lib/kubernetes/object/index.js'
import { type ApiTypes, typeName } from './api-table.js'
import { isNullable, typeSchema } from './models.js'

export type WireField = readonly [number: number, json: string, type: string, presence: 0 | 1 | 2]

const meta = 'io.k8s.apimachinery.pkg.apis.meta.v1.'
const extensions = 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.'
const ownForms: Readonly<Record<string, string>> = {
  'io.k8s.apimachinery.pkg.api.resource.Quantity': 'q',
  'io.k8s.apimachinery.pkg.util.intstr.IntOrString': 'x',
  'io.k8s.apimachinery.pkg.runtime.RawExtension': 'r',
  [`${meta}Time`]: 't',
  [`${meta}MicroTime`]: 'u',
  [`${meta}FieldsV1`]: 'f',
  [`${extensions}JSON`]: 'r',
  [`${extensions}JSONSchemaPropsOrBool`]: `B:${extensions}JSONSchemaProps`,
  [`${extensions}JSONSchemaPropsOrArray`]: `A:${extensions}JSONSchemaProps`,
  [`${extensions}JSONSchemaPropsOrStringArray`]: `P:${extensions}JSONSchemaProps`
}

/** The messages reached from the models named. */
export function buildMessages(types: ApiTypes, roots: Iterable<string>): Record<string, WireField[]> {
  const messages: Record<string, WireField[]> = {}
  const visit = (model: string): void => {
    const struct = types.get(typeName(model))
    if (struct === undefined || messages[model] !== undefined) return
    const fields: WireField[] = []
    messages[model] = fields
    for (const [json, { number, type = '', omitempty }] of struct.fields) {
      if (number === undefined) continue
      const schema = typeSchema(type, types)
      const wire = wireType(schema)
      const presence = isNullable(type, types) ? 0 : omitempty !== undefined && schema.ref === undefined ? 1 : 2
      fields.push([Number(number), json.startsWith('+') ? '' : json, wire, presence])
      if (wire.includes(':')) visit(wire.slice(wire.indexOf(':') + 1))
    }
  }
  for (const root of roots) visit(root)
  return messages
}

const scalars: Readonly<Record<string, string>> = { string: 's', boolean: 'b', number: 'd', integer: 'i' }

function wireType({ type = 'object', format, ref, items, additionalProperties, goType }: Schema): string {
  // Strings under a name of their own (Verbs, ExtraValue) are a message of their own.
  if (items !== undefined) return items.type === 'string' && goType !== undefined ? 'l' : `[]${wireType(items)}`
  if (additionalProperties !== undefined) return `{}${wireType(additionalProperties)}`
  if (ref !== undefined && ref !== `${meta}Duration`) return ownForms[ref] ?? `m:${ref}`
  if (scalars[type] === undefined) throw new Error(`protobuf: no wire form of ${ref ?? goType}`)
  return format === 'byte' ? 'y' : scalars[type]
}
