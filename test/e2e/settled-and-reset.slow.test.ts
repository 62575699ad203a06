// Tests `cluster.settled()` and `cluster.reset()`. The tests do not poll for their results, because the expected state
// must exist as soon as `settled()` returns.

import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { skipUnlessLong } from '../support/long.js'
import { skipUnlessUnixShell } from '../support/prerequisites.js'
import { containerSkipReason } from './containers/host-requirements.js'
import { startRegistry } from './containers/registry.js'

const minuteMs = 60_000
// Every delay in this file is longer than the timeout of `settled()`, so no delay can have elapsed in real time.
const cluster = await startCluster({ runtime: 'simulated', threads: 'one', podDelayMs: minuteMs })
t.teardown(() => cluster.stop())
t.afterEach(() => cluster.reset({ clock: true, faults: true }))

const { client } = cluster
const labels = { app: 'a' }
const readinessProbe = { tcpSocket: { port: 80 }, initialDelaySeconds: 120, successThreshold: 2, periodSeconds: 60 }
const container = {
  name: 'a',
  image: 'example.com/a',
  readinessProbe,
  lifecycle: { preStop: { sleep: { seconds: 60 } } }
}
const template = { metadata: { labels }, spec: { containers: [container], terminationGracePeriodSeconds: 604_800 } }
const workload = (kind: string, spec = {}) => ({
  apiVersion: 'apps/v1',
  kind,
  metadata: { name: 'a' },
  spec: { replicas: 2, selector: { matchLabels: labels }, template, ...spec }
})
const pods = () => client.list('v1', 'Pod')
const phases = async (): Promise<string[]> =>
  (await pods()).map(({ metadata, status }) => (metadata.deletionTimestamp ? 'Terminating' : status.phase))

/** Returns how far the cluster's clock is ahead of real time, in whole minutes. */
async function minutesAhead(): Promise<number> {
  const { metadata } = await client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { generateName: 'now-' } })
  return Math.abs(Math.round((Date.parse(metadata.creationTimestamp) - Date.now()) / minuteMs))
}

t.test('check() judges the state after the work that is under way', async t => {
  const result = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'wrong' } }
  const script = `import { Client } from '${new URL('../../lib/testing/client.js', import.meta.url)}'
    while (process.uptime() < 0.5);
    await new Client(process.env.KUBECONFIG).create(${JSON.stringify(result)})`
  const program = await cluster.run([process.execPath, '--input-type=module', '-e', script])
  t.teardown(() => program.stop())
  const { text } = await cluster.check({
    withinMs: minuteMs,
    always: { 'nothing is wrong': now => now.find(result) && 'it exists' }
  })
  t.match(text, 'broken: nothing is wrong')
})

t.test('check() gives no verdict on a cluster that never becomes idle, and says why', async t => {
  const program = await cluster.run([process.execPath, '-e', 'for (;;);'])
  t.teardown(() => program.stop())
  await t.rejects(cluster.check({ withinMs: 200 }), /no verdict.*still busy.*is running/s)
})

t.test('the kubelet survives a forced deletion of a pod that is already stopping', async t => {
  const starts = async () =>
    (await client.list('v1', 'Event')).filter(({ message }) => message === 'Starting kubelet.').length
  const spec = { containers: [{ name: 'a', image: 'example.com/a' }], terminationGracePeriodSeconds: 600 }
  const pod = await client.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec })
  await cluster.settled()
  const before = await starts()
  await client.delete(pod)
  await client.delete(pod, { gracePeriodSeconds: 0 })
  await cluster.settled()
  t.equal(await starts(), before)
})

t.test('settled() passes the time until the health check that changes a NoExecute taint', async t => {
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'far' } }
  await client.create(node)
  for (const [status, effects] of [
    ['False', ['NoExecute', 'NoSchedule']],
    ['True', []]
  ]) {
    await client.request('PUT', '/api/v1/nodes/far/status', {
      ...node,
      status: { conditions: [{ type: 'Ready', status }] }
    })
    await cluster.settled()
    const { taints = [] } = (await client.until(node, Boolean)).spec
    t.strictSame(taints.map(({ effect }) => effect).sort(), effects)
  }
})

