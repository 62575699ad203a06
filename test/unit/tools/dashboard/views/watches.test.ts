// Tests the picture of a write's fan-out on small records: its sentences, groups and axis, and the choice of the write.

import t from 'tap'
import {
  type MessageRecord,
  parseWatchEventSummary,
  summarizeMessage,
  type TracedObject,
  type TraceRecord
} from '../../../../../lib/runtime/trace/index.js'
import { type Picture, Watches } from '../../../../../lib/tools/dashboard/views/index.js'
import { TimeAxis } from '../../../../../lib/tools/dashboard/views/watches/time-axis.js'
import { filterOf, parseWatchRequest } from '../../../../../lib/tools/dashboard/views/watches/watch-query.js'
import {
  historyFrom,
  keyOf,
  message,
  object,
  second,
  stored
} from '../../../observability/history/trace-record-builders.js'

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

const podWith = (nodeName: string, metadata = {}, phase = 'Running') =>
  object('Pod', 'a', { spec: { nodeName }, metadata: { labels: { app: 'web' }, ...metadata }, status: { phase } })
const pod = podWith('w1')

t.test('a filter is the part of a request that keeps a change from a watch', t => {
  const owned = podWith('w1', { finalizers: ['f'] })
  const owners = 'changes of owners and deletions'
  const cases = [
    ['/pods?watch=true', undefined, pod, undefined],
    ['/namespaces/shop/pods?watch=true', undefined, pod, 'the namespace shop'],
    ['/pods?watch=true&fieldSelector=spec.nodeName%3Dw1', podWith(''), pod, undefined],
    ['/pods?watch=true&fieldSelector=spec.nodeName%3Dw2', podWith(''), pod, 'spec.nodeName=w2'],
    [
      '/pods?watch=true&fieldSelector=status.phase!%3DFailed',
      undefined,
      podWith('', {}, 'Failed'),
      'status.phase!=Failed'
    ],
    ['/pods?watch=true&fieldSelector=status.phase!%3DFailed', pod, podWith('', {}, 'Failed'), undefined],
    ['/pods?watch=true&labelSelector=app+in+(db)', pod, pod, 'app in (db)'],
    ['/pods?watch=true&labelSelector=app%3Ddb', pod, undefined, 'app=db'],
    ['/pods?watch=true&labelSelector=app%3Dweb', pod, undefined, undefined],
    ['/pods?watch=true (ties only)', undefined, pod, owners],
    ['/pods?watch=true (ties only)', owned, owned, owners],
    ['/pods?watch=true (ties only)', pod, owned, undefined],
    ['/pods?watch=true (ties only)', pod, undefined, undefined]
  ] as const
  for (const [path, before, after, expected] of cases)
    t.equal(filterOf(parseWatchRequest(`GET /api/v1${path}`).query, { before, after }), expected, path)
  t.equal(parseWatchRequest('GET /api/v1/pods?limit=500'), undefined)
  t.match(parseWatchRequest('GET /api/v1/pods?watch=true&labelSelector=app%3Dw…'), { query: { isIncomplete: true } })
  t.match(
    parseWatchRequest('GET /api/v1/pods?watch=true&resourceVersion=12…'),
    { afterRevision: 0, query: { isIncomplete: false } },
    'a truncated revision is unknown'
  )
  t.end()
})

// Records ---------------------------------------------------------------------------------------------

const store = 'c0/store'
const api = 'c1/apiserver'
const kubelet = 'w1/kubelet'
const commitUs = second
const ms = 1000

function watch(atUs: number, from: string, path = '/api/v1/pods?watch=true&resourceVersion=5', stream = 1, to = api) {
  const text = to === store ? 'startRevision 6' : `GET ${path}`
  const request = message(atUs, from, to, 'open', text, { type: 'watch' })
  return [request, message(atUs, to, from, 'opened', '', { cause: request.id, stream })]
}

const fromStore = (overrides = {}): MessageRecord =>
  message(commitUs + ms, store, api, 'items', 'revision 7, events put', { sentUs: commitUs, stream: 1, ...overrides })
const toWatcher = (afterUs: number, overrides = {}, to = kubelet): MessageRecord =>
  message(commitUs + afterUs, api, to, 'items', 'revision 7: ADDED Pod default/a', {
    sentUs: commitUs + ms,
    stream: 1,
    ...overrides
  })
