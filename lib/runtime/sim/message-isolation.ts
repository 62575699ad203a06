// Keeps the sender and receiver of a simulated message from sharing mutable state. Plain values are frozen, so a sender
// that modifies a sent message fails in the simulator instead of in production. Byte arrays and maps cannot be frozen,
// so they are copied.

const isPlain = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null
}

/**
 * Returns the value deeply frozen, copying the parts that contain bytes or maps. Functions and class instances are left
 * unchanged.
 */
export function freezeOrCopy<V>(value: V): V {
  if (typeof value !== 'object' || value === null) return value
  return freezeOrCopyObject(value) as V
}

function freezeOrCopyObject(value: object): unknown {
  if (value instanceof Uint8Array) return value.slice()
  if (value instanceof Map)
    return new Map([...value].map(([key, child]) => [freezeOrCopy(key), freezeOrCopy(child)] as const))
  if (Array.isArray(value)) return freezeOrCopyArray(value)
  if (!isPlain(value)) return value
  let copy: Record<string, unknown> | undefined
  const source = value as Record<string, unknown>
  for (const key in source) {
    const child = source[key]
    if (typeof child !== 'object' || child === null) continue
    const isolated = freezeOrCopyObject(child)
    if (isolated === child) continue
    copy ??= { ...source }
    copy[key] = isolated
  }
  return Object.freeze(copy ?? value)
}

function freezeOrCopyArray(value: readonly unknown[]): unknown {
  let copy: unknown[] | undefined
  for (let i = 0; i < value.length; i++) {
    const child = value[i]
    if (typeof child !== 'object' || child === null) continue
    const isolated = freezeOrCopyObject(child)
    if (isolated === child) continue
    copy ??= [...value]
    copy[i] = isolated
  }
  return Object.freeze(copy ?? value)
}

/**
 * Deeply freezes plain objects and arrays. It is used for messages that are passed by reference, such as those within a
 * thread.
 */
export function deepFreeze(value: unknown): void {
  if (typeof value === 'object' && value !== null) freezeObject(value)
}

// This runs for every message, so it avoids recursing into primitives and the contents of byte arrays.
function freezeObject(value: object): void {
  if (ArrayBuffer.isView(value) || Object.isFrozen(value)) return
  if (!Array.isArray(value) && !isPlain(value)) return
  Object.freeze(value)
  for (const key in value) {
    const child = (value as Record<string, unknown>)[key]
    if (typeof child === 'object' && child !== null) freezeObject(child)
  }
}
