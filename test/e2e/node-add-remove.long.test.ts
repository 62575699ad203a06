// Tests adding and removing nodes while a cluster is running.

import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { skipUnlessLong } from '../support/long.js'
import { portStart, TestCluster, until } from './cli-cluster-harness.js'

const skip = skipUnlessLong
const waitTimeoutMs = 60_000

t.test('a node can be added to a cluster without nodes, and reset removes it', { skip }, async t => {
  const cluster = await startCluster({ nodes: 0, threads: 'one', port: portStart })
  t.teardown(() => cluster.stop())
  const { client } = cluster
  await t.rejects(cluster.nodes.add({ labels: { 'a b': 'c' } }), /no node was added: .*metadata\.labels/)
  await t.rejects(cluster.nodes.add({ capacity: { pods: 251 } }), /addresses for 250 pods/)
  await t.rejects(cluster.nodes.add({ capacity: { cpu: 'lots' } }), /quantities must look like .*: lots$/)
  await t.rejects(cluster.nodes.add({ name: 'Big' }), /not a valid node name/)
  await t.rejects(cluster.nodes.remove('worker-1'), /runs no node "worker-1"/)
  const name = await cluster.nodes.add({ labels: { 'node-role.kubernetes.io/edge': '' }, capacity: { cpu: '2000m' } })
  const node: any = await client.read({ apiVersion: 'v1', kind: 'Node', metadata: { name } })
  t.strictSame(
    [name, node.metadata.labels['node-role.kubernetes.io/edge'], node.status.allocatable.cpu],
    ['worker-1', '', '2']
  )
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p' },
    spec: { containers: [{ name: 'c', image: 'registry.k8s.io/pause:3.10' }] }
  }
  await until('the pod is created', () => client.create(pod), waitTimeoutMs)
  await client.until(pod, current => current?.status?.phase === 'Running')
  t.strictSame((await client.list('storage.k8s.io/v1', 'StorageClass')).length, 1)
  await cluster.reset()
  t.strictSame(await client.list('v1', 'Node'), [])
  await t.rejects(cluster.chaos.kill(name), /worker-1/)
})

t.test('added nodes serve traffic, can be removed during a fault, and survive a restart', { skip }, async t => {
  const args = ['--nodes', '2', '--stores', '1', '--zones', 'a,b']
  let cluster = await TestCluster.up({ args })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const nodes = async (): Promise<string[]> => (await cluster.get('nodes')).items.map(({ metadata }) => metadata.name)
  const webPodNodes = async (): Promise<string[]> =>
    (await cluster.get('pods', '-l', 'app=web')).items
      .filter(({ status }) => status.phase === 'Running')
      .map(({ spec }) => spec.nodeName)
  const fetchFrom = (pod: string) =>
    until(`${pod} reaches web`, () => cluster.kubectlOk('exec', pod, '--', 'wget', '-qO-', '-T2', 'web'), waitTimeoutMs)
  const run = async (name: string, spec: object): Promise<void> => {
    await cluster.kubectlOk(
      'run',
      name,
      '--image=busybox',
      `--overrides=${JSON.stringify({ spec })}`,
      '--',
      'sleep',
      '3600'
    )
    await cluster.kubectlOk('wait', '--for=condition=Ready', `pod/${name}`)
  }

  t.equal(
    await cluster.kabukiOk('node', 'add', '--zone', 'c', '--memory', '4Gi'),
    'added worker-3 in zone c; it is ready\n'
  )
  await cluster.kubectlOk('cordon', 'worker-1', 'worker-2')
  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx')
  await cluster.kubectlOk('expose', 'deployment', 'web', '--port=80')
  await cluster.kubectlOk('rollout', 'status', 'deployment/web')
  await cluster.kubectlOk('uncordon', 'worker-1', 'worker-2')
  t.strictSame(await webPodNodes(), ['worker-3'])
  t.equal((await cluster.get('node', 'worker-3')).spec.providerID, 'kabuki://c/worker-3')
  await run('old', { nodeName: 'worker-1' })
  t.match(await fetchFrom('old'), /nginx/, 'a pod on an old node reaches a pod on the new node')

  await cluster.kabukiOk('node', 'add', '--label', 'disk=ssd', '--taint', 'gpu=true:NoSchedule')
  await run('new', { nodeSelector: { disk: 'ssd' }, tolerations: [{ key: 'gpu', operator: 'Exists' }] })
  t.match(await fetchFrom('new'), /nginx/, 'a pod on a new node resolves and reaches a Service')

  await cluster.kabukiOk('chaos', 'pause', 'worker-3')
  await cluster.kabukiOk('chaos', 'cut', 'worker-3')
  t.equal(await cluster.kabukiOk('node', 'remove', 'worker-3'), 'removed worker-3, and deleted its pod\n')
  await cluster.kabukiOk('chaos', 'kill', 'worker-2', '--stay-down')
  await cluster.kabukiOk('node', 'remove', 'worker-2')
  await until('web runs elsewhere', async () => String(await webPodNodes()) === 'worker-1', waitTimeoutMs)
  t.match(await fetchFrom('new'), /nginx/)
  const { machines, faults, actors } = await cluster.status()
  t.strictSame([machines.map(({ name }) => name), faults], [['control-0', 'worker-1', 'worker-4'], []])
  t.strictSame(
    actors.filter(({ restarts }) => restarts > 0),
    [],
    'nothing else restarted'
  )

  await cluster.end('SIGKILL')
  cluster = await TestCluster.up({ args, dataDir: cluster.dataDir })
  t.strictSame(await nodes(), ['worker-1', 'worker-4'])
  t.match(await fetchFrom('new'), /nginx/)
  await cluster.kabukiOk('node', 'add', 'worker-2')
  t.strictSame(await nodes(), ['worker-1', 'worker-2', 'worker-4'])
})

