// Tests the initial events, history, bookmarks and selectors of watches. No event may be lost or duplicated when store
// members or API servers die.

import * as fc from 'fast-check'
import t from 'tap'
import { TestCluster, type TestWatch } from '../fixture-cluster.js'

const configMaps = '/api/v1/namespaces/default/configmaps'
const configMap = (name: string, labels: Record<string, string> = {}, data: Record<string, string> = {}) => ({
  metadata: { name, labels },
  data
})
const waitForEvents = (cluster: TestCluster, watch: TestWatch, count: number): Promise<void> =>
  cluster.until(
    `the watch has ${count} events, starting from ${JSON.stringify(watch.types)}`,
    () => watch.events.length >= count
  )
const revisions = (watch: TestWatch): number[] =>
  watch.events.map(event => Number(event.object.metadata.resourceVersion))

t.test('a watch starts with the current state or from the requested resource version', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  await cluster.post(configMaps, configMap('a'))
  const { body } = await cluster.post(configMaps, configMap('b'))
  const version = body.metadata.resourceVersion as string

  for (const start of ['', '&resourceVersion=0']) {
    const state = cluster.watch(`${configMaps}?watch=1${start}`)
    await waitForEvents(cluster, state, 2)
    t.strictSame(state.types, ['ADDED a', 'ADDED b'], `the query watch=1${start} starts with the current state`)
    state.close()
  }
  const since = cluster.watch(`${configMaps}?watch=true&resourceVersion=${version}`)
  await cluster.post(configMaps, configMap('c'))
  await cluster.patch(`${configMaps}/a`, 'merge-patch+json', { data: { x: 'y' } })
  await cluster.remove(`${configMaps}/b`)
  await waitForEvents(cluster, since, 3)
  t.strictSame(since.types, ['ADDED c', 'MODIFIED a', 'DELETED b'])
  t.strictSame(
    revisions(since),
    [...revisions(since)].sort((x, y) => x - y)
  )
  t.ok((revisions(since)[2] as number) > Number(version), 'a DELETED event has the revision of the deletion')
  t.equal(
    since.events[2]?.object.metadata.uid,
    body.metadata.uid,
    'a DELETED event carries the last state of the object'
  )

  const replay = cluster.watch(`${configMaps}?watch=true&resourceVersion=${version}`)
  await waitForEvents(cluster, replay, 3)
  t.strictSame(replay.events, since.events, 'a later watch from the same version receives the same events')

  const watchList = cluster.watch(
    `${configMaps}?watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan`
  )
  await waitForEvents(cluster, watchList, 3)
  t.strictSame(watchList.types, ['ADDED a', 'ADDED c', 'BOOKMARK'])
  t.hasStrict(watchList.events[2]?.object, {
    kind: 'ConfigMap',
    metadata: {
      annotations: { 'k8s.io/initial-events-end': 'true' },
      resourceVersion: String(cluster.store.mvcc.revision)
    }
  })

  const withoutBookmarks = cluster.watch(
    `${configMaps}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan`
  )
  await waitForEvents(cluster, withoutBookmarks, 2)
  t.strictSame(
    withoutBookmarks.types,
    ['ADDED a', 'ADDED c'],
    'no bookmark ends the initial events unless bookmarks are allowed'
  )

  const tooNewWatch = cluster.watch(
    `${configMaps}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&resourceVersion=99999999`
  )
  await waitForEvents(cluster, tooNewWatch, 1)
  t.match(tooNewWatch.events[0], {
    type: 'ERROR',
    object: { code: 504, reason: 'Timeout', message: /Too large resource version: 99999999/ }
  })

  const future = cluster.watch(`${configMaps}?watch=1&resourceVersion=${cluster.store.mvcc.revision + 1}`)
  await cluster.settle()
  await cluster.post(configMaps, configMap('d'))
  await cluster.post(configMaps, configMap('e'))
  await waitForEvents(cluster, future, 1)
  t.strictSame(future.types, ['ADDED e'], 'a watch from a future revision receives only later events')

  for (const [query, status, message] of [
    ['resourceVersionMatch=NotOlderThan', 422, /forbidden for watch unless sendInitialEvents is provided/],
    ['sendInitialEvents=true', 422, /sendInitialEvents requires setting resourceVersionMatch/],
    ['resourceVersion=x', 400, /invalid resource version/],
    ['labelSelector=a%3D%3D%3D', 400, /unable to parse/]
  ] as const) {
    const invalidWatch = cluster.watch(`${configMaps}?watch=1&${query}`)
    await cluster.until(query, () => invalidWatch.rejection !== undefined)
    t.match(invalidWatch.rejection, { status, body: { message } }, query)
  }
  t.strictSame(
    cluster.host.logged.filter(line => line.event !== 'listening'),
    []
  )
})

