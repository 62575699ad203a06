// An operator's timers run in real time, and `explore` cannot see them. These tests check that `explore` still detects
// late writes, waits for slow retries and ignores heartbeats.

import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import t, { type Test } from 'tap'
import { explore } from '../../lib/testing/explore/runner/index.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'

const longTest = { skip: skipUnlessLong, timeout: 600_000 }

/**
 * Explores a generated operator. `reconcile` is the source of a function body that can use `site` and
 * `make(name, data)`. It runs once for each Site that is added.
 */
function exploreOperator(t: Test, reconcile: string, plans: string[], patienceMs: number, more = {}) {
  const source = `
    import { setTimeout as sleep } from 'node:timers/promises'
    import { Client } from '${pathToFileURL('dist/lib/testing/client.js')}'
    const client = new Client(process.env.KUBECONFIG)
    async function reconcile(site) {
      const { apiVersion, kind, metadata: { name, uid } } = site
      const ownerReferences = [{ apiVersion, kind, name, uid }]
      const make = (name, data = {}) => client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ownerReferences }, data })
      const lives = () => client.read(site).then(now => now.metadata.uid === uid, () => false)
      ${reconcile}
    }
    for await (const { type, object } of client.watch('example.com/v1', 'Site')) if (type === 'ADDED') reconcile(object).catch(console.log)`
  const command = [process.execPath, join(testdir(t, { 'operator.mjs': source }), 'operator.mjs')]
  return explore({
    command,
    steps: 'examples/explore/steps/1-create.yaml',
    crds: 'examples/explore/crd.yaml',
    plans,
    patienceMs,
    jobs: 4,
    ...more
  })
}

t.test('explore detects a write that follows a long idle period, and injects faults into it', longTest, async t => {
  const reconcile = `await make('first'); await sleep(5_000); await make('late')`
  const report = await exploreOperator(t, reconcile, ['refuse:*'], 8_000)
  t.hasStrict(
    report.plans,
    [{ outcome: 'alarm' }, { id: 'refuse:1-create:patch:configmaps:late:1', outcome: 'alarm' }],
    report.text
  )
})

t.test('an operator that retries slowly causes no finding', longTest, async t => {
  const reconcile = `while (!(await make('first').catch(() => false))) await sleep(9_000)`
  const report = await exploreOperator(t, reconcile, ['refuse:*'], 12_000)
  t.ok(report.ok, report.text)
  t.hasStrict(report.plans, [{ outcome: 'passed' }])
})

t.test('an operator that keeps renewing a timestamp still counts as settled', longTest, async t => {
  const reconcile = `for (; await lives(); await sleep(700)) await make('first', { seen: new Date().toISOString() }).catch(console.log)`
  const report = await exploreOperator(t, reconcile, ['kill:*:1', 'restart:1-create'], 4_000)
  t.ok(report.ok, report.text)
})

t.test(
  'the objects of a schedule are no duplicates, and their first creation always gets a plan',
  longTest,
  async t => {
    const reconcile = `await make('first')
    while ((await sleep(60_100 - Date.now() % 60_000), await lives()))
      await make('run-' + Math.floor(Date.now() / 60_000)).catch(() => make('first', { degraded: 'yes' }))`
    const report = await exploreOperator(t, reconcile, ['refuse:1-create:patch:configmaps:run-*'], 65_000, {
      clock: true
    })
    t.strictSame(
      [report.plans.length, report.findings.map(({ id }) => id)],
      [1, ['differs:configmap:default/first:data.degraded:unexpected']],
      report.text
    )
  }
)

t.test('an update that arrives in the middle of a reconcile is not lost', longTest, async t => {
  const work = `await make('first', { greeting: (await client.read(site)).spec.greeting }).catch(console.log)`
  const follow = guard => `let isBusy, turn = Promise.resolve()
    for await (const _ of client.watch('example.com/v1', 'Site'))
      if (${guard}) turn = turn.then(async () => { isBusy = true; ${work} }).catch(console.log).finally(() => { isBusy = false })`
  const steps = ['a', 'b'].map(greeting => ({
    name: greeting,
    apply: { apiVersion: 'example.com/v1', kind: 'Site', metadata: { name: 'shop' }, spec: { greeting } }
  }))
  for (const [guard, outcome] of [
    ['!isBusy', 'alarm'],
    ['true', 'passed']
  ]) {
    const report = await exploreOperator(t, follow(guard), ['overlap:*'], 3_000, { steps })
    t.hasStrict(report.plans, [{ outcome }], report.text)
  }
})

const killPlan = 'kill:1-create:patch:configmaps:first:1'

t.test('explore masks a field that keeps changing, and runs its plans', longTest, async t => {
  const reconcile = `await make('first'); for (; await lives(); await sleep(1_500)) await make('noisy', { token: 'x' + Math.random() })`
  const report = await exploreOperator(t, reconcile, [killPlan], 4_000)
  t.equal(report.result, 'passed', report.text)
  t.ok(report.facts.includes('What keeps changing is not compared: ConfigMap default/noisy .data.token.'))
})

t.test('explore reports an object that is recreated without end, and runs its plans', longTest, async t => {
  const reconcile = `await make('first')
    for (; await lives(); await sleep(1_000)) await client.delete({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'brief' } }).catch(() => make('brief'))`
  const report = await exploreOperator(t, reconcile, [killPlan], 4_000)
  t.hasStrict(
    report,
    { findings: [{ id: 'recreated:configmap:default/brief' }], plans: [{ outcome: 'passed' }] },
    report.text
  )
})

t.test('explore reports a result that differs in every run once, and runs its plans', longTest, async t => {
  const report = await exploreOperator(
    t,
    `await make('first', { replicas: String(process.pid % 9973) })`,
    [killPlan],
    4_000
  )
  t.hasStrict(
    report,
    { findings: [{ id: 'varies:configmap:default/first.data.replicas' }], plans: [{ outcome: 'passed' }] },
    report.text
  )
})

t.test('an error that lasts prevents a pass until it is accepted, but one that ends does not', longTest, async t => {
  const logging = (condition: string) =>
    `await make('first'); for (let count = 0; ${condition}; await sleep(5 * 2 ** count++)) console.error('ERROR no template')`
  const report = await exploreOperator(t, logging('true'), [killPlan], 10_000)
  t.equal(report.result, 'error')
  t.match(report.text, /^ERROR +Without any fault, the operator keeps logging: no template\n/)
  const accept = join(testdir(t, { accepted: report.notes[0].id }), 'accepted')
  t.test('it is accepted', async t => {
    t.ok((await exploreOperator(t, logging('true'), [killPlan], 10_000, { accept })).ok)
  })
  t.test('it ends', async t => t.ok((await exploreOperator(t, logging('count < 4'), [killPlan], 4_000)).ok))
})
