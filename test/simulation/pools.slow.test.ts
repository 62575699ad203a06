// Pools of nodes, and nodes that come and go while the cluster runs.

import t from 'tap'
import { Cluster, inDefault } from './simulated-cluster.js'

const longName = 'ip-10-0-1-23.region-1.compute.internal'
const role = 'node-role.kubernetes.io/gpu'
const pools = {
  general: { nodes: 2, cpu: 4, allocatable: '75%', zones: ['a', 'b'] },
  gpu: { nodes: 1, capacity: { 'nvidia.com/gpu': 1 }, labels: { [role]: '' }, taints: ['gpu=true:NoSchedule'] }
}
const nodeNames = (cluster: Cluster): string[] =>
  cluster.get('/api/v1/nodes').items.map(({ metadata }) => metadata.name)
const isRunning = (cluster: Cluster, node: string): boolean => cluster.world.isRunning(`${node}/kubelet`)

function addNode(cluster: Cluster, request: object): string {
  const name = cluster.resultOf(cluster.host.addNode(request))
  cluster.until(`${name} is Ready`, () => nodeNames(cluster).includes(name) && cluster.nodeStatus(name) === 'True')
  return name
}

function serveOn(cluster: Cluster, nodeName: string): void {
  const spec = { nodeName, containers: [{ name: 'main', image: 'nginx' }] }
  cluster.request('POST', `${inDefault}/pods`, { metadata: { name: 'web', labels: { app: 'web' } }, spec })
  cluster.request('POST', `${inDefault}/services`, {
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] }
  })
  cluster.wait(10)
}

const callFrom = (cluster: Cluster, node: string): boolean =>
  cluster.resultOf(cluster.host.probe({ name: 'web', namespace: 'default', node })).isAnswered

t.test('pods find the labels, taints and allocatable resources of their pools', async t => {
  const cluster = new Cluster({ pools, stores: 1 })
  const nodeOf = (pod: string) => cluster.get(`${inDefault}/pods/${pod}`).spec.nodeName
  const asking = resources => ({ containers: [{ name: 'main', image: 'nginx', resources }] })
  const gpuPod = { nodeSelector: { [role]: '' }, tolerations: [{ key: 'gpu', operator: 'Exists' }] }
  cluster.runPod('trainer', { ...gpuPod, ...asking({ limits: { 'nvidia.com/gpu': '1' } }) })
  t.equal(nodeOf('trainer'), 'gpu-1')
  cluster.createPod('large', asking({ requests: { cpu: '3500m' } }))
  cluster.wait(2)
  t.equal(nodeOf('large'), undefined, 'it fits in the capacity, but not in what is allocatable')

  cluster.request('PATCH', '/api/v1/nodes/gpu-1', { metadata: { labels: { [role]: null } } })
  cluster.inject('kill', 'pool/gpu')
  cluster.wait(20)
  t.match(cluster.get('/api/v1/nodes/gpu-1').status.nodeInfo.bootID, /^gpu-1-/, 'it registers without that label')

  t.strictSame(cluster.inject('kill', 'pool/gen*', { stayDown: true }).targets, ['general-1', 'general-2'])
  t.type(cluster.host.revisionOf('Pod'), 'number', 'a fault of a node does not count as one of the API')
  t.throws(() => cluster.inject('kill', 'pool/db'), /there is no pool "db": the pools are general, gpu/)
  t.throws(() => cluster.inject('terminate', 'gpu-1'), /not a cloud instance/)
  for (let count = 0; count < 2; count++) cluster.resultOf(cluster.host.addNode({ pool: 'general' }))
  cluster.inject('skew', 'pool/general', { by: '1s' })
  t.match(cluster.host.cluster.activeFaults.at(-1).sentence, /4 nodes of pool\/general/)
})

t.test('an added node with a dotted name serves, calls, fails and is removed like any other', async t => {
  const cluster = new Cluster({ pools, stores: 1 })
  serveOn(cluster, longName)
  t.notOk(callFrom(cluster, 'general-1'))
  addNode(cluster, { pool: 'general', name: longName })
  cluster.wait(10)
  t.equal(cluster.get(`/api/v1/nodes/${longName}`).spec.providerID, `kabuki://a/${longName}`)
  t.ok(callFrom(cluster, 'general-1'))
  t.ok(callFrom(cluster, longName))
  cluster.inject('cut', longName)
  t.notOk(callFrom(cluster, 'general-1'))
  t.strictSame(cluster.inject('kill', 'zone/a', { stayDown: true }).targets, ['general-1', longName])

  cluster.resultOf(cluster.host.removeNode(longName))
  t.strictSame(
    cluster.host.cluster.activeFaults.flatMap(({ targets }) => targets),
    ['general-1']
  )
  cluster.wait(20)
  t.notOk(isRunning(cluster, longName))
  t.throws(() => cluster.inject('kill', longName), /there is no actor, thread or machine/)
  t.throws(() => cluster.resultOf(cluster.host.removeNode('control-0')), /runs no node "control-0"/)

  addNode(cluster, { pool: 'general', name: longName })
  cluster.wait(20)
  t.ok(callFrom(cluster, 'general-2'), 'a node of the same name starts healthy')
  cluster.resultOf(cluster.host.removeNode('general-2'))
  t.equal(addNode(cluster, { pool: 'general' }), 'general-3', 'a generated name is new')
  t.notOk(isRunning(cluster, 'general-2'))
})

t.test('the first node of an empty pool brings the network, and gets the active faults of pods', async t => {
  const cluster = new Cluster({ pools: { spare: { nodes: 0 } }, stores: 1 })
  cluster.createPod('stuck', { containers: [{ name: 'main', image: 'redis' }] })
  cluster.inject('fail-pull', 'pod/stuck')
  const name = addNode(cluster, { pool: 'spare' })
  serveOn(cluster, name)
  t.ok(callFrom(cluster, name))
  const { containerStatuses } = cluster.get(`${inDefault}/pods/stuck`).status
  t.match(containerStatuses[0].state.waiting.reason, /ErrImagePull|ImagePullBackOff/)
})
