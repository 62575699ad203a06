// Caches the result of a function for as long as its argument exists.

export function memoizeByObject<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const results = new WeakMap<K, V>()
  return key => {
    const known = results.get(key)
    if (known !== undefined || results.has(key)) return known as V
    const result = compute(key)
    results.set(key, result)
    return result
  }
}