const state = (atUs: number, address: string, state: string) =>
  ({ what: 'actor', atUs, address, actor: '', thread: address, state, reason: '', facts: {} }) as TraceRecord
const network = (atUs: number, cuts: string[], slowMs = {}): TraceRecord => ({ what: 'network', atUs, cuts, slowMs })
const entry = (atUs: number, entry: object) =>
  ({ what: 'history', atUs, clusterMs: atUs / 1000, address: api, entry }) as TraceRecord
const gap: TraceRecord = { what: 'gap', sinceUs: commitUs, atUs: commitUs + 100 * ms, messages: 9 }

function written(atUs: number, revision: number, item: TracedObject, fields = {}): TraceRecord[] {
  const name = `${item.kind}/default/${item.metadata.name}`
  const write = { type: 'write', object: name, resource: `${item.kind.toLowerCase()}s`, revision, previous: 0 }
  return [
    stored(atUs, revision, item),
    entry(atUs, { ...write, changes: ['created'], from: 'c0/scheduler', ...fields })
  ]
}

const base = [...watch(10, api, '', 1, store), ...written(commitUs + ms, 7, pod)]

function pictureOf(records: readonly TraceRecord[], afterUs = second): Picture {
  const history = historyFrom([...base, ...records])
  history.advanceTo(commitUs + afterUs)
  const watches = new Watches(history)
  return watches.layoutOf(watches.writes.find({ key: keyOf(pod), revision: 7 })).at(commitUs + afterUs)
}

const linesOf = ({ rows }: Picture, wanted = 'watcher'): string[] =>
  rows.filter(({ level }) => level === wanted).map(({ label, text }) => `${label}: ${text}`)

t.test("a watcher's row says when it got the write, or gives the recorded reason why it has not", t => {
  const sent = fromStore()
  const lost = toWatcher(ms, { isLost: true })
  const later = { text: 'revision 9: ADDED Pod default/b', sentUs: commitUs + 200 * ms }
  const list = message(commitUs + 300 * ms, api, kubelet, 'answer', 'status 200')
  const [relisted] = watch(commitUs + 300 * ms, kubelet, '/api/v1/pods?watch=true&resourceVersion=8')
  const [request, acceptance] = watch(20, kubelet, undefined, 2)
  const cut = network(20, ['c1>w1'])
  const rule = [
    entry(20, { type: 'fault', phase: 'began', id: 'api-1', effect: 'api', targets: [] }),
    entry(21, { type: 'hit', id: 'api-1', client: kubelet })
  ]
  const failover = [
    ...watch(commitUs + 9 * ms, kubelet, undefined, 2, 'c2/apiserver'),
    toWatcher(10 * ms, { from: 'c2/apiserver', stream: 2 })
  ]
  const cases = [
    ['got it after 3 ms', [sent, toWatcher(3 * ms)]],
    ['got it after 3 ms', [sent, toWatcher(3 * ms, { text: '', cause: sent.id }), gap]],
    ['got it after 201 ms', [sent, toWatcher(201 * ms, later)]],
    [
      'got it from c2 after 10 ms: its API server was down',
      [state(20, api, 'down'), fromStore({ isLost: true }), ...failover]
    ],
    [
      'got it in a new list after 300 ms: the first message was lost',
      [sent, lost, list, { ...relisted, cause: list.id }]
    ],
    ['does not have it yet', [sent, toWatcher(2 * second)]],
    ['behind: it is paused', [sent, state(20, kubelet, 'paused')]],
    ['behind: it is paused', [sent, state(20, kubelet, 'paused'), gap]],
    ['behind: it is cut off from its API server', [sent, cut, lost]],
    ['behind: the message was lost', [sent, lost, toWatcher(201 * ms, later)]],
    [
      'behind: the message was lost',
      [sent, request, { ...acceptance, isLost: true }, toWatcher(3 * ms, { stream: 2 })]
    ],
    ['behind: its link is slowed to 2 s', [sent, network(20, [], { 'c1>w1': 2000 })]],
    ['behind: its API server is paused', [state(20, api, 'paused')]],
    ['behind: its API server is down', [state(20, api, 'down')]],
    ['behind: its API server is cut off', [network(20, ['c0>c1']), fromStore({ isLost: true })]],
    ['behind: its API server is behind', [state(20, store, 'paused')]],
    ['behind: it is affected by the fault api-1', [sent, ...rule]],
    ['behind: it is waiting to reopen its watch', [sent, message(20, api, kubelet, 'failure', '', { stream: 1 })]],
    ['stopped watching, with no arrival recorded', [sent, state(commitUs + 2 * ms, kubelet, 'down')]],
    ['not recorded', [sent]],
    ['not recorded', [sent, gap]],
    ['not recorded', [sent, toWatcher(3 * ms, { text: '' })]],
    ['not recorded, but it is cut off from its API server', [sent, cut, gap]],
    ['not recorded, but had it within 201 ms', [sent, gap, toWatcher(201 * ms, later)]],
    ['not recorded, but had it within 5 ms', [sent, toWatcher(5 * ms, { text: 'revision 7: BOOKMARK Pod' })]]
  ] as const
  for (const [expected, records] of cases)
    t.strictSame(linesOf(pictureOf([...watch(10, kubelet), ...records])), [`${kubelet}: ${expected}`], expected)
  t.end()
})

