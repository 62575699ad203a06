// Tests the pool in which `chaos run` and `explore` keep their clusters.

import t from 'tap'
import { ResourcePool } from '../../../lib/runtime/pool/index.js'

class Resource {
  stops = 0
  async stop(): Promise<void> {
    this.stops++
  }
}
const start = async () => new Resource()

t.test('a released resource goes to one user who asks for the same key', async t => {
  const pool = new ResourcePool()
  const first = await pool.take(start, 'small')
  await pool.release(first, { isReusable: true })
  t.not(await pool.take(start, 'large'), first)
  t.equal(await pool.take(start, 'small'), first)
  t.not(await pool.take(start, 'small'), first)
})

t.test('discarded and idle resources are stopped once, and those in use keep running', async t => {
  const pool = new ResourcePool()
  const [discarded, idle, used] = await Promise.all([pool.take(start), pool.take(start), pool.take(start)])
  await pool.release(discarded, { isReusable: false })
  t.equal(discarded.stops, 1)
  await pool.release(idle, { isReusable: true })
  await pool.stop()
  t.strictSame([discarded.stops, idle.stops, used.stops], [1, 1, 0])
  t.equal((await pool.take(start)).stops, 0)
})