t.test('settled() skips the start and stop delays of pods without advancing the clock', async t => {
  const statefulSet = await client.create(workload('StatefulSet'))
  await cluster.settled({ skipWaits: false })
  t.strictSame(await phases(), ['Pending'])
  const revision = await cluster.settled()
  const { metadata, status } = await client.read(statefulSet)
  t.equal(status.readyReplicas, 2)
  t.ok(revision >= Number(metadata.resourceVersion))
  await client.delete(statefulSet)
  await cluster.settled({ skipWaits: false })
  t.strictSame(await phases(), ['Terminating', 'Terminating'])
  await cluster.settled()
  t.strictSame(await phases(), [])
  t.equal(await minutesAhead(), 0)
})

t.test('settled() does not wait for a simulated pod whose readiness probe is set to fail', async t => {
  const metadata = { name: 'a', annotations: { 'kabuki.dev/failing-probes': 'readiness' } }
  const pod = await client.create({ apiVersion: 'v1', kind: 'Pod', metadata, spec: template.spec })
  await cluster.settled()
  t.hasStrict((await client.read(pod)).status, { phase: 'Running', containerStatuses: [{ ready: false }] })
})

t.test('settled() advances the clock for minReadySeconds, and reset() can restore the clock', async t => {
  const deployment = await client.create(workload('Deployment', { minReadySeconds: 120 }))
  await cluster.settled()
  t.equal((await client.read(deployment)).status.availableReplicas, 2)
  t.equal(await minutesAhead(), 2)
  await cluster.reset()
  t.equal(await minutesAhead(), 2, 'reset() does not restore the clock by default')
  await cluster.reset({ clock: true })
  t.equal(await minutesAhead(), 0)

  await cluster.advance(11_000)
  await cluster.settled()
  const [lease] = await client.list('coordination.k8s.io/v1', 'Lease', { namespace: 'kube-node-lease' })
  t.ok(
    Date.parse(lease?.spec.renewTime) < Date.now() + minuteMs,
    'the node still renews its Lease, because timers keep their durations'
  )
})

t.test('nodes stay Ready after reset() has set the clock back, whenever their next renewal is due', async t => {
  for (const extraMs of [0, 2_500, 5_000, 7_500]) {
    await cluster.advance(2 * minuteMs + extraMs)
    await cluster.reset({ clock: true })
    await cluster.advance(70_000)
    const events = await client.list('v1', 'Event')
    t.notOk(events.some(({ reason }) => reason === 'NodeNotReady'))
  }
})

t.test('work that started before reset() causes no writes after it', async t => {
  await client.create(workload('Deployment', { replicas: 30 }))
  await client.until(
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'a' } },
    current => current?.status?.observedGeneration
  )
  await cluster.reset()
  await cluster.settled()
  t.strictSame([await pods(), await client.list('apps/v1', 'ReplicaSet')], [[], []])
  t.strictSame(
    (await cluster.history()).filter(
      ({ changed, resource }) => changed && resource !== 'events' && resource !== 'nodes'
    ),
    []
  )
})

t.test('settled() does not wait for a request that a fault rule holds, and reset() removes the rule', async t => {
  const rule = await cluster.chaos.api({
    targets: ['scheduler'],
    verb: 'create',
    resource: 'pods/binding',
    hold: 'before'
  })
  await client.create(workload('StatefulSet'))
  await cluster.settled()
  await rule.held(1, { timeoutMs: 0 })
  await cluster.reset({ faults: true })
  t.strictSame((await cluster.chaos.list()).faults, [])
})

