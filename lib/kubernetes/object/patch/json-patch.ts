// Implements JSON patch (RFC 6902) with the deviations of upstream's library (gopkg.in/evanphx/json-patch.v4). A
// negative index counts from the end, `replace` can add a missing key, and `test` and `copy` treat a missing field as
// null.
//
// The number of operations, the growth from copies and the depth of the result are bounded. Names such as `constructor`
// and `__proto__` are ordinary fields.

import type { Json } from '../api-object.js'
import { writeJson } from '../exact-json.js'
import { cloneJson, deepEqual, isMap, setOwn } from '../meta.js'
import { byteLength } from '../names.js'
import { sizeFault } from '../size.js'
import { badRequest } from '../status.js'
import {
  faultError,
  type JsonObject,
  PatchFault,
  type PatchResult,
  patchCopyBytesMax,
  patchOperationsMax,
  tooManyOperations
} from './result.js'

export function applyJsonPatch(target: Json, patch: Json): PatchResult {
  if (!Array.isArray(patch)) return { ok: false, error: badRequest('json: cannot unmarshal object into Go value of type jsonpatch.Patch') }
  if (patch.length > patchOperationsMax) return { ok: false, error: tooManyOperations(patch.length) }
  const document = new Document(cloneJson(target))
  try {
    for (const operation of patch) document.apply(operation)
    requireSmall(document.root)
  } catch (error) {
    if (error instanceof PatchFault) return { ok: false, error: faultError(error), why: error.message }
    throw error
  }
  return { ok: true, value: document.root }
}

/** Move operations can nest a value deeper than a request body is allowed to be. */
function requireSmall(value: Json): void {
  const fault = sizeFault(value)
  if (fault !== undefined) throw new PatchFault(`the patched object ${fault}`, 400)
}

/** The maximum number of list items that all operations together may shift. */
const shiftedItemsMax = 200_000_000

type Container = JsonObject | Json[]

interface Place {
  readonly container: Container
  readonly key: string
  /** The prefix of error messages about this location. */
  readonly subject: string
}

class Document {
  root: Json
  #copiedBytes = 0
  #shiftedItems = 0

  constructor(root: Json) {
    this.root = root
  }

  apply(operation: Json): void {
    if (!isMap(operation)) throw new PatchFault('an operation of a JSON patch must be an object', 400)
    const { op, value = null } = operation
    const path = textOf(operation, 'path')
    const at = (what = 'path'): Place => this.#place(path, `${op} operation does not apply: doc is missing ${what}`, op)
    const source = (): Place => this.#place(textOf(operation, 'from'), `${op} operation does not apply: doc is missing from path`, op)
    switch (op) {
      case 'add':
        return add(at(), cloneJson(value))
      case 'remove':
        return remove(at())
      case 'replace':
        if (path === '') this.#replaceRoot(value)
        else replace(at(), cloneJson(value))
        return
      case 'move': {
        const from = source()
        const moved = get(from)
        remove(from)
        return add(at('destination path'), moved ?? null)
      }
      case 'copy':
        return this.#copy(get(source()) ?? null, at('destination path'))
      case 'test': {
        const found = path === '' ? this.root : get(this.#place(path, 'test operation does not apply: is missing path', op))
        if (!deepEqual(found ?? null, value)) throw new PatchFault(`testing value ${path} failed: test failed`, 422)
        return
      }
      default:
        throw new PatchFault(`Unexpected kind: ${writeJson(op ?? 'unknown').replaceAll('"', '')}`, 422)
    }
  }

  #replaceRoot(value: Json): void {
    if (typeof value !== 'object' || value === null) throw new PatchFault('replace operation value must be object or array', 422)
    this.root = cloneJson(value)
  }

  #copy(value: Json, place: Place): void {
    requireSmall(value)
    this.#copiedBytes += byteLength(JSON.stringify(value))
    if (this.#copiedBytes > patchCopyBytesMax) throw new PatchFault(`copies add more than ${patchCopyBytesMax} bytes`, 422)
    add(place, cloneJson(value))
  }

  /**
   * Resolves a path to its parent container and last key. The target itself need not exist. `missing` is the error
   * message if the parent does not.
   */
  #place(path: string, missing: string, op: Json | undefined): Place {
    const tokens = path.split('/').map(token => token.replaceAll('~1', '/').replaceAll('~0', '~'))
    const key = tokens.pop() as string
    let container: Json | undefined = this.root
    for (const token of tokens.slice(1)) container = isContainer(container) ? partOf(container, token) : undefined
    if (tokens.length === 0 || !isContainer(container)) {
      throw new PatchFault(`${missing}: ${op === 'add' || op === 'remove' ? `"${path}"` : path}: missing value`, 422)
    }
    if (Array.isArray(container) && key !== '-') this.#shiftedItems += container.length
    if (this.#shiftedItems > shiftedItemsMax) throw new PatchFault('the patch has too many operations for lists so long', 400)
    return { container, key, subject: `error in ${op} for path: '${path}'` }
  }
}

const isContainer = (value: Json | undefined): value is Container => typeof value === 'object' && value !== null

function textOf(operation: JsonObject, name: string): string {
  const text = operation[name]
  if (typeof text !== 'string') throw new PatchFault(`operation missing ${name} field`, 422)
  return text
}

function partOf(container: Container, key: string): Json | undefined {
  if (Array.isArray(container)) return container[indexOf(key, container.length)]
  return Object.hasOwn(container, key) ? container[key] : undefined
}

function get(place: Place): Json | undefined {
  const { container, key } = place
  return Array.isArray(container) ? container[indexAt(place, container.length)] : partOf(container, key)
}

function add(place: Place, value: Json): void {
  const { container, key } = place
  if (!Array.isArray(container)) setOwn(container, key, value)
  else if (key === '-') container.push(value)
  else container.splice(indexAt(place, container.length + 1), 0, value)
}

function replace(place: Place, value: Json): void {
  const { container, key } = place
  if (Array.isArray(container)) container[indexAt(place, container.length)] = value
  else setOwn(container, key, value)
}

function remove(place: Place): void {
  const { container, key, subject } = place
  if (Array.isArray(container)) container.splice(indexAt(place, container.length), 1)
  else if (!Object.hasOwn(container, key)) throw new PatchFault(`${subject}: Unable to remove nonexistent key: ${key}: missing value`, 422)
  else delete container[key]
}

/** Parses a list index, where a negative one counts from the end. Returns -1 if it is invalid or out of range. */
function indexOf(key: string, count: number): number {
  const given = /^[+-]?[0-9]{1,9}$/.test(key) ? Number(key) : Number.NaN
  const index = given < 0 ? count + given : given
  return index >= 0 && index < count ? index : -1
}

function indexAt({ key, subject }: Place, count: number): number {
  const index = indexOf(key, count)
  if (index < 0) throw new PatchFault(`${subject}: Unable to access invalid index: ${key}: invalid index referenced`, 422)
  return index
}
