// Sets up the leader of a healthy store for tests of membership changes.

import { type Bench, heardFrom, leading, peers } from './bench.js'

export const fourth = 'control-3/store'

/** Starts the leader of a three-member store. Both peers have responded, and all entries are committed. */
export function healthy(args = {}): Bench {
  const bench = leading(args)
  for (const peer of peers) heardFrom(bench, peer, lastOf(bench))
  return bench
}

export const lastOf = (bench: Bench): number => bench.answer(bench.put('log', { index: 1 })).lastIndex

/** Makes both peers acknowledge the whole log. */
export function commit(bench: Bench): void {
  bench.settle()
  for (const peer of peers) heardFrom(bench, peer, lastOf(bench))
}
