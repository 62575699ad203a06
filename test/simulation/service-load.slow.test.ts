// Tests what a flood of a Service does to a simulated cluster. The expected numbers follow from the pods' limits.

import t from 'tap'
import { SimulatedHost } from '../../lib/hosts/simulator/experiment/index.js'
import { clusterActors as cast } from '../../lib/hosts/simulator/node/cluster-seed.js'
import { runInSimulator } from '../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readExperiment } from '../../lib/tools/chaos/experiment/index.js'
import { container, exportOf, node, pod } from '../unit/tools/exports/exported-objects.js'
import { Cluster, conditionOf, inDefault } from './simulated-cluster.js'

const deployments = '/apis/apps/v1/namespaces/default/deployments'
const limited = { ports: [{ containerPort: 80 }], resources: { limits: { cpu: '100m' } } }

function deploymentOf(name: string, replicas: number, container = {}, annotations = {}) {
  const labels = { app: name }
  const spread = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'ScheduleAnyway' }
  const spec = {
    containers: [{ name: 'web', image: 'nginx', ...limited, ...container }],
    topologySpreadConstraints: [{ ...spread, labelSelector: { matchLabels: labels } }]
  }
  const template = { metadata: { labels, annotations }, spec }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { replicas, selector: { matchLabels: labels }, template }
  }
}

const serviceOf = (name: string, spec = {}) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80 }], ...spec }
})

class LoadedCluster extends Cluster {
  pods(name: string) {
    return this.get(`${inDefault}/pods?labelSelector=app%3D${name}`).items
  }

  serve(name: string, replicas: number, container = {}, annotations = {}): void {
    this.request('POST', deployments, deploymentOf(name, replicas, container, annotations))
    this.request('POST', `${inDefault}/services`, serviceOf(name))
    const ready = () => this.pods(name).filter(pod => conditionOf(pod, 'Ready') === 'True')
    this.until(`${name} is ready`, () => ready().length === replicas)
    this.wait(2)
  }

  flood(name: string, options: object): string {
    const outcome = this.inject('flood', `service/${name}`, options)
    if (!outcome.ok) throw new Error(outcome.text)
    return outcome.id
  }

  countsOf(id: string) {
    const { faults, ended } = this.resultOf(this.host.cluster.list())
    return [...ended, ...faults].findLast(record => record.id === id).flood
  }

  /** Floods for this long, and waits until the queues are empty. */
  floodFor(seconds: number, name: string, options: object, during = () => {}) {
    const id = this.flood(name, { forMs: 1000 * seconds, timeout: '1s', ...options })
    during()
    this.until('the flood has ended', () => !this.host.cluster.activeFaults.some(fault => fault.id === id))
    this.inject('heal', [], { all: true })
    this.until('every call has a result', () => this.countsOf(id).open === 0)
    this.wait(7)
    return this.countsOf(id)
  }

  milliCoresOf(name: string): number[] {
    const { items } = this.get(`/apis/metrics.k8s.io/v1beta1/namespaces/default/pods?labelSelector=app%3D${name}`)
    return items.map(({ containers }) => Math.round(Number.parseInt(containers[0].usage.cpu, 10) / 1e6))
  }

  restartsOf(name: string): number {
    return this.pods(name).reduce((sum, { status }) => sum + (status.containerStatuses?.[0].restartCount ?? 0), 0)
  }
}

const isNear = (t, actual: number, expected: number, tolerance: number, title: string) =>
  t.ok(Math.abs(actual - expected) <= tolerance, title, { actual, expected })

const cluster = new LoadedCluster({ nodes: 2, stores: 1 })
cluster.serve('web', 2)
const [first] = cluster.pods('web')

