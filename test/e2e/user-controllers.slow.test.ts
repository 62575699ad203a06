// Tests user-written controllers in a running cluster, by their effects on its objects.

import { readFileSync, writeFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { Client } from '../../lib/index.js'
import { ClusterHistory } from '../../lib/observability/history/cluster/index.js'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { machineListAt } from '../../lib/tools/dashboard/views/index.js'
import { skipUnlessLong } from '../support/long.js'
import { TestCluster, until } from './cli-cluster-harness.js'

const skip = skipUnlessLong
const example = 'examples/actors/budgets.ts'
const args = ['--nodes', '0', '--stores', '1']

let cluster = await TestCluster.up({ args })
let client = new Client(cluster.kubeconfig)
t.teardown(async () => {
  client.close()
  await cluster.end()
  cluster.remove()
})

const deployment = (name: string, replicas: number) => {
  const [labels, containers] = [{ app: name }, [{ name, image: 'nginx' }]]
  const spec = { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec }
}
const budget = (name: string) => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: `${name}-one-at-a-time` }
})
const hasBudget = (name: string) => client.until(budget(name), found => found !== undefined)
const lacksBudget = (name: string) => client.until(budget(name), found => found === undefined)
const reconciler = async (name: string) =>
  (await cluster.status()).actors.find(({ address }) => address === `controller-${name}/reconciler`)

function fileOf(text: string): string {
  const file = path.join(cluster.dataDir, 'mine.ts')
  writeFileSync(file, `import { ask, defineController } from 'kabuki/actors'\n${text}`)
  return file
}

t.test('the example controller creates missing budgets, reverts changes and deletes unneeded budgets', async t => {
  await client.apply(deployment('before', 2))
  t.match(await cluster.kabukiOk('controller', 'add', example), /^added budgets: it runs on controller-budgets/)
  const created = await hasBudget('before')
  t.hasStrict(created.metadata.ownerReferences[0], { kind: 'Deployment', name: 'before', controller: true })
  await client.patch({ ...budget('before'), spec: { maxUnavailable: 2 } })
  await client.until(budget('before'), found => found?.spec.maxUnavailable === 1)
  await client.apply(deployment('before', 1))
  await lacksBudget('before')
})

t.test("a user's controller catches up after the `pause`, `cut` and `kill` faults", { skip }, async t => {
  for (const [fault, recovery] of [
    ['pause', 'resume'],
    ['cut', 'heal']
  ]) {
    await cluster.kabukiOk('chaos', fault, 'controller-budgets')
    await client.apply(deployment(fault, 2))
    t.match((await cluster.kabuki('status')).stdout, /controller-budgets (is paused|are cut off)/)
    await t.rejects(client.read(budget(fault)), { reason: 'NotFound' })
    await cluster.kabukiOk('chaos', recovery, 'controller-budgets')
    await client.apply(deployment(`after-${fault}`, 1)) // A watch only detects lost events when the next event arrives.
    await hasBudget(fault)
  }
  await cluster.kabukiOk('chaos', 'kill', 'controller-budgets')
  await client.apply(deployment('kill', 2))
  await hasBudget('kill')
  t.equal((await reconciler('budgets')).restarts, 1)
  await client.delete(deployment('kill', 2))
  await lacksBudget('kill')
})

