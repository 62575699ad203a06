// Tests the view that lists the open watches and how far each watcher is behind.

import t from 'tap'
import { type Watcher, watchesAt } from '../../../lib/dashboard/views/index.js'
import { digest, type MessageRecord, readEventText, type TraceRecord } from '../../../lib/runtime/trace/index.js'
import { chronicleOf, message, object, removed, second, stored } from './records.js'

const api = 'c0/apiserver'
const encoder = new TextEncoder()
const told = (...events: readonly object[]): string => digest([encoder.encode(events.map(event => `${JSON.stringify(event)}\n`).join(''))])
const event = (type: string, kind: string, name: string, revision: number): object => ({
  type,
  object: { kind, metadata: { name, namespace: 'default', resourceVersion: String(revision) } }
})

t.test('the trace summary of watch events can be parsed back', t => {
  t.equal(told(event('ADDED', 'Pod', 'a', 7)), 'revision 7: ADDED Pod default/a')
  t.strictSame(readEventText(told(event('ADDED', 'Pod', 'a', 7), event('DELETED', 'Pod', 'b', 9))), { kind: 'Pod', revision: 9 })
  t.match(digest([encoder.encode('{"type":')]), /8 bytes/)
  t.equal(digest([encoder.encode('{"type":null}\n')]), '14 bytes')
  t.equal(readEventText('revision 5, events 4 put'), undefined)
  t.end()
})

const opens = (atUs: number, from: string, path: string): TraceRecord => message(atUs, from, api, 'open', `GET ${path}`, { type: 'watch' })
const says = (atUs: number, to: string, kind: string, revision: number): TraceRecord =>
  message(atUs, api, to, 'items', told(event('MODIFIED', kind, 'a', revision)))
const onNode = (name: string, nodeName: string) => object('Pod', name, { spec: { nodeName }, metadata: { labels: { app: name } } })

const shown = (records: readonly TraceRecord[], us: number): string[] =>
  watchesAt(chronicleOf(records), us).watched.flatMap(({ resource, watchers }) =>
    watchers.map(({ actor, which, behind }: Watcher) => `${actor} ${resource}${which && ` ${which}`} ${behind}`)
  )

t.test('a watcher is behind only for changes that match its selectors', t => {
  const records: readonly TraceRecord[] = [
    opens(10, 'c0/scheduler', '/api/v1/pods?watch=true&resourceVersion=5'),
    opens(10, 'w1/kubelet', '/api/v1/pods?watch=true&fieldSelector=spec.nodeName%3Dw1&resourceVersion=5'),
    opens(10, 'c0/some', '/api/v1/namespaces/default/pods?watch=true&labelSelector=app%3Db&resourceVersion=5'),
    stored(20, 6, onNode('a', 'w1')),
    says(21, 'c0/scheduler', 'Pod', 6),
    stored(30, 7, onNode('b', 'w2')),
    removed(31, 8, onNode('b', 'w2'))
  ]
  t.strictSame(shown(records, 20), ['c0/scheduler pods 1', 'w1/kubelet pods spec.nodeName=w1 1', 'c0/some pods in default, app=b 0'])
  t.strictSame(shown(records, 31), ['c0/scheduler pods 1', 'c0/some pods in default, app=b 1', 'w1/kubelet pods spec.nodeName=w1 1'])
  t.strictSame(shown(records, 5), [])
  t.end()
})

