// Fuzzes the frame decoders with randomly mutated valid input. No decoder may throw unexpectedly, hang, leak its memory
// budget or emit an invalid frame. With KABUKI_LONG=1 this runs for 30 s. The file also tests the resource limits
// of SPDY and WebSocket.

import type { IncomingMessage } from 'node:http'
import { constants, deflateSync } from 'node:zlib'
import { decode, encode } from 'dns-packet'
import t from 'tap'
import { datagramBytesOf, encodeResponse, readQuery } from '../../../../lib/io/dns/server-message.js'
import {
  errorCodes,
  flags,
  frameTypes,
  Http2ConnectionError,
  settingsFrame,
  uint32Frame
} from '../../../../lib/io/http/node/http2/frames.js'
import { HpackDecoder } from '../../../../lib/io/http/node/http2/hpack-decoder.js'
import { SpdySession } from '../../../../lib/io/http/node/streams/spdy.js'
import { SpdyCommandSession } from '../../../../lib/io/http/node/streams/spdy-command-session.js'
import { acceptWebSocket } from '../../../../lib/io/http/node/streams/web-socket.js'
import { WebSocketCommandSession } from '../../../../lib/io/http/node/streams/web-socket-command-session.js'
import { type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import { isLong } from '../../../support/long.js'
import { FakeSocket, field, frame, headerFrames, parseFrames, preface, serveOn } from './http2-frames.js'

const roundsShort = 100
const eachLongMs = 6_000
const requestedStreams = { id: 1, stdin: true, stdout: true, stderr: false, tty: true }
if (isLong) t.setTimeout(600_000)

const concat = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts)
const uint32 = (value: number): Buffer => Buffer.of(value >>> 24, value >>> 16, value >>> 8, value)

/** Randomly drops and inserts chunks, changes a few bytes, and sometimes truncates the result. */
function mutate(chunks: readonly Buffer[], random: Random): Buffer {
  const below = (count: number): number => Math.floor(random() * count)
  const any = (): Buffer => chunks[below(chunks.length)] as Buffer
  const bytes = concat(...chunks.flatMap(chunk => [[], [chunk, any()]][below(12)] ?? [chunk]))
  for (let remaining = below(4); remaining > 0; remaining--)
    bytes[below(bytes.length)] = [0, 1, 127, 128, 255][below(10)] ?? below(256)
  return below(8) === 0 ? bytes.subarray(0, below(bytes.length)) : bytes
}

/** `check` returns a description of the problem, or undefined if there is none. */
function fuzz(
  name: string,
  chunks: readonly Buffer[],
  check: (bytes: Buffer, random: Random) => Promise<string | undefined>
): void {
  t.test(name, async t => {
    const untilMs = performance.now() + eachLongMs
    let seed = 0
    while (++seed <= roundsShort || (isLong && performance.now() < untilMs)) {
      const random = seededRandom(seed)
      const bytes = mutate(chunks, random)
      const problem = await check(bytes, random).catch((error: Error) => error.stack)
      if (problem !== undefined) return void t.fail(`seed ${seed}: ${problem}`, { bytes: bytes.toString('hex') })
    }
    t.pass(`${seed - 1} mutated inputs were handled correctly`)
  })
}

const fields = [
  Buffer.of(0x3f, 0xe1, 1),
  Buffer.of(0x83, 0x87, 0x84),
  Buffer.from('418cf1e3c2e5f23a6ba0ab90f4ff', 'hex'),
  field('a', 'b', 0x40),
  Buffer.of(0xbe)
]

fuzz('the HPACK decoder survives mutated input', fields, async bytes => {
  try {
    new HpackDecoder().decode(bytes, () => undefined)
  } catch (error) {
    if (!(error instanceof Http2ConnectionError)) throw error
  }
  return undefined
})

