// The output of `kubectl top pods` sets the usage of an export's pods.

import t from 'tap'
import { parseExport, toClusterExport } from '../../../../lib/tools/exports/index.js'
import { isExport, loadSchemas, readExport } from '../../../../lib/tools/exports/node/index.js'
import { splitUsage } from '../../../../lib/tools/exports/usage-shares.js'
import { testdir } from '../../../support/testdir.js'
import { container, listOf, node, pod, secret, workload } from './exported-objects.js'

const requesting = (cpu: string, memory: string) => ({ resources: { requests: { cpu, memory } } })
const podSpec = {
  initContainers: [
    container({ name: 'migrate', ...requesting('1', '1Gi') }),
    container({ name: 'proxy', restartPolicy: 'Always', ...requesting('100m', '64Mi') })
  ],
  containers: [container(requesting('300m', '192Mi'))]
}
const web = workload('Deployment', 'web', { spec: { replicas: 2 }, podSpec })
const labels = { app: 'web', 'pod-template-hash': 'h' }
const set = workload('ReplicaSet', 'web-h', { labels, owner: web, spec: { replicas: 2 }, podSpec })
const objects = [node('n1'), web, set, pod('web-a', 'n1', set), pod('web-b', 'n1', set)]
const inNamespace = (namespace: string, { metadata, ...rest }) => ({
  ...rest,
  metadata: { ...metadata, namespace, uid: `${namespace}-${metadata.uid}` }
})

function read(table: string, others = []) {
  const { manifests } = parseExport(JSON.stringify(listOf([...objects, ...others])), 'prod.json')
  return toClusterExport({ ...parseExport(table, 'top.txt'), manifests }, loadSchemas)
}

function usageOf(cluster, name: string): string[] {
  const { annotations = {} } = cluster.objects.find(({ metadata }) => metadata.name === name).metadata
  return [annotations['kabuki.dev/cpu-usage'], annotations['kabuki.dev/memory-usage']]
}

const expected = ['proxy=50m,main=150m', 'proxy=25Mi,main=75Mi']
const plain = 'NAME    CPU(cores)   MEMORY(bytes)   \nweb-a   200m         100Mi           \n'

t.test('every table that kubectl prints gives the same usage', async t => {
  const layouts = {
    plain: ['NAME', 'web-a   200m   100Mi'],
    '-A': ['NAMESPACE   NAME', 'shop   web-a   200m   100Mi'],
    '--containers': [
      'POD   NAME',
      'web-a   POD   0m   0Mi',
      'web-a   proxy   50m   25Mi',
      'web-a   main   150m   75Mi'
    ],
    '-A --containers': ['NAMESPACE   POD   NAME', 'shop  web-a  proxy  50m  25Mi', 'shop  web-a  main  150m  75Mi']
  }
  for (const [flags, [names, ...rows]] of Object.entries(layouts)) {
    const header = `${names}   CPU(cores)   MEMORY(bytes)   `
    const rule = '        ________   ________   '
    const tables = {
      '': [header, ...rows],
      '--no-headers': rows,
      '--sum': [header, ...rows, rule, '        200m       100Mi   '],
      '--show-swap --sum': [`${header}SWAP(bytes)`, ...rows.map(row => `${row}   7Mi`), rule, '   200m   100Mi   7Mi'],
      '--show-swap --no-headers': rows.map(row => `${row}   7Mi`),
      'pasted with its command': [`$ kubectl top pods ${flags}`, '', header, ...rows],
      twice: [header, ...rows, 'No resources found in test namespace.', header, ...rows]
    }
    for (const [variant, lines] of Object.entries(tables)) {
      const cluster = read(`${lines.join('\n')}\n`)
      t.strictSame(
        [...usageOf(cluster, 'web-a'), cluster.usageSummary.includes('match')],
        [...expected, false],
        `${flags} ${variant}`
      )
    }
  }
})

t.test('only the pods get the usage, and the summary counts what did not match', async t => {
  const cluster = read(`${plain}web-gone 1m 1Mi\nweb-lost 1m 1Mi\n`, [pod('pending', undefined, undefined)])
  const annotated = cluster.objects.filter(object => JSON.stringify(object).includes('-usage'))
  t.strictSame(
    annotated.map(({ metadata }) => metadata.name),
    ['web-a']
  )
  t.equal(
    cluster.usageSummary,
    'The output of kubectl top sets the usage of 1 pod. It has no row for 1 running pod, and has 2 rows without a match.'
  )
})

