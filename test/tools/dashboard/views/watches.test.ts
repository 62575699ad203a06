// Tests the view that lists the open watches and how far each watcher is behind.

import t from 'tap'
import {
  type MessageRecord,
  parseWatchEventSummary,
  summarizeMessage,
  type TraceRecord
} from '../../../../lib/runtime/trace/index.js'
import { type Watcher, watchesAt } from '../../../../lib/tools/dashboard/views/index.js'
import {
  historyFrom,
  message,
  object,
  removed,
  second,
  stored
} from '../../../observability/history/trace-record-builders.js'

const api = 'c0/apiserver'
const encoder = new TextEncoder()
const digestEvents = (...events: readonly object[]): string =>
  summarizeMessage([encoder.encode(events.map(event => `${JSON.stringify(event)}\n`).join(''))])
const event = (type: string, kind: string, name: string, revision: number): object => ({
  type,
  object: { kind, metadata: { name, namespace: 'default', resourceVersion: String(revision) } }
})

t.test('the trace summary of watch events can be parsed back', t => {
  t.equal(digestEvents(event('ADDED', 'Pod', 'a', 7)), 'revision 7: ADDED Pod default/a')
  t.strictSame(parseWatchEventSummary(digestEvents(event('ADDED', 'Pod', 'a', 7), event('DELETED', 'Pod', 'b', 9))), {
    kind: 'Pod',
    revision: 9
  })
  t.match(summarizeMessage([encoder.encode('{"type":')]), /8 bytes/)
  t.equal(summarizeMessage([encoder.encode('{"type":null}\n')]), '14 bytes')
  t.equal(parseWatchEventSummary('revision 5, events 4 put'), undefined)
  t.end()
})

const openWatch = (atUs: number, from: string, path: string): TraceRecord =>
  message(atUs, from, api, 'open', `GET ${path}`, { type: 'watch' })
const watchEvent = (atUs: number, to: string, kind: string, revision: number): TraceRecord =>
  message(atUs, api, to, 'items', digestEvents(event('MODIFIED', kind, 'a', revision)))
const onNode = (name: string, nodeName: string) =>
  object('Pod', name, { spec: { nodeName }, metadata: { labels: { app: name } } })

const watcherLines = (records: readonly TraceRecord[], us: number): string[] =>
  watchesAt(historyFrom(records), us).watched.flatMap(({ resource, watchers }) =>
    watchers.map(
      ({ actor, filterText, behind }: Watcher) => `${actor} ${resource}${filterText && ` ${filterText}`} ${behind}`
    )
  )

t.test("a watcher's lag counts only changes that match its selectors", t => {
  const records: readonly TraceRecord[] = [
    openWatch(10, 'c0/scheduler', '/api/v1/pods?watch=true&resourceVersion=5'),
    openWatch(10, 'w1/kubelet', '/api/v1/pods?watch=true&fieldSelector=spec.nodeName%3Dw1&resourceVersion=5'),
    openWatch(10, 'c0/some', '/api/v1/namespaces/default/pods?watch=true&labelSelector=app%3Db&resourceVersion=5'),
    stored(20, 6, onNode('a', 'w1')),
    watchEvent(21, 'c0/scheduler', 'Pod', 6),
    stored(30, 7, onNode('b', 'w2')),
    removed(31, 8, onNode('b', 'w2'))
  ]
  t.strictSame(watcherLines(records, 20), [
    'c0/scheduler pods 1',
    'w1/kubelet pods spec.nodeName=w1 1',
    'c0/some pods in default, app=b 0'
  ])
  t.strictSame(watcherLines(records, 31), [
    'c0/scheduler pods 1',
    'c0/some pods in default, app=b 1',
    'w1/kubelet pods spec.nodeName=w1 1'
  ])
  t.strictSame(watcherLines(records, 5), [])
  t.end()
})

