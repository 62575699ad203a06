// Generates `resources/protobuf.json`, which holds the protobuf field numbers of upstream's messages, from the tags of
// the Go types.
//
// Each model is a list of fields of the form `[number, JSON name, type, presence]`. The JSON name is empty for an
// inlined message.
//
// The type codes are:
// - `s` string, `i` integer, `b` boolean, `d` double, `y` bytes
// - `q` Quantity, `x` IntOrString, `t` Time, `u` MicroTime, `f` FieldsV1, `r` RawExtension
// - `l` for a message that wraps a list of strings, and `m:<model>` for another message
// - `B:<model>` for the model or a boolean, `A:<model>` for the model or a list of it, and `P:<model>` for the model or
//   a list of strings
// - the prefix `[]` for a list, and the prefix `{}` for a map with string keys
//
// The presence codes are:
// - 0: the field is written only if it is set
// - 1: the field is always written in protobuf, but JSON omits its zero value
// - 2: the field is always written

import type { Schema } from '../../lib/kubernetes/object/index.js'
import { isNullable, typeSchema } from './openapi-models.js'
import { type ApiTypes, typeName } from './table-of-go-structs.js'

export type WireField = readonly [number: number, json: string, type: string, presence: 0 | 1 | 2]

const meta = 'io.k8s.apimachinery.pkg.apis.meta.v1.'
const extensions = 'io.k8s.apiextensions-apiserver.pkg.apis.apiextensions.v1.'
const customWireTypes: Readonly<Record<string, string>> = {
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

/** Returns all messages that are reachable from the root models. */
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
  // A named list of strings, such as Verbs or ExtraValue, is encoded as a separate message.
  if (items !== undefined) return items.type === 'string' && goType !== undefined ? 'l' : `[]${wireType(items)}`
  if (additionalProperties !== undefined) return `{}${wireType(additionalProperties)}`
  if (ref !== undefined && ref !== `${meta}Duration`) return customWireTypes[ref] ?? `m:${ref}`
  if (scalars[type] === undefined) throw new Error(`protobuf: no wire form of ${ref ?? goType}`)
  return format === 'byte' ? 'y' : scalars[type]
}