t.test('a total is split by the requests, within the limits', async t => {
  const none = Number.POSITIVE_INFINITY
  const cases = [
    { total: 100, requests: [1, 1, 1], limits: [none, none, none], shares: [33, 34, 33] },
    { total: 10, requests: [0, 0], limits: [none, none], shares: [5, 5] },
    { total: 10, requests: [0, 100], limits: [none, none], shares: [0, 10] },
    { total: 1_000, requests: [100, 100], limits: [none, 200], shares: [800, 200] },
    { total: 500, requests: [0, 100], limits: [none, 200], shares: [300, 200] },
    { total: 205, requests: [100, 100], limits: [100, 100], shares: [100, 105] }
  ]
  for (const { total, requests, limits, shares } of cases) {
    const claimants = requests.map((request, at) => ({ request, limit: limits[at] }))
    t.strictSame(splitUsage(total, claimants), shares)
  }
})

t.test('a table that cannot be used gets an error that quotes none of it', async t => {
  const twin = inNamespace('test', pod('web-a', 'n1', undefined))
  const namedLikeNamespace = pod('shop', 'n1', undefined, { spec: { containers: [container({ name: 'web-a' })] } })
  const cases = [
    ['other 1m 1Mi', /^top\.txt: no row matches a pod/],
    ['NAME CPU(cores) MEMORY(bytes)', /^top\.txt: no row matches a pod/],
    ['No resources found in default namespace.', /^top\.txt: no row matches a pod/],
    ['error: Metrics API not available', /^top\.txt: no row matches a pod/],
    [`Monday\n${plain}`, /^top\.txt:1: this is not a row/],
    [plain, /^top\.txt:2: several namespaces have a pod web-a \(shop, test\): .* -A/, [twin]],
    ['shop web-a 1m 1Mi', /namespaces or pods: .* --no-headers/, [namedLikeNamespace]],
    ['NAME CPU(cores) CPU(%) MEMORY(bytes) MEMORY(%)\nn1 745m 19% 1054Mi 6%', /^top\.txt:1: .* usage of nodes/],
    ['NAME CPU(cores) CPU% MEMORY(bytes) MEMORY%', /usage of nodes/],
    ['n1 745m 19% 1054Mi 6% <unknown> <unknown>', /usage of nodes/],
    ['n1 <unknown> <unknown> <unknown> <unknown>', /usage of nodes/],
    [`${plain}web-b 20`, /^top\.txt:3: this is not a row/],
    [`${plain}shop web-b 1m 1Mi`, /^top\.txt:3: this is not a row/],
    [`${plain}password: ${secret}`, /^top\.txt:3: this is not a row/],
    [`${plain}web-a 201m 100Mi`, /^top\.txt:3: an earlier row .* shop\/web-a/],
    ['web-a 1m 1Mi\nshop web-a main 1m 1Mi', /^top\.txt:2: an earlier row/]
  ]
  for (const [table, message, others] of cases)
    t.notMatch(t.throws(() => read(table, others), message, String(message)).message, secret)
  t.match(read('shop web-a 200m 100Mi', [twin]).usageSummary, /usage of 1 pod/, 'a namespace tells the pods apart')
})

t.test('a table is one more file of an export, also in a folder', async t => {
  const json = JSON.stringify(listOf(objects))
  const folder = testdir(t, {
    'prod.json': json,
    'top.txt': plain,
    'windows.txt': Buffer.from(`\ufeff${plain.replaceAll('\n', '\r\n')}`, 'utf16le'),
    'empty.txt': '',
    all: { 'prod.json': json, usage: plain, 'notes.txt': 'a: [', shop: { 'web-a': { 'logs.txt': 'web-a 1m 1Mi' } } },
    app: { 'web.json': JSON.stringify(web), 'top.txt': plain },
    'report.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: { name: top }\ndata:\n  top: |\n    web-a 1m 1Mi\n'
  })
  const paths = (...names: string[]) => names.map(name => `${folder}/${name}`)
  for (const names of [['prod.json', 'top.txt'], ['windows.txt', 'prod.json'], ['all']]) {
    t.ok(isExport(paths(...names)), names.join())
    t.strictSame(usageOf(readExport(paths(...names)), 'web-a'), expected, names.join())
  }
  for (const names of [['top.txt'], ['app/web.json', 'top.txt']]) {
    t.ok(isExport(paths(...names)), 'the reader of exports explains the mistake')
    t.throws(() => readExport(paths(...names)), /top\.txt: the output of `kubectl top` needs an export/)
  }
  t.throws(() => readExport(paths('prod.json', 'empty.txt')), /empty\.txt is empty/)
  for (const name of ['app', 'report.yaml']) t.notOk(isExport(paths(name)), `${name} holds manifests`)
})

t.test('an autoscaler cannot shrink, because a replacement lacks the usage of its pod', async t => {
  const kind = 'HorizontalPodAutoscaler'
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }
  const spec = { scaleTargetRef, minReplicas: 1, maxReplicas: 9 }
  const autoscaler = { apiVersion: 'autoscaling/v2', kind, metadata: { name: 'web', namespace: 'shop' }, spec }
  const cluster = read(`${plain}web-b 1m 1Mi`, [autoscaler])
  t.equal(cluster.objects.find(object => object.kind === kind).spec.minReplicas, 2)
})