t.test('a flood that cannot work is rejected, and is not active afterwards', async t => {
  for (const [name, spec] of Object.entries({
    headless: { clusterIP: 'None' },
    manual: { selector: undefined },
    mistyped: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] }
  }))
    cluster.request('POST', `${inDefault}/services`, serviceOf(name, spec))
  cluster.wait(3)
  for (const [name, message] of [
    ['missing', /there is no Service missing in the namespace default/],
    ['web:81', /has no TCP port 81/],
    ['headless', /is headless/],
    ['manual', /has no selector/],
    ['mistyped', /nothing shows that pod\/web-\S+ listens on port 8080/]
  ] as const)
    t.throws(() => cluster.flood(name, { rate: 1 }), message)
  t.strictSame(cluster.host.cluster.activeFaults, [])
})

t.test('pods serve what their limits allow, and the rest times out', async t => {
  const light = cluster.floodFor(10, 'web', { rate: 100 })
  isNear(t, light.sent, 1_000, 3, 'the calls leave at the rate')
  t.hasStrict(light, { succeeded: light.sent, open: 0 })
  // Two pods serve 200 calls a second, and the full queue of each takes 5.1 s.
  const patient = cluster.floodFor(20, 'web', { rate: 500, timeout: '6s' })
  isNear(t, patient.succeeded, 20 * 200 + 2 * 511, 250, 'a patient client gets all that the pods can do')
  const crushing = cluster.floodFor(5, 'web', { rate: 1_000_000, timeout: '6s' }, () =>
    cluster.inject('kill', 'pod/app=web')
  )
  t.ok(crushing.succeeded <= 11 * 200 + 2 * 511, 'no rate gets more, also across a restart', { crushing })
  // The queue of each grows by 1.5 s in every second.
  const impatient = cluster.floodFor(20, 'web', { rate: 500 })
  isNear(t, impatient.succeeded, 500 / 1.5, 130, 'the pods otherwise work for clients that have left')
  t.hasStrict(impatient, { timedOut: impatient.sent - impatient.succeeded, failed: 0, open: 0 })
})

t.test('a flood takes as many messages at any rate', async t => {
  const handled = t.capture(cluster.world.trace, 'recordHandled')
  const messagesAt = (rate: number) => {
    cluster.floodFor(10, 'web', { rate })
    return handled().filter(({ args: [, { to }] }) => /flooder|shim|fabric/.test(to)).length
  }
  const ratio = messagesAt(1_000_000) / messagesAt(100)
  t.ok(ratio < 1.3, 'ten thousand times the calls take about the same', { ratio })
})

t.test('a rate can rise, and each node can send it', async t => {
  isNear(t, cluster.floodFor(10, 'web', { rate: 10, toRate: 50, over: '5s' }).sent, 400, 3, 'a ramp')
  isNear(t, cluster.floodFor(5, 'web', { rate: 10, fromNodes: true }).sent, 100, 3, 'two clients')
})

t.test('the calls feel the faults of links, and outlast a short pause', async t => {
  const under = (action, targets, fault, flood = {}) =>
    cluster.floodFor(8, 'web', { rate: 40, fromNodes: true, ...flood }, () => cluster.inject(action, targets, fault))
  const nodes = ['worker-1', 'worker-2']
  isNear(t, under('cut', nodes, {}).failed, 320, 15, 'a cut refuses the calls to the other node')
  isNear(t, under('partition', nodes, {}).timedOut, 320, 15, 'a partition lets them time out')
  isNear(t, under('slow', nodes, { by: '100ms' }).latencyMs.p99, 420, 25, 'a call takes two round trips')
  const pod = `pod/${first.metadata.name}`
  isNear(t, under('pause', pod, { for: '4s' }).timedOut, 160, 45, 'a long pause')
  t.hasStrict(under('pause', 'worker-1', { for: '2s' }, { timeout: '5s' }), { timedOut: 0, failed: 0 })
})

