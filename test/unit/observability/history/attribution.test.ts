// Tests that causes travel with their work through flows, timers and queues, and reach no other work.

import t from 'tap'
import { WorkQueue } from '../../../../lib/kubernetes/client/index.js'
import { because, sleep, unattributed } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'

t.test('flows and timers keep their own attribution', async t => {
  const seen: string[] = []
  const note = (ctx, name) => void seen.push(`${name} ${ctx.attribution.causes}`.trim())
  function* wait(ctx, name, delayMs) {
    yield* sleep('monotonic', delayMs)
    note(ctx, name)
  }
  function* decide(ctx) {
    yield* because(ctx, { causes: [3] }, wait(ctx, 'inside', 1))
    note(ctx, 'after')
  }
  const actor = {
    name: 'worker',
    init(ctx) {
      ctx.attribution = { causes: [1] }
      ctx.run(wait(ctx, 'slow', 20))
      ctx.timer('tick', 'monotonic', 30)
      ctx.attribution = { causes: [2] }
      ctx.run(decide(ctx))
      note(ctx, 'starter')
      ctx.tell(ctx.self, 'poke')
    },
    on: { poke: ctx => note(ctx, 'message') },
    timers: {
      tick(ctx) {
        note(ctx, 'tick')
        ctx.timer('tick', 'monotonic', 1_000)
      }
    }
  }
  const world = new World({ seed: 1 })
  world.start('a/worker', actor, undefined, 'a/worker')
  world.run(1_500)
  t.strictSame(seen, ['starter 2', 'message', 'inside 3', 'after 2', 'slow 1', 'tick 1', 'tick'])
})

t.test('a key carries its causes through batches, delays and retries', async t => {
  const ctx = { nowMs: 0, clusterMs: 0, attribution: unattributed }
  const queue = new WorkQueue(ctx)
  const add = (key, cause) => queue.add(key, { causes: [cause], reason: 'a reason belongs to one decision' })
  const take = () => [queue.take(), ctx.attribution]
  for (const cause of [1, 2, 2, 3, 4, 5, 6]) add('a', cause)
  add('b', 7)
  queue.add('c')
  t.strictSame(take(), ['a', { causes: [1, 4, 5, 6], isBatch: true }])
  t.strictSame(take(), ['b', { causes: [7] }])
  queue.addRateLimited('b')
  queue.done('b')
  t.strictSame(take(), ['c', unattributed])
  add('a', 8)
  queue.done('a')
  t.strictSame(take(), ['a', { causes: [8] }], 'a change during the work causes only the next round')
  ctx.nowMs = 1_000
  t.strictSame(take(), ['b', { causes: [7] }])
})
