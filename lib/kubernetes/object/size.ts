// Size: how much plain data from outside may hold. Three megabytes of text can be a million maps, each of which gets defaults, an owner
// and faults, so bytes alone do not bound the work.

/** Levels of maps and lists. Upstream allows 10,000, which the threads that copy and compare objects have no stack for. */
export const nestingMax = 1000
/** Values in one object, maps and lists among them. The largest definitions that the store takes have about 100,000. */
export const valuesMax = 400_000

/** Why the value is too much to work on; undefined: it is not. Takes no longer than the limits allow. */
export function sizeFault(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const left = valuesLeft(value, 1, valuesMax)
  if (left === tooDeep) return `exceeded max depth of ${nestingMax}`
  return left === tooMany ? `exceeded max number of ${valuesMax} values` : undefined
}

const [tooMany, tooDeep] = [-1, -2]

function valuesLeft(value: object, depth: number, before: number): number {
  if (depth > nestingMax) return tooDeep
  const parts: readonly unknown[] = Array.isArray(value) ? value : Object.values(value)
  let left = Math.max(before - parts.length, tooMany)
  for (let index = 0; index < parts.length && left >= 0; index++) {
    const part = parts[index]
    if (typeof part === 'object' && part !== null) left = valuesLeft(part, depth + 1, left)
  }
  return left
}
