// Tests HTTP/2 frame by frame, including input that no client library sends and clients with small windows. The numbers
// in the titles are sections of RFC 9113.

import t from 'tap'
import {
  flags,
  frameHeadBytes,
  frameTypes,
  settingsFrame,
  uint32Frame
} from '../../../../lib/io/http/node/http2/frames.js'
import { HpackDecoder } from '../../../../lib/io/http/node/http2/hpack-decoder.js'
import { encodeHeaderBlock } from '../../../../lib/io/http/node/http2/hpack-encoder.js'
import {
  bodyBytesMax,
  emptyBuffer,
  FakeSocket,
  field,
  frame,
  headerFrames,
  parseFrames,
  preface,
  type Serve,
  serveOn
} from './http2-frames.js'

const { endHeaders, endStream, padded, priority, ack } = flags
const hello = Buffer.concat([preface, settingsFrame([])])
const concat = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts)
const times = (count: number, build: (n: number) => Buffer): Buffer =>
  Buffer.concat(Array.from({ length: count }, (_, n) => build(n)))
const zeros = (count: number): Buffer => Buffer.alloc(count)

const [get, https] = [Buffer.of(0x82), Buffer.of(0x87)]
const fields = (path = '/a', method = 'GET'): Buffer => concat(field(':method', method), https, field(':path', path))
const head = (id: number, flag: number, ...block: readonly Buffer[]): Buffer =>
  frame(frameTypes.headers, endHeaders | flag, id, ...block)
const completeRequest = (...block: readonly Buffer[]): Buffer => head(1, endStream, ...block)
const request = (id: number, path = '/a'): Buffer => head(id, endStream, fields(path))
const open = (id: number, ...extra: readonly Buffer[]): Buffer => head(id, 0, fields(), ...extra)
const data = (id: number, flag: number, bytes: number): Buffer => frame(frameTypes.data, flag, id, zeros(bytes))
const trailer = (id: number): Buffer => head(id, endStream, field('x-sum', '1'))
const reset = (id: number): Buffer => uint32Frame(frameTypes.reset, id, 8)
const window = (id: number, bytes: number): Buffer => uint32Frame(frameTypes.window, id, bytes)
const setting = (name: number, value: number): Buffer => settingsFrame([[name, value]])
const parent = (id: number): Buffer => Buffer.of(0, 0, 0, id, 16)
const ping = frame(frameTypes.ping, 0, 0, zeros(8))
const expects = field('expect', '100-Continue')
const indexedPath = concat(get, https, field(':path', '/kept', 0x40))
const fromTable = concat(get, https, Buffer.of(0xbe))

/** Responds with the request's path, except for the special paths below. */
const serve: Serve = exchange => {
  const { path, headers } = exchange.metadata
  if (path === '/hang') return
  if (path === '/abort') return exchange.abort()
  if (path === '/large') return exchange.respond(200, {}, zeros(70_000))
  if (path === '/long-head') return exchange.respond(200, { long: 'a'.repeat(20_000) }, emptyBuffer)
  if (path === '/cookie') return exchange.respond(200, {}, Buffer.from(headers.cookie ?? ''))
  const [, mode, status = '200'] = /^\/(whole|pieces)\/(\d+)/.exec(path) ?? []
  if (mode !== 'pieces') return exchange.respond(Number(status), {}, Buffer.from(path.slice(0, 100)))
  exchange.begin(Number(status), {})
  exchange.write(zeros(3))
  exchange.end()
}

/** Sends each step in turn and describes the server's frames, except SETTINGS and WINDOW_UPDATE. */
async function responseTo(steps: readonly Uint8Array[], chunkBytes?: number): Promise<string> {
  const wire = new FakeSocket()
  serveOn(wire, serve)
  for (const bytes of steps) await wire.send(bytes, chunkBytes)
  wire.destroy()
  return describeOutput(wire)
}

