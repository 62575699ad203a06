// Protobuf: `resources/protobuf.json`, how the fields of upstream's messages are numbered, from the tags of the Go types.
//
// Per model a list of fields: `[number, JSON name ('' for an inlined message), type, presence]`. Types: `s` string, `i` integer, `b` boolean,
// `d` double, `y` bytes, `q` Quantity, `x` IntOrString, `t` Time, `u` MicroTime, `f` FieldsV1, `r` RawExtension, `l` a message that holds
// a list of strings, `m:<model>`; `B:`, `A:`, `P:` and a model: it, or a boolean, a list of it, a list of strings; before it `[]` for a list,
// `{}` for a map of strings to it. Presence: 0, it is written if it is there; 1, always, and JSON leaves out the zero value; 2, always.

import type { GoField, GoStruct, GoType } from './go-types.js'
import { modelName } from './models.js'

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
export function buildMessages(structs: ReadonlyMap<string, GoStruct>, roots: Iterable<string>): Record<string, WireField[]> {
  const byModel = new Map([...structs].map(([goName, struct]) => [modelName(goName), struct]))
  const messages: Record<string, WireField[]> = {}
  const visit = (model: string): void => {
    const struct = byModel.get(model)
    if (struct === undefined || messages[model] !== undefined) return
    const fields: WireField[] = []
    messages[model] = fields
    for (const field of struct.fields) {
      const number = Number(field.tags.protobuf?.split(',')[1])
      if (!Number.isInteger(number)) continue
      const type = wireType(field.type)
      fields.push([number, field.json, type, presenceOf(field)])
      const at = type.indexOf(':')
      if (at >= 0) visit(type.slice(at + 1))
    }
  }
  for (const root of roots) visit(root)
  return messages
}

const optional: ReadonlySet<GoType['kind']> = new Set(['pointer', 'slice', 'map'])

function presenceOf({ type, omitEmpty }: GoField): 0 | 1 | 2 {
  if (optional.has(type.kind)) return 0
  return omitEmpty && type.kind !== 'struct' ? 1 : 2
}

function wireType(type: GoType): string {
  switch (type.kind) {
    case 'pointer':
      return wireType(type.elem)
    case 'slice':
      if (type.elem.kind === 'uint8') return 'y'
      // Strings under a name of their own (Verbs, ExtraValue) are a message of their own.
      return type.elem.kind === 'string' && !type.text.startsWith('[]') ? 'l' : `[]${wireType(type.elem)}`
    case 'map':
      return `{}${wireType(type.elem)}`
    case 'struct': {
      const model = modelName(type.struct)
      if (model === `${meta}Duration`) throw new Error('protobuf: no wire form of a Duration')
      return ownForms[model] ?? `m:${model}`
    }
    case 'string':
      return 's'
    case 'bool':
      return 'b'
    case 'float64':
      return 'd'
    case 'interface':
    case 'other':
      throw new Error(`protobuf: no wire form of ${type.text}`)
    default:
      return 'i'
  }
}
