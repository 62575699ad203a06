// Tests that updates are validated and stored as they are upstream.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'
import { configMap, configMaps, deployment, deployments, pod, pods } from '../sample-objects-and-paths.js'
import { runUpdateCase, updateCases } from './update-cases.js'

const gatedCluster = await TestCluster.start({
  gates: { featureGates: { HostnameOverride: true, ImageVolume: true, ContainerRestartRules: true } }
})
const defaultCluster = await TestCluster.start()
afterFile(() => [gatedCluster, defaultCluster].map(testCluster => testCluster.close()))
await gatedCluster.createDefaultServiceAccount()
await defaultCluster.createDefaultServiceAccount()

t.test('edge-case writes have the same results as upstream', async t => {
  const send = (method, path, body, contentType) => defaultCluster.request({ method, path, body, contentType })
  for (const row of updateCases) t.strictSame(await runUpdateCase(row, 'default', send), row[3], row[0])
})

t.test('map keys are stored in lexical order, including keys that look like numbers', async t => {
  const map = { b: '', 9: '', a: '', 10: '' }
  await defaultCluster.post(configMaps, configMap('sorted', { metadata: { name: 'sorted', labels: map }, data: map }))
  const { body } = await defaultCluster.request(
    { method: 'GET', path: `${configMaps}/sorted` },
    undefined,
    0,
    text => text
  )
  for (const name of ['labels', 'data']) t.ok(body.includes(`"${name}":{"10":"","9":"","a":"","b":""}`), name)
})

t.test('an object with gated fields can still be labelled after the feature gates are disabled', async t => {
  const gatedSpec = {
    hostnameOverride: 'a',
    volumes: [{ name: 'v', image: { reference: 'nginx' } }],
    containers: [{ name: 'c', image: 'nginx', restartPolicy: 'Never', volumeMounts: [{ name: 'v', mountPath: '/v' }] }]
  }
  const web = deployment('gated')
  web.spec.template.spec = gatedSpec
  const before = {
    [pods]: await gatedCluster.post(pods, pod('gated', gatedSpec)),
    [deployments]: await gatedCluster.post(deployments, web)
  }
  gatedCluster.startServer(1, undefined, { gates: {} })
  await gatedCluster.until(
    'the second API server is ready',
    () => gatedCluster.facts('control-1/apiserver').ready === true
  )
  for (const [path, { body: stored }] of Object.entries(before)) {
    const labelRequest = {
      method: 'PATCH',
      contentType: 'application/merge-patch+json',
      body: { metadata: { labels: { a: 'a' } } }
    }
    const { status, body } = await gatedCluster.request({ ...labelRequest, path: `${path}/gated` }, undefined, 1)
    t.strictSame([status, body.metadata.generation, body.spec], [200, 1, stored.spec], path)
  }
  const { status, body } = await gatedCluster.request(
    { method: 'POST', path: pods, body: pod('later', gatedSpec) },
    undefined,
    1
  )
  t.strictSame(
    [status, body.spec.hostnameOverride],
    [201, undefined],
    'the gated field hostnameOverride is dropped from a new pod'
  )
})
