// Saves memory by sharing the equal subtrees of an object and the previous object of the same kind. Objects of one kind
// are similar, and pods from one template are nearly identical.
//
// The result is frozen and equal to the input, including the order of its keys. A subtree can belong to many objects,
// so a value that is cached by the identity of a subtree must depend on that subtree alone.

type Struct = Record<string, unknown>

/** The maximum number of kinds for which the previous object is retained. */
const kindsMax = 64

export class ObjectDeduplicator {
  readonly #lastByKind = new Map<string | undefined, unknown>()

  /** The object is modified in place, so it must be freshly parsed and not referenced elsewhere. */
  deduplicate<T extends { readonly kind?: string }>(object: T): T {
    const shared = deduplicateValue(object, this.#lastByKind.get(object.kind)) as T
    if (this.#lastByKind.size >= kindsMax) this.#lastByKind.clear()
    this.#lastByKind.set(object.kind, shared)
    return shared
  }
}

/**
 * Returns `previous` if it equals `value`. Otherwise it returns `value`, with each subtree replaced by its counterpart
 * in `previous` if they are equal.
 */
function deduplicateValue(value: unknown, previous: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return deduplicateList(value, Array.isArray(previous) ? previous : undefined)
  return deduplicateStruct(
    value as Struct,
    typeof previous === 'object' && previous !== null && !Array.isArray(previous) ? (previous as Struct) : undefined
  )
}

const noNames: readonly never[] = []

function deduplicateList(list: unknown[], previous: readonly unknown[] | undefined): unknown {
  let isSame = list.length === previous?.length
  for (let index = 0; index < list.length; index++) {
    const other = previous !== undefined && index < previous.length ? previous[index] : undefined
    const item = deduplicateValue(list[index], other)
    if (Object.is(item, other)) list[index] = other
    else isSame = false
  }
  return isSame ? previous : Object.freeze(list)
}

function deduplicateStruct(struct: Struct, previous: Struct | undefined): unknown {
  const names = previous === undefined ? noNames : Object.keys(previous)
  let isSame = previous !== undefined
  let count = 0
  for (const name in struct) {
    const isSamePosition = count < names.length && names[count] === name
    count++
    const other =
      previous !== undefined && (isSamePosition || Object.hasOwn(previous, name)) ? previous[name] : undefined
    const child = deduplicateValue(struct[name], other)
    const isEqual = Object.is(child, other)
    // Equal strings are also separate copies in memory, unless they are short enough for `JSON.parse` to intern them.
    if (isEqual && (typeof other === 'object' || (typeof other === 'string' && other.length > 10))) struct[name] = other
    isSame &&= isEqual && isSamePosition
  }
  return isSame && count === names.length ? previous : Object.freeze(struct)
}