t.test('informers receive deltas for known objects, and the full object when it is new to them', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const { body } = await cluster.post(configMaps, configMap('a', { color: 'red' }, { kept: '1' }))
  const path = `${configMaps}?watch=1&resourceVersion=${body.metadata.resourceVersion}`
  const openWatches = () => [
    cluster.watch(path, { light: true }),
    cluster.watch(path, { light: true, heads: true }),
    cluster.watch(`${path}&labelSelector=color%3Dblue`, { light: true })
  ]
  const live = openWatches()
  await cluster.settle()
  for (const patch of [{ data: { more: '2' } }, { metadata: { labels: { color: 'blue' } } }, { data: { kept: null } }])
    await cluster.patch(`${configMaps}/a`, 'merge-patch+json', patch)
  const list = async (heads: boolean) =>
    (await cluster.request({ method: 'GET', path: configMaps, light: true, heads })).body.items[0]
  const [fullObject, metadataOnly] = [await list(false), await list(true)]
  t.strictSame(
    [fullObject.data, fullObject.metadata.managedFields],
    [{ more: '2' }, undefined],
    'lists for informers omit managedFields'
  )
  t.strictSame(metadataOnly, { kind: 'ConfigMap', apiVersion: 'v1', metadata: fullObject.metadata })
  await cluster.remove(`${configMaps}/a`)
  const summarize = ({ events }: TestWatch) => events.map(event => [event.type, 'since' in event, event.object.data])
  for (const [all, heads, blue] of [live, openWatches()] as [TestWatch, TestWatch, TestWatch][]) {
    await Promise.all([
      waitForEvents(cluster, all, 4),
      waitForEvents(cluster, heads, 4),
      waitForEvents(cluster, blue, 3)
    ])
    const end = [
      ['MODIFIED', false, { more: '2' }],
      ['DELETED', true, undefined]
    ]
    t.strictSame(summarize(all), [['MODIFIED', true, { more: '2' }], ['MODIFIED', true, undefined], ...end])
    t.strictSame(summarize(blue), [['ADDED', false, { more: '2', kept: '1' }], ...end])
    t.hasStrict(all.events[0], { since: body.metadata.resourceVersion })
    t.ok(heads.events.every(event => 'since' in event && event.object.data === undefined))
    t.notMatch(JSON.stringify([all.events, blue.events]), 'managedFields')
  }
})

t.test('a watch reports ADDED and DELETED when an object starts or stops matching its selector', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const red = cluster.watch(`${configMaps}?watch=1&labelSelector=color%3Dred`)
  const one = cluster.watch(`${configMaps}?watch=1&fieldSelector=metadata.name%3Da`)
  const allNamespacesWatch = cluster.watch('/api/v1/configmaps?watch=1&allowWatchBookmarks=true')
  await cluster.settle()
  await cluster.post(configMaps, configMap('a', { color: 'red' }))
  await cluster.post(configMaps, configMap('b', { color: 'blue' }))
  await cluster.patch(`${configMaps}/a`, 'merge-patch+json', { metadata: { labels: { color: 'blue' } } })
  const { body } = await cluster.patch(`${configMaps}/b`, 'merge-patch+json', {
    metadata: { labels: { color: 'red' } }
  })
  await cluster.remove(`${configMaps}/b`)
  await waitForEvents(cluster, red, 4)
  await waitForEvents(cluster, allNamespacesWatch, 6)
  t.strictSame(red.types, ['ADDED a', 'DELETED a', 'ADDED b', 'DELETED b'])
  t.equal(
    red.events[1]?.object.metadata.labels.color,
    'red',
    'the DELETED event carries the last state that matched the selector'
  )
  t.equal(red.events[2]?.object.metadata.resourceVersion, body.metadata.resourceVersion)
  t.strictSame(one.types, ['ADDED a', 'MODIFIED a'])
  t.strictSame(allNamespacesWatch.types, ['BOOKMARK', 'ADDED a', 'ADDED b', 'MODIFIED a', 'MODIFIED b', 'DELETED b'])
})