function describeOutput({ written }: FakeSocket): string {
  const descriptions = parseFrames(Buffer.concat(written)).flatMap(({ type, flag, id, body }) => {
    const end = (flag & endStream) !== 0 ? ' end' : ''
    if (type === frameTypes.headers) return `${body[0] === 0x20 ? 'empty table, ' : ''}${statusOf(body)} on ${id}${end}`
    if (type === frameTypes.continuation) return `CONTINUATION ${id}`
    if (type === frameTypes.data) return `DATA ${id} ${body.length}${end}`
    if (type === frameTypes.reset) return `RESET ${id} ${codeNames[body.readUInt32BE(0)]}`
    if (type === frameTypes.goaway) return `GOAWAY ${codeNames[body.readUInt32BE(4)]}`
    return type === frameTypes.ping ? 'PING' : []
  })
  return descriptions.length > 100 ? `…, ${descriptions.at(-1)}` : descriptions.join(', ')
}

const codeNames = 'none protocol internal flow timeout closed size refused cancel compression connect calm'.split(' ')

function statusOf(block: Buffer): string {
  let status = ''
  try {
    new HpackDecoder().decode(block, (name, value) => {
      if (name === ':status') status = value
    })
  } catch {
    // The header block continues in another frame.
  }
  return status
}

const served = (id: number, bytes = 2): string => `200 on ${id}, DATA ${id} ${bytes} end`
const [protocol, size, flow, calm] = ['protocol', 'size', 'flow', 'calm'].map(code => `GOAWAY ${code}`) as [
  string,
  string,
  string,
  string
]
const malformed = 'RESET 1 protocol'

type Row = readonly [what: string, steps: readonly Uint8Array[], answer: string]

