// Tests how many workers the pool of simulations starts.

import t from 'tap'
import { SeedPool } from '../../../../lib/runtime/threads/seed-pool.js'

t.test('the pool starts only as many workers as fit in memory, but at least one', async t => {
  const availableMb = 2_500
  t.capture(process, 'availableMemory', () => availableMb * 2 ** 20)
  for (const [runMb, expected] of [
    [1, 3],
    [availableMb / 2.5, 2],
    [availableMb * 2, 1]
  ]) {
    const pool = new SeedPool({ threads: 3, runMb })
    t.equal(pool.threads, expected)
    await pool.close()
  }
})
