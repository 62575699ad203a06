// cluster.settled() and cluster.reset(). Nothing here waits for a condition: what is read after `settled()` has to be there.

import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { unlessLong } from '../long.js'
import { startRegistry } from './containers/registry.js'
import { whyNoContainers } from './containers/system.js'

const minuteMs = 60_000
// Every delay here is longer than `settled()` waits, so none can have passed in real time.
const cluster = await startCluster({ runtime: 'simulated', threads: 'one', podDelayMs: minuteMs })
t.teardown(() => cluster.stop())
t.afterEach(() => cluster.reset({ clock: true, faults: true }))

const { client } = cluster
const labels = { app: 'a' }
const readinessProbe = { tcpSocket: { port: 80 }, initialDelaySeconds: 120, successThreshold: 2, periodSeconds: 60 }
const container = { name: 'a', image: 'example.com/a', readinessProbe, lifecycle: { preStop: { sleep: { seconds: 60 } } } }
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

/** How far the cluster's clock is ahead, in whole minutes. */
async function minutesAhead(): Promise<number> {
  const { metadata } = await client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { generateName: 'now-' } })
  return Math.abs(Math.round((Date.parse(metadata.creationTimestamp) - Date.now()) / minuteMs))
}

t.test('pods start and stop without real time, and the clock stays', async t => {
  const set = await client.create(workload('StatefulSet'))
  await cluster.settled({ skipWaits: false })
  t.strictSame(await phases(), ['Pending'])
  const revision = await cluster.settled()
  const { metadata, status } = await client.read(set)
  t.equal(status.readyReplicas, 2)
  t.ok(revision >= Number(metadata.resourceVersion))
  await client.delete(set)
  await cluster.settled({ skipWaits: false })
  t.strictSame(await phases(), ['Terminating', 'Terminating'])
  await cluster.settled()
  t.strictSame(await phases(), [])
  t.equal(await minutesAhead(), 0)
})

t.test('a probe that has failed is not waited for', async t => {
  const metadata = { name: 'a', annotations: { 'kabuki.dev/failing-probes': 'readiness' } }
  const pod = await client.create({ apiVersion: 'v1', kind: 'Pod', metadata, spec: template.spec })
  await cluster.settled()
  t.hasStrict((await client.read(pod)).status, { phase: 'Running', containerStatuses: [{ ready: false }] })
})

t.test('minReadySeconds moves the clock, and reset takes it back', async t => {
  const deployment = await client.create(workload('Deployment', { minReadySeconds: 120 }))
  await cluster.settled()
  t.equal((await client.read(deployment)).status.availableReplicas, 2)
  t.equal(await minutesAhead(), 2)
  await cluster.reset()
  t.equal(await minutesAhead(), 2, 'only if it is asked to')
  await cluster.reset({ clock: true })
  t.equal(await minutesAhead(), 0)

  await cluster.advance(11_000)
  await cluster.settled()
  const [lease] = await client.list('coordination.k8s.io/v1', 'Lease', { namespace: 'kube-node-lease' })
  t.ok(Date.parse(lease?.spec.renewTime) < Date.now() + minuteMs, 'the node renews its Lease: timers have kept their lengths')
})

t.test('nothing of a test comes after its reset', async t => {
  await client.create(workload('Deployment', { replicas: 30 }))
  await client.until({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'a' } }, made => made?.status?.observedGeneration)
  await cluster.reset()
  await cluster.settled()
  t.strictSame([await pods(), await client.list('apps/v1', 'ReplicaSet')], [[], []])
  t.strictSame(
    (await cluster.history()).filter(({ changed, resource }) => changed && resource !== 'events' && resource !== 'nodes'),
    []
  )
})

t.test('what a rule holds is no work, and reset ends the rule', async t => {
  const rule = await cluster.chaos.api({ targets: ['scheduler'], verb: 'create', resource: 'pods/binding', hold: 'before' })
  await client.create(workload('StatefulSet'))
  await cluster.settled()
  await rule.held(1, { timeoutMs: 0 })
  await cluster.reset({ faults: true })
  t.strictSame((await cluster.chaos.list()).faults, [])
})

