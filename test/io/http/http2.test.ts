// HTTP/2 frame by frame, by the sections of RFC 9113: what a connection answers to what no library sends, and to who takes little at a time.

import t from 'tap'
import { FieldDecoder } from '../../../lib/io/http/node/http2/field-decoder.js'
import { flags, frameHeadBytes, frames, numberFrame, settingsFrame } from '../../../lib/io/http/node/http2/frames.js'
import { headBlock } from '../../../lib/io/http/node/http2/head-writer.js'
import { bodyBytesMax, cut, field, frame, framesOf, none, preface, type Serve, serveOn, Wire } from './http2-frames.js'

const { endHeaders, endStream, padded, priority, ack } = flags
const hello = Buffer.concat([preface, settingsFrame([])])
const all = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts)
const times = (count: number, one: (n: number) => Buffer): Buffer => Buffer.concat(Array.from({ length: count }, (_, n) => one(n)))
const zeros = (count: number): Buffer => Buffer.alloc(count)

const [get, https] = [Buffer.of(0x82), Buffer.of(0x87)]
const fields = (path = '/a', method = 'GET'): Buffer => all(field(':method', method), https, field(':path', path))
const head = (id: number, flag: number, ...block: readonly Buffer[]): Buffer => frame(frames.headers, endHeaders | flag, id, ...block)
const whole = (...block: readonly Buffer[]): Buffer => head(1, endStream, ...block)
const request = (id: number, path = '/a'): Buffer => head(id, endStream, fields(path))
const open = (id: number, ...more: readonly Buffer[]): Buffer => head(id, 0, fields(), ...more)
const data = (id: number, flag: number, bytes: number): Buffer => frame(frames.data, flag, id, zeros(bytes))
const trailer = (id: number): Buffer => head(id, endStream, field('x-sum', '1'))
const reset = (id: number): Buffer => numberFrame(frames.reset, id, 8)
const window = (id: number, bytes: number): Buffer => numberFrame(frames.window, id, bytes)
const setting = (name: number, value: number): Buffer => settingsFrame([[name, value]])
const parent = (id: number): Buffer => Buffer.of(0, 0, 0, id, 16)
const ping = frame(frames.ping, 0, 0, zeros(8))
const expects = field('expect', '100-Continue')
const keptPath = all(get, https, field(':path', '/kept', 0x40))
const fromTable = all(get, https, Buffer.of(0xbe))

/** The path is the answer, but for these. */
const serve: Serve = exchange => {
  const { path, headers } = exchange.asked
  if (path === '/hang') return
  if (path === '/abort') return exchange.abort()
  if (path === '/large') return exchange.respond(200, {}, zeros(70_000))
  if (path === '/long-head') return exchange.respond(200, { long: 'a'.repeat(20_000) }, none)
  if (path === '/cookie') return exchange.respond(200, {}, Buffer.from(headers.cookie ?? ''))
  const [, how, status = '200'] = /^\/(whole|pieces)\/(\d+)/.exec(path) ?? []
  if (how !== 'pieces') return exchange.respond(Number(status), {}, Buffer.from(path.slice(0, 100)))
  exchange.begin(Number(status), {})
  exchange.write(zeros(3))
  exchange.end()
}

/** What comes back to these bytes, a step after the other, without settings and windows. */
async function answers(steps: readonly Uint8Array[], piece?: number): Promise<string> {
  const wire = new Wire()
  serveOn(wire, serve)
  for (const bytes of steps) await wire.send(bytes, piece)
  wire.destroy()
  return described(wire)
}

function described({ came }: Wire): string {
  const told = framesOf(Buffer.concat(came)).flatMap(({ type, flag, id, body }) => {
    const end = (flag & endStream) !== 0 ? ' end' : ''
    if (type === frames.headers) return `${body[0] === 0x20 ? 'empty table, ' : ''}${statusOf(body)} on ${id}${end}`
    if (type === frames.continuation) return `CONTINUATION ${id}`
    if (type === frames.data) return `DATA ${id} ${body.length}${end}`
    if (type === frames.reset) return `RESET ${id} ${codeNames[body.readUInt32BE(0)]}`
    if (type === frames.goaway) return `GOAWAY ${codeNames[body.readUInt32BE(4)]}`
    return type === frames.ping ? 'PING' : []
  })
  return told.length > 100 ? `…, ${told.at(-1)}` : told.join(', ')
}

const codeNames = 'none protocol internal flow timeout closed size refused cancel compression connect calm'.split(' ')

