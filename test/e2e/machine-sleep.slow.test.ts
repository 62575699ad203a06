// Imitates a Linux laptop's sleep, in which the wall clock jumps and the monotonic clock does not.

import t from 'tap'
import { Cluster } from '../../lib/hosts/threads/index.js'
import { planAdvance } from '../../lib/runtime/actor/index.js'
import { Client } from '../../lib/testing/client.js'
import { testdir } from '../support/testdir.js'
import { portStart, until } from './cli-cluster-harness.js'

const hourMs = 3_600_000
const realNow = Date.now

t.test('after a sleep, the clock catches up, keeps a deliberate offset, and evicts no pod', async t => {
  let behindMs = 16 * hourMs
  Date.now = () => realNow() - behindMs
  t.teardown(() => void Object.assign(Date, { now: realNow }))
  const options = { dataDir: testdir(t), port: portStart, nodes: 2, stores: 1, runtime: 'simulated' }
  let cluster = await Cluster.start(options)
  t.teardown(() => cluster.stop())
  await cluster.ready()
  const client = new Client(cluster.kubeconfig)
  const hoursAhead = () => Math.round((cluster.runtime.clock.nowMs() - Date.now()) / hourMs)
  const tolerations = ['unreachable', 'not-ready'].map(key => ({
    key: `node.kubernetes.io/${key}`,
    effect: 'NoExecute',
    tolerationSeconds: 0
  }))
  const spec = { tolerations, containers: [{ name: 'web', image: 'nginx' }] }
  const [pod] = await client.apply(JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' }, spec }))
  const running = await client.until(pod, ({ status }) =>
    status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True')
  )
  await cluster.runtime.jumpTimeOfDay(hourMs)

  behindMs -= 8 * hourMs
  await until('the clock to catch up', async () => hoursAhead() === 1)
  await cluster.runtime.continueAdvance(planAdvance(cluster.runtime.clock.nowMs(), 30_000))
  t.strictSame(
    (await client.list('v1', 'Pod')).map(({ metadata }) => metadata.resourceVersion),
    [running.metadata.resourceVersion]
  )
  t.strictSame(
    (await client.list('v1', 'Event')).filter(({ reason }) => reason === 'NodeNotReady'),
    []
  )
  client.close()

  behindMs = 0
  await cluster.stop()
  cluster = await Cluster.start(options)
  t.equal(hoursAhead(), 1, 'a sleep just before the stop leaves no lag')
})
