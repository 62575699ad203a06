import * as fc from 'fast-check'
import t from 'tap'
import { WorkQueue } from '../../../../lib/kubernetes/client/index.js'

const clocksAt = (nowMs = 0, clusterMs = 1_000_000) => ({ nowMs, clusterMs })

t.test('the queue deduplicates keys and returns them in FIFO order', async t => {
  const queue = new WorkQueue(clocksAt())
  for (const key of ['a', 'b', 'a', 'c', 'b']) queue.add(key)
  t.strictSame(
    [queue.take(), queue.take(), queue.take(), queue.take()],
    ['a', 'b', 'c', undefined],
    'each key is returned once, in the order of insertion'
  )
  queue.add('b')
  queue.add('b')
  t.equal(queue.take(), undefined, 'a key is not returned while it is being processed')
  queue.done('a')
  t.equal(queue.take(), undefined)
  queue.done('b')
  t.equal(queue.take(), 'b', 'a key that was added during processing is returned again afterwards')
  queue.done('b')
  t.equal(queue.take(), undefined)
})

t.test('a delay keeps its length when the clock is set back', async t => {
  const clocks = clocksAt()
  const queue = new WorkQueue(clocks)
  queue.addAfter('a', 100, 'cluster')
  clocks.clusterMs -= 500_000
  t.equal(queue.take(), undefined)
  clocks.clusterMs += 100
  t.equal(queue.take(), 'a')
})

t.test('a delay runs on the specified clock, and the shortest delay for a key wins', async t => {
  const clocks = clocksAt()
  const queue = new WorkQueue(clocks)
  queue.addAfter('monotonic', 100, 'monotonic')
  queue.addAfter('monotonic', 50, 'monotonic')
  queue.addAfter('monotonic', 70, 'monotonic')
  queue.addAfter('cluster', 60_000, 'cluster')
  queue.addAfter('now', 0, 'monotonic')
  t.equal(queue.dueMs('monotonic'), 50)
  t.equal(queue.dueMs('cluster'), 1_060_000)
  t.equal(queue.take(), 'now')
  t.equal(queue.take(), undefined)
  clocks.nowMs = 50
  t.equal(queue.take(), 'monotonic')
  t.equal(queue.take(), undefined, 'the longer delays for the same key are discarded')
  t.equal(queue.dueMs('monotonic'), Number.POSITIVE_INFINITY)
  clocks.clusterMs = 1_060_000
  t.equal(queue.take(), 'cluster')
})

t.test('the backoff doubles up to its limit, and forget() resets it', async t => {
  // Each iteration advances the clock to the time at which the key is due.
  const clocks = clocksAt()
  const queue = new WorkQueue(clocks)
  const delaysMs: number[] = []
  for (let i = 0; i < 20; i++) {
    const startMs = clocks.nowMs
    queue.addRateLimited('k')
    clocks.nowMs = queue.dueMs('monotonic')
    delaysMs.push(clocks.nowMs - startMs)
    t.equal(queue.take(), 'k')
    queue.done('k')
  }
  t.strictSame(delaysMs.slice(0, 6), [5, 10, 20, 40, 80, 160], 'the delays match those of client-go')
  t.equal(delaysMs.at(-1), 1_000_000)
  t.equal(queue.requeues('k'), 20)
  queue.forget('k')
  t.equal(queue.requeues('k'), 0)
  queue.addRateLimited('k')
  t.equal(queue.dueMs('monotonic') - clocks.nowMs, 5)
})

type Op = { op: 'add' | 'after' | 'take' | 'done' | 'pass'; key: number; ms: number }

t.test('no added key is lost, and no key is processed twice at the same time', async () => {
  const op = fc.record({
    op: fc.constantFrom<Op['op']>('add', 'after', 'take', 'done', 'pass'),
    key: fc.integer({ min: 0, max: 3 }),
    ms: fc.integer({ min: 0, max: 20 })
  })
  await fc.assert(
    fc.property(fc.array(op, { maxLength: 60 }), ops => {
      const clocks = clocksAt()
      const queue = new WorkQueue(clocks)
      const inProgress = new Set<string>()
      const pending = new Set<string>() // The keys that were added and have not been taken since.
      const take = (): boolean => {
        const key = queue.take()
        if (key === undefined) return false
        if (inProgress.has(key)) throw new Error(`${key} taken twice`)
        inProgress.add(key)
        pending.delete(key)
        return true
      }
      for (const { op, key: index, ms } of ops) {
        const key = `k${index}`
        if (op === 'add' || op === 'after') pending.add(key)
        if (op === 'add') queue.add(key)
        else if (op === 'after') queue.addAfter(key, ms, 'monotonic')
        else if (op === 'take') take()
        else if (op === 'pass') clocks.nowMs += ms
        else if (inProgress.delete(key)) queue.done(key)
      }
      clocks.nowMs += 1000
      for (const key of inProgress) queue.done(key)
      inProgress.clear()
      for (; take();) {
        for (const key of inProgress) queue.done(key)
        inProgress.clear()
      }
      return pending.size === 0
    }),
    { seed: 1 }
  )
})

t.test('the retries of all keys share a limit of 10 a second, after a burst of 100', async t => {
  const clocks = clocksAt()
  const queue = new WorkQueue(clocks)
  for (let index = 0; index < 150; index++) queue.addRateLimited(`k${index}`)
  const sizes = [10, 1_000, 4_000].map(stepMs => {
    clocks.nowMs += stepMs
    queue.wake()
    return queue.size
  })
  t.strictSame(sizes, [100, 110, 150])
})