t.test('retries hide a dead pod, and add to the load', async t => {
  const cut = () => cluster.inject('cut', ['worker-1', 'worker-2'])
  const atOnce = cluster.floodFor(8, 'web', { rate: 40, retries: 2 }, cut)
  isNear(t, atOnce.failed, 320 / 8, 4, 'three attempts fail for an eighth')
  isNear(t, atOnce.retries, 160 + 80, 12, 'half of each attempt is repeated')
  const later = cluster.floodFor(2, 'web', { rate: 40, retries: 2, backoff: '30s' }, cut)
  t.hasStrict(later, { retries: 0, open: 0 }, 'the end of the flood ends the wait for a retry')
  const storm = retries =>
    cluster.floodFor(25, 'web', { rate: 120, retries }, () => cluster.inject('pause', 'pod/app=web', { for: '4s' }))
  t.ok(storm(0).succeeded > 1_800, 'without retries, the pods catch up after a pause')
  t.ok(storm(5).succeeded < 100, 'with them, they never do')
})

t.test('a change of the price or the limit applies to a running container', async t => {
  cluster.serve('one', 1)
  const path = `${inDefault}/pods/${cluster.pods('one')[0].metadata.name}`
  const failedShare = () => {
    const { sent, succeeded } = cluster.floodFor(6, 'one', { rate: 60, timeout: '500ms' })
    return Math.round(1 - succeeded / sent)
  }
  t.equal(failedShare(), 0)
  cluster.request('PATCH', path, { metadata: { annotations: { 'kabuki.dev/call-cpu': '3ms' } } })
  t.equal(failedShare(), 1)
  const resized = cluster.get(path)
  resized.spec.containers[0].resources.limits.cpu = '500m'
  cluster.request('PUT', `${path}/resize`, resized)
  t.equal(failedShare(), 0)
  cluster.request('PATCH', path, { metadata: { annotations: { 'kabuki.dev/call-cpu': '3' } } })
  cluster.wait(1)
  t.equal(cluster.get(`${inDefault}/events?fieldSelector=reason%3DInvalidAnnotation`).items.length, 1)
})

t.test('the metrics show the load late, and a new pod not at once', async t => {
  cluster.serve('metered', 1, {}, { 'kabuki.dev/cpu-usage': '20m' })
  t.strictSame(cluster.milliCoresOf('metered'), [])
  cluster.wait(40)
  const id = cluster.flood('metered', { rate: 50 })
  const seconds = cluster.until('the load shows', () => cluster.milliCoresOf('metered')[0] === 70)
  t.ok(seconds >= 10 && seconds <= 70, 'the calls add to the steady usage', { seconds })
  cluster.inject('heal', 'service/metered')
  t.notOk(cluster.host.cluster.activeFaults.some(fault => fault.id === id))
})

t.test('only probes of the port wait behind the calls, also after a restart of the kubelet', async t => {
  const livenessOf = handler => ({ livenessProbe: { ...handler, periodSeconds: 2 } })
  const handlers = {
    http: { httpGet: { port: 80 } },
    tcp: { tcpSocket: { port: 80 } },
    exec: { exec: { command: ['true'] } }
  }
  for (const [name, handler] of Object.entries(handlers)) cluster.serve(name, 1, livenessOf(handler))
  for (const name of Object.keys(handlers)) cluster.flood(name, { rate: 120, timeout: '1s' })
  cluster.wait(1)
  cluster.inject('kill', 'worker-*/kubelet')
  cluster.wait(20)
  t.strictSame(
    Object.keys(handlers).map(name => cluster.restartsOf(name)),
    [1, 0, 0]
  )
  const { items } = cluster.get(`${inDefault}/events?fieldSelector=reason%3DUnhealthy`)
  t.match(items[0].message, /^Liveness probe failed: Get "http:\/\/[\d.]+:80\/": context deadline exceeded/)
  for (const name of ['tcp', 'exec']) cluster.flood(name, { rate: 10_000, timeout: '1s' })
  cluster.wait(12)
  t.strictSame([cluster.restartsOf('tcp') > 0, cluster.restartsOf('exec')], [true, 0], 'a full queue drops a dial')
  cluster.inject('heal', [], { all: true })
})

