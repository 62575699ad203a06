// Tests the measures of simulated runs against their traces, which record the same changes independently.

import { readFileSync } from 'node:fs'
import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { runSeed } from '../../../../lib/hosts/simulator/node/study-seed.js'
import { readStudy } from '../../../../lib/tools/study/index.js'

const read = text => readStudy('x.yaml', text, { load: () => '', loadText: () => '' })
const example = name => readFileSync(`examples/studies/${name}.yaml`, 'utf8')

async function run(text, seed = 1) {
  const records = []
  const report = await runInSimulator(read(text).variants[0].experiment, {
    seed,
    record: record => records.push(record)
  })
  const measures = Object.fromEntries(report.measures.map(measure => [measure.name, measure]))
  const faultUs = records.find(({ entry }) => entry?.type === 'fault')?.atUs
  const msUntil = isChange => (records.find(record => record.atUs >= faultUs && isChange(record)).atUs - faultUs) / 1000
  return { report, measures, msUntil }
}

t.test('an election is measured to the moment at which the new leader says so', async t => {
  for (const seed of [1, 2, 3]) {
    const { measures, msUntil } = await run(example('elections'), seed)
    const tracedMs = msUntil(
      ({ what, state, facts }) => what === 'actor' && state === 'running' && facts.role === 'leader'
    )
    t.ok(Math.abs(measures['new leader'].value - tracedMs) < 0.1, `seed ${seed}`)
  }
})

t.test('a change of an object is measured to its write, and failed calls are those of the probe', async t => {
  const { report, measures, msUntil } = await run(example('dead-node'))
  const isUnknown = ({ object }) =>
    object?.kind === 'Node' && object.status.conditions.some(({ status }) => status === 'Unknown')
  t.ok(Math.abs(measures['node not ready'].value - msUntil(isUnknown)) < 0.1)
  t.equal(measures['failed calls'].value, report.probes[0].calls - report.probes[0].answered)
  t.ok(measures['first failed call'].value < measures['node not ready'].value)
  t.ok(measures['calls succeed again'].value < measures['node not ready'].value + 2_000)
})

t.test('a new leader is counted once, and the longest outage is that of the probe', async t => {
  const { report, measures } = await run(`
cluster: { nodes: 0 }
probes: [{ call: api/write, timeout: 500ms }]
steps:
  - fault: { action: kill, targets: [store:leader], power: true, for: 3s }
  - wait: 12s
  - { count: { leaderChanges: store }, measure: leaders }
  - { count: { leaderChanges: scheduler }, measure: schedulers }
  - { count: { longestOutage: api/write }, measure: outage }`)
  t.strictSame([measures.leaders.value, measures.schedulers.value], [1, 0])
  t.ok(measures.outage.value > 0)
  t.hasStrict(measures.outage, { unit: 'ms', value: report.probes[0].longestOutageMs })
})

t.test('the four variants of the rolling reboot are valid', async t => {
  t.equal(read(example('rolling-reboot')).variants.length, 4)
})

t.test('a run gives the same measures with and without a trace, so the playground opens that very run', async t => {
  const [{ source, assignments }] = read(example('elections')).variants
  const { report } = await run(example('elections'), 7)
  t.strictSame(runSeed(7, { source, assignments }).measures, report.measures)
})

t.test('writes are counted from the named step, and a timeout leaves the later measures without a value', async t => {
  const apply = value => `apply: { apiVersion: v1, kind: ConfigMap, metadata: { name: c }, data: { is: ${value} } }`
  const { measures } = await run(`cluster: { nodes: 0, stores: 1 }
steps:
  - { ${apply('a')} }
  - wait: 1s
  - { name: second, ${apply('b')} }
  - { ${apply('c')} }
  - wait: 1s
  - { count: { writes: cm/c }, since: second, measure: writes }
  - { count: { get: cm, where: { data.is: c } }, measure: objects }
  - { wait: { get: cm/c }, since: second, measure: exists }
  - { wait: { get: cm/other }, within: 2s, since: second, measure: never }
  - { count: { get: cm }, measure: later }`)
  t.hasStrict(measures, {
    writes: { value: 2 },
    objects: { value: 1 },
    exists: { value: 0, heldBefore: true },
    never: { value: null, outcome: 'failed' },
    later: { value: null, outcome: 'skipped' }
  })
})

t.test('with the flags of leader election, a standby takes over only at one of its attempts', async t => {
  const valuesMs = []
  for (const seed of [1, 2, 3, 4])
    valuesMs.push((await run(example('scheduler-takeover'), seed)).measures['new leader'].value)
  t.ok(
    valuesMs.some(ms => ms > 5_500),
    `${valuesMs}`
  )
  t.ok(valuesMs.every(ms => ms > 3_000 && ms < 13_900))
})

