// Tests the dashboard server in isolation: access control, streaming of objects and messages, and the handling of
// clients that stop reading.

import t from 'tap'
import { dashboard } from '../../../../actors/dashboard.js'
import { reject } from '../../../../lib/runtime/actor/index.js'
import {
  HistoryReader,
  HistoryWriter,
  historyMemoryBytes
} from '../../../../lib/runtime/threads/history/shared-history.js'
import { TraceReader } from '../../../../lib/runtime/trace/index.js'
import { StreamReader } from '../../../../lib/tools/dashboard/stream/index.js'
import { until } from '../../../e2e/cli-cluster-harness.js'
import { afterFile } from '../../../support/after-file.js'
import { TestHost } from '../../kubernetes/apiserver/fixture-actor-host.js'
import { MemoryStore, memberActor } from '../../kubernetes/apiserver/fixture-store.js'

const token = 'a-token-of-32-characters-exactly'
const responses = new Map<number, any>()
const controlCalls: any[] = []
const stuck = new Set<number>()
let owner = ''
const traceRecords: any[] = [{ what: 'clock', atUs: 5_000_000, clusterMs: Date.now(), scale: 1 }]
const historyMemory = new SharedArrayBuffer(historyMemoryBytes)
const historyReader = new HistoryReader(historyMemory)
const historyWriter = new HistoryWriter(historyMemory)
const recordWrite = (atUs: number, name: string, revision: number): void => {
  const entry = {
    type: 'write',
    object: `ConfigMap/default/${name}`,
    resource: 'configmaps',
    revision,
    previous: 0,
    changes: []
  } as const
  historyWriter.append('changes', atUs, 0, 'control-0/apiserver', entry)
}

/** Builds a fake I/O port with the given message handlers. */
const fakePort = (name: string, on: object) => (portOwner: string) => {
  if (name === 'http') owner = portOwner
  return { name, init: () => null, on } as any
}
const host = new TestHost({
  http: fakePort('http', {
    listen: () => ({ port: 4_444 }),
    respond: (_ctx: any, _state: any, { id, status, headers, body }: any) =>
      void responses.set(id, { status, headers, text: Buffer.from(body).toString() }),
    begin: (_ctx: any, _state: any, { id, status, headers }: any) =>
      void responses.set(id, { status, headers, text: '' }),
    write(ctx: any, _state: any, { ids: [id], bytes }: any) {
      responses.get(id).text += Buffer.from(bytes).toString()
      return stuck.has(id) ? ctx.defer() : undefined
    },
    end: (_ctx: any, _state: any, { ids: [id] }: any) => void Object.assign(responses.get(id), { ended: true }),
    abort: (_ctx: any, _state: any, { ids: [id] }: any) => void Object.assign(responses.get(id), { aborted: true })
  }),
  resources: fakePort('resources', {
    read: (_ctx: any, _state: any, { name }: any) =>
      name === 'page/index.html' ? Buffer.from('<html data-source="trace">') : reject('not found', name)
  }),
  trace: fakePort('trace', {
    next: () => ({ records: traceRecords.splice(0), isMore: false }),
    nextHistory: () => ({ records: historyReader.read(), count: historyReader.count, nowUs: 5_000_000 }),
    pastHistory: (_ctx: any, _state: any, { count, sinceUs }: any) =>
      new HistoryReader(historyMemory).read(count).filter(({ atUs }) => atUs >= sinceUs),
    watch: () => undefined
  }),
  control: fakePort('control', {
    request(_ctx: any, _state: any, call: any) {
      controlCalls.push(call)
      return call.params.targets[0] === 'nobody' ? reject('refused', 'there is no nobody') : { done: 'killed it' }
    }
  })
})
afterFile(() => host.close())
const store = new MemoryStore()
const stores = ['control-0/store', 'control-1/store']
for (const member of stores) host.start(member, memberActor, store)
const put = (key: string, value: object): void =>
  void store.mvcc.apply({
    type: 'txn',
    compares: [],
    success: [{ type: 'put', key: `/registry/${key}`, value: Buffer.from(JSON.stringify(value)) }],
    failure: []
  })