const http2Frames = [
  settingsFrame([
    [1, 0],
    [4, 5]
  ]),
  headerFrames(1, concat(...fields, field('expect', '100-continue')), 0, 20),
  frame(frameTypes.data, flags.padded, 1, Buffer.of(2, 1, 0, 0)),
  headerFrames(3, concat(...fields, field('content-length', '3')), 0),
  frame(frameTypes.data, flags.endStream, 3, Buffer.alloc(3)),
  uint32Frame(frameTypes.window, 3, 9),
  frame(frameTypes.priority, 0, 1, Buffer.alloc(5)),
  headerFrames(1, field('x', 'y')),
  uint32Frame(frameTypes.reset, 1, 8),
  frame(frameTypes.ping, 0, 0, Buffer.alloc(8))
]

fuzz('an HTTP/2 connection survives mutated input', http2Frames, async (bytes, random) => {
  const wire = new FakeSocket()
  const bodies = { remainingBytes: 1000 }
  const connection = serveOn(wire, exchange => exchange.respond(200, {}, Buffer.alloc(12)), bodies)
  await wire.send(concat(preface, settingsFrame([]), bytes), 1 + Math.floor(random() * 300))
  await closed(wire)
  const output = concat(...wire.written)
  const outputFrames = parseFrames(output)
  if (outputFrames.reduce((sum, { body }) => sum + 9 + body.length, 0) !== output.length)
    return 'it said what is no frame'
  if (outputFrames.some(({ type, body }) => type === frameTypes.goaway && body.readUInt32BE(4) === errorCodes.internal))
    return 'it threw'
  return bodies.remainingBytes === 1000 && connection.isIdle ? undefined : 'a request outlives its connection'
})

const closed = (wire: FakeSocket): Promise<unknown> =>
  wire.closed ? Promise.resolve() : new Promise(resolve => wire.destroy().on('close', resolve))

const dnsQuery = encode({
  type: 'query',
  questions: [{ name: 'web.test', type: 'A' }],
  additionals: [{ type: 'OPT', name: '.' } as never]
})

fuzz(
  'the DNS parser survives mutated input',
  [dnsQuery.subarray(0, 12), dnsQuery.subarray(12, 26), dnsQuery.subarray(26)],
  async bytes => {
    const query = readQuery(bytes)
    if (query === undefined) return undefined
    const { questionOrError } = query
    const records =
      typeof questionOrError === 'string'
        ? []
        : Array(300).fill({ type: 'A', name: questionOrError.name, address: '127.9.0.1' })
    const response = encodeResponse(
      query,
      typeof questionOrError === 'string' ? questionOrError : { status: 'NOERROR', records, additional: [] },
      datagramBytesOf(query)
    )
    return response.length <= datagramBytesOf(query) && decode(Buffer.from(response)).id === query.id
      ? undefined
      : 'a wrong response'
  }
)

const control = (type: number, ...body: readonly Buffer[]): Buffer =>
  concat(Buffer.of(0x80, 3, 0, type), uint32(concat(...body).length), ...body)
const spdyData = (id: number, text: string, flag = 0): Buffer =>
  concat(uint32(id), uint32(text.length + flag * 2 ** 24), Buffer.from(text))
const lengthPrefixed = (text: string): Buffer => concat(uint32(text.length), Buffer.from(text))

/** Only the first header block of a connection has the zlib header. */
function synStreamFrame(id: number, type: string): Buffer {
  const block = deflateSync(concat(uint32(1), lengthPrefixed('streamtype'), lengthPrefixed(type)), {
    finishFlush: constants.Z_SYNC_FLUSH
  })
  return control(1, uint32(id), Buffer.alloc(6), block.subarray(id === 1 ? 0 : 2))
}

const spdyFrames = [
  ...['error', 'stdin', 'stdout', 'resize'].map((type, n) => synStreamFrame(2 * n + 1, type)),
  spdyData(3, 'typed'),
  spdyData(7, '{"Width":80,"Height":24}\n'),
  control(6, uint32(1)),
  spdyData(3, '', 1),
  control(3, uint32(5), uint32(5))
]