t.test('the summary names an API server that is behind, even if nobody watches through it', t => {
  const other = 'c2/apiserver'
  const records = [...watch(10, kubelet), fromStore(), toWatcher(3 * ms), state(5, other, 'running')]
  const cutOff = [...watch(10, other, '', 2, store), network(20, ['c0>c2'])]
  t.equal(pictureOf([...records, ...cutOff]).summary, 'The API server on c2 is behind. Of 1 watcher of pods, 1 has it.')
  t.end()
})

t.test('the picture has only those who watched the resource when it was written', t => {
  const cases = [
    ['another resource', watch(10, kubelet, '/api/v1/nodes?watch=true')],
    ['another group', watch(10, kubelet, '/apis/example.com/v1/pods?watch=true')],
    ['a closed watch', [...watch(10, kubelet), message(20, kubelet, api, 'cancel', '', { stream: 1 })]],
    ['a dead watcher', [...watch(10, kubelet), state(20, kubelet, 'down')]],
    ['a later watch', watch(commitUs + 5 * ms, kubelet, '/api/v1/pods?watch=true&resourceVersion=7')]
  ] as const
  for (const [title, records] of cases)
    t.equal(pictureOf([fromStore(), ...records]).summary, 'The record has no watcher of pods.', title)
  t.end()
})

t.test('a watch that is older than the record is known from its events or from its API server', t => {
  const text = 'GET /api/v1/pods?watch=true&resourceVersion=5'
  const report = { what: 'watch', atUs: commitUs + 500 * ms, from: kubelet, to: api, text, revision: 8, stream: 1 }
  const cases = [
    ['got it after 3 ms', [toWatcher(3 * ms)]],
    ['not recorded', [toWatcher(3 * ms, { text: 'revision 8: ADDED Pod default/b' })]],
    ['not recorded, but had it within 500 ms', [gap, report]],
    ['behind: it is paused', [state(20, kubelet, 'paused'), report]]
  ] as const
  for (const [expected, records] of cases)
    t.strictSame(linesOf(pictureOf([fromStore(), ...records])), [`${kubelet}: ${expected}`], expected)
  t.end()
})

t.test('a client over HTTPS is sent the write in any encoding, until it closes its request', t => {
  const port = `${api}:http`
  const body = {
    id: 3,
    method: 'GET',
    path: '/api/v1/pods?resourceVersion=5&watch=1',
    headers: { 'user-agent': 'kubectl/v1' }
  }
  const opened = [fromStore(), message(10, port, api, 'tell', summarizeMessage(body), { type: 'httpRequest' })]
  const lineOf = (object: object): Uint8Array => encoder.encode(`${JSON.stringify({ type: 'MODIFIED', object })}\n`)
  const metadata = { name: 'a', resourceVersion: '7' }
  const sentTo = (id: number, write: object) =>
    message(commitUs + 2 * ms, api, port, 'tell', summarizeMessage({ ids: [id], ...write }), { type: 'write' })
  const writes = {
    json: { bytes: lineOf({ kind: 'Pod', metadata }) },
    table: { bytes: lineOf({ kind: 'Table', metadata }) },
    protobuf: { bytes: Uint8Array.of(0, 0, 0, 1, 10), revision: 7 }
  }
  for (const [encoding, write] of Object.entries(writes))
    t.strictSame(
      linesOf(pictureOf([...opened, sentTo(3, write)])),
      ['kubectl: was sent it over HTTPS after 2 ms'],
      encoding
    )
  t.strictSame(linesOf(pictureOf([...opened, sentTo(4, writes.table)])), ['kubectl: not recorded'])
  t.strictSame(linesOf(pictureOf([...opened, message(20, port, api, 'tell', 'id 3', { type: 'httpClosed' })])), [])
  t.end()
})