t.test('a watch that predates the recording is taken from the list that the apiserver reports', t => {
  const known = (from: string, text: string): TraceRecord => ({ what: 'watch', atUs: 20, from, to: api, text, revision: 6 })
  const port = `${api}:http`
  const tells = (atUs: number, revision: number) => ({ ...says(atUs, 'c0/scheduler', 'Pod', revision), stream: 3 }) as TraceRecord
  const records: readonly TraceRecord[] = [
    tells(16, 6),
    known('c0/scheduler', 'GET /api/v1/pods?resourceVersion=2&watch=true'),
    known(port, 'GET /api/v1/pods?watch=1 by kubectl (7)'),
    stored(15, 6, onNode('a', 'w1')),
    stored(30, 7, onNode('b', 'w2')),
    tells(31, 7),
    message(40, port, api, 'tell', 'id 7', { type: 'httpClosed' })
  ]
  t.strictSame(shown(records, 19), ['c0/scheduler pods 0'])
  t.strictSame(shown(records, 25), ['c0/scheduler pods 0', 'kubectl pods 0'], 'the watchers are current up to the reported revision')
  t.strictSame(shown(records, 35), ['kubectl pods 1', 'c0/scheduler pods 0'])
  t.strictSame(shown(records, 45), ['c0/scheduler pods 0'])
  t.end()
})

t.test('an HTTP watch is listed until its request is closed', t => {
  const port = `${api}:http`
  const asks = (atUs: number, id: number, query: string): TraceRecord => {
    const body = { id, method: 'GET', path: `/api/v1/pods?${query}`, headers: { 'user-agent': 'kubectl/v1.34 (linux)' } }
    return message(atUs, port, api, 'tell', digest(body), { type: 'httpRequest' })
  }
  const records: readonly TraceRecord[] = [
    asks(9, 2, 'limit=500'),
    asks(10, 3, 'resourceVersion=5&watch=true'),
    asks(10, 14, 'fieldSelector=metadata.name%3Da&resourceVersion=5&watch=1'),
    stored(20, 6, onNode('a', 'w1')),
    message(
      21,
      api,
      port,
      'tell',
      digest({ ids: [3, 14], bytes: encoder.encode(`${JSON.stringify(event('MODIFIED', 'Pod', 'a', 6))}\n`) }),
      {
        type: 'write'
      }
    ),
    message(400 * second, port, api, 'tell', digest({ id: 14 }), { type: 'httpClosed' })
  ]
  t.strictSame(shown(records, 20), ['kubectl pods 1', 'kubectl pods metadata.name=a 1'])
  t.strictSame(shown(records, 300 * second), ['kubectl pods 0', 'kubectl pods metadata.name=a 0'])
  t.strictSame(shown(records, 400 * second), ['kubectl pods 0'])
  t.end()
})

const runs = (atUs: number, address: string, state: 'running' | 'paused' | 'down'): TraceRecord => ({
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
  const open = opens(10, 'w1/kubelet', '/api/v1/pods?watch=true&resourceVersion=5')
  const change = stored(20, 6, onNode('a', 'w1'))
  const late = 20 * second
  t.strictSame(shown([open, change], 0.3 * second), ['w1/kubelet pods 1'])
  t.strictSame(shown([open, change], late), ['w1/kubelet pods 1'], 'a watcher stays listed after a long time without events')
  t.strictSame(shown([runs(1, 'w1/kubelet', 'running'), open, change, runs(30, 'w1/kubelet', 'paused')], late), ['w1/kubelet pods 1'])
  t.strictSame(shown([runs(1, 'w1/kubelet', 'running'), open, change, runs(30, 'w1/kubelet', 'down')], second), [])
  t.strictSame(shown([open, change, { what: 'network', atUs: 15, cuts: ['c0>w1'], slowMs: {} }], late), ['w1/kubelet pods 1'])
  t.strictSame(
    shown([says(20, 'c0/x', 'NetworkPolicy', 9)], second),
    ['c0/x networkpolicies 0'],
    'a watch is inferred from its events if its start was not recorded'
  )
  t.end()
})

