// Steps are generators that wait for a host without knowing how it responds: by promise on threads, or in virtual time.

export type Answer<T> = T | PromiseLike<T> | Later<T>

export interface Later<T> {
  later(answer: (value: T) => void): void
}

/** Yields lists of answers, and is handed their values once all are there. */
export type Steps<T> = Generator<readonly unknown[], T, readonly unknown[]>

export function* answersOf<T>(answers: readonly Answer<T>[]): Steps<readonly T[]> {
  return (yield answers) as readonly T[]
}

export function* answerOf<T>(answer: Answer<T>): Steps<T> {
  return (yield [answer])[0] as T
}