function statusOf(block: Buffer): string {
  let status = ''
  try {
    new FieldDecoder().decode(block, (name, value) => {
      if (name === ':status') status = value
    })
  } catch {
    // The block goes on in another frame.
  }
  return status
}

const served = (id: number, bytes = 2): string => `200 on ${id}, DATA ${id} ${bytes} end`
const [protocol, size, flow, calm] = ['protocol', 'size', 'flow', 'calm'].map(code => `GOAWAY ${code}`) as [string, string, string, string]
const malformed = 'RESET 1 protocol'

type Row = readonly [what: string, steps: readonly Uint8Array[], answer: string]

const framing: readonly Row[] = [
  ['4.1 a frame of an unknown type', [frame(99, 255, 0, zeros(3)), frame(99, 0, 7), request(1)], served(1)],
  ['4.1 unknown flags, and the reserved bit', [head(0x8000_0001, endStream | 0x52, fields())], served(1)],
  ['4.2 the longest frame', [open(1), data(1, endStream, 16_384)], served(1)],
  ['4.2 a longer one', [open(1), data(1, endStream, 16_385)], size],
  ['4.3 a block that cannot be decoded', [whole(Buffer.of(0x80))], 'GOAWAY compression'],
  ['4.3 another frame within a block', [frame(frames.headers, 0, 1, get), ping], protocol],
  ['4.3 an unknown frame within a block', [frame(frames.headers, 0, 1, get), frame(99, 0, 1)], protocol],
  ['4.3 a field that stands in the table', [whole(keptPath), head(3, endStream, fromTable)], `${served(1, 5)}, ${served(3, 5)}`],
  ['4.3.1 a lower table is said once', [setting(1, 0), request(1), request(3)], `empty table, ${served(1)}, ${served(3)}`],
  ['4.3.1 lowered later', [request(1), setting(1, 4095), request(3)], `${served(1)}, empty table, ${served(3)}`],
  ['4.3.1 lowered and raised', [setting(1, 100), setting(1, 4096), request(1)], `empty table, ${served(1)}`],
  ['4.3.1 a larger table', [setting(1, 65_536), request(1)], served(1)],
  ['4.3.1 before 100', [setting(1, 0), open(1, expects)], 'empty table, 100 on 1'],
  ['6.1 data of the connection', [data(0, 0, 1)], protocol],
  ['6.1 padding', [open(1, field('content-length', '1')), frame(frames.data, padded | endStream, 1, Buffer.of(3), zeros(4))], served(1)],
  ['6.1 more padding than there is', [open(1), frame(frames.data, padded, 1, Buffer.of(4), zeros(3))], protocol],
  ['6.1 no room for its length', [open(1), frame(frames.data, padded, 1)], size],
  ['6.2 fields of the connection', [request(0)], protocol],
  ['6.2 padding and priority', [head(1, endStream | padded | priority, Buffer.of(2), parent(0), fields(), zeros(2))], served(1)],
  ['6.2 more padding than there is', [head(1, endStream | padded, Buffer.of(200), fields())], protocol],
  ['6.2 no room for the priority', [head(1, endStream | priority, zeros(4))], size],
  ['6.3 a priority of the connection', [frame(frames.priority, 0, 0, parent(1))], protocol],
  ['6.3 a priority opens no stream', [frame(frames.priority, 0, 5, parent(0)), request(1)], served(1)],
  ['6.3 of another length', [open(1), frame(frames.priority, 0, 1, zeros(4))], 'RESET 1 size'],
  ['6.4 no stream that was not opened is reset', [frame(frames.priority, 0, 1, zeros(4))], size],
  ['6.4 a reset of the connection', [reset(0)], protocol],
  ['6.4 of another length', [open(1), frame(frames.reset, 0, 1, zeros(3))], size],
  ['6.5 settings of a stream', [frame(frames.settings, 0, 1)], protocol],
  ['6.5 of another length', [frame(frames.settings, 0, 0, zeros(5))], size],
  ['6.5 an acknowledgement that says something', [frame(frames.settings, ack, 0, zeros(6))], size],
  ['6.5.2 push', [setting(2, 2)], protocol],
  ['6.5.2 a window too large', [setting(4, 2 ** 31)], flow],
  ['6.5.2 frames too short', [setting(5, 16_383)], protocol],
  ['6.5.2 frames too long', [setting(5, 2 ** 24)], protocol],
  ['6.5.2 an unknown setting', [setting(99, 1), request(1)], served(1)],
  ['6.5.2 longer frames', [setting(5, 40_000), request(1, '/large')], '200 on 1, DATA 1 40000, DATA 1 25535'],
  ['6.6 a client that pushes', [open(1), frame(frames.push, endHeaders, 1, zeros(4))], protocol],
  ['6.7 a ping, and the answer to one', [ping, frame(frames.ping, ack, 0, zeros(8))], 'PING'],
  ['6.7 of a stream', [frame(frames.ping, 0, 1, zeros(8))], protocol],
  ['6.7 of another length', [frame(frames.ping, 0, 0, zeros(7))], size],
  ['6.8 a client that goes away has its answers', [open(1), frame(frames.goaway, 0, 0, zeros(8)), data(1, endStream, 0)], served(1)],
  ['6.8 of a stream', [frame(frames.goaway, 0, 1, zeros(8))], protocol],
  ['6.8 too short', [frame(frames.goaway, 0, 0, zeros(7))], size],
  ['6.10 a block in many frames', [cut(1, fields(), endStream, 1)], served(1)],
  ['6.10 of an answer', [request(1, '/long-head')], '200 on 1 end, CONTINUATION 1'],
  ['6.10 nothing goes on', [open(1), frame(frames.continuation, endHeaders, 1)], protocol],
  ['6.10 another stream goes on', [frame(frames.headers, 0, 1, get), frame(frames.continuation, endHeaders, 3)], protocol]
]

