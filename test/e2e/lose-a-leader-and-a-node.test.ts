// Takes one journey through a real cluster, with the real kubectl. The files in `e2e` check each part of it in depth.

import { get } from 'node:http'
import t from 'tap'
import { TestCluster, until } from '../e2e/cli-cluster-harness.js'
import { evictionMs, tolerations } from './short-toleration.js'

const isReady = (object): boolean =>
  object.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True')

const fetchStatus = (url: string): Promise<number> =>
  new Promise((resolve, reject) => {
    const request = get(url, { agent: false, timeout: 10_000 }, response => resolve(response.resume().statusCode))
    request.on('timeout', () => request.destroy(new Error('the Service did not respond')))
    request.on('error', reject)
  })

t.test('a Deployment survives the loss of the store leader and of a node', async t => {
  const cluster = await TestCluster.up()
  t.teardown(() => cluster.end('SIGKILL'))
  const readyPods = async () =>
    (await cluster.get('pods', '-l', 'app=web')).items.filter(pod => isReady(pod) && !pod.metadata.deletionTimestamp)
  const storeLeader = async () => (await cluster.status()).leaders.store

  await cluster.kubectlOk('create', 'deployment', 'web', '--image=nginx', '--replicas=3')
  await cluster.kubectlOk(
    'patch',
    'deployment',
    'web',
    '-p',
    JSON.stringify({ spec: { template: { spec: { tolerations } } } })
  )
  await cluster.kubectlOk('expose', 'deployment', 'web', '--type=NodePort', '--port=80')
  t.match(await cluster.kubectlOk('rollout', 'status', 'deployment/web'), /successfully rolled out/)
  const service = await cluster.get('service', 'web')
  const url = `http://127.0.0.1:${service.spec.ports[0].nodePort}/`
  t.equal(await until('the Service responds', () => fetchStatus(url)), 200)

  const oldLeader = await until('the store has a leader', storeLeader)
  await cluster.kabukiOk('chaos', 'kill', oldLeader, '--stay-down')
  await until('another member leads', async () => ![oldLeader, undefined].includes(await storeLeader()))
  await until('the store accepts a write', () =>
    cluster.kubectlOk('label', '--overwrite', 'service', 'web', 'election=over')
  )
  t.hasStrict(await cluster.get('service', 'web'), {
    metadata: { uid: service.metadata.uid, labels: { election: 'over' } }
  })

  const [pod] = await until('a pod is ready', async () => {
    const pods = await readyPods()
    return pods.length > 0 && pods
  })
  const lostNode = pod.spec.nodeName
  await cluster.kabukiOk('chaos', 'kill', lostNode, '--stay-down')
  await cluster.kabukiOk('clock', 'advance', `${evictionMs}ms`)
  t.notOk(isReady(await cluster.get('node', lostNode)), 'the node is not Ready')
  await until('three pods are ready on the other nodes', async () => {
    const pods = await readyPods()
    return pods.filter(({ spec }) => spec.nodeName !== lostNode).length === 3
  })
  t.ok(
    (await cluster.get('pod', pod.metadata.name)).metadata.deletionTimestamp,
    'the pod on the lost node is terminating'
  )
  t.equal(await until('the Service responds again', () => fetchStatus(url)), 200)
  t.equal(await cluster.end(), 0, 'the cluster stops cleanly')
})