t.test('a client that goes on is named', async t => {
  let isWriting = true
  const writing = (async () => {
    while (isWriting) await minutesAhead()
  })()
  await t.rejects(cluster.settled({ quietMs: 1_000, timeoutMs: 0 }), { name: 'TimeoutError', message: /has not settled after 0 s: \w/ })
  await t.rejects(cluster.settled({ quietMs: 1_000, signal: AbortSignal.timeout(10) }), { message: /aborted/ })
  isWriting = false
  await writing
  await t.rejects(cluster.settled({ quietMs: -1 }), /quietMs must be between 0 and 30000/)
})

t.test('a program whose child computes in silence is not quiet', { skip: process.platform !== 'linux' && 'only Linux tells' }, async t => {
  const program = await cluster.run(['sh', '-c', '(i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done; : > {dir}/done); sleep 600'])
  t.teardown(() => program.stop())
  await cluster.settled({ quietMs: 10 })
  t.ok(existsSync(`${program.dir}/done`))
})

const skip = unlessLong

t.test('on threads of their own, with stand-ins and three stores', { skip }, async t => {
  const whole = await startCluster({ stores: 3, nodes: 2 })
  t.teardown(() => whole.stop())
  const nginx = { name: 'a', image: 'nginx', readinessProbe: { tcpSocket: { port: 80 }, initialDelaySeconds: 60 } }
  const set = await whole.client.create(workload('StatefulSet', { template: { ...template, spec: { containers: [nginx] } } }))
  await whole.settled({ timeoutMs: 50_000 })
  t.equal((await whole.client.read(set)).status.readyReplicas, 2)

  await whole.chaos.kill('store:leader', { stayDown: true })
  await whole.reset({ clock: true, faults: true })
  await whole.advance(120_000)
  const isReady = ({ type, status }: { type: string; status: string }): boolean => type === 'Ready' && status === 'True'
  const nodes = await whole.client.list('v1', 'Node')
  t.strictSame(
    nodes.map(({ status }) => status.conditions.some(isReady)),
    [true, true]
  )
  t.hasStrict(await whole.check(), { ok: true })
})

t.test('a real server that fails its first probe is waited for', { skip: skip || (whyNoContainers() ?? false) }, async t => {
  const cache = mkdtempSync(`${tmpdir()}/kabuki-settled-`)
  process.env.XDG_CACHE_HOME = cache
  const [registry, real] = await Promise.all([startRegistry(['busybox']), startCluster({ runtime: 'runc', nodes: 1 })])
  t.teardown(async () => {
    await Promise.all([registry.stop(), real.stop()])
    rmSync(cache, { recursive: true })
  })
  const command = ['sh', '-c', 'sleep 1; exec httpd -f']
  const server = { name: 'a', image: registry.image('busybox'), command, readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 3 } }
  const pod = await real.client.create({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec: { containers: [server] } })
  await real.settled({ timeoutMs: minuteMs })
  t.hasStrict((await real.client.read(pod)).status, { containerStatuses: [{ ready: true }] })
})

t.test('the store forgets the tests before the last', { skip }, async t => {
  const first = await cluster.reset()
  const listThen = () => client.request('GET', `/api/v1/configmaps?resourceVersionMatch=Exact&resourceVersion=${first}`)
  for (let count = 0; count < 1_100; count++) await minutesAhead()
  await cluster.reset()
  await t.resolves(listThen())
  await cluster.reset()
  await t.rejects(listThen(), { status: 410 })
  const files = readdirSync(cluster.dataDir, { recursive: true, encoding: 'utf8' })
  t.equal(files.filter(name => /snapshot-\d+$/.test(name)).length, 1, 'and a snapshot has replaced its log')
  t.hasStrict(await cluster.check(), { ok: true })
})