const streams: readonly Row[] = [
  ['5.1 idle: data', [data(1, 0, 1)], protocol],
  ['5.1 idle: a reset', [reset(1)], protocol],
  ['5.1 idle: a window', [window(1, 1)], protocol],
  ['5.1 idle: one that only a server opens', [open(3), data(2, 0, 1)], protocol],
  ['5.1 half-closed: data', [request(1, '/hang'), data(1, 0, 1)], 'RESET 1 closed'],
  ['5.1 half-closed: fields', [request(1, '/hang'), trailer(1), request(3)], `RESET 1 closed, ${served(3)}`],
  ['5.1 half-closed: a window, a priority', [request(1, '/hang'), window(1, 1), frame(frames.priority, 0, 1, parent(0))], ''],
  ['5.1 closed: a window, a reset', [request(1), window(1, 1), reset(1)], served(1)],
  ['5.1 closed: data', [request(1), data(1, 0, 1), data(1, 0, 1)], `${served(1)}, RESET 1 closed`],
  ['5.1 closed: fields', [request(1), request(1)], `${served(1)}, ${protocol}`],
  ['5.1 reset by the client: trailers', [open(1), reset(1), trailer(1), request(3)], `RESET 1 closed, ${served(3)}`],
  [
    '5.1 reset by the server: the rest is passed over',
    [open(1, field('A', '')), data(1, 0, 5), trailer(1), request(3)],
    `${malformed}, ${served(3)}`
  ],
  [
    '5.1 and its trailers still change the table',
    [open(1, field('A', '')), head(1, endStream, field(':path', '/kept', 0x40)), head(3, endStream, fromTable)],
    `${malformed}, ${served(3, 5)}`
  ],
  [
    '5.1 also after thousands of other resets',
    [times(3000, n => open(2 * n + 1, field('A', ''))), trailer(1), request(7001)],
    '…, DATA 7001 2 end'
  ],
  ['5.1.1 an even number', [request(2)], protocol],
  ['5.1.1 a lower number', [request(5), request(3)], `${served(5)}, ${protocol}`],
  ['5.1.2 one stream too many', [times(4097, n => open(2 * n + 1)), reset(1), request(9001)], `RESET 8193 refused, ${served(9001)}`],
  [
    '5.3 who depends on himself still changes the table',
    [frame(frames.headers, priority, 1, parent(1)), frame(frames.continuation, endHeaders, 1, keptPath), head(3, endStream, fromTable)],
    `${malformed}, ${served(3, 5)}`
  ],
  ['5.3 by a frame of its own', [open(1), frame(frames.priority, 0, 1, parent(1))], malformed],
  ['5.4.2 an answer that is given up', [request(1, '/abort'), request(3)], `RESET 1 internal, ${served(3)}`],
  ['6.9 a window of another length', [frame(frames.window, 0, 0, zeros(3))], size],
  ['6.9 that does not grow', [open(1), window(1, 0), window(0, 0)], `${malformed}, ${protocol}`],
  ['6.9.1 too large', [open(1), window(1, 2 ** 31 - 1), window(0, 2 ** 31 - 1)], `RESET 1 flow, ${flow}`],
  [
    '6.9.1 who takes little at a time has the rest later',
    [setting(4, 3), request(1, '/abcdefg'), request(3), window(1, 4), window(1, 9)],
    `200 on 1, DATA 1 3, ${served(3)}, DATA 1 4, DATA 1 1 end`
  ],
  [
    '6.9.1 the window of the connection',
    [setting(4, 100_000), setting(5, 100_000), request(1, '/large'), window(0, 5000)],
    '200 on 1, DATA 1 65535, DATA 1 4465 end'
  ],
  ['6.9.2 settings open a window', [setting(4, 0), request(1), setting(4, 2)], served(1)],
  [
    '6.9.2 and make it negative',
    [setting(4, 3), request(1, '/abcdefg'), setting(4, 1), window(1, 2), window(1, 1)],
    '200 on 1, DATA 1 3, DATA 1 1'
  ],
  ['6.9.2 or too large', [open(1), window(1, 2 ** 31 - 65_536), setting(4, 65_536)], flow]
]

