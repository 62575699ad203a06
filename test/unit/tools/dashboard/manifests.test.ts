// Tests how the dashboard applies the manifests that a user enters, reports invalid ones, and scales and restarts
// workloads.

import t from 'tap'
import { applyText, performObjectAction, removeObject } from '../../../../lib/tools/dashboard/manifests/index.js'
import { afterFile } from '../../../support/after-file.js'
import { TestCluster } from '../../kubernetes/apiserver/fixture-cluster.js'
import { clientRunnerOf } from './run-with-client.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())

const runWithClient = clientRunnerOf(cluster)
const apply = (text: string) => runWithClient(client => applyText(client, text))

t.test('the objects of a manifest are applied in order', async t => {
  const two =
    'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {at: 9:30}\n---\n---\nkind: Namespace\r\napiVersion: v1\r\nmetadata: {name: shop}\n'
  t.strictSame(await apply(two), { ok: true, text: 'ConfigMap a, Namespace shop were applied.' })
  t.hasStrict(await cluster.get('/api/v1/namespaces/default/configmaps/a'), { body: { data: { at: '9:30' } } })
  const items = ['b', 'c'].map(name => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'shop' } }))
  t.hasStrict(await apply(JSON.stringify({ apiVersion: 'v1', kind: 'List', items })), { ok: true })
  t.hasStrict(await runWithClient(client => removeObject(client, items[0])), { ok: true })
  t.match(await runWithClient(client => removeObject(client, items[0])), { ok: false, text: /was already deleted/ })
})

t.test('the error for an invalid manifest names the problem and the objects already applied', async t => {
  const good = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: good}\n---\n'
  const rows = [
    ['# nothing', /no object/],
    ['hello', /line 1: this is not a Kubernetes object/],
    ['apiVersion: v1\nkind: Pod', /line 1: a Pod has no metadata.name/],
    ['a: [1', /line 1: did not find expected/],
    [`${good}kind: Pod`, /line 5: an object has no apiVersion/],
    [
      `${good}apiVersion: v2\nkind: Cat\nmetadata: {name: tom}`,
      /^Cat tom: this cluster has no kind Cat in v2.*ConfigMap good was applied/
    ],
    [
      `${good}apiVersion: v1\nkind: ConfigMap\nmetadata: {name: Bad_}`,
      /^ConfigMap Bad_: .*Invalid value.*ConfigMap good was applied/
    ],
    ['apiVersion: ../../x\nkind: Cat\nmetadata: {name: tom}', /no kind Cat/],
    [good.repeat(1001), /the limit is 1000/]
  ] as const
  for (const [text, expected] of rows) t.match(await apply(text), { ok: false, text: expected }, text.slice(0, 60))
})

t.test('each workload kind can be scaled and restarted exactly when kubectl allows it', async t => {
  const template = { metadata: { labels: { app: 'a' } }, spec: { containers: [{ name: 'a', image: 'nginx' }] } }
  const workload = (kind: string, name: string, more = {}) => ({
    ...{ apiVersion: 'apps/v1', kind, metadata: { name, namespace: 'default' } },
    spec: { selector: { matchLabels: { app: 'a' } }, template, ...more }
  })
  const change = (object: any, action: object) =>
    runWithClient(client => performObjectAction(client, { key: 'it', ...action } as never, object, 1_500))
  const rows = [
    [workload('Deployment', 'a'), /was scaled to 3/, /was restarted/],
    [workload('Deployment', 'paused', { paused: true }), /was scaled to 3/, /is paused and cannot/],
    [workload('StatefulSet', 'a'), /was scaled to 3/, /was restarted/],
    [workload('DaemonSet', 'a'), /cannot be scaled/, /was restarted/],
    [workload('ReplicaSet', 'a'), /was scaled to 3/, /cannot be restarted/]
  ] as const
  for (const [object, scaledText, restartedText] of rows) {
    await apply(JSON.stringify(object))
    const scaled = await change(object, { action: 'scale', replicas: 3 })
    const restarted = await change(object, { action: 'restart' })
    t.match([scaled.text, restarted.text], [scaledText, restartedText], object.kind)
    const { spec } = (
      await cluster.get(`/apis/apps/v1/namespaces/default/${object.kind.toLowerCase()}s/${object.metadata.name}`)
    ).body
    t.equal(spec.replicas, scaled.ok ? 3 : undefined)
    t.strictSame(
      spec.template.metadata.annotations,
      restarted.ok ? { 'kubectl.kubernetes.io/restartedAt': '1970-01-01T00:00:01Z' } : undefined
    )
  }
  t.match(await change(rows[0][0], { action: 'restart' }), { ok: false, text: /less than a second ago/ })
  t.match(await change(workload('Deployment', 'gone'), { action: 'scale', replicas: 1 }), {
    ok: false,
    text: /not found/
  })
})

t.test('an apply removes the fields that an earlier apply has set, whoever made it, and keeps all others', async t => {
  const annotation = 'kubectl.kubernetes.io/last-applied-configuration'
  const collection = '/api/v1/namespaces/default/configmaps'
  const manifest = (name: string, data: object, metadata = {}) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, ...metadata },
    data
  })
  const both = { kept: '1', dropped: '2' }
  const annotations = { [annotation]: JSON.stringify(manifest('client-side', both)) }
  await cluster.post(
    `${collection}?fieldManager=kubectl-client-side-apply`,
    manifest('client-side', both, { annotations })
  )
  const appliers = ['kubectl', 'kabuki-experiment', 'kabuki-page']
  for (const name of [...appliers, 'helm'])
    await cluster.patch(`${collection}/${name}?fieldManager=${name}`, 'apply-patch+yaml', manifest(name, both))
  for (const name of ['client-side', ...appliers, 'helm']) {
    await cluster.patch(`${collection}/${name}?fieldManager=other`, 'merge-patch+json', { data: { patched: '3' } })
    t.hasStrict(await apply(JSON.stringify(manifest(name, { kept: '1' }))), { ok: true })
    const { data } = (await cluster.get(`${collection}/${name}`)).body
    t.strictSame(data, { ...(name === 'helm' ? both : { kept: '1' }), patched: '3' }, name)
  }
  const { metadata } = (await cluster.get(`${collection}/client-side`)).body
  t.strictSame(JSON.parse(metadata.annotations[annotation]).data, { kept: '1' }, 'kubectl apply can take over again')
})
