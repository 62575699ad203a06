// Assertions for internal invariants. A failed assertion always indicates a bug in kabuki, never invalid input.

export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}

/** Throws unless `condition` is truthy. `facts` are added to the error message to help with debugging. */
export function assert(condition: unknown, invariant: string, facts?: Readonly<Record<string, unknown>>): asserts condition {
  if (condition) return
  throw new AssertionError(facts === undefined ? invariant : `${invariant}: ${describe(facts)}`)
}

/** Call this in the `default` of an exhaustive switch, so that an unhandled case is a compile error. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${describe(value)}`)
}

function describe(value: unknown): string {
  return JSON.stringify(value, (_key, part: unknown) => (typeof part === 'bigint' ? String(part) : part)) ?? String(value)
}