const framing: readonly Row[] = [
  ['4.1 a frame of an unknown type is ignored', [frame(99, 255, 0, zeros(3)), frame(99, 0, 7), request(1)], served(1)],
  ['4.1 unknown flags and the reserved bit are ignored', [head(0x8000_0001, endStream | 0x52, fields())], served(1)],
  ['4.2 a frame of the maximum size is accepted', [open(1), data(1, endStream, 16_384)], served(1)],
  ['4.2 an oversized frame is rejected', [open(1), data(1, endStream, 16_385)], size],
  ['4.3 an undecodable header block is rejected', [completeRequest(Buffer.of(0x80))], 'GOAWAY compression'],
  ['4.3 another frame within a header block is rejected', [frame(frameTypes.headers, 0, 1, get), ping], protocol],
  [
    '4.3 an unknown frame within a header block is rejected',
    [frame(frameTypes.headers, 0, 1, get), frame(99, 0, 1)],
    protocol
  ],
  [
    '4.3 a later request can reference the dynamic table',
    [completeRequest(indexedPath), head(3, endStream, fromTable)],
    `${served(1, 5)}, ${served(3, 5)}`
  ],
  [
    '4.3.1 a reduced table size is signalled once',
    [setting(1, 0), request(1), request(3)],
    `empty table, ${served(1)}, ${served(3)}`
  ],
  [
    '4.3.1 a table size reduced after the first request is signalled',
    [request(1), setting(1, 4095), request(3)],
    `${served(1)}, empty table, ${served(3)}`
  ],
  [
    '4.3.1 a table size that is reduced and raised again is signalled',
    [setting(1, 100), setting(1, 4096), request(1)],
    `empty table, ${served(1)}`
  ],
  ['4.3.1 a larger table size is not signalled', [setting(1, 65_536), request(1)], served(1)],
  ['4.3.1 before 100', [setting(1, 0), open(1, expects)], 'empty table, 100 on 1'],
  ['6.1 DATA on stream 0 is rejected', [data(0, 0, 1)], protocol],
  [
    '6.1 padding',
    [open(1, field('content-length', '1')), frame(frameTypes.data, padded | endStream, 1, Buffer.of(3), zeros(4))],
    served(1)
  ],
  [
    '6.1 DATA with more padding than payload is rejected',
    [open(1), frame(frameTypes.data, padded, 1, Buffer.of(4), zeros(3))],
    protocol
  ],
  ['6.1 padded DATA without a pad length is rejected', [open(1), frame(frameTypes.data, padded, 1)], size],
  ['6.2 HEADERS on stream 0 is rejected', [request(0)], protocol],
  [
    '6.2 HEADERS with padding and priority is accepted',
    [head(1, endStream | padded | priority, Buffer.of(2), parent(0), fields(), zeros(2))],
    served(1)
  ],
  [
    '6.2 HEADERS with more padding than payload is rejected',
    [head(1, endStream | padded, Buffer.of(200), fields())],
    protocol
  ],
  ['6.2 HEADERS that is too short for its priority is rejected', [head(1, endStream | priority, zeros(4))], size],
  ['6.3 PRIORITY on stream 0 is rejected', [frame(frameTypes.priority, 0, 0, parent(1))], protocol],
  ['6.3 PRIORITY does not open a stream', [frame(frameTypes.priority, 0, 5, parent(0)), request(1)], served(1)],
  [
    '6.3 PRIORITY of the wrong length resets the stream',
    [open(1), frame(frameTypes.priority, 0, 1, zeros(4))],
    'RESET 1 size'
  ],
  ['6.4 an error on an idle stream closes the connection', [frame(frameTypes.priority, 0, 1, zeros(4))], size],
  ['6.4 RST_STREAM on stream 0 is rejected', [reset(0)], protocol],
  ['6.4 RST_STREAM of the wrong length is rejected', [open(1), frame(frameTypes.reset, 0, 1, zeros(3))], size],
  ['6.5 SETTINGS on a stream is rejected', [frame(frameTypes.settings, 0, 1)], protocol],
  ['6.5 SETTINGS of the wrong length is rejected', [frame(frameTypes.settings, 0, 0, zeros(5))], size],
  ['6.5 a SETTINGS acknowledgement with a payload is rejected', [frame(frameTypes.settings, ack, 0, zeros(6))], size],
  ['6.5.2 push', [setting(2, 2)], protocol],
  ['6.5.2 an oversized initial window is rejected', [setting(4, 2 ** 31)], flow],
  ['6.5.2 a frame size limit below the minimum is rejected', [setting(5, 16_383)], protocol],
  ['6.5.2 a frame size limit above the maximum is rejected', [setting(5, 2 ** 24)], protocol],
  ['6.5.2 an unknown setting is ignored', [setting(99, 1), request(1)], served(1)],
  [
    '6.5.2 a raised frame size limit is used',
    [setting(5, 40_000), request(1, '/large')],
    '200 on 1, DATA 1 40000, DATA 1 25535'
  ],
  ['6.6 PUSH_PROMISE from a client is rejected', [open(1), frame(frameTypes.push, endHeaders, 1, zeros(4))], protocol],
  [
    '6.7 a PING is acknowledged, and an acknowledgement is not',
    [ping, frame(frameTypes.ping, ack, 0, zeros(8))],
    'PING'
  ],
  ['6.7 PING on a stream is rejected', [frame(frameTypes.ping, 0, 1, zeros(8))], protocol],
  ['6.7 PING of the wrong length is rejected', [frame(frameTypes.ping, 0, 0, zeros(7))], size],
  [
    '6.8 a client that sends GOAWAY still gets its responses',
    [open(1), frame(frameTypes.goaway, 0, 0, zeros(8)), data(1, endStream, 0)],
    served(1)
  ],
  ['6.8 GOAWAY on a stream is rejected', [frame(frameTypes.goaway, 0, 1, zeros(8))], protocol],
  ['6.8 a truncated GOAWAY is rejected', [frame(frameTypes.goaway, 0, 0, zeros(7))], size],
  ['6.10 a header block can span many frames', [headerFrames(1, fields(), endStream, 1)], served(1)],
  ['6.10 long response headers use CONTINUATION', [request(1, '/long-head')], '200 on 1 end, CONTINUATION 1'],
  [
    '6.10 CONTINUATION without an open header block is rejected',
    [open(1), frame(frameTypes.continuation, endHeaders, 1)],
    protocol
  ],
  [
    '6.10 CONTINUATION on another stream is rejected',
    [frame(frameTypes.headers, 0, 1, get), frame(frameTypes.continuation, endHeaders, 3)],
    protocol
  ]
]

