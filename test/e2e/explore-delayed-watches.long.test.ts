// Tests that a plan with a stale cache holds what it promises, or else says that it did not.

import t from 'tap'
import { ExploreWorker } from '../../lib/testing/explore/runner/operator-test-cluster.js'
import { ClusterProcess } from '../../lib/testing/index.js'

/** It has a ConfigMap lock. For each Secret that it sees, it writes a ConfigMap as often as the Secret's label says. */
const operator = `
import { Client } from '${new URL('../../lib/testing/client.js', import.meta.url)}'
const client = new Client(process.env.KUBECONFIG)
let writeCount = 0
const put = (name, annotations) => client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, annotations } })
const renew = () => put('lock', { 'control-plane.alpha.kubernetes.io/leader': String(++writeCount) })
async function reconcile({ metadata }) {
  for (let count = 0; count < metadata.labels.writes; count++) {
    await put('child', { value: String(++writeCount) })
    await renew()
  }
}
await renew()
for (const secret of (await client.request('GET', '/api/v1/secrets?resourceVersion=0')).items) await reconcile(secret)
void (async () => { for await (const _ of client.watch('v1', 'ConfigMap')); })()
for await (const { type, object } of client.watch('v1', 'Secret')) if (type === 'MODIFIED') await reconcile(object)`

const step = (name: string, writes: number) => ({
  name,
  objects: [{ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'input', labels: { writes: String(writes), name } } }]
})
const account = { name: 'c', objects: [{ apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'unwatched' } }] }
const write = { verb: 'patch', resource: 'configmaps', namespace: 'default', name: 'child', nth: 1 }
const late = { kind: 'late', resource: 'configmaps', write, wakes: true }
const stale = (step: string) => ({
  kind: 'old-list',
  resource: 'secrets',
  asOf: { step, moment: 'applied' },
  wakes: true
})

t.test('a plan holds an event and the next write, or says what it missed', { timeout: 600_000 }, async t => {
  const options = {
    steps: [],
    command: [process.execPath, '--input-type=module', '-e', operator],
    usesMainThread: true
  }
  const worker = await ExploreWorker.start(options, new ClusterProcess())
  t.teardown(() => worker.stop())
  const rows: [title: string, plan: object, steps: object[], missed: string | undefined][] = [
    ['a ConfigMap write is held beside a ConfigMap lock', late, [step('a', 0), step('b', 1), step('c', 2)], undefined],
    ['a renewal of the lock is not the next write', late, [step('a', 0), step('c', 1)], 'write'],
    ['a stale list causes a write', stale('a'), [step('a', 1), step('c', 1)], undefined],
    ['a stale list causes no write', stale('a'), [step('a', 0), step('c', 1)], 'write'],
    ['no watch has an event to delay', { kind: 'late', resource: 'serviceaccounts' }, [account], 'event']
  ]
  for (const [title, plan, steps, missed] of rows) {
    const { run } = await worker.run(
      { plan: { ...plan, step: 'c' }, route: { steps }, patienceMs: 300 },
      new AbortController().signal
    )
    await worker.endRun()
    t.strictSame([run.fired?.step, run.fired?.missed], ['c', missed], title)
  }
})
