// The injector is written as generators, so that it can wait for either host. On threads, results arrive as promises.
// In the simulator, they arrive through callbacks in virtual time.

export type Answer<T> = T | PromiseLike<T> | Later<T>

export interface Later<T> {
  later(answer: (value: T) => void): void
}

/** A generator that yields a list of pending results, and is resumed with their values once all are available. */
export type Steps<T> = Generator<readonly unknown[], T, readonly unknown[]>

export function* answersOf<T>(answers: readonly Answer<T>[]): Steps<readonly T[]> {
  return (yield answers) as readonly T[]
}

export function* answerOf<T>(answer: Answer<T>): Steps<T> {
  return (yield [answer])[0] as T
}
