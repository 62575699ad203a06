// Runs the first seeds, then other work, and then the remaining seeds.

import type { SeedPool } from '../../../runtime/threads/seed-pool.js'

const firstSeedsMax = 200

/** `between` is not called if one of the first seeds crashed. */
export const stagedRunner = (pool: SeedPool, between: () => Promise<void>): Pick<SeedPool, 'runAll'> => ({
  async runAll(tasks, onResult) {
    const remaining = tasks[Symbol.iterator]()
    const crashed = await pool.runAll(take(remaining, firstSeedsMax), onResult)
    if (crashed.length === 0) await between()
    return [...crashed, ...(await pool.runAll(take(remaining, Number.POSITIVE_INFINITY), onResult))]
  }
})

function* take<Item>(items: Iterator<Item>, count: number): Generator<Item> {
  for (let taken = 0; taken < count; taken++) {
    const next = items.next()
    if (next.done === true) return
    yield next.value
  }
}
