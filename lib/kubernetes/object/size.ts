// Size: how much plain data from outside may hold. Three megabytes of text can be a million maps, each of which gets defaults, an owner
// and faults, so bytes alone do not bound the work.

/** Levels of maps and lists. Upstream allows 10,000, which the threads that copy and compare objects have no stack for. */
export const nestingMax = 1000
/** Maps and lists in one object. The largest definitions that the store takes have about 50,000. */
export const collectionsMax = 250_000

/** Why the value is too much to work on; undefined: it is not. Takes no longer than the limits allow. */
export function sizeFault(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const left = collectionsLeft(value, 1, collectionsMax)
  if (left === tooDeep) return `exceeded max depth of ${nestingMax}`
  return left === tooMany ? `exceeded max number of ${collectionsMax} maps and lists` : undefined
}

const [tooMany, tooDeep] = [-1, -2]

function collectionsLeft(value: object, depth: number, before: number): number {
  if (depth > nestingMax) return tooDeep
  let left = before - 1
  const parts: readonly unknown[] = Array.isArray(value) ? value : Object.values(value)
  for (let index = 0; index < parts.length && left >= 0; index++) {
    const part = parts[index]
    if (typeof part === 'object' && part !== null) left = collectionsLeft(part, depth + 1, left)
  }
  return left
}