t.test('an invalid controller is rejected with a reason, and the existing one keeps running', { skip }, async t => {
  const [name, pods, flow] = ["name: 'budgets'", "for: { apiVersion: 'v1', kind: 'Pod' }", '*reconcile() {}']
  const rows: readonly (readonly [string, RegExp])[] = [
    [`name: 'My own', ${pods}, ${flow}`, /"My own" is not a valid controller name/],
    [`${name}, for: 'Pod', ${flow}`, /mine\.ts: `for` must be the kind/],
    [`${name}, ${pods}, watches: [], ${flow}`, /has no field watches/],
    [`${name}, ${pods}`, /needs `\*reconcile/],
    [
      `${name}, for: { apiVersion: 'example.com/v1', kind: 'Nope' }, ${flow}`,
      /no kind Nope in example\.com\/v1.*apply its definition/s
    ],
    [
      `${name}, ${pods}, rules: [{ apiGroups: [''], resources: ['pods'], verbs: [] }], ${flow}`,
      /no controller was added: .*verbs/s
    ],
    ['machines: {}', /exports a system/]
  ]
  for (const [fields, error] of rows) {
    const { code, stderr } = await cluster.kabuki(
      'controller',
      'add',
      fileOf(`export default defineController({ ${fields} })`)
    )
    t.match([code, stderr.replace(/\s+/g, ' ')], [1, error], fields)
  }
  t.match(
    (await cluster.kabuki('controller', 'remove', 'other')).stderr,
    /no controller "other" was added, only budgets/
  )
  await client.apply(deployment('refused', 2))
  await hasBudget('refused')
})

const Widget = { apiVersion: 'example.com/v1', kind: 'Widget' }
const widgets = (word: string) => `
  const Widget = ${JSON.stringify(Widget)}
  const ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap' }
  export default defineController({
    name: 'widgets',
    for: Widget,
    rules: [
      { apiGroups: ['example.com'], resources: ['widgets/status'], verbs: ['update'] },
      { apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list', 'create', 'update'] }
    ],
    *reconcile({ client, nowMs }, request) {
      const widget = yield* client.get(Widget, request)
      if (widget === undefined) return
      if (request.name === 'clock') Date.now()
      if (request.name === 'endless') for (;;);
      if (request.name === 'polling') for (;;) yield* client.get(Widget, request)
      if (request.name === 'unsent') client.delete(widget)
      if (request.name === 'forbidden') yield* client.list({ apiVersion: 'v1', kind: 'Secret' })
      if (request.name === 'message') yield* ask('control-0/apiserver', 100, 'request', {})
      if (request.name === 'map') yield* client.update({ ...widget, spec: new Map() })
      if (request.name !== 'good') return
      const note = (yield* client.get(ConfigMap, request)) ?? (yield* client.create({ ...ConfigMap, metadata: request }, { owner: widget }))
      yield* client.update({ ...note, data: { word: '${word}', hour: String(Math.floor((nowMs - Date.parse(widget.metadata.creationTimestamp)) / 3600000)) } })
      const labelled = yield* client.list(Widget, { labelSelector: 'is=good' })
      widget.status = { phase: '${word} ' + labelled.length }
      yield* client.updateStatus(widget)
      return { requeueAfterMs: 3600000 }
    }
  })`

t.test(
  'a controller of a custom kind logs why a reconcile failed, keeps running, and is replaced when added again',
  { skip },
  async t => {
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
    const versions = [{ name: 'v1', served: true, storage: true, schema, subresources: { status: {} } }]
    const spec = { group: 'example.com', scope: 'Namespaced', names: { plural: 'widgets', kind: 'Widget' }, versions }
    await client.apply({
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'widgets.example.com' },
      spec
    })
    const broken = {
      clock: /read the real clock \(Date\.now\) at \S*mine\.ts:\d+.*ctx\.nowMs/,
      endless: /did not return within .* requeueAfterMs/,
      polling: /did not return within 10000 calls/,
      unsent: /never waited for client\.delete/,
      forbidden: /client\.list: secrets is forbidden: User \W+kabuki:controller-widgets/,
      message: /waited for something other than its client/,
      map: /called client\.update with an instance of Map in spec/
    }
    const good = { ...Widget, metadata: { name: 'good', labels: { is: 'good' } } }
    await until('widgets are served', () =>
      client.apply([...Object.keys(broken).map(name => ({ ...Widget, metadata: { name } })), good])
    )
    await cluster.kabukiOk('controller', 'add', fileOf(widgets('first')))
    await client.until(good, found => found?.status?.phase === 'first 1')
    await until('status has the problem', async () =>
      /^widgets, reconciling default\/clock, /.test(String((await reconciler('widgets')).problem))
    )
    const log = readFileSync(path.join(cluster.dataDir, 'logs/controller-widgets/reconciler.log'), 'utf8').split('\n')
    for (const [name, error] of Object.entries(broken))
      t.match(
        log.find(line => line.includes(`widgets, reconciling default/${name}, `)),
        error
      )
    t.equal((await reconciler('widgets')).restarts, 0)

    await cluster.kabukiOk('chaos', 'pause', 'controller-widgets')
    t.match(await cluster.kabukiOk('controller', 'add', fileOf(widgets('second'))), /^replaced widgets/)
    await client.until(good, found => found?.status?.phase === 'second 1')
    await cluster.kabukiOk('clock', 'advance', '61m')
    await client.until(
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'good' } },
      found => found?.data.hour === '1'
    )
  }
)

t.test(
  "a user's controller survives a cluster restart, and removing one also removes its RBAC objects",
  { skip },
  async t => {
    t.match(await cluster.kabukiOk('controller', 'remove', 'widgets'), /^removed widgets/)
    t.equal(await reconciler('widgets'), undefined)
    const trace = `${cluster.dataDir}/removed.trace`
    await cluster.kabukiOk('trace', 'save', trace)
    const history = new ClusterHistory()
    history.add(new TraceReader().parseChunk(readFileSync(trace, 'utf8')))
    const displayed = machineListAt(history, history.untilUs).control.map(({ name }) => name)
    t.strictSame(
      [displayed.includes('controller-budgets'), displayed.includes('controller-widgets')],
      [true, false],
      'the dashboard does not show the removed controller as missing'
    )
    t.notMatch(await cluster.kubectlOk('get', 'clusterroles,clusterrolebindings', '-o', 'name'), /controller-widgets/)
    client.close()
    await cluster.end()
    cluster = await TestCluster.up({ args, dataDir: cluster.dataDir })
    client = new Client(cluster.kubeconfig)
    await client.apply(deployment('after', 2))
    await hasBudget('after')
    t.equal(await reconciler('widgets'), undefined)
  }
)
