// Describes the protobuf messages of upstream's API types, with the number and type of each field.
//
// The definitions are generated from upstream's Go types (build/schemas/protobuf.ts). Each message is compiled on first
// use.

import { assert } from '../../../../runtime/std/index.js'

/** A field definition in the format that build/schemas/protobuf.ts generates. */
export type WireField = readonly [number: number, json: string, type: string, presence: 0 | 1 | 2]
export type WireMessages = Readonly<Record<string, readonly WireField[]>>

export interface FieldDescriptor {
  readonly number: number
  /** The tag that precedes the value, which combines the field number and the wire type. */
  readonly tag: number
  /** The JSON name. It is empty for an embedded message whose fields are inlined into the parent. */
  readonly name: string
  readonly cardinality: 'one' | 'list' | 'map'
  /** A one-letter type code. The codes are listed in build/schemas/protobuf.ts. */
  readonly type: string
  readonly message: MessageDescriptor | undefined
  /** True if the Go field is not a pointer, so that its zero value is written when it is unset. */
  readonly isAlwaysWritten: boolean
  /** True if the JSON form omits the field when it is '', 0 or false. */
  readonly omitsZero: boolean
}

export interface MessageDescriptor {
  /** The fields, sorted by field number. */
  readonly fields: readonly FieldDescriptor[]
  readonly byNumber: readonly (FieldDescriptor | undefined)[]
}

export class MessageTable {
  readonly #definitions: WireMessages
  readonly #messages = new Map<string, MessageDescriptor>()
  readonly #models = new Map<string, string>()

  constructor(definitions: WireMessages) {
    this.#definitions = definitions
    // Index a model such as `io.k8s.api.apps.v1.Deployment` by group, version and kind. The rest of the name is only
    // upstream's package path.
    for (const model of Object.keys(definitions)) this.#models.set(model.split('.').slice(-3).join('.'), model)
  }

  /**
   * Returns the message for a kind, or undefined if there is none, as for custom kinds. The meta.v1 kinds are found in
   * every group.
   */
  ofKind(apiVersion: string, kind: string): MessageDescriptor | undefined {
    const slash = apiVersion.indexOf('/')
    const group = slash < 0 ? 'core' : (apiVersion.slice(0, slash).split('.', 1)[0] as string)
    const model =
      this.#models.get(`${group}.${apiVersion.slice(slash + 1)}.${kind}`) ?? this.#models.get(`meta.v1.${kind}`)
    return model === undefined ? undefined : this.#compileMessage(model)
  }

  #compileMessage(model: string): MessageDescriptor {
    const cached = this.#messages.get(model)
    if (cached !== undefined) return cached
    const definitions = this.#definitions[model]
    assert(definitions !== undefined, 'a field has a message that is not described', { model })
    const fields: FieldDescriptor[] = []
    const byNumber: (FieldDescriptor | undefined)[] = []
    const message = { fields, byNumber }
    // Register the message before compiling its fields, because some messages are recursive.
    this.#messages.set(model, message)
    for (const wireField of definitions.toSorted(([a], [b]) => a - b)) {
      const field = this.#compileField(wireField)
      fields.push(field)
      byNumber[field.number] = field
    }
    return message
  }

  #compileField([number, name, text, presence]: WireField): FieldDescriptor {
    const cardinality = text.startsWith('[]') ? 'list' : text.startsWith('{}') ? 'map' : 'one'
    const type = cardinality === 'one' ? text : text.slice(2)
    const wire = cardinality === 'map' ? 2 : type === 'i' || type === 'b' ? 0 : type === 'd' ? 1 : 2
    return {
      number,
      tag: number * 8 + wire,
      name,
      cardinality,
      type: type.charAt(0),
      message: type.charAt(1) === ':' ? this.#compileMessage(type.slice(2)) : undefined,
      isAlwaysWritten: presence !== 0,
      omitsZero: presence === 1
    }
  }
}
