// Tests the fault `flood` in a simulated cluster: what it sends, as whom, and how it counts.

import t from 'tap'
import { formatFloodResults, readFault } from '../../../lib/faults/index.js'
import { SimulatedHost } from '../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../lib/hosts/simulator/node/cluster-seed.js'
import { userOfFlood } from '../../../lib/kubernetes/apiserver/authentication/flood-user.js'
import { ExperimentRun, omitSteps, readExperiment, reportLines } from '../../../lib/tools/chaos/experiment/index.js'

const configMaps = '/api/v1/namespaces/default/configmaps'
const flood = fields => ({ action: 'flood', targets: ['apiserver'], ...fields })

const host = new SimulatedHost({ cluster: { nodes: 2, stores: 1 } } as any, { cast: clusterActors, seed: 1 })
const { world } = host.cluster
const pass = ms => world.run(world.nowMs + ms)
function settle(pending) {
  if (!world.runUntil(() => pending.done, world.nowMs + 60_000)) throw new Error('no answer in a minute')
  return pending.value
}
const call = (method, path, body?) => settle(host.request({ method, path, body }, 5_000))
const askServer = (type, body?) => (world.client as any).call('control-0/apiserver', 5_000, type, body).value
function inject(fault) {
  const outcome = settle(host.injectNow(fault))
  if (!outcome.ok) throw new Error(outcome.text)
  return outcome.id
}
function resultsOf(id) {
  const { faults, ended } = settle(host.cluster.list())
  return [...ended, ...faults].findLast(record => record.id === id).flood
}
/** Floods for a second, and waits for the last responses. */
function floodBriefly(fields, afterMs = 200) {
  const id = inject(flood({ forMs: 1_000, ...fields }))
  pass(1_000 + afterMs)
  return resultsOf(id)
}

host.start()
for (const name of ['a', 'b']) call('POST', configMaps, { metadata: { name, labels: { app: 'web' } }, data: { name } })

function testAndHeal(title, body) {
  t.test(title, t => {
    t.teardown(() => void inject({ action: 'heal', all: true }))
    return body(t)
  })
}

