// Tests which lists the watch cache serves without the store, and when it sends bookmarks.

import t from 'tap'
import { decodeWatchEvents } from '../../lib/kubernetes/client/index.js'
import { ask, open } from '../../lib/runtime/actor/index.js'
import { Cluster, inDefault } from './simulated-cluster.js'

const configMaps = '/api/v1/namespaces/kube-public/configmaps'
const ours = `${configMaps}?labelSelector=ours`

const namesOf = ({ items }): string[] => items.map(({ metadata }) => metadata.name)

/** Reads the first page of a list of `a`, `b` and `c`, and then changes the rest. */
function startList(cluster: Cluster) {
  for (const name of ['a', 'b', 'c'])
    cluster.request('POST', configMaps, { metadata: { name, labels: { ours: 'yes' } } })
  const { metadata } = cluster.get(`${ours}&limit=1`)
  cluster.request('DELETE', `${configMaps}/b`)
  cluster.request('PATCH', `${configMaps}/c`, { metadata: { labels: { ours: null } } })
  cluster.request('POST', configMaps, { metadata: { name: 'd', labels: { ours: 'yes' } } })
  return {
    nextPage: `${ours}%3Dyes&limit=5&continue=${metadata.continue}`,
    exact: `${ours}&resourceVersionMatch=Exact&resourceVersion=${metadata.resourceVersion}`
  }
}

const listedNames = (cluster: Cluster, path: string): string[] => namesOf(JSON.parse(cluster.send('GET', path).text))

t.test('the next page and an exact list need no quorum, until the cache gives up the store', async t => {
  const cluster = new Cluster({ nodes: 0 })
  const { nextPage, exact } = startList(cluster)
  cluster.inject('kill', 'control-1/store,control-2/store', { stayDown: true })
  cluster.wait(20)
  t.hasStrict(cluster.send('GET', nextPage), { status: 200, seconds: 0 })
  t.strictSame(listedNames(cluster, nextPage), ['b', 'c'])
  t.strictSame(listedNames(cluster, exact), ['a', 'b', 'c'])
  cluster.wait(25)
  t.hasStrict(cluster.send('GET', nextPage), { status: 429 })
  t.hasStrict(cluster.send('GET', exact), { status: 429 })
})

t.test('a manual compaction does not expire the lists in the cache', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const { nextPage, exact } = startList(cluster)
  const revision = Number(cluster.get(ours).metadata.resourceVersion)
  t.ok(cluster.resultOf(cluster.world.client.run(() => ask('control-0/store', 5000, 'compact', { revision }))).ok)
  cluster.wait(100)
  t.strictSame(listedNames(cluster, nextPage), ['b', 'c'])
  t.strictSame(listedNames(cluster, exact), ['a', 'b', 'c'])
  cluster.inject('kill', 'control-0/apiserver')
  cluster.wait(2)
  t.equal(cluster.send('GET', nextPage).status, 410, 'a restarted API server has only the store')
})

t.test('the periodic compaction expires a list after five to ten minutes', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const { nextPage, exact } = startList(cluster)
  const unchanged = `/api/v1/namespaces?limit=1&continue=${cluster.get('/api/v1/namespaces?limit=1').metadata.continue}`
  cluster.wait(400)
  t.strictSame(listedNames(cluster, nextPage), ['b', 'c'])
  cluster.wait(210)
  t.match(cluster.send('GET', exact).text, 'The resourceVersion for the provided list is too old.')
  t.equal(cluster.send('GET', unchanged).status, 410, 'even if the kind has not changed')
  const expired = JSON.parse(cluster.send('GET', nextPage).text)
  t.match(expired, { code: 410, reason: 'Expired', message: /The provided continue parameter is too old/ })
  t.strictSame(
    listedNames(cluster, `${ours}&continue=${expired.metadata.continue}`),
    ['d'],
    'the new token continues at the latest state'
  )
})

t.test('an exact list waits 3 s for a future version', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const response = cluster.send('GET', `${configMaps}?resourceVersionMatch=Exact&resourceVersion=999999`)
  t.match(response, { status: 504, seconds: 3, text: /Too large resource version/ })
})

/** Watches a ConfigMap that does not exist, and returns the types of the events as they arrive. */
function watchNothing(cluster: Cluster, timeoutSeconds: number): string[] {
  const types = []
  const { resourceVersion } = cluster.get(`${inDefault}/configmaps`).metadata
  const query = `fieldSelector=metadata.name%3Dnone&allowWatchBookmarks=true&resourceVersion=${resourceVersion}`
  cluster.host.watch(`${inDefault}/configmaps?watch=1&timeoutSeconds=${timeoutSeconds}&${query}`, 900_000, ({ type }) =>
    types.push(type)
  )
  cluster.wait(1)
  return types
}

t.test('a watch gets no bookmark while the version of its kind stays the same', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.wait(5)
  const types = watchNothing(cluster, 75)
  cluster.wait(80)
  t.strictSame(types, [])
})

for (const [cause, advance] of [
  ['a change of another object', cluster => cluster.request('POST', configMaps, { metadata: { name: 'other' } })],
  ['a consistent list', cluster => cluster.get(configMaps)]
])
  t.test(`after ${cause}, a watch gets a bookmark every minute and at its end`, async t => {
    const cluster = new Cluster({ nodes: 0, stores: 1 })
    cluster.wait(5)
    const types = watchNothing(cluster, 130)
    cluster.wait(5)
    advance(cluster)
    cluster.wait(130)
    t.strictSame(types, ['BOOKMARK', 'BOOKMARK', 'BOOKMARK'])
  })

t.test('the version of an idle kind advances every ten minutes', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  cluster.wait(5)
  const types = watchNothing(cluster, 800)
  cluster.wait(560)
  t.strictSame(types, [])
  cluster.wait(60)
  t.strictSame(types, ['BOOKMARK'])
})

t.test('a watch resumes from any version of the last 75 s, and gets 410 Expired for one that was dropped', async t => {
  const cluster = new Cluster({ nodes: 0, stores: 1 })
  const create = () => cluster.request('POST', configMaps, { metadata: { generateName: 'a-' } })
  create()
  const { resourceVersion } = cluster.get(configMaps).metadata
  const path = `${configMaps}?watch=1&resourceVersion=${resourceVersion}`
  const firstEvent = () =>
    cluster.resultOf(
      cluster.world.client.run(function* () {
        const opened = yield* open('control-0/apiserver', 5000, 'watch', { method: 'GET', path })
        const batch = yield* opened.value.next(5000)
        opened.value.close()
        return [...decodeWatchEvents(batch.items[0])][0]
      })
    )
  for (let count = 0; count < 150; count++) create()
  t.equal(firstEvent().type, 'ADDED')
  cluster.wait(76)
  for (let count = 0; count < 60; count++) create()
  t.match(firstEvent(), {
    type: 'ERROR',
    object: { kind: 'Status', code: 410, reason: 'Expired', message: /^too old resource version: \d+ \(\d+\)$/ }
  })
})