const notRequests: readonly (readonly [what: string, ...block: Buffer[]])[] = [
  ['8.1.1 a length without a body', fields(), field('content-length', '1')],
  ['8.1.1 a length that is none', fields(), field('content-length', '-0')],
  ['8.1.1 two lengths', fields(), field('content-length', '0'), field('content-length', '1')],
  ['8.2.1 a capital', fields(), field('Accept', '')],
  ['8.2.1 no name', fields(), field('', 'a')],
  ['8.2.1 a colon in a name', fields(), field('a:b', '')],
  ...['\0', '\r', '\n', '\x7f'].map(one => [`8.2.1 ${encodeURIComponent(one)} in a value`, fields(), field('a', `b${one}c`)] as const),
  ...['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade', 'te'].map(
    name => [`8.2.2 ${name}`, fields(), field(name, 'chunked')] as const
  ),
  ['8.3 an unknown pseudo-field', fields(), field(':a', 'b')],
  ['8.3 one of answers', fields(), Buffer.of(0x88)],
  ['8.3 after a field', get, https, field('a', 'b'), field(':path', '/')],
  ['8.3 twice', fields(), get],
  ['8.3 two authorities', fields(), field(':authority', 'a'), field(':authority', 'a')],
  ['8.3.1 no method', https, field(':path', '/')],
  ['8.3.1 no scheme', get, field(':path', '/')],
  ['8.3.1 no path', get, https],
  ['8.3.1 an empty path', fields('')],
  ['8.3.1 a path without a slash', fields('a')],
  ['8.3.1 a star for a GET', fields('*')],
  ['8.3.1 a method with a space', fields('/', 'GET /x')],
  ['8.5 CONNECT with a path', fields('/', 'CONNECT'), field(':authority', 'a:1')]
]

const tooLarge = field('content-length', String(bodyBytesMax + 1))
const messages: readonly Row[] = [
  ...notRequests.map(([what, ...block]): Row => [what, [whole(...block), request(3)], `${malformed}, ${served(3)}`]),
  ['8.1 trailers', [open(1), data(1, 0, 3), trailer(1)], served(1)],
  ['8.1 that do not end the stream', [open(1), head(1, 0, field('a', 'b'))], malformed],
  ['8.1 with a pseudo-field', [open(1), whole(get)], malformed],
  ['8.1 100 comes before the body', [open(1, expects), ping, data(1, endStream, 3)], `100 on 1, PING, ${served(1)}`],
  ['8.1 but not without a body', [whole(fields(), expects)], served(1)],
  ['8.1 nor for one that is refused', [open(1, expects, tooLarge)], served(1)],
  ['8.1 who is answered before he has said all may go on', [open(1, tooLarge), data(1, 0, 1500), request(3)], `${served(1)}, ${served(3)}`],
  ['8.1.1 a body that is longer than it was said to be', [open(1, field('content-length', '1')), data(1, 0, 2)], malformed],
  ['8.1.1 or shorter', [open(1, field('content-length', '3')), data(1, 0, 2), trailer(1)], malformed],
  ['8.2.2 te: trailers', [whole(fields(), field('te', 'trailers'))], served(1)],
  ['8.2.3 crumbs of a cookie', [whole(fields('/cookie'), field('cookie', 'a=1'), field('cookie', 'b=2'))], served(1, 'a=1; b=2'.length)],
  ['8.3.1 a star', [whole(fields('*', 'OPTIONS'))], served(1, 1)],
  ['HEAD', [whole(fields('/a', 'HEAD'))], '200 on 1 end'],
  ['HEAD of an answer in pieces', [whole(fields('/pieces/200', 'HEAD'))], '200 on 1 end'],
  ['an answer in pieces', [request(1, '/pieces/200')], '200 on 1, DATA 1 3, DATA 1 0 end'],
  ['a status without a body', [request(1, '/whole/204'), request(3, '/pieces/304')], '204 on 1 end, 304 on 3, DATA 3 0 end']
]

