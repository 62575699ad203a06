// Tests the probe syntax, how failed calls are grouped into outages, and which node makes the calls.

import t from 'tap'
import type { Pod, Service } from '../../../../../lib/kubernetes/kinds/index.js'
import { readProbeFlag } from '../../../../../lib/tools/chaos/experiment/index.js'
import {
  backendsOf,
  type ClientSockets,
  callService,
  chooseCallerNode,
  chooseCommandTarget,
  formatProbeReport,
  OutageTracker,
  parseServiceProbe
} from '../../../../../lib/tools/chaos/probe/index.js'

t.test('a probe target is parsed into its service, namespace, port and path', async t => {
  t.strictSame(parseServiceProbe('service/web'), { text: 'service/web', namespace: 'default', name: 'web', path: '/' })
  t.hasStrict(parseServiceProbe('svc/web.shop:8080/healthz?a=1'), {
    namespace: 'shop',
    name: 'web',
    port: 8080,
    path: '/healthz?a=1'
  })
  for (const bad of [
    'web',
    'pod/web',
    'service/',
    'service/Web',
    'service/web:0',
    'service/web:70000',
    'service/web/a b'
  ])
    t.type(parseServiceProbe(bad), 'string', bad)
})

/** Records one call per character, 100 ms apart. An `x` is a failed call. */
function recordCalls(stats: OutageTracker, calls: string): OutageTracker {
  for (const [at, call] of [...calls].entries())
    stats.recordCall(at * 100, { isAnswered: call !== 'x', why: call === 'x' ? 'refused' : '' })
  return stats
}

t.test('consecutive failed calls form one outage, which is attributed to a fault', async t => {
  const stats = new OutageTracker()
  stats.recordFault({ text: 'kill worker-1', atMs: 250 })(250)
  stats.recordFault({ text: 'pause scheduler', atMs: 280, isOfControlPlane: true })(500)
  stats.recordFault({ text: 'cut worker-2', atMs: 720 })
  const report = recordCalls(stats, 'x..xxx..xx').report()
  t.hasStrict(report, { calls: 10, answered: 4, share: 0.4, longestOutageMs: 300, outageCount: 3 })
  t.strictSame(report.outages[1], {
    ...{ atMs: 300, lastedMs: 300, calls: 3, why: 'refused', isOver: true },
    ...{ fault: 'kill worker-1', inForce: ['pause scheduler'] }
  })
  t.strictSame(formatProbeReport('service/web', report), [
    'service/web answered 4 of 10 calls (40%); longest outage: 300ms',
    '  60% of the calls between 0ms and 1.0s failed, in 3 outages',
    ...['  at 0ms, for 100ms: refused', '    before any fault'],
    ...['  at 300ms, for 300ms: refused', '    after kill worker-1'],
    ...['  at 800ms, for 200ms until the end: refused', '    after cut worker-2']
  ])
})

t.test('the report keeps the 1,000 longest outages and counts all of them', async t => {
  const { outages, outageCount, longestOutageMs } = recordCalls(
    new OutageTracker(),
    `xxx.${'x.'.repeat(1_200)}`
  ).report()
  t.strictSame([outages.length, outageCount, longestOutageMs], [1_000, 1_201, 300])
})

t.test('latency percentiles include timeouts, but not refused connections', async t => {
  const stats = recordCalls(new OutageTracker(), 'xxx')
  t.equal(stats.report().latencyMs, null)
  for (let tookMs = 99; tookMs > 0; tookMs--) stats.recordCall(0, { isAnswered: true, why: '', tookMs })
  stats.recordCall(0, { isAnswered: false, why: 'late', tookMs: 1000 })
  t.strictSame(stats.report().latencyMs, { p50: 50, p90: 90, p95: 95, p99: 99, max: 1000 })
})

t.test('a probe warns if it could not keep its rate', async t => {
  const stats = recordCalls(new OutageTracker(), '.....')
  t.strictSame(stats.report().warnings, [])
  stats.recordCall(2_000, { isAnswered: true, why: '' })
  t.match(stats.report().warnings[0], /^only 6 of 20 calls were started/)
})

t.test('by default a probe calls from a healthy node, and warns if it skips a running node', async t => {
  const nodes = (first: object) => ['a', 'b', 'c'].map(name => ({ name, isRunning: true, ...(name === 'a' && first) }))
  t.strictSame(chooseCallerNode(undefined, nodes({ isRunning: false }), []), { node: 'b', warnings: [] })
  t.match(chooseCallerNode(undefined, nodes({ isProxyDown: true }), []), { node: /^b$/, warnings: [/node: a/] })
  t.match(chooseCallerNode(undefined, nodes({}), ['a>b']), { node: /^c$/, warnings: [/node: b/] })
  t.strictSame(chooseCallerNode('a', nodes({}), ['a>b']), { node: 'a', warnings: [] })
  t.equal(chooseCallerNode('a', nodes({ isRunning: false }), []), "the client's node a is not running")
})

