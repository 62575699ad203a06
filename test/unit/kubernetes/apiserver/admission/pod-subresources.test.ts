// Tests the resize, binding and eviction of pods on Kubernetes 1.37.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start({ gates: { kubernetesVersion: '1.37' } })
afterFile(() => cluster.close())

const pods = '/api/v1/namespaces/default/pods'
const withCpuRequest = (cpu: string) => ({ resources: { requests: { cpu } } })
const declaredFeatures = ['InPlacePodLevelResourcesVerticalScaling', 'InPlacePodVerticalScalingInitContainers']
await cluster.post('/api/v1/namespaces/default/serviceaccounts', { metadata: { name: 'default' } })
await cluster.post('/api/v1/nodes', { metadata: { name: 'new' }, status: { capacity: { cpu: '4' }, declaredFeatures } })
await cluster.post('/api/v1/nodes', { metadata: { name: 'old', labels: { 'kubernetes.io/os': 'windows' } } })

async function create(spec: object): Promise<any> {
  return (await cluster.post(pods, { metadata: { generateName: 'p' }, spec })).body
}

t.test('missing pod-level resources are defaulted from the containers', async t => {
  const containers = [{ name: 'c', image: 'a', resources: { limits: { cpu: '1', memory: '1Gi' } } }]
  const both = { cpu: '2', memory: '1Gi' }
  t.strictSame((await create({ containers, ...withCpuRequest('2') })).spec.resources, { limits: both, requests: both })
  t.equal((await create({ containers, resources: {} })).status.qosClass, 'Guaranteed')
})

t.test("a resize is rejected if the pod's node cannot carry it out", async t => {
  const list = (name: string, cpu: string) => [{ name, image: 'a', ...withCpuRequest(cpu) }]
  const initResize = { initContainers: list('i', '2') }
  const rows: [nodeName: string, change: object, said: RegExp][] = [
    ['new', { ...withCpuRequest('3'), ...initResize }, /^ok 3$/],
    ['new', { resources: undefined }, /^ok 2$/],
    ['new', { resources: {} }, /pod-level resource requests cannot be removed/],
    ['new', withCpuRequest('5'), /didn't have enough allocatable resources: cpu, requested: 5000, allocatable: 4000$/],
    [
      'old',
      { ...withCpuRequest('3'), ...initResize },
      /requires features InPlacePodLevel\w+, \w+InitContainers which are not available on node "old"/
    ],
    ['old', { containers: list('c', '2') }, /only supported on linux nodes, node "old" is "windows"/],
    ['gone', withCpuRequest('3'), /node "gone" not found/],
    ['gone', {}, /^ok 2$/],
    ['', withCpuRequest('5'), /^ok 5$/]
  ]
  for (const [nodeName, change, expected] of rows) {
    const pod = await create({
      nodeName,
      containers: list('c', '1'),
      initContainers: list('i', '1'),
      ...withCpuRequest('2')
    })
    const { body } = await cluster.put(`${pods}/${pod.metadata.name}/resize`, {
      ...pod,
      spec: { ...pod.spec, ...change }
    })
    t.match(body.message ?? `ok ${body.spec.resources.requests.cpu}`, expected)
  }
})

t.test('invalid bindings and blocked evictions get detailed errors', async t => {
  const pod = await create({ containers: [{ name: 'c', image: 'a' }] })
  const { name } = pod.metadata
  const bind = async (node: string, metadata = {}) =>
    (await cluster.post(`${pods}/${name}/binding`, { metadata: { name, ...metadata }, target: { name: node } })).body
      .message
  t.match(await bind('A'), 'target.name: Invalid value')
  t.match(await bind('new', { labels: { a: '?' } }), 'metadata.labels: Invalid value')
  t.match(
    await bind('new', { annotations: { 'kubernetes.io/config.mirror': 'a' } }),
    'may not add mirror pod annotation'
  )
  await cluster.put(`${pods}/${name}/status`, { ...pod, status: { phase: 'Running' } })
  const budgets = '/apis/policy/v1/namespaces/default/poddisruptionbudgets'
  const { body } = await cluster.post(budgets, { metadata: { name: 'b' }, spec: { selector: {} } })
  const failed = {
    type: 'DisruptionAllowed',
    status: 'False',
    reason: 'SyncFailed',
    message: 'why',
    lastTransitionTime: body.metadata.creationTimestamp
  }
  await cluster.put(`${budgets}/b/status`, {
    ...body,
    status: { ...body.status, observedGeneration: 1, conditions: [failed] }
  })
  t.match(
    (await cluster.post(`${pods}/${name}/eviction`, { metadata: { name } })).body.details.causes[0].message,
    /failed sync: why$/
  )
})
