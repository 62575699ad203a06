// Assertions for internal invariants. A failed assertion always indicates a bug in kabuki, never invalid input.

export class AssertionError extends Error {
  override readonly name = 'AssertionError'
}

/** Throws unless `condition` is truthy. `details` are added to the error message to help with debugging. */
export function assert(
  condition: unknown,
  invariant: string,
  details?: Readonly<Record<string, unknown>>
): asserts condition {
  if (condition) return
  throw new AssertionError(details === undefined ? invariant : `${invariant}: ${describe(details)}`)
}

/** Call this in the `default` of an exhaustive switch, so that an unhandled case is a compile error. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${describe(value)}`)
}

function describe(value: unknown): string {
  return (
    JSON.stringify(value, (_key, child: unknown) => (typeof child === 'bigint' ? String(child) : child)) ??
    String(value)
  )
}
