// Tests that updates are validated and stored as they are upstream.

import t from 'tap'
import { TestCluster } from '../fixture-cluster.js'
import { configMap, configMaps, deployment, deployments, pod, pods } from '../samples.js'
import { resultOf, updateCases } from './update-cases.js'

const cluster = await TestCluster.start({
  gates: { featureGates: { HostnameOverride: true, ImageVolume: true, ContainerRestartRules: true } }
})
const plain = await TestCluster.start()
t.teardown(() => [cluster, plain].map(one => one.close()))
await cluster.admitPods()
await plain.admitPods()

t.test('edge-case writes have the same results as upstream', async t => {
  const send = (method, path, body, contentType) => plain.request({ method, path, body, contentType })
  for (const row of updateCases) t.strictSame(await resultOf(row, 'default', send), row[3], row[0])
})

t.test('map keys are stored in lexical order, including keys that look like numbers', async t => {
  const map = { b: '', 9: '', a: '', 10: '' }
  await plain.post(configMaps, configMap('sorted', { metadata: { name: 'sorted', labels: map }, data: map }))
  const { body } = await plain.request({ method: 'GET', path: `${configMaps}/sorted` }, undefined, 0, text => text)
  for (const name of ['labels', 'data']) t.ok(body.includes(`"${name}":{"10":"","9":"","a":"","b":""}`), name)
})

t.test('an object with gated fields can still be labelled after the feature gates are disabled', async t => {
  const gated = {
    hostnameOverride: 'a',
    volumes: [{ name: 'v', image: { reference: 'nginx' } }],
    containers: [{ name: 'c', image: 'nginx', restartPolicy: 'Never', volumeMounts: [{ name: 'v', mountPath: '/v' }] }]
  }
  const web = deployment('gated')
  web.spec.template.spec = gated
  const before = { [pods]: await cluster.post(pods, pod('gated', gated)), [deployments]: await cluster.post(deployments, web) }
  cluster.startServer(1, undefined, { gates: {} })
  await cluster.until('the second API server is ready', () => cluster.facts('control-1/apiserver').ready === true)
  for (const [path, { body: stored }] of Object.entries(before)) {
    const label = { method: 'PATCH', contentType: 'application/merge-patch+json', body: { metadata: { labels: { a: 'a' } } } }
    const { status, body } = await cluster.request({ ...label, path: `${path}/gated` }, undefined, 1)
    t.strictSame([status, body.metadata.generation, body.spec], [200, 1, stored.spec], path)
  }
  const { status, body } = await cluster.request({ method: 'POST', path: pods, body: pod('later', gated) }, undefined, 1)
  t.strictSame([status, body.spec.hostnameOverride], [201, undefined], 'the gated fields are dropped from a new pod')
})