t.test('a watch ends at its timeout', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const shortWatch = cluster.watch(`${configMaps}?watch=1&timeoutSeconds=1&allowWatchBookmarks=true`)
  await cluster.post(configMaps, configMap('a'))
  await cluster.until('the watch with a timeout ends', () => shortWatch.ended !== undefined)
  t.equal(shortWatch.types.at(-1), 'BOOKMARK', 'the watch ends with a bookmark')
  t.equal(shortWatch.ended, 'end')
})

t.test('no event is lost or duplicated when store members die under load', async t => {
  const cluster = await TestCluster.start({ members: 3 })
  t.teardown(() => cluster.close())
  const watch = cluster.watch(`${configMaps}?watch=1`)
  await cluster.settle()
  let written = 0
  for (let round = 0; round < 12; round++) {
    const writes = Array.from({ length: 10 }, () => cluster.post(configMaps, configMap(`m${written++}`)))
    const victim = round % 3
    cluster.host.kill(`control-${victim}/store`)
    const responses = await Promise.all(writes)
    t.ok(
      responses.every(({ status }) => status === 201),
      `all writes succeed in round ${round}`
    )
    cluster.startMember(victim)
  }
  await waitForEvents(cluster, watch, written)
  t.strictSame([...watch.types].sort(), Array.from({ length: written }, (_, index) => `ADDED m${index}`).sort())
  const receivedRevisions = revisions(watch)
  t.strictSame(
    receivedRevisions,
    [...new Set(receivedRevisions)].sort((a, b) => a - b),
    'each event arrives once and in order'
  )
  t.equal((await cluster.get(`${configMaps}?limit=1`)).status, 200)
})

t.test('the server fails over from a paused store member before a read times out', async t => {
  const cluster = await TestCluster.start({ members: 2 })
  t.teardown(() => cluster.close())
  await cluster.host.withVirtualClock(async () => {
    const watch = cluster.watch(`${configMaps}?watch=1`)
    cluster.host.dispatcher.setPaused('control-0/store', true)
    const [read, write] = await Promise.all([
      cluster.get(`${configMaps}?timeout=3s`),
      cluster.post(`${configMaps}?timeout=3s`, configMap('a'))
    ])
    t.equal(read.status, 200)
    t.equal(write.status, 504, 'the write times out, because the paused member might still apply it')
    t.equal((await cluster.post(configMaps, configMap('a'))).status, 201, JSON.stringify(write.body))
    await waitForEvents(cluster, watch, 1)
  })
})

t.test('a read waits for a store that stalls for a few seconds, as it would with etcd', async t => {
  const cluster = await TestCluster.start({ members: 2 })
  t.teardown(() => cluster.close())
  await cluster.post(configMaps, configMap('a'))
  const stores = ['control-0/store', 'control-1/store']
  await cluster.host.withVirtualClock(async () => {
    for (const store of stores) cluster.host.dispatcher.setPaused(store, true)
    const reads = [cluster.get(`${configMaps}/a`), cluster.get(configMaps)]
    const resumeAtMs = cluster.host.nowMs() + 4_000
    await cluster.until('four seconds pass', () => cluster.host.nowMs() >= resumeAtMs)
    for (const store of stores) cluster.host.dispatcher.setPaused(store, false)
    for (const { status } of await Promise.all(reads)) t.equal(status, 200)
  })
})

