// Tests that the cluster history gives the same results in whatever order the records arrive, and that its size is bounded.

import t from 'tap'
import { eventsMax, messagesMax, statesMax } from '../../../lib/dashboard/cluster-history/chronicle.js'
import { Chronicle, ObjectTeller, storedObject } from '../../../lib/dashboard/cluster-history/index.js'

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
const gone = (atUs, revision, name = 'web') => ({ ...pod(atUs, revision, name), object: null })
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
  gone(40, 3),
  { what: 'gap', atUs: 50, sinceUs: 45, messages: 3 },
  { what: 'network', atUs: 60, cuts: [], slowMs: {} },
  note(60)
]

/** Yields a deterministic sample of orderings, because there are too many to test them all. */
function* orders(of) {
  yield of
  yield [...of].reverse()
  let seed = 7
  const next = () => (seed = (seed * 48271) % 2147483647)
  for (let turn = 0; turn < 20; turn++)
    yield of
      .map(one => [next(), one])
      .sort(([a], [b]) => a - b)
      .map(([, one]) => one)
}

t.test('queries return the same results in whatever order the records were added', async t => {
  for (const order of orders(records)) {
    const chronicle = new Chronicle()
    for (const record of order) chronicle.add([record])
    const idsBetween = (from, to) => chronicle.messagesBetween(from, to).map(({ id }) => id)
    const generationAt = us => chronicle.objectAt('pods/default/web', us)?.metadata.generation
    t.strictSame(
      [
        chronicle.untilUs,
        [idsBetween(0, 4), idsBetween(0, 6), idsBetween(11, 19), idsBetween(21, 30), idsBetween(1e6, 2e6)],
        [9, 10, 24, 25].map(generationAt),
        [
          chronicle.objectAt('pods/default/web', 40),
          chronicle.objectsAt(40),
          chronicle.objectsAt(39, 'pods/').length,
          chronicle.objectsAt(39, 'nodes/')
        ],
        [0, 19, 20].map(us => chronicle.actorAt('a/x', us)?.state),
        [0, 12, 59, 60].map(us => chronicle.networkAt(us).cuts.length),
        chronicle.eventsBetween(15, 59).map(({ atUs }) => atUs),
        chronicle.gaps.length,
        chronicle.message(2)?.atUs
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
  const chronicle = new Chronicle()
  chronicle.add(records)
  chronicle.truncate(20)
  const fresh = new Chronicle()
  fresh.add(records.filter(({ atUs }) => atUs <= 20))
  t.strictSame(chronicle.messages, fresh.messages)
  t.strictSame(chronicle.events, fresh.events)
  t.strictSame(chronicle.objectsAt(1e9), fresh.objectsAt(1e9))
  t.strictSame(chronicle.actorsAt(1e9), fresh.actorsAt(1e9))
  t.strictSame([chronicle.untilUs, chronicle.message(3), chronicle.gaps], [20, undefined, []])
  t.strictSame(chronicle.messagesBetween(0, 1e9).length, 2, 'messages that were still in flight are discarded too')
  chronicle.reach(30)
  chronicle.reach(25)
  t.equal(chronicle.untilUs, 30)
})

t.test('a full history evicts its oldest records and keeps the later state complete', async t => {
  const chronicle = new Chronicle()
  chronicle.add([pod(1, 1, 'stays'), pod(2, 2, 'goes'), gone(3, 3, 'goes'), actor(1, 'running')])
  const piece = 50_000
  for (let first = 1; first <= messagesMax + 1; first += piece)
    chronicle.add(Array.from({ length: piece }, (_, at) => message(first + at, 10 * (first + at) - 5, 10 * (first + at))))
  t.ok(chronicle.messages.length <= messagesMax)
  t.equal(chronicle.message(1), undefined)
  const [first] = chronicle.messages
  t.hasStrict(chronicle.gaps, [{ sinceUs: 10, atUs: first.atUs - 1, messages: first.id - 1 }], 'a gap record counts the evicted messages')
  t.hasStrict(chronicle.objectAt('pods/default/goes', 2), { metadata: { name: 'goes' } }, 'states are retained longer than messages')
  chronicle.add(
    Array.from({ length: eventsMax + 1 }, (_, at) => ({ what: 'note', atUs: 1_000_000 + at, address: 'a/x', event: 'e', fields: {} }))
  )
  t.ok(chronicle.sinceUs > 1_000_000)
  t.hasStrict(chronicle.objectAt('pods/default/stays', chronicle.sinceUs), { metadata: { name: 'stays' } })
  t.equal(chronicle.objectAt('pods/default/goes', chronicle.sinceUs), undefined)
  t.equal(chronicle.actorAt('a/x', chronicle.sinceUs)?.state, 'running')
})

t.test('past states are limited, but current states are never evicted', async t => {
  const chronicle = new Chronicle()
  const versions = Array.from({ length: statesMax * 2 }, (_, at) => pod(at, at + 1, `web-${at % 10}`))
  for (let first = 0; first < versions.length; first += 10_000) chronicle.add(versions.slice(first, first + 10_000))
  const kept = Array.from({ length: 10 }, (_, at) => chronicle.objectVersions(`pods/default/web-${at}`).length)
  t.ok(kept.reduce((sum, count) => sum + count) <= statesMax)
  t.equal(chronicle.objectsAt(chronicle.untilUs).length, 10)
  const large = new Chronicle()
  for (let first = 0; first < statesMax * 1.5; first += 10_000)
    large.add(Array.from({ length: 10_000 }, (_, at) => pod(first + at, 1, `pod-${first + at}`)))
  t.equal(large.objectsAt(large.untilUs).length, statesMax * 1.5)
})

t.test('each object revision in store messages is reported exactly once', async t => {
  const told = []
  const teller = new ObjectTeller(record => told.push([record.key, record.revision, record.object?.metadata.resourceVersion]))
  const value = object => new TextEncoder().encode(typeof object === 'string' ? object : JSON.stringify(object))
  const put = (key, modRevision, object) => ({ type: 'put', kv: { key: `/registry/${key}`, modRevision, value: value(object) } })
  const web = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', namespace: 'default', managedFields: [1] } }
  const hear = (kind, body) => teller.message({ atUs: 1 }, { kind, body })
  hear('answer', { kvs: [put('pods/default/web', 3, web).kv], revision: 3 })
  hear('items', [{ events: [put('pods/default/web', 3, web), put('pods/default/web', 4, web)] }])
  hear('items', [
    {
      events: [
        put('pods/default/web', 4, web),
        put('ranges/ports', 5, 'taken'),
        { type: 'delete', kv: { key: 'elsewhere', modRevision: 6 } }
      ]
    }
  ])
  hear('ask', { kvs: [put('pods/default/web', 9, web).kv] })
  t.strictSame(teller.referenceOf('pods/default/web'), { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', namespace: 'default' } })
  hear('items', [{ events: [{ type: 'delete', kv: { key: '/registry/pods/default/web', modRevision: 7, value: new Uint8Array() } }] }])
  t.equal(teller.referenceOf('pods/default/web'), undefined)
  t.strictSame(told, [
    ['pods/default/web', 3, '3'],
    ['pods/default/web', 4, '4'],
    ['pods/default/web', 7, undefined]
  ])
  for (const body of [undefined, null, 'x', 7, [null, 1, { events: 'x' }], { kvs: 'x' }]) t.doesNotThrow(() => hear('items', body))
  t.equal(storedObject(1, put('pods/default/web', 3, '{"kind":"Pod"}')), undefined, 'a value without a name is not an object')
})
