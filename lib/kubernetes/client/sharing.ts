// Sharing: objects of one kind are much alike, pods of one template nearly the same. What an object has in common with the one read before it is
// kept once.
//
// Guarantee: the result is frozen and equal to what was given, down to the order of its keys. A part may belong to many objects, so whoever keeps
// something by the identity of a part must derive it from that part alone.

type Struct = Record<string, unknown>

/** So many kinds are remembered, each by one object. */
const kindsMax = 64

export class Sharing {
  readonly #last = new Map<string | undefined, unknown>()

  /** Takes an object that was just parsed, and that nobody else has. */
  of<T extends { readonly kind?: string }>(object: T): T {
    const shared = sharedWith(object, this.#last.get(object.kind)) as T
    if (this.#last.size >= kindsMax) this.#last.clear()
    this.#last.set(object.kind, shared)
    return shared
  }
}

/** `like` if that is equal; else the value, with those parts of `like` that are equal to its own. */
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
    // Equal strings are two in memory, too, unless they are so short that JSON.parse keeps them once.
    if (isEqual && (typeof other === 'object' || (typeof other === 'string' && other.length > 10))) struct[name] = other
    isSame &&= isEqual && isInPlace
  }
  return isSame && count === names.length ? like : Object.freeze(struct)
}