const streams: readonly Row[] = [
  ['5.1 idle: data', [data(1, 0, 1)], protocol],
  ['5.1 RST_STREAM on an idle stream is rejected', [reset(1)], protocol],
  ['5.1 WINDOW_UPDATE on an idle stream is rejected', [window(1, 1)], protocol],
  ['5.1 DATA on an even-numbered stream is rejected', [open(3), data(2, 0, 1)], protocol],
  ['5.1 half-closed: data', [request(1, '/hang'), data(1, 0, 1)], 'RESET 1 closed'],
  ['5.1 half-closed: fields', [request(1, '/hang'), trailer(1), request(3)], `RESET 1 closed, ${served(3)}`],
  [
    '5.1 a half-closed stream accepts WINDOW_UPDATE and PRIORITY',
    [request(1, '/hang'), window(1, 1), frame(frameTypes.priority, 0, 1, parent(0))],
    ''
  ],
  ['5.1 a closed stream ignores WINDOW_UPDATE and RST_STREAM', [request(1), window(1, 1), reset(1)], served(1)],
  ['5.1 closed: data', [request(1), data(1, 0, 1), data(1, 0, 1)], `${served(1)}, RESET 1 closed`],
  ['5.1 closed: fields', [request(1), request(1)], `${served(1)}, ${protocol}`],
  [
    '5.1 trailers after a client reset are a stream error',
    [open(1), reset(1), trailer(1), request(3)],
    `RESET 1 closed, ${served(3)}`
  ],
  [
    '5.1 frames after a server reset are ignored',
    [open(1, field('A', '')), data(1, 0, 5), trailer(1), request(3)],
    `${malformed}, ${served(3)}`
  ],
  [
    '5.1 trailers after a server reset still update the HPACK table',
    [open(1, field('A', '')), head(1, endStream, field(':path', '/kept', 0x40)), head(3, endStream, fromTable)],
    `${malformed}, ${served(3, 5)}`
  ],
  [
    '5.1 frames after a server reset are ignored even after thousands of other resets',
    [times(3000, n => open(2 * n + 1, field('A', ''))), trailer(1), request(7001)],
    '…, DATA 7001 2 end'
  ],
  ['5.1.1 an even stream id is rejected', [request(2)], protocol],
  ['5.1.1 a decreasing stream id is rejected', [request(5), request(3)], `${served(5)}, ${protocol}`],
  [
    '5.1.2 a stream beyond the concurrency limit is refused',
    [times(4097, n => open(2 * n + 1)), reset(1), request(9001)],
    `RESET 8193 refused, ${served(9001)}`
  ],
  [
    '5.3 HEADERS with a self-dependency still updates the HPACK table',
    [
      frame(frameTypes.headers, priority, 1, parent(1)),
      frame(frameTypes.continuation, endHeaders, 1, indexedPath),
      head(3, endStream, fromTable)
    ],
    `${malformed}, ${served(3, 5)}`
  ],
  [
    '5.3 PRIORITY with a self-dependency resets the stream',
    [open(1), frame(frameTypes.priority, 0, 1, parent(1))],
    malformed
  ],
  [
    '5.4.2 an aborted response resets only its stream',
    [request(1, '/abort'), request(3)],
    `RESET 1 internal, ${served(3)}`
  ],
  ['6.9 WINDOW_UPDATE of the wrong length is rejected', [frame(frameTypes.window, 0, 0, zeros(3))], size],
  ['6.9 a window increment of zero is rejected', [open(1), window(1, 0), window(0, 0)], `${malformed}, ${protocol}`],
  [
    '6.9.1 a window overflow is rejected',
    [open(1), window(1, 2 ** 31 - 1), window(0, 2 ** 31 - 1)],
    `RESET 1 flow, ${flow}`
  ],
  [
    '6.9.1 a client with a small window gets the rest after each update',
    [setting(4, 3), request(1, '/abcdefg'), request(3), window(1, 4), window(1, 9)],
    `200 on 1, DATA 1 3, ${served(3)}, DATA 1 4, DATA 1 1 end`
  ],
  [
    '6.9.1 the connection window limits the response',
    [setting(4, 100_000), setting(5, 100_000), request(1, '/large'), window(0, 5000)],
    '200 on 1, DATA 1 65535, DATA 1 4465 end'
  ],
  ['6.9.2 SETTINGS can unblock a stream', [setting(4, 0), request(1), setting(4, 2)], served(1)],
  [
    '6.9.2 SETTINGS can make a window negative',
    [setting(4, 3), request(1, '/abcdefg'), setting(4, 1), window(1, 2), window(1, 1)],
    '200 on 1, DATA 1 3, DATA 1 1'
  ],
  [
    '6.9.2 SETTINGS that overflows a window is rejected',
    [open(1), window(1, 2 ** 31 - 65_536), setting(4, 65_536)],
    flow
  ]
]

