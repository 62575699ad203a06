// Limits the depth and the number of values in data from clients. A byte limit alone does not bound the work, because
// three megabytes can hold a million maps, each of which needs defaulting, ownership tracking and validation.

/**
 * The maximum depth of maps and lists. Upstream allows 10,000, which would overflow the stack of the threads that copy
 * and compare objects.
 */
export const nestingMax = 1000
/**
 * The maximum number of values in one object, counting maps and lists. The largest CRDs that fit in the store have
 * about 100,000.
 */
export const valuesMax = 400_000

/** Returns an error message if the value exceeds a limit. The check stops there, so its own cost is bounded too. */
export function checkSizeLimits(value: unknown): string | undefined {
  if (typeof value !== 'object' || value === null) return undefined
  const remaining = remainingBudget(value, 1, valuesMax)
  if (remaining === tooDeep) return `exceeded max depth of ${nestingMax}`
  return remaining === tooMany ? `exceeded max number of ${valuesMax} values` : undefined
}

const [tooMany, tooDeep] = [-1, -2]

function remainingBudget(value: object, depth: number, budget: number): number {
  if (depth > nestingMax) return tooDeep
  const children: readonly unknown[] = Array.isArray(value) ? value : Object.values(value)
  let remaining = Math.max(budget - children.length, tooMany)
  for (let index = 0; index < children.length && remaining >= 0; index++) {
    const child = children[index]
    if (typeof child === 'object' && child !== null) remaining = remainingBudget(child, depth + 1, remaining)
  }
  return remaining
}
