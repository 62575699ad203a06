// Caches the result of a function for as long as its argument exists.

export function memoizeByObject<K extends object, V>(compute: (key: K) => V): (key: K) => V {
  const results = new WeakMap<K, V>()
  return key => results.getOrInsertComputed(key, compute)
}