testAndHeal('options that would have no effect are rejected', async t => {
  for (const [fields, message] of [
    [{ request: 'list' }, /expected VERB RESOURCE/],
    [{ request: 'delete pods' }, /expected one of get, list/],
    [{ request: 'list po' }, /expected the plural, as in RBAC: pods/],
    [{ request: 'list widgets' }, /add its group/],
    [{ request: 'list faults.kabuki.dev' }, /cannot be flooded/],
    [{ request: 'create nodes' }, /creates configmaps, secrets, pods/],
    [{ request: 'list nodes', namespace: 'a' }, /not namespaced/],
    [{ request: 'get pods/a', selector: 'a=b' }, /selector: does not apply/],
    [{ request: 'patch pods', fromCache: true }, /applies to reads/],
    [{ request: 'list widgets.example.com', encoding: 'protobuf' }, /only json/],
    [{ selector: 'a in (' }, /selector: /],
    [{ rate: undefined }, /needs rate/],
    [{ rate: 10_001 }, /at most 10000 requests a second/],
    [{ watchers: 2 }, /applies to watch/],
    [{ sizeBytes: 5 }, /applies only to `create/],
    [{ backoff: '1s' }, /no effect without retries/]
  ] as const)
    t.throws(() => readFault(flood({ request: 'list pods', rate: 1, ...fields })), message)
})

testAndHeal('a flood that cannot work is rejected, and is not active afterwards', async t => {
  for (const [fields, message] of [
    [{ request: 'get configmaps/missing' }, /there is no configmaps\/missing in the namespace default/],
    [{ request: 'patch pods' }, /there are no pods/],
    [{ request: 'list widgets.example.com' }, /has no resource widgets.example.com/],
    [{ targets: ['scheduler'] }, /is not an API server/],
    [{ fromNodes: true, rate: 6_000 }, /2 nodes would send more than 10000/]
  ] as const)
    t.throws(() => inject(flood({ request: 'list pods', rate: 1, ...fields })), message)
  t.strictSame(host.cluster.activeFaults, [])
})

testAndHeal('requests leave at the rate while none is answered, and count as timed out after the end', async t => {
  inject({ action: 'api', user: 'ann', hold: 'before' })
  const id = inject(flood({ request: 'list pods', rate: 50, user: 'ann', timeout: '2s', for: '1s' }))
  pass(1_500)
  const { sent, open } = resultsOf(id)
  t.ok(sent === 50 || sent === 51)
  t.equal(open, sent)
  pass(2_000)
  t.hasStrict(resultsOf(id), { sent, open: 0, succeeded: 0, timedOut: sent, latencyMs: { p50: 2_000, p99: 2_000 } })
})

testAndHeal('flow control can reject a flood, and only a client with back-off honours Retry-After', async t => {
  const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1'
  const limited = { nominalConcurrencyShares: 1, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } }
  call('POST', `${flowControl}/prioritylevelconfigurations`, {
    metadata: { name: 'few' },
    spec: { type: 'Limited', limited }
  })
  const subjects = [{ kind: 'Group', group: { name: 'system:serviceaccounts:shop' } }]
  const resourceRules = [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'], clusterScope: true }]
  call('POST', `${flowControl}/flowschemas`, {
    metadata: { name: 'few' },
    spec: { priorityLevelConfiguration: { name: 'few' }, matchingPrecedence: 10, rules: [{ subjects, resourceRules }] }
  })
  const user = 'system:serviceaccount:shop:cart'
  inject({ action: 'pause', targets: ['store'], for: '1s' }) // Each list keeps its seat meanwhile.
  t.ok(floodBriefly({ request: 'list pods', rate: 40, user }, 1_000).rejected > 20)
  inject({ action: 'api', user: 'bob', fail: 429, retryAfter: '5s' })
  const eager = floodBriefly({ request: 'list pods', rate: 2, user: 'bob', retries: 3 })
  t.hasStrict(eager, { rejected: eager.sent, retries: 3 * eager.sent })
  const patient = floodBriefly({ request: 'list pods', rate: 2, user: 'bob', retries: 3, backoff: '10ms' }, 1_500)
  t.hasStrict(patient, { rejected: patient.sent, retries: 0 })
})

testAndHeal('each write changes its object, and nothing but the annotation', async t => {
  for (const verb of ['patch', 'update']) {
    const { resourceVersion } = call('GET', configMaps).value.metadata
    let changes = 0
    host.watch(`${configMaps}?watch=1&resourceVersion=${resourceVersion}`, 2_000, () => changes++)
    const { sent, succeeded } = floodBriefly({ request: `${verb} configmaps`, selector: 'app=web', rate: 10 })
    t.ok(sent >= 10)
    t.strictSame([succeeded, changes], [sent, sent], verb)
  }
  for (const { metadata, data } of call('GET', `${configMaps}?labelSelector=app`).value.items)
    t.strictSame([data, Object.keys(metadata.annotations)], [{ name: metadata.name }, ['kabuki.dev/flood']])
})

testAndHeal("an update does not undo another client's change", async t => {
  const id = inject(flood({ request: 'update configmaps/a', rate: 10 }))
  pass(350)
  const contentType = 'application/merge-patch+json'
  settle(host.request({ method: 'PATCH', path: `${configMaps}/a`, body: { data: { b: 'c' } }, contentType }, 5_000))
  pass(650)
  t.equal(call('GET', `${configMaps}/a`).value.data.b, 'c')
  t.match(resultsOf(id), { failed: 1, lastError: /^409 / })
  t.ok(resultsOf(id).succeeded >= 8)
})

testAndHeal('created objects have the size and a label', async t => {
  const { succeeded } = floodBriefly({ request: 'create configmaps', rate: 3, sizeBytes: 2_000 })
  const { items } = call('GET', `${configMaps}?labelSelector=kabuki.dev/flood`).value
  t.ok(succeeded >= 3)
  t.strictSame(
    items.map(({ data }) => data.flood.length),
    Array(succeeded).fill(2_000)
  )
})

testAndHeal('watches stay open for the timeout, or in a fixed number, until the flood ends', async t => {
  const openWatches = () => askServer('watches').watches.filter(({ from }) => from.includes('flood')).length
  const fixed = inject(flood({ request: 'watch pods', watchers: 10, fromNodes: true }))
  const atRate = inject(flood({ request: 'watch pods', rate: 5, timeout: '1s' }))
  pass(3_000)
  t.hasStrict(resultsOf(fixed), { sent: 20, watching: 20 })
  t.ok(Math.abs(resultsOf(atRate).watching - 5) <= 1)
  inject({ action: 'heal', targets: [atRate] })
  pass(100)
  t.equal(openWatches(), 20)
  inject({ action: 'heal', targets: ['control-0'] })
  pass(100)
  t.equal(openWatches(), 0)
})

testAndHeal("a node's client stops while its node is down, and gets no response while it is cut off", async t => {
  const id = inject(flood({ request: 'get nodes', rate: 10, fromNodes: true, timeout: '500ms' }))
  const growth = name => {
    pass(1_000)
    const before = resultsOf(id)[name]
    pass(1_000)
    return Math.round((resultsOf(id)[name] - before) / 10) * 10
  }
  t.equal(growth('succeeded'), 20)
  inject({ action: 'kill', targets: ['worker-1'], stayDown: true })
  t.equal(growth('sent'), 10)
  inject({ action: 'resume' })
  t.equal(growth('succeeded'), 20)
  inject({ action: 'partition', targets: ['worker-2'] })
  t.equal(growth('timedOut'), 10)
})

testAndHeal('requests beyond the limit of open ones are counted as skipped', async t => {
  inject({ action: 'kill', targets: ['apiserver'], for: '1500ms' })
  const id = inject(flood({ request: 'list pods', rate: 10_000, retries: 1, backoff: '1m', for: '1100ms' }))
  pass(1_200)
  const results = resultsOf(id)
  t.ok(Math.abs(results.sent + results.skipped - 11_000) < 50)
  t.match(formatFloodResults(results), /^10000 sent: .* not sent, at the limit of 10000 open requests/)
  pass(5_000)
  t.hasStrict(resultsOf(id), { open: 0, failed: 10_000, lastError: 'connection refused' })
})

testAndHeal("only a flood can use a flood's permissions", async t => {
  const request = { method: 'GET', path: configMaps, floodUser: 'ann' }
  t.equal(askServer('request', request).status, 401)
  const { name: user, groups } = userOfFlood('system:serviceaccount:default:flood')
  const spec = { user, groups, resourceAttributes: { verb: 'list', resource: 'pods' } }
  t.equal(call('POST', '/apis/authorization.k8s.io/v1/subjectaccessreviews', { spec }).value.status.allowed, false)
})

function runExperiment(steps, omittedCount = 0) {
  const manifests = [{ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } }]
  const document = { cluster: { nodes: 0, stores: 1 }, manifests, steps }
  const whole = readExperiment('x.yaml', JSON.stringify(document), () => '')
  const experiment = omitSteps(whole, whole.steps.slice(0, omittedCount))
  const ownHost = new SimulatedHost(experiment, { cast: clusterActors, seed: 1, onHistory: () => {} })
  ownHost.start()
  const run = new ExperimentRun(experiment, ownHost, 1)
  while (run.tick()) ownHost.tick()
  return run.report
}

testAndHeal('an experiment reports and counts each flood, and `why` ends at the flood', async t => {
  const report = runExperiment([
    { fault: flood({ id: 'writes', request: 'patch configmaps/a', rate: 1, for: '3s' }) },
    { fault: { action: 'api', user: 'ann', hold: 'before' } },
    { fault: flood({ request: 'list pods', rate: 2, user: 'ann', for: '1s', timeout: '1s' }) },
    { wait: '3500ms' },
    { count: { flood: 'writes', of: 'succeeded' }, measure: 'written' },
    { why: 'configmap/a', contains: 'with 1 request a second (patch configmaps/a)' }
  ])
  t.equal(report.result, 'passed')
  t.match(report.floods, [
    { id: 'writes', succeeded: 3 },
    { succeeded: 0, timedOut: 2 }
  ])
  t.equal(report.measures[0].value, 3)
  t.match(
    reportLines(report, 80).join('\n'),
    /\nFloods\n {2}writes: flood apiserver .*\n(.*\n)? {4}3 sent: 3 succeeded; /
  )
})

testAndHeal('an experiment has no verdict if the server finds fault with every request of a flood', async t => {
  const report = runExperiment([{ fault: flood({ request: 'create pods', rate: 5, namespace: 'no' }) }, { wait: '1s' }])
  t.equal(report.result, 'error')
  t.match(report.errors[0], /no request of this flood succeeded: 404 namespaces "no" not found/)
})

testAndHeal('a flood that a comparison leaves out has sent nothing', async t => {
  const steps = [
    { fault: flood({ id: 'lists', request: 'list pods', rate: 50 }) },
    { wait: '100ms' },
    { count: { flood: 'lists', of: 'sent' }, measure: 'sent' }
  ]
  t.match(runExperiment(steps, 1).measures, [{ outcome: 'measured', value: 0 }])
})

testAndHeal('a flood holds a limited size of updates open, and counts the rest as skipped', async t => {
  call('POST', configMaps, { metadata: { name: 'large' }, data: { text: 'x'.repeat(900_000) } })
  const id = inject(flood({ request: 'update configmaps/large', rate: 500 }))
  inject({ action: 'pause', targets: ['apiserver'] })
  pass(2_000)
  const { open, skipped, limit } = resultsOf(id)
  t.equal(open, Math.ceil(2 ** 28 / 900_000))
  t.ok(skipped > 600)
  t.equal(limit, '256 MiB of open requests')
  inject({ action: 'kill', targets: ['apiserver'] })
})
