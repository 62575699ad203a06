// Tests that a test need not wait for the Lease of a component that it has killed, and that a new start of the cluster
// does not either.

import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { testdir } from '../support/testdir.js'
import { command, runNode } from './cli-cluster-harness.js'

const lease = {
  apiVersion: 'coordination.k8s.io/v1',
  kind: 'Lease',
  metadata: { namespace: 'kube-system', name: 'kube-scheduler' }
}
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web' },
  spec: { containers: [{ name: 'web', image: 'nginx' }] }
}
/** Only skipping can pass a Lease of four minutes within this test's time. */
const schedulerConfiguration = {
  apiVersion: 'kubescheduler.config.k8s.io/v1',
  kind: 'KubeSchedulerConfiguration',
  leaderElection: { leaseDuration: '4m', renewDeadline: '3m' }
}

t.test('settled() passes the time of the Lease that a standby waits for, and `status` names its holder', async t => {
  const folder = testdir(t, { 'scheduler.json': JSON.stringify(schedulerConfiguration) })
  const cluster = await startCluster({
    nodes: 1,
    stores: 1,
    schedulers: 2,
    flags: ['--scheduler-config', `${folder}/scheduler.json`]
  })
  t.teardown(() => cluster.stop())
  const holder = async () => (await cluster.client.until(lease, Boolean)).spec.holderIdentity
  const first = await holder()
  await cluster.settled()
  await cluster.advance(300_000)
  t.equal(await holder(), first, 'a live leader keeps its Lease')
  await cluster.chaos.kill(first, { stayDown: true })
  const { stdout } = await runNode([command, 'status', '--data-dir', cluster.dataDir])
  t.match(
    stdout.replace(/\s+/g, ' '),
    new RegExp(`scheduler has no leader ${first} still holds the Lease; a new leader follows when it expires`)
  )
  await cluster.client.apply(pod)
  await cluster.settled({ timeoutMs: 120_000 })
  t.equal((await cluster.client.until(pod, Boolean)).spec.nodeName, 'worker-1')
})

t.test('settled() and a new start of the cluster pass the time of an old Lease', async t => {
  const folder = testdir(t, { 'scheduler.json': JSON.stringify(schedulerConfiguration) })
  const options = {
    nodes: 1,
    stores: 1,
    dataDir: `${folder}/data`,
    flags: ['--scheduler-config', `${folder}/scheduler.json`]
  }
  const first = await startCluster(options)
  t.teardown(() => first.stop())
  await first.chaos.kill('scheduler')
  await first.client.apply(pod)
  await first.settled({ timeoutMs: 120_000 })
  t.equal((await first.client.until(pod, Boolean)).spec.nodeName, 'worker-1')
  t.equal((await first.client.until(lease, Boolean)).spec.holderIdentity, 'control-0/scheduler_1')

  await first.chaos.kill('scheduler', { stayDown: true })
  await first.stop()
  const second = await startCluster(options)
  t.teardown(() => second.stop())
  t.equal((await second.client.until(lease, Boolean)).spec.holderIdentity, 'control-0/scheduler')
})
