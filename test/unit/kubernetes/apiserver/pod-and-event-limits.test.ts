// Tests the cluster-wide limits on pods and events.

import t from 'tap'
import { TestCluster } from './fixture-cluster.js'

const pods = '/api/v1/namespaces/default/pods'
const events = '/api/v1/namespaces/default/events'
const pod = (name: string) => ({ metadata: { name }, spec: { containers: [{ name: 'c', image: 'nginx' }] } })

t.test('a cluster at or above its pod limit rejects only new pods', async t => {
  const limits = { podsMax: 4 }
  const cluster = await TestCluster.start({ limits })
  t.teardown(() => cluster.close())
  await cluster.createDefaultServiceAccount()
  for (const name of ['a', 'b', 'c', 'd']) t.equal((await cluster.post(pods, pod(name))).status, 201)
  await cluster.settle()
  const message = `pods "e" is forbidden: exceeded kabuki's limit of 4 pods in a cluster: scale a workload down, or delete pods that have ended`
  t.hasStrict(await cluster.post(pods, pod('e')), { status: 403, body: { reason: 'Forbidden', message } })

  limits.podsMax = 3
  cluster.host.kill('control-0/apiserver')
  cluster.startServer(0)
  await cluster.until(
    'the server restarts with more pods than its limit',
    () => cluster.facts('control-0/apiserver').ready === true
  )
  t.equal((await cluster.get(pods)).body.items.length, 4)
  t.equal(
    (await cluster.patch(`${pods}/a`, 'merge-patch+json', { metadata: { labels: { still: 'changes' } } })).status,
    200
  )
  t.equal((await cluster.remove(`${pods}/a`)).status, 200)
  t.equal((await cluster.post(pods, pod('e'))).status, 403)
  t.equal((await cluster.remove(`${pods}/b`)).status, 200)
  t.equal(
    (await cluster.post(pods, pod('e'))).status,
    201,
    'a pod can be created as soon as a deletion is acknowledged'
  )
})

t.test('above the event limit, the least recently written events are deleted', async t => {
  const cluster = await TestCluster.start({ limits: { eventsMax: 20 } })
  t.teardown(() => cluster.close())
  const createEvent = (name: string) =>
    cluster.post(events, { metadata: { name }, involvedObject: { kind: 'Pod', namespace: 'default' } })
  const names = async (): Promise<string[]> =>
    (await cluster.get(events)).body.items.map((event: any) => event.metadata.name)
  for (let n = 10; n < 30; n++) t.equal((await createEvent(`e${n}`)).status, 201)
  await cluster.patch(`${events}/e10`, 'merge-patch+json', { count: 2 })
  t.equal((await names()).length, 20)
  await createEvent('a')
  await cluster.until('the oldest events are deleted', async () => (await names()).length === 19)
  t.strictSame((await names()).slice(0, 3), ['a', 'e10', 'e13'])
  cluster.host.advance(2 * 3_600_000)
  await cluster.until('the remaining events expire', async () => (await names()).length === 0)
})
