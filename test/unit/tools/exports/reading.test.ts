// Reading an export: its formats, its errors, its nodes, and what is hidden and filled in.

import t from 'tap'
import { formatYaml } from '../../../../lib/kubernetes/yaml/index.js'
import {
  estimateExportMemoryMb,
  estimateMemoryMb,
  readExperiment
} from '../../../../lib/tools/chaos/experiment/index.js'
import { parseExport } from '../../../../lib/tools/exports/index.js'
import { isExport, readExport } from '../../../../lib/tools/exports/node/index.js'
import { nearestVersion, poolOf } from '../../../../lib/tools/exports/nodes.js'
import { testdir } from '../../../support/testdir.js'
import { container, exportOf, listOf, node, pod, secret, workload } from './exported-objects.js'

const web = workload('ReplicaSet', 'web')
const objects = [node('n1'), web, pod('web-a', 'n1', web)]
const find = (cluster, kind: string, name: string) =>
  cluster.objects.find(object => object.kind === kind && object.metadata.name === name)
const typedList = ({ apiVersion, kind, ...item }) => ({ kind: `${kind}List`, apiVersion, items: [item] })
const indented = (value: object): string => `${JSON.stringify(value, undefined, 4)}\n`

t.test('every format that kubectl prints gives the same cluster', async t => {
  const [nodes, sets, pods] = objects.map(typedList).map(indented)
  const log = `==== START logs for container main of pod shop/web-a ====\n{"level": "no JSON\n==== END logs for container main of pod shop/web-a ====\n`
  const folder = testdir(t, {
    'list.yaml': formatYaml(JSON.parse(indented(listOf(objects)))),
    'list.json': indented(listOf(objects)),
    'windows.json': Buffer.from(`\ufeff${indented(listOf(objects)).replaceAll('\n', '\r\n')}`, 'utf16le'),
    'dump.txt': nodes + sets + pods + log,
    dump: { 'nodes.json': nodes, shop: { 'a-sets.json': sets, 'pods.json': pods, 'web-a': { 'logs.txt': '{' } } },
    app: { 'web.json': indented(web), fixtures: { 'nodes.json': nodes } },
    'manifests.yaml': formatYaml({ ...web, metadata: { name: 'web', annotations: { note: 'kind: Node' } } })
  })
  const expected = JSON.parse(JSON.stringify(exportOf(objects, [])))
  for (const name of ['list.yaml', 'list.json', 'windows.json', 'dump.txt', 'dump']) {
    t.ok(isExport([`${folder}/${name}`]), name)
    t.strictSame(JSON.parse(JSON.stringify(readExport([`${folder}/${name}`]))), expected, name)
  }
  t.notOk(isExport([`${folder}/manifests.yaml`]))
  t.notOk(isExport([`${folder}/app`]), 'a subfolder does not make manifests an export')
})

t.test('an empty list shows that the cluster has no object of its kind', async t => {
  const text = 'apiVersion: policy/v1\nitems: []\nkind: PodDisruptionBudgetList\n'
  t.strictSame(parseExport(text, 'pdb.yaml'), { manifests: [], listedKinds: ['PodDisruptionBudget'] })
})

t.test('a damaged export gets an error that quotes none of its values', async t => {
  const yaml = formatYaml(JSON.parse(indented(listOf(objects))))
  const json = indented(listOf(objects))
  const cases = [
    [() => parseExport(yaml.replace(/^kind: List\n/m, ''), 'prod.yaml'), /^prod\.yaml:1: .* cut off/],
    [
      () => parseExport(yaml.replace(`value: ${secret}`, `value: *${secret}`), 'prod.yaml'),
      /^prod\.yaml: this is not valid YAML \(unknown anchor\)/
    ],
    [() => parseExport(json.replace(`"${secret}"`, secret), 'prod.json'), /^prod\.json.*: this is not valid JSON/],
    [
      () => exportOf([node('n1'), { ...web, spec: { ...web.spec, replicas: 'two' } }]),
      /ReplicaSet shop\/web is invalid/
    ],
    [() => exportOf([node('n1'), { ...web, spec: { template: web.spec.template } }]), /is invalid.*spec\.selector/],
    [() => exportOf([node('n2'), ...objects.slice(1)]), /nodes that the export lacks \(n1\)/],
    [() => exportOf([web]), /has no Nodes/],
    [() => exportOf([node('n1', { ready: 'Unknown' })]), /no Node that is Ready/],
    [() => exportOf(Array.from({ length: 2_001 }, (_, at) => node(`n${at}`))), /2001 Nodes, and the limit is 2000/]
  ]
  for (const [read, message] of cases) {
    const error = t.throws(read, message, String(message))
    t.notMatch(error.message, secret)
  }
})