const large = field('large', 'a'.repeat(4000), 0x40)
const named = (count: number): Buffer => Buffer.alloc(count, 0xbe)
const bounds: readonly Row[] = [
  ['10.5.1 long fields', [cut(1, fields(`/${'a'.repeat(60_000)}`))], served(1, 100)],
  ['10.5.1 too long ones', [cut(1, fields(`/${'a'.repeat(70_000)}`)), request(3)], `431 on 1, DATA 1 68 end, ${served(3)}`],
  ['10.5.1 endless ones', [cut(1, fields(`/${'a'.repeat(140_000)}`)), request(3)], calm],
  ['10.5.1 400 MB named by the table', [cut(1, all(fields(), large, named(100_000)))], '431 on 1, DATA 1 68 end'],
  [
    '10.5.1 large fields on many streams',
    [open(1, large), times(278, n => open(2 * n + 3, named(15)))],
    'RESET 555 refused, RESET 557 refused'
  ],
  ['10.5 empty frames of fields', [frame(frames.headers, 0, 1), times(2000, () => frame(frames.continuation, 0, 1))], calm],
  ['10.5 one request after the other is given up', [times(60_000, n => all(open(2 * n + 1), reset(2 * n + 1)))], calm],
  ['10.5 or ends by its fault', [times(60_000, n => all(open(2 * n + 1), window(2 * n + 1, 0)))], `…, ${calm}`],
  ['10.5 the windows of all streams change again and again', [times(4000, n => open(2 * n + 1)), times(2000, n => setting(4, n))], calm]
]

t.test('what a connection answers', async t => {
  for (const [what, steps, answer] of [...framing, ...streams, ...messages, ...bounds])
    t.equal(await answers([hello, ...steps]), answer, what)
  for (const [what, steps, answer] of framing) t.equal(await answers([hello, ...steps], 7), answer, `${what}, in small pieces`)
})

t.test('3.4 how a connection begins', async t => {
  t.equal(await answers([Buffer.from('GET / HTTP/1.1\r\n\r\n')]), protocol, 'another protocol')
  t.equal(await answers([preface, ping]), protocol, 'no settings')
  const wire = new Wire()
  serveOn(wire, serve)
  await wire.send(hello)
  const said = framesOf(Buffer.concat(wire.came)).map(({ type, flag }) => [type, flag])
  t.strictSame(said, [
    [frames.settings, 0],
    [frames.window, 0],
    [frames.settings, ack]
  ])
})

t.test('6.8 a server that closes names the last stream that it has taken', async t => {
  const wire = new Wire()
  const connection = serveOn(wire, serve)
  await wire.send(all(hello, request(1), request(5, '/hang')))
  connection.close()
  await wire.send(request(7))
  t.equal(described(wire), `${served(1)}, GOAWAY none`)
  t.equal(framesOf(Buffer.concat(wire.came)).at(-1)?.body.readUInt32BE(0), 5)
})

t.test('10.5 a client that reads no answers to its pings loses its connection', async t => {
  const wire = Object.assign(new Wire(), { isRead: false })
  serveOn(wire, serve)
  await wire.send(all(hello, Buffer.alloc(150_000 * ping.length, ping)), 1 << 16)
  t.ok(wire.destroyed)
})

t.test('a body that comes byte by byte is whole', async t => {
  const wire = new Wire()
  const sent = Buffer.from(Array.from({ length: 1000 }, (_, n) => n))
  let body: Uint8Array = none
  serveOn(wire, (_, bytes) => {
    body = bytes
  })
  await wire.send(
    all(
      hello,
      open(1),
      times(sent.length, n => frame(frames.data, 0, 1, sent.subarray(n, n + 1))),
      trailer(1)
    )
  )
  t.ok(sent.equals(body))
})

t.test('fields that come again are the same, and each answer has its own', async t => {
  const headers = { 'content-type': 'application/json', 'x-other': 'ä' }
  const first = headBlock(200, headers, 0)
  const fields = Buffer.from(first.subarray(frameHeadBytes))
  first.fill(1, 0, frameHeadBytes)
  const again = headBlock(200, headers, 1)
  again.fill(2, 0, frameHeadBytes)
  t.ok(fields.equals(again.subarray(frameHeadBytes)))
  t.equal(first[0], 1)
  t.notOk(fields.equals(headBlock(200, { ...headers, 'x-other': 'b' }, 2).subarray(frameHeadBytes)))
  t.notOk(fields.equals(headBlock(201, headers, 3).subarray(frameHeadBytes)))
})