t.test('a wait on many objects ends with the last change, and lists them only before and after', async t => {
  const records = []
  const { experiment } = read(`cluster: { nodes: 2, stores: 1 }
steps:
  - apply:
      apiVersion: apps/v1
      kind: ReplicaSet
      metadata: { name: web }
      spec:
        replicas: 120
        selector: { matchLabels: { app: web } }
        template: { metadata: { labels: { app: web } }, spec: { containers: [{ name: web, image: nginx }] } }
  - wait: 3s
  - { name: pods, wait: { get: pods, selector: app=web, condition: Ready, count: 120 } }
  - { expect: { get: pods, selector: app=web, condition: Ready }, for: 3s }
  - { wait: { get: pods, selector: app=web, count: 0 }, within: 5s }`).variants[0]
  const { checks, startedMs } = await runInSimulator(experiment, { seed: 1, record: record => records.push(record) })
  const [, , waited, expected, timedOut] = checks
  const lastReadyUs = records.findLast(({ what, object }) => what === 'object' && object?.kind === 'Pod').atUs
  const lateMs = startedMs + waited.atMs + waited.tookMs - lastReadyUs / 1000
  t.ok(lateMs >= 0 && lateMs < 100, `the wait ends ${lateMs} ms after the last pod is ready`)
  t.hasStrict([waited, expected, timedOut], [{ result: 'passed' }, { result: 'passed' }, { result: 'failed' }])
  t.match(timedOut.detail, '120 of 120 objects match')
  const lists = records.filter(({ kind, text }) => kind === 'ask' && /labelSelector=app/.test(text ?? ''))
  t.ok(lists.length > 0 && lists.length <= 6, `${lists.length} lists`)
})

t.test('a watcher that is paused or restarts is awaited, but not one that stays down', async t => {
  const measure = async fault => {
    const { measures } = await run(`
cluster: { nodes: 2, stores: 1 }
manifests: [{ apiVersion: v1, kind: Service, metadata: { name: web }, spec: { ports: [{ port: 80 }] } }]
steps:
  - wait: 4s
  - fault: { targets: [worker-1/kube-proxy], ${fault} }
  - { patch: service/web, with: { metadata: { labels: { version: "2" } } } }
  - { wait: { watchers: service/web }, measure: time }`)
    return Math.round(measures.time.value / 1000)
  }
  t.equal(await measure('action: pause, for: 3s'), 3)
  t.equal(await measure('action: kill, for: 3s'), 3)
  t.equal(await measure('action: kill, stayDown: true'), 0)
})

t.test('every write is counted although API servers die', async t => {
  for (const apiservers of [1, 3]) {
    const { measures } = await run(`
cluster: { nodes: 0, stores: 1, apiservers: ${apiservers} }
manifests:
  - { apiVersion: apps/v1, kind: Deployment, metadata: { name: web }, spec: { replicas: 0, selector: { matchLabels: { app: web } },
      template: { metadata: { labels: { app: web } }, spec: { schedulerName: none, containers: [{ name: c, image: nginx }] } } } }
steps:
  - { name: start, patch: deployment/web, with: { spec: { replicas: 120 } } }
  - wait: 2s
  - fault: { action: kill, targets: [control-0/apiserver], for: 2s }
  - wait: { get: pods, count: 120 }
  - { count: { writes: pods }, since: start, measure: writes }`)
    t.equal(measures.writes.value, 120, 'nothing but its creation writes a pod that no scheduler takes')
  }
})

t.test('a study has the verdicts of `chaos run`, and a run that only measures has not passed', async t => {
  const resultOf = text => runSeed(1, read(`cluster: { nodes: 0, stores: 1 }\n${text}`).variants[0]).result
  const kill = '{ fault: { action: kill, targets: [scheduler] } }'
  const unfired = '{ fault: { action: api, targets: [scheduler], fail: 500, resource: secrets, for: 1s } }'
  t.equal(resultOf(`steps: [${unfired}, { expect: { get: namespaces } }]`), 'error')
  const write = '{ patch: namespace/default, with: { metadata: { labels: { a: b } } } }'
  t.equal(resultOf(`steps: [${write}, ${kill}]`), 'error')
  t.equal(resultOf(`steps: [${kill}, ${write}]`), 'passed')
  t.equal(resultOf(`steps: [${kill}]\nseries: { a: { metric: no_such_metric } }`), 'error')
  t.equal(resultOf(`steps: [${kill}]\nseries: { a: { get: namespaces } }`), 'measured')
  t.equal(resultOf(`steps: [${kill}, { count: { get: namespaces }, measure: a }]`), 'measured')
  t.equal(resultOf(`steps: [${kill}, { expect: { get: namespaces } }]`), 'passed')
})

async function measuresOf(name, ...values) {
  const variant = read(example(name)).variants.find(({ assignments }) =>
    assignments.every(({ value }, index) => String(value) === String(values[index]))
  )
  const { measures } = await runInSimulator(variant.experiment, { seed: 1 })
  return Object.fromEntries(measures.map(({ name, value }) => [name, value]))
}

t.test('in a surge, the calls fail that the pods can neither serve nor queue until there are enough', async t => {
  const measures = await measuresOf('surge', 30, 50)
  const pods = 8
  const expected = ((1000 - 100 * pods) * measures['ten pods ready']) / 1000 - 511 * pods
  t.ok(Math.abs(measures['failed calls'] - expected) < 1_000, measures)
})

t.test('after the loss of a zone, most calls fail only if the other zones cannot serve them', async t => {
  const secondsLost = async rate => (await measuresOf('zone-headroom', rate, ['a', 'b', 'c']))['failed calls'] / rate
  t.ok((await secondsLost(625)) < 20, 'a third of the calls fail until the nodes are not ready')
  t.ok((await secondsLost(700)) > 55)
})
