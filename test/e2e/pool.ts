// Limits how much work a test runs at once.

/** Returns a function that runs work in one of `count` numbered slots, in the order of the calls. */
export function createPool(count: number) {
  const free = Array.from({ length: count }, (_, slot) => slot)
  const waiting: ((slot: number) => void)[] = []
  return async <R>(work: (slot: number) => Promise<R>): Promise<R> => {
    const slot = free.shift() ?? (await new Promise<number>(resolve => waiting.push(resolve)))
    try {
      return await work(slot)
    } finally {
      const next = waiting.shift()
      if (next === undefined) free.push(slot)
      else next(slot)
    }
  }
}
