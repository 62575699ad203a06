// Safely reads and writes a plain object that is used as a map with user-supplied keys.
//
// Every object inherits `constructor`, `toString` and other properties, so `labels[key]` can find a label that was
// never set. An assignment to `__proto__` replaces the prototype and stores nothing. Spreads, `Object.fromEntries` and
// `{ [key]: value }` are safe; `in` and `Object.assign` are not.

/** Returns `map[key]`, or undefined if the map only inherits that property. */
export function getOwn<T>(map: Readonly<Record<string, T>> | null | undefined, key: string): T | undefined {
  const value = map?.[key]
  return value !== undefined && Object.hasOwn(map as object, key) ? value : undefined
}

/** Sets `map[key]`, even if the key is `__proto__`. */
export function setOwn<T>(map: Record<string, T>, key: string, value: NoInfer<T>): void {
  if (key === '__proto__')
    Object.defineProperty(map, key, { value, writable: true, enumerable: true, configurable: true })
  else map[key] = value
}