t.test('calls go to a dead pod until the endpoints change', async t => {
  const id = cluster.flood('web', { rate: 40, timeout: '1s' })
  cluster.inject('kill', first.spec.nodeName, { power: true, stayDown: true })
  const seconds = cluster.until('the node is lost', () => cluster.nodeStatus(first.spec.nodeName) === 'Unknown')
  cluster.wait(15)
  isNear(t, cluster.countsOf(id).timedOut, 20 * seconds, 40, 'half of the calls timed out until then')
})

t.test('many starts wait for the cores of a small node, except with quick timing', async t => {
  const secondsToStart = (timing: string) => {
    const small = new LoadedCluster({ pools: { small: { nodes: 1, cpu: 0.5 } }, stores: 1, timing })
    small.request('POST', deployments, deploymentOf('many', 20, { resources: {} }))
    const running = () => small.pods('many').filter(({ status }) => status.phase === 'Running')
    return small.until('all pods run', () => running().length === 20)
  }
  isNear(t, secondsToStart('kubernetes'), (20 * 0.317) / 0.5 + 1, 1.5, 'each start takes 0.3 s of a core')
  t.ok(secondsToStart('quick') < 2)
})

t.test('an exported pod has its limit, and its usage leaves a flood the rest', async t => {
  const exported = pod('web', 'n1', undefined, { spec: { containers: [container(limited)] } })
  Object.assign(exported.metadata, { labels: { app: 'web' }, annotations: { 'kabuki.dev/cpu-usage': '60m' } })
  const service = { ...serviceOf('web'), metadata: { name: 'web', namespace: 'shop' } }
  const experiment = { cluster: { stores: 1 }, export: exportOf([node('n1'), exported, service]) }
  const host = new SimulatedHost(experiment, { cast, seed: 1 })
  const wait = (seconds: number) => host.cluster.world.run(host.nowMs() + 1000 * seconds)
  host.start()
  const timeoutsAt = (rate: number) => {
    wait(10)
    host.inject({ action: 'flood', targets: ['service/shop/web'], rate, timeout: '1s', for: '10s' })
    wait(15)
    return host.cluster.list().value.ended.at(-1).flood.timedOut
  }
  t.equal(timeoutsAt(30), 0)
  t.ok(timeoutsAt(50) > 250)
})

function run(fields: object) {
  const text = JSON.stringify({ cluster: { nodes: 2, stores: 1 }, ...fields })
  return runInSimulator(
    readExperiment('load.json', text, () => []),
    { seed: 1 }
  )
}

t.test("a probe's calls cost CPU time, which an autoscaler sees", async t => {
  const target = { type: 'Utilization', averageUtilization: 50 }
  const autoscaler = {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'web' },
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      maxReplicas: 20,
      metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }]
    }
  }
  const container = { image: 'registry.k8s.io/hpa-example', resources: { requests: { cpu: '110m' } } }
  // Ten calls a second of 20 ms each need four pods at 55m.
  const { result } = await run({
    manifests: [deploymentOf('web', 1, container), serviceOf('web'), autoscaler],
    probes: [{ call: 'service/web' }],
    steps: [{ wait: '70s' }, { expect: { get: 'pods', count: 4 } }]
  })
  t.equal(result, 'passed')
})

t.test('a bound on latency has a verdict, unless calls are free', async t => {
  const resultOf = async (atMost: string, timing: string, steps: object[] = []) => {
    const { result } = await run({
      cluster: { nodes: 1, stores: 1, timing },
      manifests: [
        deploymentOf('web', 1, { resources: { limits: { cpu: 1 } } }, { 'kabuki.dev/call-cpu': '30ms' }),
        serviceOf('web')
      ],
      probes: [{ call: 'service/web', latency: { p90: { atMost } } }],
      steps: [...steps, { wait: '5s' }]
    })
    return result
  }
  const flood = { fault: { action: 'flood', targets: ['service/web'], rate: 28 } }
  t.equal(await resultOf('40ms', 'kubernetes'), 'passed')
  t.equal(await resultOf('20ms', 'kubernetes'), 'failed')
  t.equal(await resultOf('40ms', 'kubernetes', [flood]), 'failed')
  t.equal(await resultOf('40ms', 'quick'), 'error')
})
