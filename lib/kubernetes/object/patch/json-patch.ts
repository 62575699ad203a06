// Implements JSON patch (RFC 6902) with the deviations of upstream's library (gopkg.in/evanphx/json-patch.v4). A
// negative index counts from the end, `replace` can add a missing key, and `test` and `copy` treat a missing field as
// null.
//
// The number of operations, the growth from copies and the depth of the result are bounded. Names such as `constructor`
// and `__proto__` are ordinary fields.

import type { Json } from '../api-object.js'
import { cloneJson, deepEqual, isMap, setOwn } from '../compare-clone-and-validate-metadata.js'
import { writeJson } from '../json-with-big-integers.js'
import { byteLength } from '../name-validation.js'
import { checkSizeLimits } from '../size-limits.js'
import { badRequest } from '../status-errors.js'
import {
  type JsonObject,
  PatchError,
  type PatchResult,
  patchCopyBytesMax,
  patchOperationsMax,
  tooManyOperations,
  toStatusError
} from './result.js'

export function applyJsonPatch(target: Json, patch: Json): PatchResult {
  if (!Array.isArray(patch))
    return { ok: false, error: badRequest('json: cannot unmarshal object into Go value of type jsonpatch.Patch') }
  if (patch.length > patchOperationsMax) return { ok: false, error: tooManyOperations(patch.length) }
  const document = new Document(cloneJson(target))
  try {
    for (const operation of patch) document.apply(operation)
    requireWithinLimits(document.root)
  } catch (error) {
    if (error instanceof PatchError) return { ok: false, error: toStatusError(error), detail: error.message }
    throw error
  }
  return { ok: true, value: document.root }
}

/** Move operations can nest a value deeper than a request body is allowed to be. */
function requireWithinLimits(value: Json): void {
  const sizeError = checkSizeLimits(value)
  if (sizeError !== undefined) throw new PatchError(`the patched object ${sizeError}`, 400)
}

/** The maximum number of list items that all operations together may shift. */
const shiftedItemsMax = 200_000_000

type Container = JsonObject | Json[]

interface PatchLocation {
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
    if (!isMap(operation)) throw new PatchError('an operation of a JSON patch must be an object', 400)
    const { op, value = null } = operation
    const path = textOf(operation, 'path')
    const target = (pathName = 'path'): PatchLocation =>
      this.#locate(path, `${op} operation does not apply: doc is missing ${pathName}`, op)
    const source = (): PatchLocation =>
      this.#locate(textOf(operation, 'from'), `${op} operation does not apply: doc is missing from path`, op)
    switch (op) {
      case 'add':
        return add(target(), cloneJson(value))
      case 'remove':
        return remove(target())
      case 'replace':
        if (path === '') this.#replaceRoot(value)
        else replace(target(), cloneJson(value))
        return
      case 'move': {
        const from = source()
        const moved = get(from)
        remove(from)
        return add(target('destination path'), moved ?? null)
      }
      case 'copy':
        return this.#copy(get(source()) ?? null, target('destination path'))
      case 'test': {
        const found =
          path === '' ? this.root : get(this.#locate(path, 'test operation does not apply: is missing path', op))
        if (!deepEqual(found ?? null, value)) throw new PatchError(`testing value ${path} failed: test failed`, 422)
        return
      }
      default:
        throw new PatchError(`Unexpected kind: ${writeJson(op ?? 'unknown').replaceAll('"', '')}`, 422)
    }
  }

  #replaceRoot(value: Json): void {
    if (typeof value !== 'object' || value === null)
      throw new PatchError('replace operation value must be object or array', 422)
    this.root = cloneJson(value)
  }

  #copy(value: Json, location: PatchLocation): void {
    requireWithinLimits(value)
    this.#copiedBytes += byteLength(JSON.stringify(value))
    if (this.#copiedBytes > patchCopyBytesMax)
      throw new PatchError(`copies add more than ${patchCopyBytesMax} bytes`, 422)
    add(location, cloneJson(value))
  }

  /**
   * Resolves a path to its parent container and last key. The target itself need not exist. `missing` is the error
   * message if the parent does not.
   */
  #locate(path: string, missing: string, op: Json | undefined): PatchLocation {
    const tokens = path.split('/').map(token => token.replaceAll('~1', '/').replaceAll('~0', '~'))
    const key = tokens.pop() as string
    let container: Json | undefined = this.root
    for (const token of tokens.slice(1)) container = isContainer(container) ? childOf(container, token) : undefined
    if (tokens.length === 0 || !isContainer(container)) {
      throw new PatchError(`${missing}: ${op === 'add' || op === 'remove' ? `"${path}"` : path}: missing value`, 422)
    }
    if (Array.isArray(container) && key !== '-') this.#shiftedItems += container.length
    if (this.#shiftedItems > shiftedItemsMax)
      throw new PatchError('the patch has too many operations for lists so long', 400)
    return { container, key, subject: `error in ${op} for path: '${path}'` }
  }
}

const isContainer = (value: Json | undefined): value is Container => typeof value === 'object' && value !== null

function textOf(operation: JsonObject, name: string): string {
  const text = operation[name]
  if (typeof text !== 'string') throw new PatchError(`operation missing ${name} field`, 422)
  return text
}

function childOf(container: Container, key: string): Json | undefined {
  if (Array.isArray(container)) return container[indexOf(key, container.length)]
  return Object.hasOwn(container, key) ? container[key] : undefined
}

function get(location: PatchLocation): Json | undefined {
  const { container, key } = location
  return Array.isArray(container) ? container[indexAt(location, container.length)] : childOf(container, key)
}

function add(location: PatchLocation, value: Json): void {
  const { container, key } = location
  if (!Array.isArray(container)) setOwn(container, key, value)
  else if (key === '-') container.push(value)
  else container.splice(indexAt(location, container.length + 1), 0, value)
}

function replace(location: PatchLocation, value: Json): void {
  const { container, key } = location
  if (Array.isArray(container)) container[indexAt(location, container.length)] = value
  else setOwn(container, key, value)
}

function remove(location: PatchLocation): void {
  const { container, key, subject } = location
  if (Array.isArray(container)) container.splice(indexAt(location, container.length), 1)
  else if (!Object.hasOwn(container, key))
    throw new PatchError(`${subject}: Unable to remove nonexistent key: ${key}: missing value`, 422)
  else delete container[key]
}

/** Parses a list index, where a negative one counts from the end. Returns -1 if it is invalid or out of range. */
function indexOf(key: string, count: number): number {
  const requested = /^[+-]?[0-9]{1,9}$/.test(key) ? Number(key) : Number.NaN
  const index = requested < 0 ? count + requested : requested
  return index >= 0 && index < count ? index : -1
}

function indexAt({ key, subject }: PatchLocation, count: number): number {
  const index = indexOf(key, count)
  if (index < 0)
    throw new PatchError(`${subject}: Unable to access invalid index: ${key}: invalid index referenced`, 422)
  return index
}