const malformedRequests: readonly (readonly [what: string, ...block: Buffer[]])[] = [
  ['8.1.1 a content-length without a body is malformed', fields(), field('content-length', '1')],
  ['8.1.1 an invalid content-length is malformed', fields(), field('content-length', '-0')],
  [
    '8.1.1 conflicting content-lengths are malformed',
    fields(),
    field('content-length', '0'),
    field('content-length', '1')
  ],
  ['8.2.1 an upper-case header name is malformed', fields(), field('Accept', '')],
  ['8.2.1 an empty header name is malformed', fields(), field('', 'a')],
  ['8.2.1 a colon in a header name is malformed', fields(), field('a:b', '')],
  ...['\0', '\r', '\n', '\x7f'].map(
    item =>
      [`8.2.1 ${encodeURIComponent(item)} in a header value is malformed`, fields(), field('a', `b${item}c`)] as const
  ),
  ...['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade', 'te'].map(
    name => [`8.2.2 ${name}`, fields(), field(name, 'chunked')] as const
  ),
  ['8.3 an unknown pseudo-header is malformed', fields(), field(':a', 'b')],
  ['8.3 a response pseudo-header in a request is malformed', fields(), Buffer.of(0x88)],
  ['8.3 a pseudo-header after a regular header is malformed', get, https, field('a', 'b'), field(':path', '/')],
  ['8.3 twice', fields(), get],
  ['8.3 a repeated :authority is malformed', fields(), field(':authority', 'a'), field(':authority', 'a')],
  ['8.3.1 a request without :method is malformed', https, field(':path', '/')],
  ['8.3.1 a request without :scheme is malformed', get, field(':path', '/')],
  ['8.3.1 a request without :path is malformed', get, https],
  ['8.3.1 an empty :path is malformed', fields('')],
  ['8.3.1 a :path without a leading slash is malformed', fields('a')],
  ['8.3.1 GET * is malformed', fields('*')],
  ['8.3.1 a method with a space is malformed', fields('/', 'GET /x')],
  ['8.5 CONNECT with a path is malformed', fields('/', 'CONNECT'), field(':authority', 'a:1')]
]

