// Undecided: thrown where it is not known yet whether somebody may do something, since another server has to be asked. Whoever serves the request asks
// it, and serves the request anew: nothing was written before.

import type { Flow } from '../../../runtime/actor/index.js'

export class Undecided extends Error {
  override readonly name = 'Undecided'
  /** From then on it is known for a while. */
  readonly ask: () => Flow<void>

  constructor(ask: () => Flow<void>) {
    super('another server has to say whether that is allowed')
    this.ask = ask
  }
}

/** What that gives once everything is known. */
export function* decided<T>(attempt: () => T): Flow<T> {
  for (;;) {
    try {
      return attempt()
    } catch (error) {
      if (!(error instanceof Undecided)) throw error
      yield* error.ask()
    }
  }
}
