// Limits the depth and the number of values in data from clients. A byte limit alone does not bound the work, because
// three megabytes can hold a million maps, each of which needs defaulting, ownership tracking and validation.

/**
 * The maximum depth of maps and lists. Upstream allows 10,000, which would overflow the stack of the threads that copy
 * and compare objects.
 */
export const nestingMax = 1000
/** The maximum number of values in one object, counting maps and lists. The largest CRDs that fit in the store have about 100,000. */
export const valuesMax = 400_000

/** Returns an error message if the value exceeds a limit. The check stops there, so its own cost is bounded too. */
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
