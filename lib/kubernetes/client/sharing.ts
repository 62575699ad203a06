// Saves memory by sharing the equal subtrees of an object and the previous object of the same kind. Objects of one kind
// are similar, and pods from one template are nearly identical.
//
// The result is frozen and equal to the input, including the order of its keys. A subtree can belong to many objects,
// so a value that is cached by the identity of a subtree must depend on that subtree alone.

type Struct = Record<string, unknown>

/** The maximum number of kinds for which the previous object is retained. */
const kindsMax = 64

export class Sharing {
  readonly #last = new Map<string | undefined, unknown>()

  /** The object is modified in place, so it must be freshly parsed and not referenced elsewhere. */
  of<T extends { readonly kind?: string }>(object: T): T {
    const shared = sharedWith(object, this.#last.get(object.kind)) as T
    if (this.#last.size >= kindsMax) this.#last.clear()
    this.#last.set(object.kind, shared)
    return shared
  }
}

/**
 * Returns `like` if it equals `value`. Otherwise it returns `value`, with each subtree replaced by its counterpart in
 * `like` if they are equal.
 */
function sharedWith(value: unknown, like: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return sharedList(value, Array.isArray(like) ? like : undefined)
  return sharedStruct(value as Struct, typeof like === 'object' && like !== null && !Array.isArray(like) ? (like as Struct) : undefined)
}

const none: readonly never[] = []

function sharedList(list: unknown[], like: readonly unknown[] | undefined): unknown {
  let isSame = list.length === like?.length
  for (let index = 0; index < list.length; index++) {
    const other = like !== undefined && index < like.length ? like[index] : undefined
    const item = sharedWith(list[index], other)
    if (Object.is(item, other)) list[index] = other
    else isSame = false
  }
  return isSame ? like : Object.freeze(list)
}

function sharedStruct(struct: Struct, like: Struct | undefined): unknown {
  const names = like === undefined ? none : Object.keys(like)
  let isSame = like !== undefined
  let count = 0
  for (const name in struct) {
    const isInPlace = count < names.length && names[count] === name
    count++
    const other = like !== undefined && (isInPlace || Object.hasOwn(like, name)) ? like[name] : undefined
    const part = sharedWith(struct[name], other)
    const isEqual = Object.is(part, other)
    // Equal strings are also separate copies in memory, unless they are short enough for `JSON.parse` to intern them.
    if (isEqual && (typeof other === 'object' || (typeof other === 'string' && other.length > 10))) struct[name] = other
    isSame &&= isEqual && isInPlace
  }
  return isSame && count === names.length ? like : Object.freeze(struct)
}