const configMap = (name: string, more: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { name, managedFields: [] },
  ...more
})
put('configmaps/default/old', configMap('old'))
recordWrite(1_234_567, 'old', store.mvcc.revision)
for (const n of [1, 2]) put('configmaps/default/busy', configMap('busy', { n }))
put('events/default/old', { apiVersion: 'v1', kind: 'Event', metadata: { name: 'old' }, type: 'Normal' })
host.start('root/dashboard', dashboard, {
  token,
  title: 'a test',
  controlSocket: '/nowhere',
  stores,
  apiservers: ['control-0/apiserver']
})
await until('it listens', async () => owner !== '')

let ids = 0
const sendRequest = (path: string, more: object = {}): number => {
  const id = ++ids
  const body = {
    id,
    method: 'GET',
    path,
    headers: { host: '127.0.0.1:7400' },
    body: new Uint8Array(0),
    client: null,
    remoteAddress: '127.0.0.1',
    ...more
  }
  host.dispatcher.deliver({
    kind: 'tell',
    from: 'root/dashboard:http',
    to: owner,
    incarnation: 0,
    id: 0,
    type: 'httpRequest',
    body,
    count: 0,
    stamp: 0
  })
  host.scheduleDrain()
  return id
}
const fetchResponse = async (path: string, more: object = {}): Promise<any> => {
  const id = sendRequest(path, more)
  return until(`a response to ${path}`, async () => responses.get(id), 60_000)
}

t.test("the dashboard checks each request's token, host, origin, method and body", async t => {
  const home = `/${token}/`
  const rows: (readonly [path: string, request: object, status: number, text: string | RegExp])[] = [
    ['/', {}, 401, ''],
    ['', {}, 401, ''],
    ['/deed', { method: 'POST' }, 401, ''],
    [`/${token.slice(1)}/`, {}, 401, ''],
    [`/${token}x/`, { headers: { host: 'evil.example' } }, 401, ''],
    [home, {}, 200, '<html data-source="live">'],
    [home, { headers: { host: 'localhost:1234' } }, 200, /live/],
    [`/${token}`, {}, 308, /./],
    [home, { headers: { host: 'evil.example:7400' } }, 403, /only served at/],
    [home, { headers: { host: '127.0.0.1.evil.example' } }, 403, /only served at/],
    [home, { headers: {} }, 403, /only served at/],
    [home, { headers: { host: '127.0.0.1:7400', origin: 'http://127.0.0.1:7400' } }, 200, /live/],
    [home, { headers: { host: '127.0.0.1:7400', origin: 'http://127.0.0.1:3000' } }, 403, /cross-origin/],
    [home, { headers: { host: '127.0.0.1:7400', origin: 'null' } }, 403, /cross-origin/],
    [home, { method: 'POST' }, 405, /use GET/],
    [`${home}deed`, {}, 405, /use POST/],
    [`${home}advance/start`, {}, 405, /use POST/],
    [`${home}experiment/start`, {}, 405, /use POST/],
    [`${home}experiment/start`, { method: 'POST', body: Buffer.from('{') }, 400, /must be JSON/],
    [`${home}experiment/start`, { method: 'POST', body: Buffer.alloc(1 << 20) }, 413, /the limit is 768 KiB/],
    [`${home}../schemas.json`, {}, 404, /not found/],
    [`${home}..%2fschemas.json`, {}, 404, /not found/],
    [`${home}nope.js`, {}, 404, /not found/],
    [`${home}stream?since=x`, {}, 400, /since must be/],
    [`${home}trace?for=x`, {}, 400, /"for" must be/],
    [`${home}deed`, { method: 'POST', fault: 'too large' }, 413, /too large/],
    [`${home}deed`, { method: 'POST', body: Buffer.from('{') }, 400, /a JSON object/],
    [`${home}deed`, { method: 'POST', body: Buffer.from('{"action":"fly"}') }, 400, /unknown action "fly"/],
    [
      `${home}deed`,
      { method: 'POST', body: Buffer.from('{"action":"drop","targets":["a","b"]}') },
      400,
      /drop needs a simulated cluster/
    ],
    [
      `${home}deed`,
      { method: 'POST', body: Buffer.from('{"action":"timeout","targets":["a"]}') },
      400,
      /timeout needs a simulated cluster/
    ]
  ]
  for (const [path, request, status, text] of rows) {
    const reply = await fetchResponse(path, request)
    t.match(reply, { status, text }, `${path} ${JSON.stringify(request)}`)
    t.match(reply.headers, {
      'referrer-policy': 'no-referrer',
      'content-security-policy': /default-src 'none'.*frame-ancestors 'none'/
    })
  }
})