t.test('alike watchers share a row, and an exception has its own', t => {
  const nodes = Array.from({ length: 1003 }, (_, index) => `w${index + 1}`)
  const delaysUs = { w8: 90 * ms, w9: undefined, w10: undefined }
  const records = nodes.flatMap((node, index) => {
    const delayUs = node in delaysUs ? delaysUs[node] : 2 * ms + 4 * index
    return [
      ...watch(10, `${node}/kubelet`, `/api/v1/pods?watch=true&fieldSelector=spec.nodeName%3D${node}`),
      ...watch(10, `${node}/kube-proxy`),
      ...(delayUs === undefined ? [] : [toWatcher(delayUs, {}, `${node}/kube-proxy`)])
    ]
  })
  const all = [fromStore(), toWatcher(7 * ms), state(20, 'w9/kube-proxy', 'paused'), gap, ...records]
  const picture = pictureOf(all)
  t.strictSame(linesOf(picture), [
    '1,000 kube-proxies: got it after 2 ms to 6 ms',
    'w1/kubelet: got it after 7 ms',
    'w8/kube-proxy: got it after 90 ms',
    'w9/kube-proxy: behind: it is paused',
    'w10/kube-proxy: not recorded',
    '1,002 kubelets: filtered out: each watches only spec.nodeName=<its node>'
  ])
  t.equal(
    picture.summary,
    'Of 2,006 watchers of pods, 1,002 have it, 1 is behind, 1,002 are filtered out and 1 has no recorded arrival.'
  )
  const [, server, proxies] = picture.rows
  t.ok(proxies.marks.length > 10 && proxies.marks.length < 100, 'arrivals that would overlap are one mark')
  t.match(proxies.hop, { row: 1, from: server.marks[0].position, first: proxies.marks[0].position, share: 1 })

  const early = pictureOf(all, 3 * ms)
  t.strictSame(
    early.rows.map(({ label }) => label),
    picture.rows.map(({ label }) => label),
    'the rows stay in place during a playback'
  )
  t.equal(early.rows[2].text, '248 have it so far')
  t.ok(early.rows.every(({ marks }) => marks.every(({ position }) => position <= early.now)))
  t.end()
})

t.test('the writes that name this one as a cause follow it, and alike ones share a row', t => {
  const byKubelet = causes => ({ from: kubelet, why: { causes, reason: 'it had to' } })
  const decision = { type: 'decision', id: 'd1', object: 'Pod/default/a', action: 'started {}', why: { causes: [7] } }
  const records = [
    ...watch(10, kubelet),
    fromStore(),
    toWatcher(3 * ms),
    entry(commitUs + 4 * ms, decision),
    ...written(commitUs + 5 * ms, 8, object('Secret', 'b'), byKubelet([7])),
    ...written(commitUs + 6 * ms, 9, object('Secret', 'c'), byKubelet(['d1'])),
    ...written(commitUs + 7 * ms, 10, object('Event', 'd'), byKubelet([7])),
    ...written(commitUs + 8 * ms, 11, object('ConfigMap', 'e'), byKubelet([8])),
    ...written(commitUs + 9 * ms, 12, object('Service', 'f'), { why: { causes: [6, 7], isBatch: true } })
  ]
  const picture = pictureOf(records)
  t.strictSame(linesOf(picture, 'effect'), [
    "w1's kubelet: created Secret b, and 1 more like it",
    'c0/scheduler: created Service f (one of several causes)'
  ])
  t.match(picture.rows[3], { next: { key: 'secrets/default/b', revision: 8 }, hop: { row: 2 } })
  t.strictSame(linesOf(pictureOf(records, 4 * ms), 'effect'), [], 'a later write is not drawn')
  const { writes } = new Watches(historyFrom([...base, ...records]))
  t.equal(writes.causeOf(writes.find(picture.rows[3].next)).revision, 7)
  t.end()
})