/** Never resolves if the session fails to notice that its client has disconnected. */
async function readInputKinds({ inbox }: SpdyCommandSession | WebSocketCommandSession): Promise<string[]> {
  const kinds: string[] = []
  while (kinds.at(-1) !== 'gone') kinds.push((await inbox.take()).kind)
  return kinds
}

async function overSpdy(bytes: Buffer): Promise<string[]> {
  const wire = new FakeSocket()
  const session = new SpdyCommandSession(wire, 'v4.channel.k8s.io', requestedStreams)
  await wire.send(bytes)
  wire.push(null)
  return readInputKinds(session)
}

fuzz('a SPDY session survives mutated input', spdyFrames, async bytes => void (await overSpdy(bytes)))

/** Builds a WebSocket frame with an all-zero mask. */
const message = (lead: number, text: string): Buffer =>
  concat(Buffer.of(lead, 0x80 | text.length), uint32(0), Buffer.from(text, 'latin1'))
const messages = [
  message(0x82, '\0typed'),
  message(0x02, '\x04{"Width":80,'),
  message(0x89, 'ping'),
  message(0x80, '"Height":24}'),
  message(0x82, '\xff\0')
]

async function overWebSocket(wire: FakeSocket): Promise<WebSocketCommandSession> {
  const protocol = 'v5.channel.k8s.io'
  const headers = {
    upgrade: 'websocket',
    'sec-websocket-key': btoa('0123456789abcdef'),
    'sec-websocket-version': '13',
    'sec-websocket-protocol': protocol
  }
  return new WebSocketCommandSession(
    await acceptWebSocket({ method: 'GET', headers } as IncomingMessage, wire, [protocol]),
    requestedStreams
  )
}

async function inputOverWebSocket(bytes: Buffer): Promise<string[]> {
  const wire = new FakeSocket()
  const session = await overWebSocket(wire)
  await wire.send(bytes)
  await closed(wire)
  return readInputKinds(session)
}

fuzz('a WebSocket session survives mutated input', messages, async bytes => void (await inputOverWebSocket(bytes)))

t.test('the unmutated fuzzing input is decoded correctly', async t => {
  t.strictSame((await overSpdy(concat(...spdyFrames))).sort(), ['bytes', 'end', 'gone', 'resize'])
  t.strictSame(await inputOverWebSocket(concat(...messages)), ['bytes', 'resize', 'end', 'gone'])
})

t.test('a SPDY connection is closed on invalid or excessive input', async t => {
  const ping = control(6, uint32(1))
  const rows: readonly (readonly [what: string, bytes: Buffer])[] = [
    ['headers that inflate to megabytes', synStreamFrame(1, 'a'.repeat(4 << 20))],
    ['headers that are not valid deflate data', control(1, uint32(1), Buffer.alloc(6), Buffer.from('nonsense'))],
    ['pings whose replies are not read', Buffer.alloc(100_000 * ping.length, ping)]
  ]
  for (const [title, bytes] of rows) {
    const wire = Object.assign(new FakeSocket(), { isClientReading: false })
    const outcome = new Promise<string>(
      resolve =>
        new SpdySession(
          wire,
          () => resolve('opened'),
          () => resolve('closed')
        )
    )
    await wire.send(bytes, 1 << 16)
    t.equal(await outcome, 'closed', title)
  }
})

t.test('the server limits its buffers when a WebSocket client floods it with pings and terminal resizes', async t => {
  const wire = new FakeSocket()
  await overWebSocket(wire)
  wire.isClientReading = false
  const pair = concat(message(0x89, 'ping'), message(0x82, '\x04{}'))
  await wire.send(Buffer.alloc(20_000 * pair.length, pair), 1 << 12)
  t.ok(wire.writableLength < 100, 'only one pong is buffered')
  t.ok(wire.readableLength > 0, 'the client is blocked')
  await closed(wire)
})
