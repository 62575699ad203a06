// Finds the fields in which two versions of a spec differ. The result has paths and container images, and no other
// value, because a spec may hold a password.

import { getOwn } from '../../../runtime/std/index.js'
import { deepEqual } from '../../object/index.js'

interface ImageChange {
  readonly container: string
  readonly from: string
  readonly to: string
}

/** These become the members of the same names in the write's history entry. */
export interface SpecChanges {
  readonly fields?: readonly string[]
  readonly moreFields?: number | undefined
  readonly images?: readonly ImageChange[] | undefined
}

type JsonMap = Readonly<Record<string, unknown>>

const fieldsMax = 4
const imagesMax = 3
const depthMax = 12
const textLengthMax = 256
const plainKey = /^[\w-]+$/
const containerList = /(?:^|\.)(?:containers|initContainers|ephemeralContainers)$/

const isMap = (value: unknown): value is JsonMap => typeof value === 'object' && value !== null && !Array.isArray(value)
const shorten = (text: string): string => (text.length > textLengthMax ? `${text.slice(0, textLengthMax)}…` : text)

function pathOfKey(path: string, key: string): string {
  if (!plainKey.test(key)) return `${path}[${key}]`
  return path === '' ? key : `${path}.${key}`
}

/** Returns undefined unless each item has a name of its own. */
function itemsByName(list: readonly unknown[]): Map<string, JsonMap> | undefined {
  const items = new Map<string, JsonMap>()
  for (const item of list) {
    if (!isMap(item) || typeof item.name !== 'string' || item.name === '' || items.has(item.name)) return undefined
    items.set(item.name, item)
  }
  return items
}

/**
 * Collects differences. Paths are relative to the spec, as in `template.spec.containers[web].env`. An image that is
 * listed in `images` is not also listed in `fields`.
 */
export class SpecDiff {
  readonly #fields: string[] = []
  readonly #images: ImageChange[] = []
  #count = 0

  /** The number of differences so far, including those beyond the limits. */
  get count(): number {
    return this.#count
  }

  get changes(): SpecChanges {
    const moreFields = this.#count - this.#fields.length - this.#images.length
    return {
      fields: this.#fields,
      moreFields: moreFields > 0 ? moreFields : undefined,
      images: this.#images.length > 0 ? this.#images : undefined
    }
  }

  compare(path: string, before: unknown, after: unknown, depth = 0): void {
    if (deepEqual(before, after)) return
    if (depth === depthMax) return this.#addField(path)
    if (Array.isArray(before) && Array.isArray(after)) return this.#compareLists(path, before, after, depth + 1)
    if (isMap(before) && isMap(after)) return this.#compareMaps(path, before, after, depth + 1)
    // A map that comes or goes with its only key, such as a first annotation, is named by that key.
    const only = before === undefined ? after : after === undefined ? before : undefined
    if (isMap(only) && Object.keys(only).length === 1)
      return this.#compareMaps(path, isMap(before) ? before : {}, isMap(after) ? after : {}, depth + 1)
    this.#addField(path)
  }

  #compareMaps(path: string, before: JsonMap, after: JsonMap, depth: number): void {
    for (const key of new Set([...Object.keys(after), ...Object.keys(before)]))
      this.compare(pathOfKey(path, key), getOwn(before, key), getOwn(after, key), depth)
  }

  #compareLists(path: string, before: readonly unknown[], after: readonly unknown[], depth: number): void {
    const oldItems = itemsByName(before)
    const newItems = itemsByName(after)
    if (oldItems !== undefined && newItems !== undefined) return this.#compareNamed(path, oldItems, newItems, depth)
    // Among several items without names, an index might pair items that have nothing to do with each other.
    if (before.length === 1 && after.length === 1 && isMap(after[0]))
      return this.compare(`${path}[0]`, before[0], after[0], depth)
    this.#addField(path)
  }

  #compareNamed(path: string, before: Map<string, JsonMap>, after: Map<string, JsonMap>, depth: number): void {
    const countBefore = this.#count
    for (const name of new Set([...after.keys(), ...before.keys()])) {
      const itemPath = `${path}[${name}]`
      const oldItem = before.get(name)
      const newItem = after.get(name)
      if (oldItem === undefined || newItem === undefined) {
        this.#addField(itemPath)
        continue
      }
      const isImageListed = containerList.test(path) && this.#addImage(name, oldItem.image, newItem.image)
      this.compare(itemPath, isImageListed ? { ...oldItem, image: newItem.image } : oldItem, newItem, depth)
    }
    // Only the order differs.
    if (this.#count === countBefore) this.#addField(path)
  }

  #addImage(container: string, from: unknown, to: unknown): boolean {
    if (from === to || typeof from !== 'string' || typeof to !== 'string') return false
    if (this.#images.length === imagesMax) return false
    this.#images.push({ container: shorten(container), from: shorten(from), to: shorten(to) })
    this.#count++
    return true
  }

  #addField(path: string): void {
    if (this.#fields.length < fieldsMax) this.#fields.push(shorten(path))
    this.#count++
  }
}
