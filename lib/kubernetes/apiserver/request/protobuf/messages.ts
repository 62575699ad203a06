// Messages: upstream's API types as protobuf writes them: which number and which form each field has.
//
// They are generated from upstream's Go types (build/schemas/protobuf.ts), and made ready when a message is first needed.

import { assert } from '../../../../runtime/std/index.js'

/** As build/schemas/protobuf.ts writes them. */
export type WireField = readonly [number: number, json: string, type: string, presence: 0 | 1 | 2]
export type WireMessages = Readonly<Record<string, readonly WireField[]>>

export interface Field {
  readonly number: number
  /** The number and the wire type, as they stand before the value. */
  readonly tag: number
  /** In JSON; '' for a message whose fields are those of the message around it. */
  readonly name: string
  readonly holds: 'one' | 'list' | 'map'
  /** The letter of its type, as build/schemas/protobuf.ts explains them. */
  readonly type: string
  readonly message: Message | undefined
  /** Go has a value here even if there is none: it is always written. */
  readonly always: boolean
  /** JSON leaves out '', 0 and false. */
  readonly omitsZero: boolean
}

export interface Message {
  /** By their numbers. */
  readonly fields: readonly Field[]
  readonly byNumber: readonly (Field | undefined)[]
}

export class MessageTable {
  readonly #described: WireMessages
  readonly #messages = new Map<string, Message>()
  readonly #models = new Map<string, string>()

  constructor(described: WireMessages) {
    this.#described = described
    // `io.k8s.api.apps.v1.Deployment`: whatever comes before the group says where upstream keeps the type.
    for (const model of Object.keys(described)) this.#models.set(model.split('.').slice(-3).join('.'), model)
  }

  /** The message of that kind; undefined if it has none, as custom kinds. Kinds of the machinery belong to every group. */
  ofKind(apiVersion: string, kind: string): Message | undefined {
    const slash = apiVersion.indexOf('/')
    const group = slash < 0 ? 'core' : (apiVersion.slice(0, slash).split('.', 1)[0] as string)
    const model = this.#models.get(`${group}.${apiVersion.slice(slash + 1)}.${kind}`) ?? this.#models.get(`meta.v1.${kind}`)
    return model === undefined ? undefined : this.#ready(model)
  }

  #ready(model: string): Message {
    const known = this.#messages.get(model)
    if (known !== undefined) return known
    const described = this.#described[model]
    assert(described !== undefined, 'a field has a message that is not described', { model })
    const fields: Field[] = []
    const byNumber: (Field | undefined)[] = []
    const message = { fields, byNumber }
    this.#messages.set(model, message) // Before its fields: some contain themselves.
    for (const one of [...described].sort(([a], [b]) => a - b)) {
      const field = this.#field(one)
      fields.push(field)
      byNumber[field.number] = field
    }
    return message
  }

  #field([number, name, text, presence]: WireField): Field {
    const holds = text.startsWith('[]') ? 'list' : text.startsWith('{}') ? 'map' : 'one'
    const type = holds === 'one' ? text : text.slice(2)
    const wire = holds === 'map' ? 2 : type === 'i' || type === 'b' ? 0 : type === 'd' ? 1 : 2
    return {
      number,
      tag: number * 8 + wire,
      name,
      holds,
      type: type.charAt(0),
      message: type.charAt(1) === ':' ? this.#ready(type.slice(2)) : undefined,
      always: presence !== 0,
      omitsZero: presence === 1
    }
  }
}
