// Tests the watch events for a pod that is deleted without a grace period, for each way of deleting it.

import t from 'tap'
import { TestCluster } from '../fixture-cluster.js'
import { pod, pods } from '../sample-objects-and-paths.js'

t.test('a pod without a grace period gets a deletion timestamp before it is removed', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  await cluster.createDefaultServiceAccount()
  const deletionMethods = {
    unbound: [{}, () => cluster.remove(`${pods}/unbound`)],
    forced: [{ nodeName: 'n' }, () => cluster.remove(`${pods}/forced`, { gracePeriodSeconds: 0 })],
    collected: [{}, () => cluster.remove(pods)],
    evicted: [
      {},
      () =>
        cluster.post(`${pods}/evicted/eviction`, {
          apiVersion: 'policy/v1',
          kind: 'Eviction',
          metadata: { name: 'evicted' }
        })
    ]
  } as const
  for (const [name, [spec, remove]] of Object.entries(deletionMethods)) {
    const { body } = await cluster.post(pods, pod(name, spec))
    const watch = cluster.watch(`${pods}?watch=1&resourceVersion=${body.metadata.resourceVersion}`)
    await cluster.remove(`${pods}/${name}?dryRun=All&gracePeriodSeconds=0`)
    await remove()
    t.equal(
      (await cluster.get(`${pods}/${name}`)).status,
      404,
      `pod ${name} is gone by the time the delete request returns`
    )
    await cluster.until('the watch receives the DELETED event', () => watch.types.includes(`DELETED ${name}`))
    const terminatingEvents = watch.events.filter(({ object }) => object.metadata.deletionTimestamp !== undefined)
    const received = terminatingEvents.map(
      ({ type, object }) => `${type} ${object.metadata.deletionGracePeriodSeconds}`
    )
    t.strictSame(received, ['MODIFIED 0', 'DELETED 0'], name)
    watch.close()
  }
})
