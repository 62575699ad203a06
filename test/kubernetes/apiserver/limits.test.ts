// How many pods and events a cluster may have.

import t from 'tap'
import { TestCluster } from './fixture-cluster.js'

const pods = '/api/v1/namespaces/default/pods'
const events = '/api/v1/namespaces/default/events'
const pod = (name: string) => ({ metadata: { name }, spec: { containers: [{ name: 'c', image: 'nginx' }] } })

t.test('a cluster that has its limit of pods, or more, refuses only new ones', async t => {
  const limits = { podsMax: 4 }
  const cluster = await TestCluster.start({ limits })
  t.teardown(() => cluster.close())
  await cluster.admitPods()
  for (const name of ['a', 'b', 'c', 'd']) t.equal((await cluster.post(pods, pod(name))).status, 201)
  await cluster.settle()
  const message = `pods "e" is forbidden: exceeded kabuki's limit of 4 pods in a cluster: scale a workload down, or delete pods that have ended`
  t.hasStrict(await cluster.post(pods, pod('e')), { status: 403, body: { reason: 'Forbidden', message } })

  limits.podsMax = 3
  cluster.host.kill('control-0/apiserver')
  cluster.startServer(0)
  await cluster.until('it opens data with more', () => cluster.facts('control-0/apiserver').ready === true)
  t.equal((await cluster.get(pods)).body.items.length, 4)
  t.equal((await cluster.patch(`${pods}/a`, 'merge-patch+json', { metadata: { labels: { still: 'changes' } } })).status, 200)
  t.equal((await cluster.remove(`${pods}/a`)).status, 200)
  t.equal((await cluster.post(pods, pod('e'))).status, 403)
  t.equal((await cluster.remove(`${pods}/b`)).status, 200)
  t.equal((await cluster.post(pods, pod('e'))).status, 201, 'there is room as soon as a deletion is acknowledged')
})

t.test('of too many events those go that were written longest ago', async t => {
  const cluster = await TestCluster.start({ limits: { eventsMax: 20 } })
  t.teardown(() => cluster.close())
  const tell = (name: string) => cluster.post(events, { metadata: { name }, involvedObject: { kind: 'Pod', namespace: 'default' } })
  const names = async (): Promise<string[]> => (await cluster.get(events)).body.items.map((one: any) => one.metadata.name)
  for (let n = 10; n < 30; n++) t.equal((await tell(`e${n}`)).status, 201)
  await cluster.patch(`${events}/e10`, 'merge-patch+json', { count: 2 })
  t.equal((await names()).length, 20)
  await tell('a')
  await cluster.until('some are gone', async () => (await names()).length === 19)
  t.strictSame((await names()).slice(0, 3), ['a', 'e10', 'e13'])
  cluster.host.advance(2 * 3_600_000)
  await cluster.until('the others expire', async () => (await names()).length === 0)
})