const tooLarge = field('content-length', String(bodyBytesMax + 1))
const messages: readonly Row[] = [
  ...malformedRequests.map(
    ([title, ...block]): Row => [title, [completeRequest(...block), request(3)], `${malformed}, ${served(3)}`]
  ),
  ['8.1 trailers', [open(1), data(1, 0, 3), trailer(1)], served(1)],
  ['8.1 trailers without END_STREAM are malformed', [open(1), head(1, 0, field('a', 'b'))], malformed],
  ['8.1 trailers with a pseudo-header are malformed', [open(1), completeRequest(get)], malformed],
  [
    '8.1 100 Continue is sent before the body',
    [open(1, expects), ping, data(1, endStream, 3)],
    `100 on 1, PING, ${served(1)}`
  ],
  ['8.1 100 Continue is not sent for a request without a body', [completeRequest(fields(), expects)], served(1)],
  ['8.1 100 Continue is not sent for an oversized body', [open(1, expects, tooLarge)], served(1)],
  [
    '8.1 a client may keep sending after an early response',
    [open(1, tooLarge), data(1, 0, 1500), request(3)],
    `${served(1)}, ${served(3)}`
  ],
  [
    '8.1.1 a body longer than its content-length is malformed',
    [open(1, field('content-length', '1')), data(1, 0, 2)],
    malformed
  ],
  [
    '8.1.1 a body shorter than its content-length is malformed',
    [open(1, field('content-length', '3')), data(1, 0, 2), trailer(1)],
    malformed
  ],
  ['8.2.2 te: trailers', [completeRequest(fields(), field('te', 'trailers'))], served(1)],
  [
    '8.2.3 cookie headers are joined',
    [completeRequest(fields('/cookie'), field('cookie', 'a=1'), field('cookie', 'b=2'))],
    served(1, 'a=1; b=2'.length)
  ],
  ['8.3.1 OPTIONS * is accepted', [completeRequest(fields('*', 'OPTIONS'))], served(1, 1)],
  ['HEAD', [completeRequest(fields('/a', 'HEAD'))], '200 on 1 end'],
  ['a streamed response to HEAD has no body', [completeRequest(fields('/pieces/200', 'HEAD'))], '200 on 1 end'],
  [
    'a streamed response ends with an empty DATA frame',
    [request(1, '/pieces/200')],
    '200 on 1, DATA 1 3, DATA 1 0 end'
  ],
  [
    'responses with status 204 and 304 have no body',
    [request(1, '/whole/204'), request(3, '/pieces/304')],
    '204 on 1 end, 304 on 3, DATA 3 0 end'
  ]
]

const large = field('large', 'a'.repeat(4000), 0x40)
const tableReferences = (count: number): Buffer => Buffer.alloc(count, 0xbe)
const bounds: readonly Row[] = [
  [
    '10.5.1 headers within the size limit are accepted',
    [headerFrames(1, fields(`/${'a'.repeat(60_000)}`))],
    served(1, 100)
  ],
  [
    '10.5.1 oversized headers get 431',
    [headerFrames(1, fields(`/${'a'.repeat(70_000)}`)), request(3)],
    `431 on 1, DATA 1 68 end, ${served(3)}`
  ],
  [
    '10.5.1 headers of over twice the limit close the connection',
    [headerFrames(1, fields(`/${'a'.repeat(140_000)}`)), request(3)],
    calm
  ],
  [
    '10.5.1 headers that expand to 400 MB get 431',
    [headerFrames(1, concat(fields(), large, tableReferences(100_000)))],
    '431 on 1, DATA 1 68 end'
  ],
  [
    '10.5.1 large headers are limited across streams',
    [open(1, large), times(278, n => open(2 * n + 3, tableReferences(15)))],
    'RESET 555 refused, RESET 557 refused'
  ],
  [
    '10.5 a flood of empty CONTINUATION frames closes the connection',
    [frame(frameTypes.headers, 0, 1), times(2000, () => frame(frameTypes.continuation, 0, 1))],
    calm
  ],
  [
    '10.5 a flood of client resets closes the connection',
    [times(60_000, n => concat(open(2 * n + 1), reset(2 * n + 1)))],
    calm
  ],
  [
    '10.5 a flood of stream errors closes the connection',
    [times(60_000, n => concat(open(2 * n + 1), window(2 * n + 1, 0)))],
    `…, ${calm}`
  ],
  [
    '10.5 a flood of initial window changes closes the connection',
    [times(4000, n => open(2 * n + 1)), times(2000, n => setting(4, n))],
    calm
  ]
]

