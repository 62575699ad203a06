// Tests that the components experience the time by which the clock is advanced, and that programs outside do not.
// advance-equals-waiting.long.test.ts compares durations with those of waiting.

import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { testdir } from '../support/testdir.js'
import { command, runNode } from './cli-cluster-harness.js'
import { evictionMs, tolerations } from './short-toleration.js'

const minuteMs = 60_000
const dayMs = 86_400_000
const timeout = 300_000
const pod = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web' },
  spec: { nodeName: 'worker-1', tolerations, containers: [{ name: 'web', image: 'nginx' }] }
}
const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'settings' } }
const leaseOf = (name: string) => ({
  apiVersion: 'coordination.k8s.io/v1',
  kind: 'Lease',
  metadata: { namespace: 'kube-system', name }
})

async function readUntilDeleted(events: AsyncIterable<{ type: string }>): Promise<string[]> {
  const types: string[] = []
  for await (const { type } of events) {
    types.push(type)
    if (type === 'DELETED') break
  }
  return types
}

t.test('components experience an advance', async t => {
  // Real time cannot pass these timeouts by accident, and a busy machine causes no election.
  const leaderElection = { leaseDuration: '4m', renewDeadline: '3m' }
  const configuration = {
    apiVersion: 'kubescheduler.config.k8s.io/v1',
    kind: 'KubeSchedulerConfiguration',
    leaderElection
  }
  const folder = testdir(t, { 'scheduler.json': JSON.stringify(configuration) })
  const cluster = await startCluster({
    nodes: 2,
    stores: 3,
    schedulers: 2,
    electionTimeoutMs: 20_000,
    heartbeatIntervalMs: 2_000,
    flags: ['--scheduler-config', `${folder}/scheduler.json`]
  })
  t.teardown(() => cluster.stop())
  const { client, chaos, clock } = cluster
  const schedulerLeader = async () => (await client.until(leaseOf('kube-scheduler'), Boolean)).spec.holderIdentity
  const storeLeader = async () => {
    const { stdout } = await runNode([command, 'status', '-o', 'json', '--data-dir', cluster.dataDir])
    return JSON.parse(stdout).leaders.store
  }
  const leaders = async () => ({ scheduler: await schedulerLeader(), store: await storeLeader() })
  const first = await leaders()

  await t.test('healthy leaders keep their roles in short and in long steps', async t => {
    await clock.advance(5 * minuteMs)
    await clock.advance(dayMs)
    t.strictSame(await leaders(), first)
  })

  await t.test('the probes of a paused pod time out, although that takes longer than a program gets', async t => {
    const livenessProbe = { httpGet: { port: 80 }, timeoutSeconds: 40, failureThreshold: 2 }
    const spec = { terminationGracePeriodSeconds: 1, containers: [{ name: 'web', image: 'nginx', livenessProbe }] }
    const probed = { ...pod, metadata: { name: 'probed' }, spec }
    await client.create(probed)
    await client.until(probed, current => current?.status?.phase === 'Running')
    await chaos.pause('pod/probed')
    await clock.advance(2 * minuteMs)
    t.ok((await client.until(probed, Boolean)).status.containerStatuses[0].restartCount > 0)
    await chaos.heal({ all: true })
  })

  await t.test('the requests of a partitioned kubelet time out, so `why` names the partition', async t => {
    await client.create(pod)
    await client.until(pod, current => current?.status?.phase === 'Running')
    await chaos.partition('worker-1')
    await clock.advance(evictionMs)
    const { text } = await cluster.why('pod/web')
    t.match(text.replace(/\s+/g, ' '), /You partitioned worker-1.* could not renew its Lease.* deleted the pod/)
    await chaos.heal({ all: true })
  })

  await t.test('the Lease of a paused scheduler expires, and its duration is not shortened', async t => {
    await chaos.pause(first.scheduler, { forMs: 4 * minuteMs })
    await clock.advance(minuteMs)
    t.equal(await schedulerLeader(), first.scheduler)
    await clock.advance(7 * minuteMs)
    t.not(await schedulerLeader(), first.scheduler)
    t.equal((await chaos.list()).faults.length, 1, 'the fault still lasts')
  })

  await t.test('a store whose leader is paused elects another', async t => {
    await chaos.pause(first.store)
    await clock.advance(2 * minuteMs)
    const leader = await storeLeader()
    t.match(leader, /^control-\d\/store$/)
    t.not(leader, first.store)
  })
})

t.test('an advance waits for a webhook in real time, and ends no watch', async t => {
  const cluster = await startCluster({ nodes: 1, stores: 1 })
  t.teardown(() => cluster.stop())
  const { cert, key, ca } = await cluster.certificate()
  const webhook = createServer({ cert, key }).listen(0, '127.0.0.1')
  t.teardown(() => webhook.close().closeAllConnections())
  await once(webhook, 'listening')
  const url = `https://127.0.0.1:${(webhook.address() as AddressInfo).port}/`
  await cluster.client.create({
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingWebhookConfiguration',
    metadata: { name: 'slow' },
    webhooks: [
      {
        name: 'slow.example.com',
        clientConfig: { url, caBundle: btoa(ca) },
        rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }],
        objectSelector: { matchLabels: { slow: 'yes' } },
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        timeoutSeconds: 30
      }
    ]
  })
  await cluster.settled()
  const eventTypes = readUntilDeleted(cluster.client.watch('v1', 'ConfigMap', { labelSelector: 'slow=yes' }))

  const created = cluster.client.create({ ...configMap, metadata: { name: 'settings', labels: { slow: 'yes' } } })
  const [request, response] = await once(webhook, 'request')
  const review: any = await json(request)
  // Only real time passes for this advance. The next one would time the request out if it skipped any.
  await cluster.clock.advance(200)
  const advanced = cluster.clock.advance(50_000)
  await sleep(1_000)
  response.setHeader('content-type', 'application/json')
  response.end(JSON.stringify({ ...review, response: { uid: review.request.uid, allowed: true } }))
  t.equal((await created).metadata.name, 'settings')
  await advanced

  await cluster.clock.advance(dayMs)
  await cluster.client.delete(configMap)
  t.strictSame(await eventTypes, ['ADDED', 'DELETED'])
  const requests = await cluster.history({ user: 'kubernetes-admin', reads: true })
  const watches = requests.filter(({ verb, resource }) => verb === 'watch' && resource === 'configmaps')
  t.equal(watches.length, 1, 'the client did not have to reconnect')
})

t.test('a cluster is not settled while a request waits for its rate limit', async t => {
  // The waits are too long to be taken for retries.
  const cluster = await startCluster({ nodes: 0, stores: 1, kubeApiQps: 1, kubeApiBurst: 1 })
  t.teardown(() => cluster.stop())
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: pod.spec.containers } }
  const spec = { replicas: 2, selector: { matchLabels: labels }, template }
  await cluster.client.create({ apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { name: 'web' }, spec })
  await cluster.settled({ timeoutMs: timeout })
  t.equal((await cluster.client.list('v1', 'Pod')).length, 2)
})
