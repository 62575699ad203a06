// Tests the changes to kinds up to Kubernetes 1.37 that involve the API server. A second server on the same store
// writes the 1.34 objects.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { noKubectl, TestCluster } from '../fixture-cluster.js'
import { deployment } from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start({ listen: true, gates: { kubernetesVersion: '1.37' } })
afterFile(() => cluster.close())
const defaultServiceCidr = '/apis/networking.k8s.io/v1/servicecidrs/kubernetes'
await cluster.until(
  'the first ServiceCIDR is ready',
  async () => (await cluster.get(defaultServiceCidr)).body.status?.conditions !== undefined
)
cluster.startServer(1, undefined, { gates: { kubernetesVersion: '1.34' } })
await cluster.until('the 1.34 API server is ready', () => cluster.facts('control-1/apiserver').ready === true)

const metadata = { name: 'a' }
const storage = '/apis/storage.k8s.io/v1'
const postToOldServer = (path: string, body: object) => cluster.request({ method: 'POST', path, body }, undefined, 1)
const patch = async (path: string, change: object) => (await cluster.patch(path, 'merge-patch+json', change)).body
const labelPatch = { metadata: { labels: { a: 'b' } } }

t.test('a new default is added to an old object without changing its generation or field ownership', async t => {
  const sets = '/apis/apps/v1/namespaces/default/statefulsets'
  const { selector, template } = deployment('a').spec
  await postToOldServer(sets, { metadata, spec: { selector, template } })
  const set = await patch(`${sets}/a`, labelPatch)
  t.strictSame([set.metadata.generation, set.spec.updateStrategy.rollingUpdate.maxUnavailable], [1, 1])
  t.notMatch(JSON.stringify(set.metadata.managedFields), /maxUnavailable/)
  await postToOldServer(`${storage}/csidrivers`, { metadata, spec: {} })
  const driver = await patch(`${storage}/csidrivers/a`, labelPatch)
  t.strictSame([driver.metadata.generation, driver.spec.preventPodSchedulingIfMissing], [undefined, false])
  t.equal((await patch(`${storage}/csidrivers/a`, { spec: { podInfoOnMount: true } })).metadata.generation, 1)
})

t.test('a HorizontalPodAutoscaler tracks its generation in both v1 and v2', async t => {
  const path = (version: string): string => `/apis/autoscaling/${version}/namespaces/default/horizontalpodautoscalers`
  const spec = { maxReplicas: 2, scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' } }
  await cluster.post(path('v1'), { metadata, spec })
  t.equal((await patch(`${path('v1')}/a`, labelPatch)).metadata.generation, 1)
  t.equal((await patch(`${path('v1')}/a`, { spec: { maxReplicas: 3 } })).metadata.generation, 2)
  t.equal((await patch(`${path('v2')}/a`, { spec: { maxReplicas: 4 } })).metadata.generation, 3)
})

t.test(
  'a CSINode status patch drops labels and storageHealth, and a ServiceCIDR patch cannot change the status',
  async t => {
    await postToOldServer(`${storage}/csinodes`, { metadata, spec: {} })
    const node = await patch(`${storage}/csinodes/a/status`, {
      ...labelPatch,
      status: { storageHealth: [{ name: 'a' }] }
    })
    t.strictSame([node.metadata.labels, node.status], [undefined, {}])
    t.equal((await patch(defaultServiceCidr, { status: { conditions: null } })).status.conditions.length, 1)
  }
)

t.test('kubectl marks only the newest default StorageClass as the default', { skip: noKubectl }, async t => {
  const path = `${storage}/storageclasses`
  const annotations = { 'storageclass.kubernetes.io/is-default-class': 'true' }
  for (const name of ['b', 'a']) await cluster.post(path, { metadata: { name, annotations }, provisioner: 'p' })
  t.match(await cluster.kubectl(['get', 'storageclasses']), /^a \(default\) +p .*\nb +p /m)
})

t.test('the API server does not delete Endpoints when their Service is deleted', async t => {
  const namespacePath = '/api/v1/namespaces/default'
  await cluster.post(`${namespacePath}/services`, { metadata, spec: { clusterIP: 'None' } })
  await cluster.post(`${namespacePath}/endpoints`, { metadata })
  t.equal((await cluster.remove(`${namespacePath}/services/a`)).status, 200)
  t.equal((await cluster.get(`${namespacePath}/endpoints/a`)).status, 200)
})

t.test('the Pod Security version "latest" means the Kubernetes version of the server', async t => {
  const strict = {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    seccompProfile: { type: 'RuntimeDefault' }
  }
  const containers = [
    { name: 'c', image: 'nginx', securityContext: { ...strict, procMount: 'Unmasked', runAsUser: 0 } }
  ]
  const spec = {
    hostUsers: false,
    containers,
    securityContext: { sysctls: [{ name: 'net.ipv4.tcp_notsent_lowat', value: '1' }] }
  }
  const rows = [
    ['baseline', 'latest', cluster.post, undefined],
    ['baseline', 'v1.36', cluster.post, 'forbidden sysctls'],
    ['restricted', 'latest', cluster.post, 'procMount'],
    ['restricted', 'latest', postToOldServer, 'procMount, forbidden sysctls, runAsNonRoot != true, runAsUser=0']
  ] as const
  for (const [index, [level, version, post, expected]] of rows.entries()) {
    const labels = {
      'pod-security.kubernetes.io/enforce': level,
      'pod-security.kubernetes.io/enforce-version': version
    }
    await post('/api/v1/namespaces', { metadata: { name: `n${index}`, labels } })
    await post(`/api/v1/namespaces/n${index}/serviceaccounts`, { metadata: { name: 'default' } })
    const { body } = await post(`/api/v1/namespaces/n${index}/pods`, { metadata, spec })
    t.equal(body.message?.replace(/^.*": | \(.*?\)/g, ''), expected)
  }
})