t.test('settled() times out while a client keeps writing', async t => {
  let isWriting = true
  const writing = (async () => {
    while (isWriting) await minutesAhead()
  })()
  await t.rejects(cluster.settled({ quietMs: 1_000, timeoutMs: 0 }), {
    name: 'TimeoutError',
    message: /has not settled after 0 s: \w/
  })
  await t.rejects(cluster.settled({ quietMs: 1_000, signal: AbortSignal.timeout(10) }), { message: /aborted/ })
  isWriting = false
  await writing
  await t.rejects(cluster.settled({ quietMs: -1 }), /quietMs must be between 0 and 30000/)
})

t.test('settled() waits for a program whose child process is using the CPU', { skip: skipUnlessUnixShell }, async t => {
  const program = await cluster.run([
    'sh',
    '-c',
    '(i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done; : > {dir}/done); sleep 600'
  ])
  t.teardown(() => program.stop())
  await cluster.settled({ quietMs: 10 })
  t.ok(existsSync(`${program.dir}/done`))
})

const skip = skipUnlessLong

t.test('settled() and reset() work with worker threads, stand-ins and three store members', { skip }, async t => {
  const fullCluster = await startCluster({ stores: 3, nodes: 2 })
  t.teardown(() => fullCluster.stop())
  const nginx = { name: 'a', image: 'nginx', readinessProbe: { tcpSocket: { port: 80 }, initialDelaySeconds: 60 } }
  const statefulSet = await fullCluster.client.create(
    workload('StatefulSet', { template: { ...template, spec: { containers: [nginx] } } })
  )
  await fullCluster.settled({ timeoutMs: 50_000 })
  t.equal((await fullCluster.client.read(statefulSet)).status.readyReplicas, 2)

  await fullCluster.chaos.kill('store:leader', { stayDown: true })
  await fullCluster.reset({ clock: true, faults: true })
  await fullCluster.advance(120_000)
  const isReady = ({ type, status }: { type: string; status: string }): boolean => type === 'Ready' && status === 'True'
  const nodes = await fullCluster.client.list('v1', 'Node')
  t.strictSame(
    nodes.map(({ status }) => status.conditions.some(isReady)),
    [true, true]
  )
  t.hasStrict(await fullCluster.check(), { ok: true })
})

t.test(
  'settled() waits for a real container that fails its first readiness probe',
  { skip: skip || (containerSkipReason() ?? false) },
  async t => {
    const cache = mkdtempSync(`${tmpdir()}/kabuki-settled-`)
    process.env.XDG_CACHE_HOME = cache
    const [registry, runcCluster] = await Promise.all([
      startRegistry(['busybox']),
      startCluster({ runtime: 'runc', nodes: 1 })
    ])
    t.teardown(async () => {
      await Promise.all([registry.stop(), runcCluster.stop()])
      rmSync(cache, { recursive: true })
    })
    const command = ['sh', '-c', 'sleep 1; exec httpd -f']
    const server = {
      name: 'a',
      image: registry.image('busybox'),
      command,
      readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 3 }
    }
    const pod = await runcCluster.client.create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'a' },
      spec: { containers: [server] }
    })
    await runcCluster.settled({ timeoutMs: minuteMs })
    t.hasStrict((await runcCluster.client.read(pod)).status, { containerStatuses: [{ ready: true }] })
  }
)

t.test("reset() compacts the store's history from before the previous reset", { skip }, async t => {
  const firstRevision = await cluster.reset()
  // A restart empties the watch cache, which would serve so young a revision without the store.
  const listAtFirstRevision = async () => {
    await cluster.chaos.kill('control-0/apiserver')
    await cluster.settled()
    return client.request('GET', `/api/v1/configmaps?resourceVersionMatch=Exact&resourceVersion=${firstRevision}`)
  }
  for (let count = 0; count < 1_100; count++) await minutesAhead()
  await cluster.reset()
  await t.resolves(listAtFirstRevision())
  await cluster.reset()
  await t.rejects(listAtFirstRevision(), { status: 410 })
  const files = readdirSync(cluster.dataDir, { recursive: true, encoding: 'utf8' })
  t.equal(files.filter(name => /snapshot-\d+$/.test(name)).length, 1, "a snapshot has replaced the store's log")
  t.hasStrict(await cluster.check(), { ok: true })
})