t.test('a watch opened before the recording began is listed when the apiserver reports it', t => {
  const existingWatch = (from: string, text: string): TraceRecord => ({
    what: 'watch',
    atUs: 20,
    from,
    to: api,
    text,
    revision: 6
  })
  const port = `${api}:http`
  const streamEvent = (atUs: number, revision: number) =>
    ({ ...watchEvent(atUs, 'c0/scheduler', 'Pod', revision), stream: 3 }) as TraceRecord
  const records: readonly TraceRecord[] = [
    streamEvent(16, 6),
    existingWatch('c0/scheduler', 'GET /api/v1/pods?resourceVersion=2&watch=true'),
    existingWatch(port, 'GET /api/v1/pods?watch=1 by kubectl (7)'),
    stored(15, 6, onNode('a', 'w1')),
    stored(30, 7, onNode('b', 'w2')),
    streamEvent(31, 7),
    message(40, port, api, 'tell', 'id 7', { type: 'httpClosed' })
  ]
  t.strictSame(watcherLines(records, 19), ['c0/scheduler pods 0'])
  t.strictSame(
    watcherLines(records, 25),
    ['c0/scheduler pods 0', 'kubectl pods 0'],
    'the watchers are current up to the reported revision'
  )
  t.strictSame(watcherLines(records, 35), ['kubectl pods 1', 'c0/scheduler pods 0'])
  t.strictSame(watcherLines(records, 45), ['c0/scheduler pods 0'])
  t.end()
})

t.test('an HTTP watch is listed until its request is closed', t => {
  const port = `${api}:http`
  const httpRequest = (atUs: number, id: number, query: string): TraceRecord => {
    const body = {
      id,
      method: 'GET',
      path: `/api/v1/pods?${query}`,
      headers: { 'user-agent': 'kubectl/v1.34 (linux)' }
    }
    return message(atUs, port, api, 'tell', summarizeMessage(body), { type: 'httpRequest' })
  }
  const records: readonly TraceRecord[] = [
    httpRequest(9, 2, 'limit=500'),
    httpRequest(10, 3, 'resourceVersion=5&watch=true'),
    httpRequest(10, 14, 'fieldSelector=metadata.name%3Da&resourceVersion=5&watch=1'),
    stored(20, 6, onNode('a', 'w1')),
    message(
      21,
      api,
      port,
      'tell',
      summarizeMessage({
        ids: [3, 14],
        bytes: encoder.encode(`${JSON.stringify(event('MODIFIED', 'Pod', 'a', 6))}\n`)
      }),
      {
        type: 'write'
      }
    ),
    message(400 * second, port, api, 'tell', summarizeMessage({ id: 14 }), { type: 'httpClosed' })
  ]
  t.strictSame(watcherLines(records, 20), ['kubectl pods 1', 'kubectl pods metadata.name=a 1'])
  t.strictSame(watcherLines(records, 300 * second), ['kubectl pods 0', 'kubectl pods metadata.name=a 0'])
  t.strictSame(watcherLines(records, 400 * second), ['kubectl pods 0'])
  t.end()
})