t.test('a one-time link redirects to the dashboard, and gets 401 when it is used again', async t => {
  host.dispatcher.deliver({
    kind: 'tell',
    from: 'root/main',
    to: owner,
    incarnation: 0,
    id: 0,
    type: 'expect',
    body: { ticket: 'once' },
    count: 0,
    stamp: 0
  })
  t.hasStrict(await fetchResponse('/once/', { headers: { host: 'evil.example' } }), { status: 403 })
  t.hasStrict(await fetchResponse('/once/'), { status: 303, headers: { location: `/${token}/` } })
  t.match(await fetchResponse('/once/'), { status: 401, text: /^$/ })
})

t.test('a stream delivers past and new records, and resumes after an interruption', async t => {
  const id = sendRequest(`/${token}/stream?after=`)
  const records = (): any[] => {
    const chunks = new StreamReader().take(responses.get(id)?.text ?? '')
    return chunks.flatMap(whole => whole.records)
  }
  const awaitRecord = (description: string, pattern: (record: any) => boolean) =>
    until(description, async () => records().some(pattern), 60_000)
  await awaitRecord('the existing object is streamed', ({ key }) => key === 'configmaps/default/old')
  put('secrets/default/s', {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 's', annotations: { a: 'hush' } },
    data: { password: 'aHVzaA==' }
  })
  host.kill('control-0/store')
  put('configmaps/default/new', configMap('new'))
  await awaitRecord(
    'an object written while a store member is down is streamed',
    ({ key }) => key === 'configmaps/default/new'
  )
  t.hasStrict(
    records().find(({ key }) => key === 'secrets/default/s'),
    { object: { data: { password: '(not shown)' } } }
  )
  t.notMatch(responses.get(id).text, /hush|aHVzaA/)
  const marks = responses.get(id).text.match(/"at":"([^"]+)"/g)
  const mark = marks.at(-1).slice(6, -1)
  traceRecords.push({ what: 'note', atUs: 6_000_000, address: 'a/b', event: 'later', fields: {} })
  const again = sendRequest(`/${token}/stream?after=${mark}`)
  await until(
    'the records after the mark are streamed',
    async () => responses.get(again)?.text.includes('later'),
    60_000
  )
  t.notMatch(responses.get(again).text, /isAnew|configmaps/, 'a resumed stream repeats no records')
  const other = sendRequest(`/${token}/stream?after=1-other.3`)
  await until('the whole history is streamed', async () => responses.get(other)?.text.includes('later'), 60_000)
  t.match(
    responses.get(other).text,
    /isAnew.*configmaps/s,
    'a mark from another incarnation restarts the stream from the beginning'
  )
})

t.test('under heavy load each object is streamed once and in order', async t => {
  const id = sendRequest(`/${token}/stream?after=`)
  const names = Array.from({ length: 400 }, (_, n) => `many-${n}`)
  for (const [n, name] of names.entries()) {
    put(`configmaps/default/${name}`, configMap(name))
    if (n % 20 === 0) await new Promise(resolve => setTimeout(resolve, 1))
  }
  const found = (): any[] =>
    new StreamReader()
      .take(responses.get(id)?.text ?? '')
      .flatMap(whole => whole.records as any[])
      .filter(({ key = '' }) => key.startsWith('configmaps/default/many-'))
  await until('all objects are streamed', async () => found().length >= names.length, 60_000)
  t.strictSame(
    found().map(({ object }) => object.metadata.name),
    names
  )
  const times = found().map(({ atUs }) => atUs)
  t.strictSame(
    times,
    [...times].sort((a, b) => a - b)
  )
})

