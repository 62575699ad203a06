// Tests that the cluster history gives the same results in whatever order the records arrive, and that its size is
// bounded.

import t from 'tap'
import { eventsMax, messagesMax, statesMax } from '../../../../../lib/observability/history/cluster/cluster-history.js'
import {
  ClusterHistory,
  decodeStoreEvent,
  ObjectRecorder
} from '../../../../../lib/observability/history/cluster/index.js'

const message = (id, sentUs, atUs) => ({
  what: 'message',
  atUs,
  sentUs,
  id,
  cause: 0,
  from: 'a/x',
  to: 'b/y',
  kind: 'tell',
  type: '',
  text: ''
})
const actor = (atUs, state, address = 'a/x') => ({
  what: 'actor',
  atUs,
  address,
  actor: 'x',
  thread: address,
  state,
  reason: '',
  facts: {}
})
const pod = (atUs, revision, name = 'web') => ({
  what: 'object',
  atUs,
  revision,
  key: `pods/default/${name}`,
  object: { apiVersion: 'v1', kind: 'Pod', metadata: { name, generation: revision } }
})
const deleted = (atUs, revision, name = 'web') => ({ ...pod(atUs, revision, name), object: null })
const note = atUs => ({ what: 'note', atUs, address: 'a/x', event: `at ${atUs}`, fields: {} })

const records = [
  actor(0, 'running'),
  message(1, 0, 10),
  pod(10, 1),
  { what: 'network', atUs: 12, cuts: ['a>b'], slowMs: {} },
  note(15),
  message(2, 5, 20),
  actor(20, 'down'),
  pod(25, 2),
  message(3, 18, 900_000), // This message is delayed because its receiver was paused.
  deleted(40, 3),
  { what: 'gap', atUs: 50, sinceUs: 45, messages: 3 },
  { what: 'network', atUs: 60, cuts: [], slowMs: {} },
  note(60)
]

/** Yields a deterministic sample of orderings, because there are too many to test them all. */
function* shuffledOrders(items) {
  yield items
  yield [...items].reverse()
  let seed = 7
  const next = () => (seed = (seed * 48271) % 2147483647)
  for (let turn = 0; turn < 20; turn++)
    yield items
      .map(item => [next(), item])
      .sort(([a], [b]) => a - b)
      .map(([, item]) => item)
}

t.test('queries return the same results in whatever order the records were added', async t => {
  for (const order of shuffledOrders(records)) {
    const history = new ClusterHistory()
    for (const record of order) history.add([record])
    const idsBetween = (from, to) => history.messagesBetween(from, to).map(({ id }) => id)
    const generationAt = us => history.objectAt('pods/default/web', us)?.metadata.generation
    t.strictSame(
      [
        history.untilUs,
        [idsBetween(0, 4), idsBetween(0, 6), idsBetween(11, 19), idsBetween(21, 30), idsBetween(1e6, 2e6)],
        [9, 10, 24, 25].map(generationAt),
        [
          history.objectAt('pods/default/web', 40),
          history.objectsAt(40),
          history.objectsAt(39, 'pods/').length,
          history.objectsAt(39, 'nodes/')
        ],
        [0, 19, 20].map(us => history.actorAt('a/x', us)?.state),
        [0, 12, 59, 60].map(us => history.networkAt(us).cuts.length),
        history.eventsBetween(15, 59).map(({ atUs }) => atUs),
        history.gaps.length,
        history.message(2)?.atUs
      ],
      [
        900_000,
        [[1], [1, 2], [2, 3], [3], []],
        [undefined, 1, 1, 2],
        [null, [], 1, []],
        ['running', 'running', 'down'],
        [0, 1, 1, 0],
        [15],
        1,
        20
      ]
    )
  }
})

t.test('truncating the history discards all later records', async t => {
  const history = new ClusterHistory()
  history.add(records)
  history.truncate(20)
  const fresh = new ClusterHistory()
  fresh.add(records.filter(({ atUs }) => atUs <= 20))
  t.strictSame(history.messages, fresh.messages)
  t.strictSame(history.events, fresh.events)
  t.strictSame(history.objectsAt(1e9), fresh.objectsAt(1e9))
  t.strictSame(history.actorsAt(1e9), fresh.actorsAt(1e9))
  t.strictSame([history.untilUs, history.message(3), history.gaps], [20, undefined, []])
  t.strictSame(history.messagesBetween(0, 1e9).length, 2, 'messages that were still in flight are discarded too')
  history.advanceTo(30)
  history.advanceTo(25)
  t.equal(history.untilUs, 30)
})