t.test('an HTTP watch catches up whatever the encoding of its events', t => {
  const port = `${api}:http`
  const request = {
    id: 3,
    method: 'GET',
    path: '/api/v1/pods?resourceVersion=5&watch=true',
    headers: { 'user-agent': 'kubectl' }
  }
  const behind = [
    message(10, port, api, 'tell', summarizeMessage(request), { type: 'httpRequest' }),
    stored(20, 6, onNode('a', 'w1'))
  ]
  const lineOf = (object: object): Uint8Array => encoder.encode(`${JSON.stringify({ type: 'MODIFIED', object })}\n`)
  const metadata = { namespace: 'default', name: 'a'.repeat(200), resourceVersion: '6' }
  const writes = {
    table: { bytes: lineOf({ kind: 'Table', metadata: { resourceVersion: '6' }, rows: [{ cells: ['a'] }] }) },
    metadata: { bytes: lineOf({ kind: 'PartialObjectMetadata', metadata }) },
    protobuf: { bytes: Uint8Array.of(0, 0, 0, 1, 10), revision: 6 },
    'a large object': { bytes: lineOf({ kind: 'Pod', metadata, spec: 'x'.repeat(100_000) }), revision: 6 },
    'replayed protobuf': { bytes: Uint8Array.of(0, 0, 0, 1, 10) }
  }
  for (const [encoding, write] of Object.entries(writes)) {
    const sentTo = (id: number) =>
      message(21, api, port, 'tell', summarizeMessage({ ids: [id], ...write }), { type: 'write' })
    t.strictSame(watcherLines([...behind, sentTo(3)], 30), ['kubectl pods 0'], encoding)
    if (encoding !== 'replayed protobuf')
      t.strictSame(
        watcherLines([...behind, sentTo(3), stored(25, 7, onNode('b', 'w1'))], 30),
        ['kubectl pods 1'],
        `${encoding}, later`
      )
    t.strictSame(watcherLines([...behind, sentTo(4)], 30), ['kubectl pods 1'], `${encoding}, to another stream`)
  }
  t.end()
})

const actorState = (atUs: number, address: string, state: 'running' | 'paused' | 'down'): TraceRecord => ({
  what: 'actor',
  atUs,
  address,
  actor: 'kubelet',
  thread: address,
  state,
  reason: '',
  facts: {}
})

t.test('a dead watcher is removed, but a paused or partitioned one stays listed', t => {
  const open = openWatch(10, 'w1/kubelet', '/api/v1/pods?watch=true&resourceVersion=5')
  const change = stored(20, 6, onNode('a', 'w1'))
  const late = 20 * second
  t.strictSame(watcherLines([open, change], 0.3 * second), ['w1/kubelet pods 1'])
  t.strictSame(
    watcherLines([open, change], late),
    ['w1/kubelet pods 1'],
    'a watcher stays listed after a long time without events'
  )
  t.strictSame(
    watcherLines([actorState(1, 'w1/kubelet', 'running'), open, change, actorState(30, 'w1/kubelet', 'paused')], late),
    ['w1/kubelet pods 1']
  )
  t.strictSame(
    watcherLines([actorState(1, 'w1/kubelet', 'running'), open, change, actorState(30, 'w1/kubelet', 'down')], second),
    []
  )
  t.strictSame(watcherLines([open, change, { what: 'network', atUs: 15, cuts: ['c0>w1'], slowMs: {} }], late), [
    'w1/kubelet pods 1'
  ])
  t.strictSame(
    watcherLines([watchEvent(20, 'c0/x', 'NetworkPolicy', 9)], second),
    ['c0/x networkpolicies 0'],
    'a watch is inferred from its events if its start was not recorded'
  )
  t.end()
})

t.test('closing one of several watches removes only that watch', t => {
  const between = (atUs: number, kind: string, from: string, to: string, overrides: object): TraceRecord =>
    message(atUs, from, to, kind, '', { type: '', ...overrides })
  const [all, namespaced] = [
    openWatch(10, 'w1/kubelet', '/api/v1/pods?watch=true'),
    openWatch(11, 'w1/kubelet', '/api/v1/namespaces/a/pods?watch=true')
  ]
  const opened = [all, namespaced].map((open, at) =>
    between(12, 'opened', api, 'w1/kubelet', { cause: (open as MessageRecord).id, stream: at + 1 })
  )
  const openWatches = [all, namespaced, ...opened]
  t.strictSame(watcherLines(openWatches, second), ['w1/kubelet pods 0', 'w1/kubelet pods in a 0'])
  t.strictSame(watcherLines([...openWatches, between(20, 'cancel', 'w1/kubelet', api, { stream: 1 })], second), [
    'w1/kubelet pods in a 0'
  ])
  t.strictSame(watcherLines([...openWatches, between(20, 'end', api, 'w1/kubelet', { stream: 2 })], second), [
    'w1/kubelet pods 0'
  ])
  // This watch was opened before the recording started, and has received no event since.
  const preexisting: TraceRecord = {
    what: 'watch',
    atUs: 10,
    from: 'c0/x',
    to: api,
    text: 'GET /api/v1/pods?watch=true',
    revision: 5,
    stream: 9
  }
  t.strictSame(watcherLines([preexisting], second), ['c0/x pods 0'])
  t.strictSame(watcherLines([preexisting, between(20, 'cancel', 'c0/x', api, { stream: 9 })], second), [])
  const change = stored(15, 6, onNode('a', 'w1'))
  t.strictSame(watcherLines([preexisting, change], second), ['c0/x pods 1'])
  t.strictSame(
    watcherLines([preexisting, change, between(20, 'items', api, 'c0/x', { stream: 9 })], second),
    ['c0/x pods 0'],
    'an event without recorded contents counts as catching up'
  )
  t.end()
})