t.test('closing one of several watches removes only that watch', t => {
  const between = (atUs: number, kind: string, from: string, to: string, more: object): TraceRecord =>
    message(atUs, from, to, kind, '', { type: '', ...more })
  const [all, some] = [opens(10, 'w1/kubelet', '/api/v1/pods?watch=true'), opens(11, 'w1/kubelet', '/api/v1/namespaces/a/pods?watch=true')]
  const opened = [all, some].map((open, at) =>
    between(12, 'opened', api, 'w1/kubelet', { cause: (open as MessageRecord).id, stream: at + 1 })
  )
  const asked = [all, some, ...opened]
  t.strictSame(shown(asked, second), ['w1/kubelet pods 0', 'w1/kubelet pods in a 0'])
  t.strictSame(shown([...asked, between(20, 'cancel', 'w1/kubelet', api, { stream: 1 })], second), ['w1/kubelet pods in a 0'])
  t.strictSame(shown([...asked, between(20, 'end', api, 'w1/kubelet', { stream: 2 })], second), ['w1/kubelet pods 0'])
  // This watch was opened before the recording started, and has received no event since.
  const met: TraceRecord = { what: 'watch', atUs: 10, from: 'c0/x', to: api, text: 'GET /api/v1/pods?watch=true', revision: 5, stream: 9 }
  t.strictSame(shown([met], second), ['c0/x pods 0'])
  t.strictSame(shown([met, between(20, 'cancel', 'c0/x', api, { stream: 9 })], second), [])
  const change = stored(15, 6, onNode('a', 'w1'))
  t.strictSame(shown([met, change], second), ['c0/x pods 1'])
  t.strictSame(
    shown([met, change, between(20, 'items', api, 'c0/x', { stream: 9 })], second),
    ['c0/x pods 0'],
    'an event without recorded contents counts as catching up'
  )
  t.end()
})

t.test('a watcher is not behind for changes that it filters out', t => {
  const tied = digest({ method: 'GET', path: '/api/v1/pods?watch=true&resourceVersion=5', heads: 'tied' })
  const done = object('Pod', 'a', { spec: { nodeName: 'w1' }, status: { phase: 'Succeeded' } })
  const records: readonly TraceRecord[] = [
    message(10, 'c0/collector', api, 'open', tied, { type: 'watch' }),
    opens(10, 'c0/scheduler', '/api/v1/pods?watch=true&fieldSelector=status.phase!%3DSucceeded&resourceVersion=5'),
    stored(20, 6, done),
    removed(30, 7, done)
  ]
  t.strictSame(shown(records, 20), ['c0/collector pods owners and deletions only 0', 'c0/scheduler pods status.phase!=Succeeded 0'])
  t.equal(shown(records, 30)[0], 'c0/collector pods owners and deletions only 1', 'the garbage collector is behind if it misses a deletion')
  t.end()
})

t.test('a kind is a system kind unless the user has objects of it, a client watches it or a watcher is stuck', t => {
  const clusterWide = { metadata: { namespace: undefined } }
  const cases = [
    ['pods', object('Pod', 'web'), false],
    ['leases', object('Lease', 'w1', { metadata: { namespace: 'kube-node-lease' } }), true],
    ['configmaps', object('ConfigMap', 'kube-root-ca.crt'), true],
    ['configmaps', object('ConfigMap', 'settings'), false],
    ['services', object('Service', 'kubernetes'), true],
    ['clusterroles', { ...object('ClusterRole', 'view', clusterWide), apiVersion: 'rbac.authorization.k8s.io/v1' }, true],
    ['widgets', { ...object('Widget', 'a', clusterWide), apiVersion: 'example.com/v1' }, false]
  ] as const
  const isSystem = (...records: TraceRecord[]) => watchesAt(chronicleOf(records), 5 * second).watched[0]?.isSystem
  const watch = (resource: string, revision: number) => `/api/v1/${resource}?watch=true&resourceVersion=${revision}`
  for (const [resource, one, expected] of cases)
    t.equal(isSystem(stored(5, 6, one), opens(10, 'c0/some', watch(resource, 6))), expected, `${resource} ${one.metadata.name}`)
  const service = stored(20, 6, object('Service', 'kubernetes'))
  t.equal(isSystem(service, opens(10, 'c0/some', watch('services', 5))), false, 'a kind with a stuck watcher is not a system kind')
  const text = `GET ${watch('services', 6)} by kubectl (7)`
  t.equal(
    isSystem(service, { what: 'watch', atUs: 30, from: `${api}:http`, to: api, text, revision: 6 }),
    false,
    'a kind that a client watches is not a system kind'
  )
  t.end()
})