t.test('an option that cannot take effect is rejected', async t => {
  const rows: [string, RegExp][] = [
    ['service/a, protocol: tcp, status: 200', /status: is not known/],
    ['service/a/path, protocol: tcp', /cannot have a path/],
    ['service/a, command: [ls]', /command: is not known/],
    ['service/a, status: []', /status: must be/],
    ['service/a, body: ""', /body: has no value/],
    ['service/a, every: 1ms', /every: must be from 20ms/],
    ['service/a, latency: { p99: { atMost: 1s } }', /can never fail/],
    ['pod/a', /command: is required/],
    ['api/read, node: a', /node: is not known/]
  ]
  for (const [text, error] of rows) t.match(readProbeFlag(`{ call: ${text} }`), error, text)
})

t.test('a probe warns if a timed fault started and ended between two calls', async t => {
  const stats = new OutageTracker(1_000)
  stats.recordFault({ text: 'missed', atMs: 0 })(500)
  stats.recordFault({ text: 'instant', atMs: 100 })(200)
  stats.recordFault({ text: 'refused', atMs: 100 })('never')
  stats.recordFault({ text: 'seen', atMs: 600 })(1_500)
  for (const atMs of [0, 1_000]) stats.recordCall(atMs, { isAnswered: true, why: '' })
  t.strictSame(stats.report().warnings, ["no call was made during `missed`: lower the probe's `every`"])
})

const probe = { text: '', namespace: 'default', name: 'web', path: '/' }
const labels = { app: 'web' }
const podOn = (nodeName: string, containers: object[] = []) =>
  ({
    metadata: { namespace: 'default', name: `web-${nodeName}`, labels },
    spec: { nodeName, containers },
    status: { phase: 'Running' }
  }) as unknown as Pod

t.test('an unanswered DNS lookup reports the timeout as its latency', async t => {
  const client = {
    sockets: 'sockets' as ClientSockets,
    address: '127.0.0.1',
    nameServer: '127.0.0.1',
    random: () => 0,
    onResolved: () => undefined
  }
  const flow = callService(client, probe, { view: { service: undefined, slices: [] }, port: 80 })
  let next = flow.next()
  while (next.done !== true) next = flow.next({ ok: false, error: { code: 'timeout', detail: '' } } as never)
  t.strictSame(next.value, { isAnswered: false, why: 'DNS does not respond', tookMs: 1_000, failedAt: 'lookup' })
})

t.test(
  "a backend's preStop hook and readiness probe are taken from the container that serves the probed port",
  async t => {
    const ports = [{ port: 80 }, { port: 90, targetPort: 'metrics' }]
    const service = { metadata: { namespace: 'default' }, spec: { selector: labels, ports } } as unknown as Service
    const sidecar = {
      ports: [{ name: 'metrics', containerPort: 9090 }],
      lifecycle: { preStop: {} },
      readinessProbe: { tcpSocket: {} }
    }
    const pods = [podOn('a', [{ name: 'web' }, sidecar])]
    t.hasStrict(backendsOf([service], pods, false, 80), [{ hasPreStop: false, skipsStartup: true }])
    t.hasStrict(backendsOf([service], pods, false, 90), [{ hasPreStop: true, skipsStartup: false }])
  }
)

t.test('a command probe prefers a pod whose kubelet is running, and has a doubt if there is none', async t => {
  const target = (...down: string[]) => chooseCommandTarget({ ...probe, name: 'web-*' }, [podOn('a'), podOn('b')], down)
  t.strictSame(target('a'), { node: 'b', pod: 'web-b', container: '', doubts: [] })
  t.match(target('a', 'b'), { doubts: [{ couldBe: 'better', text: /the kubelet of a/ }] })
})

t.test('a probe stays on its node when another returns, and leaves it only for a healthier one', async t => {
  const nodes = ['a', 'b'].map(name => ({ name, isRunning: true }))
  t.equal(chooseCallerNode(undefined, nodes, [], 'b').node, 'b')
  t.equal(chooseCallerNode(undefined, nodes, ['b>control-0'], 'b').node, 'a')
})

t.test('an error status is a success only if the probe names it', async t => {
  const view = { service: { spec: { clusterIP: '10.96.0.1' } }, slices: [] }
  const call = (status, fields = {}) => {
    const client = { onResolved: () => undefined, random: () => 0 }
    const flow = callService(client, { ...probe, skipsDns: true, ...fields }, { view, port: 80 })
    let next = flow.next()
    while (next.done !== true) next = flow.next({ ok: true, value: { status } })
    return next.value
  }
  for (const status of [400, 401, 404])
    t.match(call(status), { isAnswered: false, why: RegExp(`Add a path .*\`status: ${status}\``) })
  t.equal(call(404, { statuses: [404] }).isAnswered, true)
  t.equal(call(302).isAnswered, true)
  t.equal(call(302, { baseline: 200 }).isAnswered, false)
})
