// Tests that a test need not wait for the back-off of the components' informers, and how kube-proxy's informers start.

import t from 'tap'
import { useSharedCluster } from './shared-cluster.js'

const cluster = await useSharedCluster()
const { client } = cluster
const createPod = (name: string) =>
  client.create({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { containers: [{ name: 'main', image: 'nginx' }] }
  })
const phaseOf = async (name: string) =>
  (await client.request('GET', `/api/v1/namespaces/default/pods/${name}`)).status.phase

t.test('settled() passes the back-off after every restart of the API server', async t => {
  for (let round = 0; round < 4; round++) {
    await cluster.chaos.kill('control-0/apiserver')
    await cluster.settled()
    await createPod(`pod-${round}`)
    await cluster.settled()
    t.equal(await phaseOf(`pod-${round}`), 'Running')
  }
})

t.test('settled() returns while an informer keeps failing, and lets it recover afterwards', async t => {
  const rule = await cluster.chaos.api({ targets: ['worker-1/kubelet'], verb: 'list', resource: 'pods', fail: 403 })
  await cluster.chaos.api({ targets: ['worker-1/kubelet'], resource: 'pods', watch: 'expire', times: 1 })
  await createPod('late')
  await cluster.settled()
  t.equal(await phaseOf('late'), 'Pending')
  await rule.heal()
  await cluster.settled()
  t.equal(await phaseOf('late'), 'Running')
})

t.test('a restarted kube-proxy can get an old list', async t => {
  await client.create({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' }, spec: { ports: [{ port: 80 }] } })
  const rule = await cluster.chaos.api({
    targets: ['worker-1/kube-proxy'],
    verb: 'list',
    resource: 'services',
    stale: 1
  })
  await cluster.chaos.kill('worker-1/kube-proxy')
  while ((await rule.hits()) === 0) await cluster.settled()
  t.equal(await rule.hits(), 1)
})
