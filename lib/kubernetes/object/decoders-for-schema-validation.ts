// The nodes that a schema is compiled to. There is one class per kind of type, and each mirrors how Go's decoder
// handles a value of that type.
//
// Only `validate-against-schema.ts` uses this file.

import { isMap, setOwn } from './compare-clone-and-validate-metadata.js'
import { pathText } from './field-errors.js'
import { writeJson } from './json-with-big-integers.js'
import { formatQuantity, isCanonicalQuantity, parseQuantity } from './quantity.js'
import type { CanonicalResult } from './result-of-normalizing-string.js'
import { canonicalBase64, isCanonicalBase64 } from './validate-base64.js'
import { canonicalTime, isCanonicalTime, type TimePrecision } from './validate-time.js'

export interface DecodeFailure {
  /** For example `json: cannot unmarshal string into Go struct field DeploymentSpec.spec.replicas of type int32`. */
  readonly message: string
  /** The path of the field, such as `spec.replicas`. */
  readonly path: string
  /** The offending value and the expected type. This is set only if the failure is a type mismatch. */
  readonly mismatch?: { readonly value: unknown; readonly goKind: GoKind; readonly goType: string }
}

/** The underlying kind of a Go type. */
export type GoKind = 'struct' | 'map' | 'slice' | 'string' | 'bool' | 'int32' | 'int64' | 'float64'

// sigs.k8s.io/json collects at most this many unknown fields.
export const unknownFieldsMax = 100

/** A compiled schema. `isClean` is a fast check that most objects pass, and `walk` canonicalizes those that do not. */
export interface SchemaNode {
  /** Go's name of the type, for error texts. */
  readonly goType: string
  /** The value that replaces a null in a list or map. */
  readonly zero: unknown
  isClean(value: unknown): boolean
  /** Returns the value in canonical form. If it is invalid, records the failure and returns undefined. */
  walk(value: unknown, state: WalkState): unknown
}

/** The current path of one walk and the problems that it has found. */
export class WalkState {
  readonly unknown = new Set<string>()
  readonly #path: (string | number)[] = []
  readonly #fields: string[] = []
  #struct = ''
  #failure: DecodeFailure | undefined
  /**
   * True once a type with a custom JSON decoder has failed. Go's decoder stops there, but continues after any other
   * error.
   */
  stopped = false

  get failure(): DecodeFailure | undefined {
    return this.#failure
  }

  inField(struct: string, field: string, walk: () => unknown): unknown {
    const outer = this.#struct
    this.#struct = struct
    this.#fields.push(field)
    this.#path.push(field)
    const result = walk()
    this.#path.pop()
    this.#fields.pop()
    this.#struct = outer
    return result
  }

  inElement(key: string | number, walk: () => unknown): unknown {
    this.#path.push(key)
    const result = walk()
    this.#path.pop()
    return result
  }