// The server never resends a create. After a lost response, the object may have been modified, in which case its uid
// shows which request created it. It may also have been deleted, and must not be recreated.
t.test('after a lost store response, the server repeats no write, and checks the outcome of a creation', async t => {
  const cluster = await TestCluster.start({
    members: 2,
    storeTiming: { requestTimeoutBaseMs: 0, keepaliveMs: 1_000, keepaliveTimeoutMs: 1_000 }
  })
  t.teardown(() => cluster.close())
  const loseNextResponse = (meanwhile = (): void => undefined): void => {
    cluster.store.onTxn = () => {
      cluster.store.onTxn = undefined
      setImmediate(() => {
        meanwhile()
        for (const index of [0, 1]) {
          cluster.host.kill(`control-${index}/store`)
          cluster.startMember(index)
        }
      })
      return 'hang after'
    }
  }
  loseNextResponse()
  const created = await cluster.post(configMaps, configMap('once'))
  t.equal(created.status, 201)
  const read = (await cluster.get(`${configMaps}/once`)).body
  t.equal(read.metadata.uid, created.body.metadata.uid, 'the stored object is the one that this request created')
  loseNextResponse()
  const changed = await cluster.patch(`${configMaps}/once`, 'merge-patch+json', { data: { a: 'b' } })
  t.equal(changed.status, 504)
  t.strictSame((await cluster.get(`${configMaps}/once`)).body.data, { a: 'b' })
  loseNextResponse()
  t.equal((await cluster.remove(`${configMaps}/once`)).status, 504)
  t.equal((await cluster.get(`${configMaps}/once`)).status, 404)

  const editStored = (edit: (object: any) => void) => (): void => {
    const { mvcc } = cluster.store
    const key = '/registry/configmaps/default/quick'
    const read = mvcc.range({ key })
    const object = JSON.parse(new TextDecoder().decode('kvs' in read ? read.kvs[0]?.value : undefined))
    edit(object)
    const value = new TextEncoder().encode(JSON.stringify(object))
    mvcc.apply({ type: 'txn', compares: [], success: [{ type: 'put', key, value }], failure: [] })
  }
  loseNextResponse(editStored(object => Object.assign(object, { data: { by: 'another' } })))
  const changedSince = await cluster.post(configMaps, configMap('quick'))
  t.equal(changedSince.status, 201, 'the create succeeds even if another writer has since modified the object')
  t.ok(
    Number((await cluster.get(`${configMaps}/quick`)).body.metadata.resourceVersion) >
      Number(changedSince.body.metadata.resourceVersion)
  )
  await cluster.remove(`${configMaps}/quick`)
  loseNextResponse(editStored(object => Object.assign(object.metadata, { uid: 'of another' })))
  t.equal(
    (await cluster.post(configMaps, configMap('quick'))).status,
    504,
    'the outcome is indeterminate if the object has another uid'
  )
  await cluster.remove(`${configMaps}/quick`)
  const deletion = { type: 'delete', key: '/registry/configmaps/default/quick' } as const
  loseNextResponse(() => void cluster.store.mvcc.apply({ type: 'txn', compares: [], success: [deletion], failure: [] }))
  t.equal(
    (await cluster.post(configMaps, configMap('quick'))).status,
    504,
    'the outcome is indeterminate if the object is missing'
  )
  t.equal(
    (await cluster.get(`${configMaps}/quick`)).status,
    404,
    'an object that was created and then deleted is not recreated'
  )
})

t.test('a watch can resume on another API server after its server dies, but not on a restarted one', async t => {
  const cluster = await TestCluster.start({ members: 2 })
  t.teardown(() => cluster.close())
  cluster.startServer(1)
  await cluster.until('the second server is ready', () => cluster.facts('control-1/apiserver').ready === true)
  const first = cluster.watch(`${configMaps}?watch=1`)
  await cluster.post(configMaps, configMap('a'))
  await waitForEvents(cluster, first, 1)
  cluster.host.kill('control-0/apiserver')
  await cluster.until('the watch on the killed server ends', () => first.ended !== undefined)
  await cluster.request({ method: 'POST', path: configMaps, body: configMap('b') }, 'root/test', 1)
  const second = cluster.watch(`${configMaps}?watch=1&resourceVersion=${revisions(first).at(-1)}`, { server: 1 })
  await cluster.request({ method: 'POST', path: configMaps, body: configMap('c') }, 'root/test', 1)
  await waitForEvents(cluster, second, 2)
  t.strictSame(second.types, ['ADDED b', 'ADDED c'])
  cluster.startServer(0)
  const third = cluster.watch(`${configMaps}?watch=1&resourceVersion=${revisions(first).at(-1)}`)
  await waitForEvents(cluster, third, 1)
  t.hasStrict(
    third.events,
    [{ type: 'ERROR', object: { code: 410 } }],
    'a restarted server has no events from before its start'
  )
  await cluster.until('the restarted server is ready', () => cluster.facts('control-0/apiserver').ready === true)
  const { body } = await cluster.get('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes')
  t.hasStrict(body, { endpoints: [{ addresses: ['127.0.0.1'] }], ports: [{ name: 'https', port: 6443 }] })
})

t.test('unrelated keys and malformed values in the store do not block reads', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  cluster.store.mvcc.apply({ type: 'put', key: 'mine', value: Buffer.from('1') })
  cluster.store.mvcc.apply({ type: 'put', key: '/registry/configmaps/default/odd', value: Buffer.from('no JSON') })
  const { status, body } = await cluster.get(configMaps)
  t.equal(status, 200)
  t.match(body, { metadata: { resourceVersion: String(cluster.store.mvcc.revision) }, items: { length: 0 } })
})

