// Tests a simulated control plane whose cores are overloaded.

import t from 'tap'
import { SimulatedHost } from '../../../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../../../lib/hosts/simulator/node/cluster-seed.js'
import { FailingRequests } from '../../../../lib/kubernetes/apiserver/filters/failing-requests.js'
import { requestProblems } from '../../../../lib/kubernetes/health/request-problems.js'
import { formatExplanation } from '../../../../lib/observability/history/why/index.js'

const configMaps = '/api/v1/namespaces/default/configmaps'
const decoder = new TextDecoder()

function startCluster(cluster) {
  const options = { cast: clusterActors, seed: 1, onHistory: () => undefined }
  const host = new SimulatedHost({ cluster: { nodes: 0, stores: 1, ...cluster } } as any, options)
  const { world } = host.cluster
  const pass = ms => world.run(world.nowMs + ms)
  function settle(pending) {
    if (!world.runUntil(() => pending.done, world.nowMs + 60_000)) throw new Error('no answer in a minute')
    return pending.value
  }
  host.start()
  return {
    host,
    pass,
    settle,
    create: (name, bytes = 1) =>
      host.request(
        { method: 'POST', path: configMaps, body: { metadata: { name }, data: { a: 'x'.repeat(bytes) } } },
        60_000
      ),
    flood: fields => settle(host.injectNow({ action: 'flood', targets: ['apiserver'], ...fields })),
    why: target => [formatExplanation(settle(host.why(target, 'default')), { width: 1_000 })].flat().join('\n')
  }
}

/** Opens watches as a user, and notes when each gets which objects. */
function watchAsUser({ host, pass }, count: number) {
  const watches = Array.from({ length: count }, () => ({ names: [] as string[], lastMs: 0, hasEnded: false }))
  const path = `${configMaps}?watch=true&labelSelector=!none&resourceVersion=0`
  const client = host.cluster.world.newClient('root/flooder')
  for (const watch of watches)
    client.run(function* () {
      const body = { method: 'GET', path, floodUser: 'watcher' }
      const opened = yield {
        step: 'open',
        to: 'control-0/apiserver',
        type: 'watch',
        body,
        timeoutMs: 60_000,
        window: 4_096
      }
      for (let batch = yield* opened.value.next(); batch.kind === 'items'; batch = yield* opened.value.next()) {
        const lines = batch.items.flatMap(item => decoder.decode(item).trim().split('\n'))
        watch.names.push(...lines.map(line => JSON.parse(line).object.metadata.name).filter(name => /^c-/.test(name)))
        watch.lastMs = host.nowMs()
      }
      watch.hasEnded = true
    })
  pass(5_000)
  return watches
}

t.test('`status` and `why` name the flood that costs a leader its Lease', async t => {
  const cluster = startCluster({ cpus: 0.2 })
  const { host, pass, settle, create, flood, why } = cluster
  let facts = {}
  host.followFacts((address, published) => {
    if (address === 'control-0/apiserver') facts = published
  })
  const problems = () => requestProblems([{ actor: 'apiserver', state: 'running', facts }])
  for (let index = 0; index < 8; index++) settle(create(`large-${index}`, 500_000))
  pass(30_000) // Those writes overload so small a machine too.
  flood({ request: 'list configmaps', rate: 30, user: 'system:serviceaccount:default:greedy', forMs: 40_000 })
  pass(39_000)
  const blame = /\d+% of the work was lists of configmaps by system:serviceaccount:default:greedy/
  t.match(problems()[0], { subject: 'overload', detail: blame })
  const explanation = why('control-0/scheduler')
  t.match(explanation, /You flooded.*\n.*Lease.* waiting \S+ for a core, because .*\n.*gave up Lease kube-scheduler/)
  t.match(explanation, blame)
  t.match(why('apiserver'), /You flooded.*became overloaded, because \d+% .*greedy\..*is still overloaded\.$/s)
  pass(30_000)
  t.strictSame(problems(), [], 'the problem ends with the overload')
  t.match(why('apiserver'), /You flooded.*became overloaded,.*was no longer overloaded,.*is running\.$/s)
})

t.test('the history has the start and the end of a streak of 429s, and blames the user with the most', async t => {
  const decisions = []
  const recordDecision = (_object, action, why) => String(decisions.push({ action, ...why }))
  const ctx = { nowMs: 0, keepsHistory: true, timer: () => undefined, recordDecision }
  const requests = new FailingRequests(ctx as never)
  const causes = [{ type: 'fault', id: 'flood-1' }]
  for (let count = 0; count < 9; count++)
    requests.record({ status: 429, priorityLevel: 'low', example: 'greedy', causes })
  requests.record({ status: 429, priorityLevel: 'low', example: 'victim' })
  for (let count = 0; count < 9; count++) requests.record({ status: 500, example: 'get pods' })
  for (; ctx.nowMs < 10_000; ctx.nowMs += 1_000) requests.publish()
  t.strictSame(decisions, [
    {
      action: 'became overloaded at priority level low',
      reason: 'it had no free seat, and 90% of the rejected requests came from greedy',
      causes
    },
    {
      action: 'was no longer overloaded at priority level low',
      reason: 'it had rejected no request for 5 s',
      causes: ['1']
    }
  ])
})

t.test('the last watcher gets a change later the more watchers there are', async t => {
  const [few, many] = [10, 200].map(count => {
    const cluster = startCluster({ cpus: 1 })
    const watches = watchAsUser(cluster, count)
    cluster.create('c-0')
    cluster.pass(1_000)
    t.ok(watches.every(({ names }) => names.length === 1))
    const timesMs = watches.map(({ lastMs }) => lastMs)
    return Math.max(...timesMs) - Math.min(...timesMs)
  })
  t.ok(many > 4 * few, `${few} ms and ${many} ms`)
})

t.test('a watcher that falls behind gets its changes in order, until its watch ends', async t => {
  const cluster = startCluster({ cpus: 0.1 })
  const watches = watchAsUser(cluster, 100)
  for (let index = 0; index < 150; index++) cluster.create(`c-${index}`)
  cluster.pass(20_000)
  const { items } = cluster.settle(cluster.host.request({ method: 'GET', path: configMaps }, 5_000)).value
  const revisionOf = ({ metadata }) => Number(metadata.resourceVersion)
  const written = items
    .sort((a, b) => revisionOf(a) - revisionOf(b))
    .map(({ metadata }) => metadata.name)
    .filter(name => /^c-/.test(name))
  t.equal(written.length, 150)
  t.ok(watches.every(({ hasEnded, names }) => hasEnded && names.length > 0))
  t.ok(watches.every(({ names }) => names.every((name, index) => name === written[index])))
})
