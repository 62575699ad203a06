// Limits the objects of one run, which may come from several sources. A parser stops as soon as the limit is passed.

import type { CollectionNode, YamlNode } from '../../kubernetes/yaml/index.js'

export class TooManyObjectsError extends Error {}

export class ObjectLimit {
  readonly #max: number
  readonly #message: string
  #count = 0

  constructor(max: number, message: string) {
    this.#max = max
    this.#message = message
  }

  /** Returns a separate limit for the room that is left. */
  remainder(): ObjectLimit {
    return new ObjectLimit(this.#max - this.#count, this.#message)
  }

  /** Throws if there is no room for this many more objects. */
  requireRoom(count: number): void {
    if (this.#count + count > this.#max) throw new TooManyObjectsError(this.#message)
  }

  /** Counts the objects and returns them, or throws if there are too many. */
  add<T extends readonly unknown[]>(objects: T): T {
    this.requireRoom(objects.length)
    this.#count += objects.length
    return objects
  }
}

const textOf = (node: YamlNode | undefined): string | undefined => (node?.type === 'scalar' ? node.text : undefined)

function fieldOf({ items }: CollectionNode, name: string): YamlNode | undefined {
  for (let index = 0; index < items.length; index += 2) if (textOf(items[index]) === name) return items[index + 1]
  return undefined
}

/** kubectl prints a List's `kind` after its items, so the kind may be unknown. */
function isInItemsOfList(map: CollectionNode): boolean {
  if (textOf(map.items.at(-1)) !== 'items') return false
  return textOf(fieldOf(map, 'kind'))?.endsWith('List') ?? true
}

/** Tells, before the document is complete, whether an item of a YAML list is an object in an array or a List. */
export function isListedObject(item: YamlNode, ancestors: readonly CollectionNode[]): boolean {
  if (item.type !== 'map' || !ancestors.every(node => node.type === 'list' || isInItemsOfList(node))) return false
  return fieldOf(item, 'metadata') !== undefined && fieldOf(item, 'items') === undefined
}