t.test("a watcher's lag ignores changes excluded by a field selector or the garbage collector's filter", t => {
  const ownershipWatch = summarizeMessage({
    method: 'GET',
    path: '/api/v1/pods?watch=true&resourceVersion=5',
    heads: 'tied'
  })
  const done = object('Pod', 'a', { spec: { nodeName: 'w1' }, status: { phase: 'Succeeded' } })
  const records: readonly TraceRecord[] = [
    message(10, 'c0/collector', api, 'open', ownershipWatch, { type: 'watch' }),
    openWatch(10, 'c0/scheduler', '/api/v1/pods?watch=true&fieldSelector=status.phase!%3DSucceeded&resourceVersion=5'),
    stored(20, 6, done),
    removed(30, 7, done)
  ]
  t.strictSame(watcherLines(records, 20), [
    'c0/collector pods owners and deletions only 0',
    'c0/scheduler pods status.phase!=Succeeded 0'
  ])
  t.equal(
    watcherLines(records, 30)[0],
    'c0/collector pods owners and deletions only 1',
    'the garbage collector is behind if it misses a deletion'
  )
  t.end()
})

t.test('a kind counts as a system kind unless it has user objects, an external watcher or a stuck watcher', t => {
  const clusterWide = { metadata: { namespace: undefined } }
  const cases = [
    ['pods', object('Pod', 'web'), false],
    ['leases', object('Lease', 'w1', { metadata: { namespace: 'kube-node-lease' } }), true],
    ['configmaps', object('ConfigMap', 'kube-root-ca.crt'), true],
    ['configmaps', object('ConfigMap', 'settings'), false],
    ['services', object('Service', 'kubernetes'), true],
    [
      'clusterroles',
      { ...object('ClusterRole', 'view', clusterWide), apiVersion: 'rbac.authorization.k8s.io/v1' },
      true
    ],
    ['widgets', { ...object('Widget', 'a', clusterWide), apiVersion: 'example.com/v1' }, false]
  ] as const
  const isSystem = (...records: TraceRecord[]) => watchesAt(historyFrom(records), 5 * second).watched[0]?.isSystem
  const watch = (resource: string, revision: number) => `/api/v1/${resource}?watch=true&resourceVersion=${revision}`
  for (const [resource, item, expected] of cases)
    t.equal(
      isSystem(stored(5, 6, item), openWatch(10, 'c0/some', watch(resource, 6))),
      expected,
      `${resource} ${item.metadata.name}`
    )
  const service = stored(20, 6, object('Service', 'kubernetes'))
  t.equal(
    isSystem(service, openWatch(10, 'c0/some', watch('services', 5))),
    false,
    'a kind with a stuck watcher is not a system kind'
  )
  const text = `GET ${watch('services', 6)} by kubectl (7)`
  t.equal(
    isSystem(service, { what: 'watch', atUs: 30, from: `${api}:http`, to: api, text, revision: 6 }),
    false,
    'a kind that a client watches is not a system kind'
  )
  t.end()
})
