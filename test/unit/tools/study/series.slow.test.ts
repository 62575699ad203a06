// Tests series and `wait: { watchers }` in simulated clusters.

import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { readStudy } from '../../../../lib/tools/study/index.js'

const run = text => runInSimulator(readStudy('x.yaml', text, {}).variants[0].experiment, { seed: 1 })

t.test('series show a flood and an outage, and leave the run as it is', async t => {
  const experiment = `cluster: { nodes: 1, stores: 1 }
steps:
  - wait: 1500ms
  - apply: { apiVersion: v1, kind: Service, metadata: { name: web, labels: { a: b } }, spec: { ports: [{ port: 80 }] } }
  - fault: { action: flood, targets: [apiserver], request: list configmaps, rate: 10 }
  - wait: 3s
  - { name: outage, fault: { action: kill, targets: [apiserver], for: 2s } }
  - wait: 8s`
  const report = await run(`${experiment}
series:
  services: { get: svc, selector: a=b }
  servers: { parts: apiserver, where: { state: running } }
  sent: { metric: rest_client_requests_total, parts: flooder, labels: { code: 2* } }
  served: { metric: apiserver_request_total, labels: { resource: configmaps, verb: LIST } }
  leaders: { metric: leader_election_master_status }
  store: { metric: etcd_server_has_leader }
  typo: { metric: workqueue_dept }`)
  const values = Object.fromEntries(report.series.map(({ name, values }) => [name, values]))
  // These are before the flood, during it, in the outage, and after the new API server has served its backlog.
  const at = name => [1, 4, 6, 12].map(second => values[name][second])
  t.strictSame(at('services'), [0, 1, 1, 1])
  t.strictSame(at('servers'), [1, 1, 0, 1])
  t.strictSame(at('sent'), [null, 10, 0, 10])
  t.strictSame(at('served').slice(1), [10, null, 10])
  t.strictSame(
    [at('leaders'), at('store')],
    [
      [2, 2, 2, 2],
      [1, 1, 1, 1]
    ]
  )
  t.strictSame(at('typo'), [null, null, null, null])
  t.match(report.warnings.join('\n'), /"typo" is empty.*the nearest is workqueue_depth/)
  const outage = report.marks.find(({ name }) => name === 'outage')
  t.equal(outage.untilMs - outage.atMs, 2_000)
  t.equal(report.hash, (await run(experiment)).hash)
})

t.test('the last watcher can get a change by a new list, and later changes do not hide when', async t => {
  const service = name =>
    `{ apiVersion: v1, kind: Service, metadata: { name: ${name} }, spec: { ports: [{ port: 80 }] } }`
  const { measures, checks } = await run(`cluster: { nodes: 1, stores: 1 }
manifests: [${service('web')}, ${service('other')}]
steps:
  - wait: 2s
  - { name: first, patch: service/web, with: { metadata: { labels: { a: b } } } }
  - wait: 200ms
  - { patch: service/other, with: { metadata: { labels: { a: b } } } }
  - { wait: { watchers: service/web }, since: first, measure: by an event }
  - fault: { action: kill, targets: [worker-1/kube-proxy], for: 1s }
  - { name: second, patch: service/web, with: { metadata: { labels: { a: c } } } }
  - wait: 3s
  - { wait: { watchers: service/web }, since: second, measure: by a list }`)
  const [byEvent, byList] = measures.map(({ value }) => value)
  t.ok(byEvent > 0 && byEvent < 200, `${byEvent} ms`)
  t.ok(byList > 900 && byList < 3_000, `${byList} ms`)
  t.strictSame(
    checks.filter(({ result }) => result !== 'passed'),
    []
  )
})
