// Tests floods and priced cores on threads, through `startCluster`.

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { statusOf } from './cli-cluster-harness.js'

const cluster = await startCluster({ cpus: 1, nodes: 2 })
t.teardown(() => cluster.stop())
await cluster.client.apply(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: widgets.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Widget, plural: widgets }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]`)

t.test('a flood loses its client on a removed node, and ends with its last client', async t => {
  await cluster.client.apply('{ apiVersion: example.com/v1, kind: Widget, metadata: { name: one } }')
  await cluster.chaos.flood('apiserver', { request: 'list widgets.example.com', rate: 20, fromNodes: true })
  await cluster.nodes.remove('worker-1')
  const readSucceeded = async () => (await cluster.chaos.list()).faults[0].flood.succeeded
  const before = await readSucceeded()
  while ((await readSucceeded()) < before + 10) await sleep(50)
  await cluster.nodes.remove('worker-2')
  const { faults, ended } = await cluster.chaos.list()
  t.strictSame(faults, [])
  t.hasStrict(ended.at(-1).flood, { rejected: 0, timedOut: 0 })
})

// This test comes last, because the API server is still busy with its requests when it ends.
t.test('a flood keeps sending when its updates are large', async t => {
  const data = { text: 'x'.repeat(900_000) }
  await cluster.client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'large' }, data })
  await cluster.chaos.flood('apiserver', { request: 'update configmaps/large', rate: 2_000 })
  const readDue = async () => {
    const { sent = 0, skipped = 0 } = (await cluster.chaos.list()).faults[0].flood ?? {}
    return sent + skipped
  }
  while ((await readDue()) < 4_000) await sleep(100)
  await cluster.chaos.heal({ all: true })
  const { actors } = await statusOf(cluster)
  t.equal(actors.find(({ actor }) => actor === 'flooder')?.restarts, 0)
})