t.test('a full history evicts its oldest records and keeps the later state complete', async t => {
  const history = new ClusterHistory()
  history.add([pod(1, 1, 'stays'), pod(2, 2, 'goes'), deleted(3, 3, 'goes'), actor(1, 'running')])
  const batchSize = 50_000
  for (let first = 1; first <= messagesMax + 1; first += batchSize)
    history.add(
      Array.from({ length: batchSize }, (_, index) =>
        message(first + index, 10 * (first + index) - 5, 10 * (first + index))
      )
    )
  t.ok(history.messages.length <= messagesMax)
  t.equal(history.message(1), undefined)
  const [first] = history.messages
  t.hasStrict(
    history.gaps,
    [{ sinceUs: 10, atUs: first.atUs - 1, messages: first.id - 1 }],
    'a gap record counts the evicted messages'
  )
  t.hasStrict(
    history.objectAt('pods/default/goes', 2),
    { metadata: { name: 'goes' } },
    'states are retained longer than messages'
  )
  history.add(
    Array.from({ length: eventsMax + 1 }, (_, index) => ({
      what: 'note',
      atUs: 1_000_000 + index,
      address: 'a/x',
      event: 'e',
      fields: {}
    }))
  )
  t.ok(history.sinceUs > 1_000_000)
  t.hasStrict(history.objectAt('pods/default/stays', history.sinceUs), { metadata: { name: 'stays' } })
  t.equal(history.objectAt('pods/default/goes', history.sinceUs), undefined)
  t.equal(history.actorAt('a/x', history.sinceUs)?.state, 'running')
})

t.test('a full history evicts old versions of an object, but never its current version', async t => {
  const history = new ClusterHistory()
  const versions = Array.from({ length: statesMax * 2 }, (_, index) => pod(index, index + 1, `web-${index % 10}`))
  for (let first = 0; first < versions.length; first += 10_000) history.add(versions.slice(first, first + 10_000))
  const versionCounts = Array.from(
    { length: 10 },
    (_, index) => history.objectVersions(`pods/default/web-${index}`).length
  )
  t.ok(versionCounts.reduce((sum, count) => sum + count) <= statesMax)
  t.equal(history.objectsAt(history.untilUs).length, 10)
  const large = new ClusterHistory()
  for (let first = 0; first < statesMax * 1.5; first += 10_000)
    large.add(Array.from({ length: 10_000 }, (_, index) => pod(first + index, 1, `pod-${first + index}`)))
  t.equal(large.objectsAt(large.untilUs).length, statesMax * 1.5)
})

t.test('each object revision in store messages is reported exactly once', async t => {
  const emitted = []
  const recorder = new ObjectRecorder(record =>
    emitted.push([record.key, record.revision, record.object?.metadata.resourceVersion])
  )
  const value = object => new TextEncoder().encode(typeof object === 'string' ? object : JSON.stringify(object))
  const put = (key, modRevision, object) => ({
    type: 'put',
    kv: { key: `/registry/${key}`, modRevision, value: value(object) }
  })
  const web = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', namespace: 'default', managedFields: [1] } }
  const deliver = (kind, body) => recorder.handleMessage({ atUs: 1 }, { kind, body })
  deliver('answer', { kvs: [put('pods/default/web', 3, web).kv], revision: 3 })
  deliver('items', [{ events: [put('pods/default/web', 3, web), put('pods/default/web', 4, web)] }])
  deliver('items', [
    {
      events: [
        put('pods/default/web', 4, web),
        put('ranges/ports', 5, 'taken'),
        { type: 'delete', kv: { key: 'elsewhere', modRevision: 6 } }
      ]
    }
  ])
  deliver('ask', { kvs: [put('pods/default/web', 9, web).kv] })
  t.strictSame(recorder.referenceOf('pods/default/web'), {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', namespace: 'default' }
  })
  deliver('items', [
    { events: [{ type: 'delete', kv: { key: '/registry/pods/default/web', modRevision: 7, value: new Uint8Array() } }] }
  ])
  t.equal(recorder.referenceOf('pods/default/web'), undefined)
  t.strictSame(emitted, [
    ['pods/default/web', 3, '3'],
    ['pods/default/web', 4, '4'],
    ['pods/default/web', 7, undefined]
  ])
  for (const body of [undefined, null, 'x', 7, [null, 1, { events: 'x' }], { kvs: 'x' }])
    t.doesNotThrow(() => deliver('items', body))
  t.equal(
    decodeStoreEvent(1, put('pods/default/web', 3, '{"kind":"Pod"}')),
    undefined,
    'a value without a name is not an object'
  )
})