t.test('the server responds to each frame sequence as RFC 9113 requires', async t => {
  for (const [title, steps, expected] of [...framing, ...streams, ...messages, ...bounds])
    t.equal(await responseTo([hello, ...steps]), expected, title)
  for (const [title, steps, expected] of framing)
    t.equal(await responseTo([hello, ...steps], 7), expected, `${title}, when sent in small chunks`)
})

t.test('a connection must start with the preface and SETTINGS', async t => {
  t.equal(await responseTo([Buffer.from('GET / HTTP/1.1\r\n\r\n')]), protocol, 'an HTTP/1.1 request is rejected')
  t.equal(await responseTo([preface, ping]), protocol, 'a first frame other than SETTINGS is rejected')
  const wire = new FakeSocket()
  serveOn(wire, serve)
  await wire.send(hello)
  const sentFrames = parseFrames(Buffer.concat(wire.written)).map(({ type, flag }) => [type, flag])
  t.strictSame(sentFrames, [
    [frameTypes.settings, 0],
    [frameTypes.window, 0],
    [frameTypes.settings, ack]
  ])
})

t.test('a closing server reports the last accepted stream in GOAWAY', async t => {
  const wire = new FakeSocket()
  const connection = serveOn(wire, serve)
  await wire.send(concat(hello, request(1), request(5, '/hang')))
  connection.close()
  await wire.send(request(7))
  t.equal(describeOutput(wire), `${served(1)}, GOAWAY none`)
  t.equal(parseFrames(Buffer.concat(wire.written)).at(-1)?.body.readUInt32BE(0), 5)
})

t.test('a client that does not read its ping acknowledgements is disconnected', async t => {
  const wire = Object.assign(new FakeSocket(), { isClientReading: false })
  serveOn(wire, serve)
  await wire.send(concat(hello, Buffer.alloc(150_000 * ping.length, ping)), 1 << 16)
  t.ok(wire.destroyed)
})

t.test('a body that is sent byte by byte is reassembled', async t => {
  const wire = new FakeSocket()
  const sent = Buffer.from(Array.from({ length: 1000 }, (_, n) => n))
  let body: Uint8Array = emptyBuffer
  serveOn(wire, (_, bytes) => {
    body = bytes
  })
  await wire.send(
    concat(
      hello,
      open(1),
      times(sent.length, n => frame(frameTypes.data, 0, 1, sent.subarray(n, n + 1))),
      trailer(1)
    )
  )
  t.ok(sent.equals(body))
})

t.test(
  'a cached header block is copied for each response, and only reused for the same status and headers',
  async t => {
    const headers = { 'content-type': 'application/json', 'x-other': 'ä' }
    const first = encodeHeaderBlock(200, headers, 0)
    const fields = Buffer.from(first.subarray(frameHeadBytes))
    first.fill(1, 0, frameHeadBytes)
    const again = encodeHeaderBlock(200, headers, 1)
    again.fill(2, 0, frameHeadBytes)
    t.ok(fields.equals(again.subarray(frameHeadBytes)))
    t.equal(first[0], 1)
    t.notOk(fields.equals(encodeHeaderBlock(200, { ...headers, 'x-other': 'b' }, 2).subarray(frameHeadBytes)))
    t.notOk(fields.equals(encodeHeaderBlock(201, headers, 3).subarray(frameHeadBytes)))
  }
)

t.test('an error of the socket, such as a reset by the client, does not end the thread', async t => {
  const wire = new FakeSocket()
  serveOn(wire, serve)
  t.doesNotThrow(() => wire.emit('error', new Error('read ECONNRESET')))
  wire.destroy()
})