t.test('the watch cache ends its watches and reloads if it has missed compacted events', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const watch = cluster.watch(`${configMaps}?watch=1`)
  await cluster.settle()
  cluster.host.kill('control-0/store')
  const value = (name: string) =>
    Buffer.from(
      JSON.stringify({ kind: 'ConfigMap', apiVersion: 'v1', metadata: { name, namespace: 'default', uid: 'u' } })
    )
  for (const name of ['x', 'y'])
    cluster.store.mvcc.apply({ type: 'put', key: `/registry/configmaps/default/${name}`, value: value(name) })
  cluster.store.mvcc.apply({ type: 'compact', revision: cluster.store.mvcc.revision })
  cluster.startMember(0)
  await cluster.until('the watch ends', () => watch.ended !== undefined)
  t.hasStrict(watch.events.at(-1), { type: 'ERROR', object: { code: 410, reason: 'Expired' } })
  const list = await cluster.get(configMaps)
  t.strictSame(
    list.body.items.map((one: { metadata: { name: string } }) => one.metadata.name),
    ['x', 'y']
  )
})

t.test('a slow watcher is disconnected and does not delay other watchers', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  const slow = cluster.watch(`${configMaps}?watch=1`, { from: 'root/slow', slow: true })
  const other = cluster.watch(`${configMaps}?watch=1`)
  await cluster.settle()
  for (let index = 0; index < 20; index++) await cluster.post(configMaps, configMap(`m${index}`))
  await waitForEvents(cluster, other, 20)
  await cluster.until('the slow watch ends', () => slow.ended !== undefined)
  t.equal(slow.ended, 'failed: slow')
  t.strictSame(
    slow.types,
    other.types.slice(0, slow.types.length),
    'the events that the slow watcher received have no gap'
  )
})

t.test('after any sequence of writes, replaying the events of a watch gives the same state as a list', async () => {
  const step = fc.record({
    name: fc.constantFrom('a', 'b', 'c'),
    act: fc.constantFrom('post', 'patch', 'remove', 'watch', 'kill'),
    color: fc.constantFrom('red', 'blue')
  })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), async steps => {
      const cluster = await TestCluster.start({ members: 2 })
      const watches: TestWatch[] = [cluster.watch(`${configMaps}?watch=1&labelSelector=color%3Dred`)]
      for (const [index, { name, act, color }] of steps.entries()) {
        if (act === 'post') await cluster.post(configMaps, configMap(name, { color }))
        else if (act === 'patch') {
          await cluster.patch(`${configMaps}/${name}`, 'merge-patch+json', {
            metadata: { labels: { color } },
            data: { index: String(index) }
          })
        } else if (act === 'remove') await cluster.remove(`${configMaps}/${name}`)
        else if (act === 'watch') watches.push(cluster.watch(`${configMaps}?watch=1&labelSelector=color%3Dred`))
        else {
          cluster.host.kill(`control-${index % 2}/store`)
          cluster.startMember(index % 2)
        }
      }
      const { body } = await cluster.get(`${configMaps}?labelSelector=color%3Dred`)
      const expectedState = JSON.stringify(
        body.items.map((one: { metadata: { name: string; resourceVersion: string } }) => [
          one.metadata.name,
          one.metadata.resourceVersion
        ])
      )
      try {
        for (const watch of watches)
          await cluster.until(
            `the state ${expectedState} is reached, starting from the events ${watch.types}`,
            () => replayEvents(watch) === expectedState
          )
      } finally {
        cluster.close()
      }
    }),
    { numRuns: 25, seed: 7 }
  )
})

/** Returns the state of a client that has applied all the events. Throws if the events are inconsistent. */
function replayEvents({ events }: TestWatch): string {
  const state = new Map<string, string>()
  for (const { type, object } of events) {
    const { name, resourceVersion } = object.metadata
    if (type === 'ADDED' && state.has(name)) throw new Error(`${name} was added twice`)
    if (type !== 'ADDED' && !state.has(name)) throw new Error(`${name} was ${type} but not there`)
    if (type === 'DELETED') state.delete(name)
    else state.set(name, resourceVersion)
  }
  return JSON.stringify([...state].sort(([a], [b]) => (a < b ? -1 : 1)))
}
