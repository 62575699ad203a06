// Tests that the plans that skip hours give way to the others under a time limit.

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { SlowPlans } from '../../../../lib/testing/explore/runner/slow-plans.js'

const lasting = ms => (onStart, signal) => {
  onStart()
  return sleep(ms, 'done', { signal })
}

t.test('one slow plan postpones its whole kind, and no other', async t => {
  const plans = new SlowPlans(20, 1)
  t.equal(await plans.tryQuickly('rest', lasting(60_000)), undefined)
  t.equal(await plans.tryQuickly('rest', lasting(0)), undefined)
  t.equal(await plans.tryQuickly('kill', lasting(20)), 'done')
  await t.rejects(
    plans.tryQuickly('silent', () => Promise.reject(new Error('broken'))),
    /broken/
  )
})

t.test('nothing is postponed without a time limit', async t => {
  t.equal(await new SlowPlans(undefined, 1).tryQuickly('rest', lasting(20)), 'done')
})
