// Tests that an advance can tell an idle cluster from a busy one, although components have timers that never end.

import t from 'tap'
import { Cluster, conditionOf, inDefault, podOf } from './simulated-cluster.js'

const dayMs = 86_400_000

t.test('an idle day moves all clocks only briefly, and changes nothing', async t => {
  const cluster = new Cluster({ nodes: 2, apiservers: 2, schedulers: 2 })
  cluster.request('POST', `${inDefault}/pods`, podOf('web'))
  cluster.until('the pod is ready', () => conditionOf(cluster.get(`${inDefault}/pods/web`), 'Ready') === 'True')
  const before = cluster.get(`${inDefault}/pods/web`)
  const advance = cluster.host.advanceClock(dayMs)
  t.ok(cluster.world.runUntil(() => advance.done, cluster.world.nowMs + 150_000))
  t.strictSame(cluster.get(`${inDefault}/pods/web`), before)
  t.strictSame(cluster.get('/api/v1/events?fieldSelector=reason=NodeNotReady').items, [])
})