t.test("the view starts with the user's write or the most watched one of the latest burst", t => {
  const secretWatch = watch(10, 'c0/scheduler', '/api/v1/secrets?watch=true', 2)
  const watchers = [...watch(10, kubelet), ...watch(10, 'c0/scheduler'), ...secretWatch]
  const secret = (atUs: number, fields = {}) => written(atUs, 8, object('Secret', 'b'), fields)
  const heartbeat = written(20 * second, 9, object('Lease', 'w1'), { from: 'root/you' })
  const newerPod = written(commitUs + 2 * ms, 9, object('Pod', 'c'))
  const cases = [
    ['a heartbeat is never chosen', heartbeat, 7],
    ['more watch pods than Secrets', secret(2 * second), 7],
    ['a pause ends a burst', secret(10 * second), 8],
    ["the user's write comes first", [...secret(2 * second, { from: 'root/you' }), ...newerPod], 8],
    ['kubectl is a user', secret(2 * second, { from: undefined, user: 'ann', program: 'kubectl' }), 8],
    ['the newest of equals', newerPod, 9],
    [
      'a write with recorded messages comes first',
      [fromStore(), ...newerPod, ...written(2 * second, 10, object('Pod', 'd'))],
      7
    ],
    ['a later write does not count', secret(40 * second), 7]
  ] as const
  for (const [title, records, expected] of cases)
    t.equal(
      new Watches(historyFrom([...base, ...watchers, ...records])).interestingAt(30 * second).revision,
      expected,
      title
    )
  t.equal(new Watches(historyFrom([])).interestingAt(0), undefined)
  t.end()
})

t.test('if an API server lacks only heartbeats, the first of them is shown', t => {
  const renewals = [8, 9, 10].flatMap(revision => written(revision * second, revision, object('Lease', 'leader')))
  const running = [...base, state(5, api, 'running'), fromStore()]
  const revisionOf = (...records: TraceRecord[]): number =>
    new Watches(historyFrom([...running, ...renewals, ...records])).interestingAt(20 * second).revision
  t.equal(revisionOf(), 7)
  t.equal(revisionOf(network(5 * second, ['c0>c1'])), 8)
  t.end()
})

t.test("the choices have a few writes of each sort, the user's earlier ones, and who is behind", t => {
  const pods = Array.from({ length: 50 }, (_, index) => written(2 * second, 20 + index, object('Pod', `p${index}`)))
  const secret = written(commitUs + 2 * ms, 8, object('Secret', 'b'), { from: 'root/you' })
  const records = [...base, ...watch(10, kubelet), state(20, kubelet, 'paused'), ...secret, ...pods.flat()]
  const watches = new Watches(historyFrom(records))
  t.strictSame(
    watches.choicesAt(3 * second).map(({ write, behind }) => `${write.object.metadata.name} ${behind}`),
    ['p49 1', 'p48 1', 'p47 1', 'p46 1', 'b 0']
  )
  t.strictSame(watches.watchersAt(second), [{ resource: 'pods', names: [kubelet] }])
  t.end()
})

t.test('the axis starts at zero, has a tick for each power of ten, and ends after its last mark', t => {
  const cases = [
    [0, 0, '0, 10 µs, 100 µs'],
    [40, 900, '0, 100 µs, 1 ms'],
    [1300, 30_000, '0, 1 ms, 10 ms'],
    [40, 1.5 * second, '0, 100 µs, 1 ms, 10 ms, 100 ms, 1 s'],
    [40, 600 * second, '0, 1 ms, 10 ms, 100 ms, 1 s, 10 s, 100 s, 1000 s']
  ] as const
  for (const [firstUs, lastUs, expected] of cases) {
    const axis = new TimeAxis(firstUs, lastUs)
    t.equal(axis.ticks.map(({ text }) => text).join(', '), expected)
    t.ok(axis.positionOf(lastUs) < 1)
    t.equal(Math.round(axis.usAt(axis.positionOf(lastUs))), lastUs)
  }
  t.end()
})
