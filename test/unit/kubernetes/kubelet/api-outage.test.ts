// Tests that containers restart from the kubelet's caches while the API server does not respond.

import t from 'tap'
import { Cluster, containersAddress, kubeletAddress, shimAddress } from './single-node-cluster.js'

const inDefault = '/api/v1/namespaces/default'
const main = { name: 'main', image: 'registry.k8s.io/pause:3.10', imagePullPolicy: 'IfNotPresent' }
const withVariables = {
  containers: [{ ...main, envFrom: [{ secretRef: { name: 's' } }, { configMapRef: { name: 'c' } }] }]
}
const volumes = [
  { name: 's', secret: { secretName: 's' } },
  { name: 'c', configMap: { name: 'c' } }
]

function startPod(spec: object, fields = {}): Cluster {
  const cluster = new Cluster({ args: { unknownImages: 'simulate' } })
  cluster.call('POST', `${inDefault}/secrets`, { metadata: { name: 's', namespace: 'default' }, ...fields })
  cluster.call('POST', `${inDefault}/configmaps`, { metadata: { name: 'c', namespace: 'default' }, ...fields })
  cluster.create('a', spec)
  cluster.until('the pod is ready', () => cluster.ready('a'))
  return cluster
}

const killContainer = ({ world }: Cluster) =>
  world.client.call(kubeletAddress, 5_000, 'killPod', { namespace: 'default', name: 'a' })

function restartsWithoutApi(cluster: Cluster, crash: (cluster: Cluster) => unknown = killContainer): boolean {
  cluster.world.setThreadPaused('control-0/apiserver', true)
  crash(cluster)
  cluster.advance(5_000)
  const listed = cluster.world.client.call(containersAddress, 1_000, 'list')
  return listed.value.some(({ phase, config }) => phase === 'running' && config.attempt === 1)
}

t.test('a container with variables from a Secret and a ConfigMap restarts', async t => {
  t.ok(restartsWithoutApi(startPod(withVariables)))
})

t.test('a restarted kubelet fills its caches for the pods that it adopts', async t => {
  const cluster = startPod(withVariables)
  cluster.world.killThread(kubeletAddress)
  cluster.advance(5_000)
  t.ok(restartsWithoutApi(cluster))
})

t.test('a pod keeps its volumes when its runtime dies', async t => {
  const cluster = startPod({ containers: [main], volumes })
  t.ok(restartsWithoutApi(cluster, ({ world }) => world.killThread(shimAddress)))
})

t.test('an object that was not read for six minutes stays cached only if it is mounted or immutable', async t => {
  const rows = [
    ['variables', withVariables, {}, false],
    ['variables and volumes', { ...withVariables, volumes }, {}, true],
    ['immutable variables', withVariables, { immutable: true }, true]
  ] as const
  for (const [title, spec, fields, expected] of rows) {
    const cluster = startPod(spec, fields)
    cluster.advance(361_000)
    t.equal(restartsWithoutApi(cluster), expected, title)
  }
})