t.test('a pool is named after the most specific label', async t => {
  const type = { 'node.kubernetes.io/instance-type': 'm5.large' }
  const cases = [
    [{ ...type, 'eks.amazonaws.com/nodegroup': 'general' }, 'general'],
    [{ 'example.com/pool': 'other', 'karpenter.sh/nodepool': 'spot' }, 'spot'],
    [{ 'cloud.google.com/gke-nodepool': 'default-pool' }, 'default-pool'],
    [{ 'kubernetes.azure.com/agentpool': 'system' }, 'system'],
    [{ 'doks.digitalocean.com/node-pool': 'web', 'doks.digitalocean.com/node-pool-id': '7' }, 'web'],
    [{ ...type, 'node-role.kubernetes.io/master': '' }, 'control-plane'],
    [{ ...type, 'node-role.kubernetes.io/worker': '' }, 'm5.large'],
    [{}, 'worker']
  ]
  for (const [labels, pool] of cases) t.equal(poolOf(labels), pool)
})

t.test('the version is the nearest to that of the newest kubelet', async t => {
  t.equal(nearestVersion(['v1.28.8-eks-1']), '1.34')
  t.equal(nearestVersion(['v1.34.1', 'v1.36.0+k3s1', undefined]), '1.36')
  t.equal(nearestVersion(['v1.99.0']), nearestVersion(['v1.98.0']))
})

t.test('no value of a Secret, a ConfigMap or a variable is left', async t => {
  const probe = { httpGet: { port: 80, path: `/?key=${secret}`, httpHeaders: [{ name: 'Key', value: secret }] } }
  const lifecycle = { preStop: { exec: { command: ['sh', '-c', `quit ${secret}; sleep 7`] } } }
  const containers = [container({ args: [`--password=${secret}`], readinessProbe: probe, lifecycle })]
  const cluster = exportOf([
    ...objects,
    pod('job', 'n1', undefined, {
      spec: { containers },
      state: { waiting: { reason: 'RunContainerError', message: secret } }
    }),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, data: { password: btoa(secret) } },
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'db' }, data: { password: secret } },
    { apiVersion: 'example.com/v1', kind: 'Database', metadata: { name: 'db' }, spec: { password: secret } }
  ])
  t.notMatch(JSON.stringify(cluster), RegExp(`${secret}|${btoa(secret)}`))
  t.strictSame(find(cluster, 'Pod', 'job').spec.containers[0].lifecycle.preStop.exec.command, ['sleep', '7'])
  t.strictSame(cluster.leftOut, [{ apiVersion: 'example.com/v1', kind: 'Database', name: 'db' }])
})

t.test('what pods refer to is rebuilt from them', async t => {
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data-db-1' } }]
  const spec = { volumes, priorityClassName: 'high', priority: 1000 }
  const cluster = exportOf([node('n1'), pod('db-1', 'n1', workload('StatefulSet', 'db'), { spec })])
  t.strictSame(cluster.filled.map(({ kind, name }) => `${kind}/${name}`).sort(), [
    ...['CSIDriver/unknown.kabuki.dev', 'Namespace/shop', 'PersistentVolume/shop.data-db-1'],
    ...['PersistentVolumeClaim/data-db-1', 'PriorityClass/high', 'Secret/tokens', 'ServiceAccount/default'],
    'StatefulSet/db'
  ])
  t.equal(find(cluster, 'PriorityClass', 'high').value, 1000)
  t.hasStrict(find(cluster, 'StatefulSet', 'db').spec, { replicas: 1, ordinals: { start: 1 } })
})

t.test('a template gets what admission added to its pods', async t => {
  const proxy = { name: 'proxy', image: 'mesh', resources: { requests: { cpu: '100m' } } }
  const tolerations = [{ key: 'gpu', operator: 'Exists' }]
  const cluster = exportOf([
    node('n1'),
    web,
    pod('web-a', 'n1', web, { spec: { containers: [container(), proxy], tolerations } })
  ])
  const { spec } = find(cluster, 'ReplicaSet', 'web').spec.template
  t.hasStrict(spec.containers[1], proxy)
  t.strictSame(spec.tolerations, tolerations)
})

t.test('the memory for a run grows with the nodes and pods of its export', async t => {
  const exported = exportOf([node('a'), node('b'), ...['x', 'y', 'z', 'v', 'w'].map(name => pod(name, 'a', undefined))])
  const experiment = readExperiment(
    'x.yaml',
    'cluster: { from: prod.yaml }\nsteps: [{ wait: 1s }]',
    () => '',
    undefined,
    undefined,
    () => exported
  )
  t.strictSame([estimateMemoryMb(experiment), estimateExportMemoryMb(exported)], [453, 453])
})