t.test('a stream can start at the present, and the past comes in a second request', async t => {
  const chunksOf = (id: number) => new StreamReader().take(responses.get(id)?.text ?? '')
  const versionsIn = (id: number): number[] =>
    chunksOf(id).flatMap(({ records }) =>
      records.flatMap((record: any) => (record.key === 'configmaps/default/busy' ? [record.object.n] : []))
    )
  const whole = sendRequest(`/${token}/stream`)
  put('configmaps/default/busy', configMap('busy', { n: 3 }))
  await until('all versions', async () => versionsIn(whole).length === 3)
  const present = sendRequest(`/${token}/stream?since=now`)
  const { mark } = await until('the snapshot', async () =>
    chunksOf(present).find(({ untilUs }) => untilUs !== undefined)
  )
  t.strictSame(versionsIn(present), [3])
  const [past, unknown] = [
    sendRequest(`/${token}/stream?before=${mark}`),
    sendRequest(`/${token}/stream?before=other.1`)
  ]
  await until('the past', async () => responses.get(past)?.ended && responses.get(unknown)?.aborted)
  t.strictSame([versionsIn(past), chunksOf(past).at(-1)?.mark], [[1, 2, 3], mark])
  t.strictSame(
    [present, past].map(id => responses.get(id).text.includes('events/default/old')),
    [false, true],
    'earlier Events are sent with the past and not with the snapshot'
  )
})

t.test(
  'each recorded cause reaches a reader once, also if it is older than the dashboard, and dates its object',
  async t => {
    const chunksOf = (id: number) => new StreamReader().take(responses.get(id)?.text ?? '')
    const recordsOf = (id: number): any[] => chunksOf(id).flatMap(({ records }) => records)
    const causesOf = (records: any[]): string[] => records.flatMap(({ entry }) => entry?.object.split('/')[2] ?? [])
    const present = sendRequest(`/${token}/stream?since=now`)
    const { mark } = await until('the snapshot', async () =>
      chunksOf(present).find(({ untilUs }) => untilUs !== undefined)
    )
    recordWrite(6_000_000, 'later', 1_000_000)
    await until('the new cause', async () => causesOf(recordsOf(present)).length > 0)
    const past = sendRequest(`/${token}/stream?before=${mark}`)
    const file = sendRequest(`/${token}/trace`)
    await until('both streams end', async () => responses.get(past)?.ended && responses.get(file)?.ended, 60_000)
    t.strictSame(causesOf(recordsOf(present)), ['later'])
    t.strictSame(causesOf(recordsOf(past)), ['old'])
    const saved: any[] = new TraceReader().parseChunk(responses.get(file).text)
    t.strictSame(causesOf(saved), ['old', 'later'])
    t.equal(saved.find(({ key }) => key === 'configmaps/default/old').atUs, 1_234_567)
  }
)

t.test('a client that stops reading gets only one chunk and does not block other clients', async t => {
  const slow = ids + 1
  stuck.add(slow)
  sendRequest(`/${token}/stream`)
  await until(
    'the slow stream starts',
    async () => responses.get(slow)?.text !== '' && responses.get(slow) !== undefined,
    60_000
  )
  const { length } = responses.get(slow).text
  const quick = sendRequest(`/${token}/trace`)
  put('configmaps/default/third', configMap('third'))
  await until('the trace download ends', async () => responses.get(quick)?.ended, 60_000)
  t.match(responses.get(quick).text, /third/)
  t.notMatch(responses.get(quick).text, /"what":"mark"/, 'a downloaded trace contains no marks')
  t.equal(responses.get(slow).text.length, length)
  for (let id = 0; id < 20; id++) sendRequest(`/${token}/stream`)
  t.match(await fetchResponse(`/${token}/stream`), { status: 503, text: /already open/ })
})

t.test('a dashboard action is sent as a kabuki chaos request, and its result is returned', async t => {
  const post = (action: object) =>
    fetchResponse(`/${token}/deed`, { method: 'POST', body: Buffer.from(JSON.stringify(action)) })
  t.hasStrict(await post({ action: 'kill', targets: ['control-0/store'], power: true }), {
    status: 200,
    text: 'killed it\n'
  })
  t.hasStrict(controlCalls.at(-1), {
    socket: '/nowhere',
    method: 'chaos',
    params: { action: 'kill', targets: ['control-0/store'], power: true }
  })
  t.hasStrict(await post({ action: 'slow', targets: ['a', 'b'], delayMs: 50 }), { status: 200 })
  t.hasStrict(controlCalls.at(-1).params, { action: 'slow', targets: ['a', 'b'], delayMs: 50 })
  t.hasStrict(await post({ action: 'pause', targets: ['nobody'] }), { status: 409, text: 'there is no nobody\n' })
  t.match(await post({ action: 'remove', key: 'pods/default/none' }), {
    status: 422,
    text: /^No API server responds. Nothing was changed/
  })
})
