// Tests that each resource's cache follows one member of the store, and that a consistent list waits for progress.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

const kinds = ['configmaps', 'secrets', 'serviceaccounts', 'limitranges', 'resourcequotas', 'endpoints']

const findStaleKinds = (cluster: Cluster): string[] =>
  kinds.filter(
    kind =>
      !cluster
        .send('GET', `${inDefault}/${kind}?resourceVersion=0`, undefined, 'control-1/apiserver')
        .text.includes('"new"')
  )

t.test('a slow member delays the caches of some kinds, which stay with it', async t => {
  const cluster = new Cluster({ nodes: 0, apiservers: 2 })
  cluster.wait(5)
  cluster.inject('slow', ['control-1', 'control-2'], { delayMs: 8_000 })
  for (const kind of kinds) cluster.send('POST', `${inDefault}/${kind}`, { metadata: { name: 'new' } })
  cluster.wait(5)
  const stale = findStaleKinds(cluster)
  t.ok(stale.length > 0 && stale.length < kinds.length, `these are stale: ${stale}`)
  cluster.wait(5)
  t.strictSame(findStaleKinds(cluster), [])
})

t.test('a loop that writes one kind and lists another takes 100 ms a round', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.wait(5)
  const startedMs = cluster.world.nowMs
  for (let round = 0; round < 20; round++) {
    cluster.request('POST', `${inDefault}/configmaps`, { metadata: { generateName: 'c-' } })
    cluster.get(`${inDefault}/secrets`)
  }
  t.equal(Math.round((cluster.world.nowMs - startedMs) / 200), 10)
})
