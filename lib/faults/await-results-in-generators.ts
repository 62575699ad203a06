// The injector is written as generators, so that it can wait for either host. On threads, results arrive as promises.
// In the simulator, they arrive through callbacks in virtual time.

export type HostResult<T> = T | PromiseLike<T> | DeferredResult<T>

export interface DeferredResult<T> {
  later(callback: (value: T) => void): void
}

/** A generator that yields a list of pending results, and is resumed with their values once all are available. */
export type FaultSteps<T> = Generator<readonly unknown[], T, readonly unknown[]>

export function* awaitAll<T>(results: readonly HostResult<T>[]): FaultSteps<readonly T[]> {
  return (yield results) as readonly T[]
}

export function* awaitResult<T>(result: HostResult<T>): FaultSteps<T> {
  return (yield [result])[0] as T
}