t.test(
  'a pod fault also applies on a node added later, and removing the node violates no invariant',
  { skip },
  async t => {
    const cluster = await startCluster({ runtime: 'simulated', port: portStart })
    t.teardown(() => cluster.stop())
    const { client } = cluster
    await cluster.break({ action: 'fail-pull', targets: ['pod/app=late'] })
    const nodeName = await cluster.nodes.add()
    const spec = { nodeName, containers: [{ name: 'c', image: 'nginx' }] }
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', labels: { app: 'late' } }, spec }
    await client.create(pod)
    await client.until(pod, current =>
      /Pull/.test(current?.status?.containerStatuses?.[0]?.state?.waiting?.reason ?? '')
    )
    await cluster.nodes.remove(nodeName)
    t.strictSame(await client.list('v1', 'Pod'), [])
    const verdict = await cluster.check()
    t.ok(verdict.ok, verdict.text)
  }
)

t.test('nodes of pools, and those with any name, keep their addresses when the pools change', { skip }, async t => {
  const name = 'ip-10-0-1-23.a-region-with-a-long-name-1.compute.internal.test'
  const argsFor = (count: number) => ['--stores=1', `--pool=web=${count},cpu=2,zone=a,zone=b`, '--pool=db=1']
  let cluster = await TestCluster.up({ args: argsFor(1) })
  t.teardown(async () => {
    await cluster.end()
    cluster.remove()
  })
  const rangesOf = async () =>
    (await cluster.get('nodes')).items.map(
      ({ metadata, status }) => `${metadata.name}@${status.addresses[0].address.split('.')[2]}`
    )
  t.equal(await cluster.kabukiOk('node', 'add', name, '--pool', 'web'), `added ${name} in zone b; it is ready\n`)
  const overrides = `--overrides=${JSON.stringify({ spec: { nodeSelector: { 'kubernetes.io/hostname': name } } })}`
  await cluster.kubectlOk('run', 'p', '--image=busybox', overrides, '--', 'sh', '-c', 'echo started; sleep 3600')
  await cluster.kubectlOk('wait', '--for=condition=Ready', 'pod/p')
  t.equal(await cluster.kubectlOk('exec', 'p', '--', 'echo', 'hello'), 'hello\n')
  t.equal(await cluster.kubectlOk('logs', 'p'), 'started\n')
  t.match(await cluster.kabukiOk('status'), /^web +b +up +1 container +1 node$/m)
  t.match(await cluster.kabukiOk('chaos', 'pause', 'pool/db'), /paused machine db-1/)
  t.match(await cluster.kabukiOk('why', 'pool/db'), /db-1/)

  await cluster.end('SIGKILL')
  cluster = await TestCluster.up({ args: argsFor(2), dataDir: cluster.dataDir })
  t.strictSame(await rangesOf(), ['db-1@2', `${name}@3`, 'web-1@1', 'web-2@4'])
  t.equal(await cluster.kabukiOk('node', 'remove', name), `removed ${name}, and deleted its pod\n`)
})