  addUnknown(name: string): void {
    if (this.unknown.size < unknownFieldsMax) this.unknown.add(this.#pathText(name))
  }

  failType(text: string, goType: string, mismatch?: DecodeFailure['mismatch']): undefined {
    if (this.#failure !== undefined) return undefined
    const target = this.#fields.length > 0 ? `Go struct field ${this.#struct}.${this.#fields.join('.')}` : 'Go value'
    const message = `json: cannot unmarshal ${text} into ${target} of type ${goType}`
    this.#failure = { message, path: this.#pathText(), ...(mismatch && { mismatch }) }
    return undefined
  }

  failMismatch(value: unknown, goType: string, goKind: GoKind, text = jsonTypeNameOf(value)): undefined {
    return this.failType(text, goType, { value, goKind, goType })
  }

  /** Only the first failure counts. */
  fail(message: string): undefined {
    this.#failure ??= { message, path: this.#pathText() }
    return undefined
  }

  stop(message: string): undefined {
    if (!this.stopped) this.#failure = { message, path: this.#pathText() }
    this.stopped = true
    return undefined
  }

  stopType(value: string, goType: string): undefined {
    if (!this.stopped) this.#failure = undefined
    this.failType(value, goType)
    this.stopped = true
    return undefined
  }

  #pathText(last?: string): string {
    return pathText(last === undefined ? this.#path : [...this.#path, last])
  }
}

function isEmpty(value: unknown): boolean {
  if (value === '' || value === 0 || value === false) return true
  if (typeof value !== 'object' || value === null) return false
  if (Array.isArray(value)) return value.length === 0
  for (const _ in value) return false
  return true
}

/** Returns the name that encoding/json uses for the type of the value. */
function jsonTypeNameOf(value: unknown): string {
  if (typeof value === 'boolean') return 'bool'
  return Array.isArray(value) ? 'array' : typeof value
}

export class StructNode implements SchemaNode {
  readonly goType: string
  readonly #name: string
  readonly #keepsUnknown: boolean
  readonly #fields = new Map<string, { readonly node: SchemaNode; readonly omitEmpty: boolean }>()

  constructor(name: string, goType: string, keepsUnknown: boolean) {
    this.#name = name
    this.goType = goType
    this.#keepsUnknown = keepsUnknown
  }

  /** Returns a new object each time, because defaults are written into it. */
  get zero(): object {
    return {}
  }

  add(name: string, node: SchemaNode, omitEmpty: boolean): void {
    this.#fields.set(name, { node, omitEmpty })
  }

  isClean(value: unknown): boolean {
    if (!isMap(value)) return false
    for (const key in value) {
      const field = this.#fields.get(key)
      if (field === undefined) {
        if (this.#keepsUnknown) continue
        return false
      }
      const item = value[key]
      if (item === null || (field.omitEmpty && isEmpty(item)) || !field.node.isClean(item)) return false
    }
    return true
  }

  walk(value: unknown, state: WalkState): unknown {
    if (!isMap(value)) return state.failMismatch(value, this.goType, 'struct')
    const result: Record<string, unknown> = {}
    for (const key of Object.keys(value)) {
      const field = this.#fields.get(key)
      if (field === undefined) {
        if (this.#keepsUnknown) setOwn(result, key, value[key])
        else state.addUnknown(key)
        continue
      }
      if (value[key] === null) continue
      const item = state.inField(this.#name, key, () => field.node.walk(value[key], state))
      if (state.stopped) return undefined
      if (item !== undefined && !(field.omitEmpty && isEmpty(item))) setOwn(result, key, item)
    }
    return result
  }
}

export class MapNode implements SchemaNode {
  readonly goType: string
  readonly zero = null
  readonly #element: SchemaNode

  constructor(element: SchemaNode, goType: string) {
    this.#element = element
    this.goType = goType
  }

  isClean(value: unknown): boolean {
    if (!isMap(value)) return false
    for (const key in value) if (value[key] === null || !this.#element.isClean(value[key])) return false
    return true
  }

  walk(value: unknown, state: WalkState): unknown {
    if (!isMap(value)) return state.failMismatch(value, this.goType, 'map')
    const result: Record<string, unknown> = {}
    for (const key of Object.keys(value)) {
      const item =
        value[key] === null ? this.#element.zero : state.inElement(key, () => this.#element.walk(value[key], state))
      if (state.stopped) return undefined
      if (item !== undefined) setOwn(result, key, item)
    }
    return result
  }
}

export class ListNode implements SchemaNode {
  readonly goType: string
  readonly zero = null
  readonly #element: SchemaNode

  constructor(element: SchemaNode, goType: string) {
    this.#element = element
    this.goType = goType
  }

  isClean(value: unknown): boolean {
    if (!Array.isArray(value)) return false
    for (const item of value) if (item === null || !this.#element.isClean(item)) return false
    return true
  }

  walk(value: unknown, state: WalkState): unknown {
    if (!Array.isArray(value)) return state.failMismatch(value, this.goType, 'slice')
    const result: unknown[] = []
    for (const [index, item] of value.entries()) {
      result.push(item === null ? this.#element.zero : state.inElement(index, () => this.#element.walk(item, state)))
      if (state.stopped) return undefined
    }
    return result
  }
}

const isNumber = (value: unknown): value is number | bigint => typeof value === 'number' || typeof value === 'bigint'

const goKinds = { string: 'string', boolean: 'bool', number: 'float64' } as const

export class ScalarNode implements SchemaNode {
  readonly goType: string
  readonly zero: unknown
  readonly #type: 'string' | 'boolean' | 'number'

  constructor(type: 'string' | 'boolean' | 'number', goType: string) {
    this.goType = goType
    this.#type = type
    this.zero = { string: '', boolean: false, number: 0 }[type]
  }

  isClean(value: unknown): boolean {
    return typeof value === this.#type
  }

  walk(value: unknown, state: WalkState): unknown {
    if (this.#type === 'number' && typeof value === 'bigint') return Number(value)
    return this.isClean(value) ? value : state.failMismatch(value, this.goType, goKinds[this.#type])
  }
}

export class IntegerNode implements SchemaNode {
  readonly goType: string
  readonly zero = 0
  readonly #limit: number

  constructor(goType: string, bits: 32 | 64) {
    this.goType = goType
    this.#limit = 2 ** (bits - 1)
  }

  isClean(value: unknown): boolean {
    return Number.isInteger(value) && (value as number) >= -this.#limit && (value as number) < this.#limit
  }

  walk(value: unknown, state: WalkState): unknown {
    if (this.isClean(value)) return value
    if (typeof value === 'bigint' && this.#limit > 2 ** 31)
      return state.fail(`${value}: whole numbers of built-in kinds end at 2^53 here`)
    const text = isNumber(value) ? `number ${value}` : jsonTypeNameOf(value)
    return state.failMismatch(value, this.goType, this.#limit > 2 ** 31 ? 'int64' : 'int32', text)
  }
}

/** A string type with a canonical form. An invalid value stops the whole decoding. */
class TextNode implements SchemaNode {
  readonly goType = 'string'
  readonly zero: unknown
  readonly #isCanonical: (text: string) => boolean
  readonly #canonical: (text: string) => CanonicalResult

  constructor(zero: unknown, isCanonical: (text: string) => boolean, canonical: (text: string) => CanonicalResult) {
    this.zero = zero
    this.#isCanonical = isCanonical
    this.#canonical = canonical
  }

  isClean(value: unknown): boolean {
    return typeof value === 'string' && this.#isCanonical(value)
  }

  walk(value: unknown, state: WalkState): unknown {
    if (typeof value !== 'string') return state.stopType(jsonTypeNameOf(value), this.goType)
    const result = this.#canonical(value)
    return 'error' in result ? state.stop(result.error) : result.text
  }
}

export const timeNode = (precision: TimePrecision): SchemaNode =>
  new TextNode(
    null,
    text => isCanonicalTime(text, precision),
    text => canonicalTime(text, precision)
  )

// A quantity may also be a number. Any other value is converted to text, which then fails to parse.
const quantityText = new TextNode('0', isCanonicalQuantity, text => {
  const result = parseQuantity(text.trim())
  return result.ok ? { text: formatQuantity(result.quantity) } : { error: result.fault }
})
export const quantityNode: SchemaNode = {
  goType: 'resource.Quantity',
  zero: '0',
  isClean: value => quantityText.isClean(value),
  walk: (value, state) => quantityText.walk(typeof value === 'string' ? value : writeJson(value), state)
}

const integer32 = new IntegerNode('int32', 32)
export const intOrStringNode: SchemaNode = {
  goType: 'intstr.IntOrString',
  zero: 0,
  isClean: value => typeof value === 'string' || integer32.isClean(value),
  walk(value, state) {
    if (this.isClean(value)) return value
    return state.stopType(isNumber(value) ? `number ${value}` : jsonTypeNameOf(value), 'int32')
  }
}

export const bytesNode: SchemaNode = {
  goType: '[]uint8',
  zero: '', // A null is stored as empty bytes, so it is read back as an empty string.
  isClean: value => typeof value === 'string' && isCanonicalBase64(value),
  walk(value, state) {
    if (typeof value !== 'string') return state.failMismatch(value, this.goType, 'slice')
    const result = canonicalBase64(value)
    return 'error' in result ? state.fail(result.error) : result.text
  }
}

export const anyNode: SchemaNode = { goType: 'interface {}', zero: null, isClean: () => true, walk: value => value }
