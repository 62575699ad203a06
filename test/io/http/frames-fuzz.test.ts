// Fuzzes the frame decoders with randomly mutated valid input. No decoder may throw unexpectedly, hang, leak its memory
// budget or emit an invalid frame. With KABUKI_LONG=1 this runs for a minute. The file also tests the resource limits
// of SPDY and WebSocket.

import type { IncomingMessage } from 'node:http'
import { constants, deflateSync } from 'node:zlib'
import { decode, encode } from 'dns-packet'
import t from 'tap'
import { datagramBytesOf, readQuery, responseTo } from '../../../lib/io/dns/node/message.js'
import { FieldDecoder } from '../../../lib/io/http/node/http2/field-decoder.js'
import { ConnectionFault, codes, flags, frames, numberFrame, settingsFrame } from '../../../lib/io/http/node/http2/frames.js'
import { SpdySession } from '../../../lib/io/http/node/streams/spdy.js'
import { SpdyConversation } from '../../../lib/io/http/node/streams/spdy-conversation.js'
import { webSocket } from '../../../lib/io/http/node/streams/web-socket.js'
import { WebSocketConversation } from '../../../lib/io/http/node/streams/web-socket-conversation.js'
import { type Random, seededRandom } from '../../../lib/runtime/std/index.js'
import { isLong } from '../../long.js'
import { cut, field, frame, framesOf, preface, serveOn, Wire } from './http2-frames.js'

const roundsShort = 100
const eachLongMs = 12_000
const wanted = { id: 1, stdin: true, stdout: true, stderr: false, tty: true }
t.setTimeout(600_000)

const all = (...parts: readonly Uint8Array[]): Buffer => Buffer.concat(parts)
const uint32 = (value: number): Buffer => Buffer.of(value >>> 24, value >>> 16, value >>> 8, value)

/** Randomly drops and inserts chunks, changes a few bytes, and sometimes truncates the result. */
function damaged(pieces: readonly Buffer[], random: Random): Buffer {
  const below = (count: number): number => Math.floor(random() * count)
  const any = (): Buffer => pieces[below(pieces.length)] as Buffer
  const bytes = all(...pieces.flatMap(piece => [[], [piece, any()]][below(12)] ?? [piece]))
  for (let left = below(4); left > 0; left--) bytes[below(bytes.length)] = [0, 1, 127, 128, 255][below(10)] ?? below(256)
  return below(8) === 0 ? bytes.subarray(0, below(bytes.length)) : bytes
}

/** `play` returns a description of the problem, or undefined if there is none. */
function fuzz(name: string, pieces: readonly Buffer[], play: (bytes: Buffer, random: Random) => Promise<string | undefined>): void {
  t.test(name, async t => {
    const untilMs = performance.now() + eachLongMs
    let seed = 0
    while (++seed <= roundsShort || (isLong && performance.now() < untilMs)) {
      const random = seededRandom(seed)
      const bytes = damaged(pieces, random)
      const wrong = await play(bytes, random).catch((error: Error) => error.stack)
      if (wrong !== undefined) return void t.fail(`seed ${seed}: ${wrong}`, { bytes: bytes.toString('hex') })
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
    new FieldDecoder().decode(bytes, () => undefined)
  } catch (error) {
    if (!(error instanceof ConnectionFault)) throw error
  }
  return undefined
})

const http2Frames = [
  settingsFrame([
    [1, 0],
    [4, 5]
  ]),
  cut(1, all(...fields, field('expect', '100-continue')), 0, 20),
  frame(frames.data, flags.padded, 1, Buffer.of(2, 1, 0, 0)),
  cut(3, all(...fields, field('content-length', '3')), 0),
  frame(frames.data, flags.endStream, 3, Buffer.alloc(3)),
  numberFrame(frames.window, 3, 9),
  frame(frames.priority, 0, 1, Buffer.alloc(5)),
  cut(1, field('x', 'y')),
  numberFrame(frames.reset, 1, 8),
  frame(frames.ping, 0, 0, Buffer.alloc(8))
]

fuzz('an HTTP/2 connection survives mutated input', http2Frames, async (bytes, random) => {
  const wire = new Wire()
  const bodies = { leftBytes: 1000 }
  const connection = serveOn(wire, exchange => exchange.respond(200, {}, Buffer.alloc(12)), bodies)
  await wire.send(all(preface, settingsFrame([]), bytes), 1 + Math.floor(random() * 300))
  await closed(wire)
  const came = all(...wire.came)
  const said = framesOf(came)
  if (said.reduce((sum, { body }) => sum + 9 + body.length, 0) !== came.length) return 'it said what is no frame'
  if (said.some(({ type, body }) => type === frames.goaway && body.readUInt32BE(4) === codes.internal)) return 'it threw'
  return bodies.leftBytes === 1000 && connection.isIdle ? undefined : 'a request outlives its connection'
})

const closed = (wire: Wire): Promise<unknown> =>
  wire.closed ? Promise.resolve() : new Promise(resolve => wire.destroy().on('close', resolve))

const question = encode({ type: 'query', questions: [{ name: 'web.test', type: 'A' }], additionals: [{ type: 'OPT', name: '.' } as never] })

fuzz('the DNS parser survives mutated input', [question.subarray(0, 12), question.subarray(12, 26), question.subarray(26)], async bytes => {
  const query = readQuery(bytes)
  if (query === undefined) return undefined
  const { asked } = query
  const records = typeof asked === 'string' ? [] : Array(300).fill({ type: 'A', name: asked.name, address: '127.9.0.1' })
  const response = responseTo(
    query,
    typeof asked === 'string' ? asked : { status: 'NOERROR', records, additional: [] },
    datagramBytesOf(query)
  )
  return response.length <= datagramBytesOf(query) && decode(response).id === query.id ? undefined : 'a wrong response'
})

const control = (type: number, ...body: readonly Buffer[]): Buffer => all(Buffer.of(0x80, 3, 0, type), uint32(all(...body).length), ...body)
const spdyData = (id: number, text: string, flag = 0): Buffer => all(uint32(id), uint32(text.length + flag * 2 ** 24), Buffer.from(text))
const counted = (text: string): Buffer => all(uint32(text.length), Buffer.from(text))

/** Only the first header block of a connection has the zlib header. */
function opening(id: number, type: string): Buffer {
  const block = deflateSync(all(uint32(1), counted('streamtype'), counted(type)), { finishFlush: constants.Z_SYNC_FLUSH })
  return control(1, uint32(id), Buffer.alloc(6), block.subarray(id === 1 ? 0 : 2))
}

const spdyFrames = [
  ...['error', 'stdin', 'stdout', 'resize'].map((type, n) => opening(2 * n + 1, type)),
  spdyData(3, 'typed'),
  spdyData(7, '{"Width":80,"Height":24}\n'),
  control(6, uint32(1)),
  spdyData(3, '', 1),
  control(3, uint32(5), uint32(5))
]

/** Never resolves if the session fails to notice that its client has disconnected. */
async function heardOf({ inbox }: SpdyConversation | WebSocketConversation): Promise<string[]> {
  const kinds: string[] = []
  while (kinds.at(-1) !== 'gone') kinds.push((await inbox.take()).kind)
  return kinds
}

async function overSpdy(bytes: Buffer): Promise<string[]> {
  const wire = new Wire()
  const conversation = new SpdyConversation(wire, 'v4.channel.k8s.io', wanted)
  await wire.send(bytes)
  wire.push(null)
  return heardOf(conversation)
}

fuzz('a SPDY session survives mutated input', spdyFrames, async bytes => void (await overSpdy(bytes)))

/** Builds a WebSocket frame with an all-zero mask. */
const message = (lead: number, text: string): Buffer => all(Buffer.of(lead, 0x80 | text.length), uint32(0), Buffer.from(text, 'latin1'))
const messages = [
  message(0x82, '\0typed'),
  message(0x02, '\x04{"Width":80,'),
  message(0x89, 'ping'),
  message(0x80, '"Height":24}'),
  message(0x82, '\xff\0')
]

async function overWebSocket(wire: Wire): Promise<WebSocketConversation> {
  const protocol = 'v5.channel.k8s.io'
  const headers = {
    upgrade: 'websocket',
    'sec-websocket-key': btoa('0123456789abcdef'),
    'sec-websocket-version': '13',
    'sec-websocket-protocol': protocol
  }
  return new WebSocketConversation(await webSocket({ method: 'GET', headers } as IncomingMessage, wire, [protocol]), wanted)
}

async function heardOverWebSocket(bytes: Buffer): Promise<string[]> {
  const wire = new Wire()
  const conversation = await overWebSocket(wire)
  await wire.send(bytes)
  await closed(wire)
  return heardOf(conversation)
}

fuzz('a WebSocket session survives mutated input', messages, async bytes => void (await heardOverWebSocket(bytes)))

t.test('the unmutated fuzzing input is decoded correctly', async t => {
  t.strictSame((await overSpdy(all(...spdyFrames))).sort(), ['bytes', 'end', 'gone', 'resize'])
  t.strictSame(await heardOverWebSocket(all(...messages)), ['bytes', 'resize', 'end', 'gone'])
})

t.test('a SPDY connection is closed on invalid or excessive input', async t => {
  const ping = control(6, uint32(1))
  const rows: readonly (readonly [what: string, bytes: Buffer])[] = [
    ['headers that inflate to megabytes', opening(1, 'a'.repeat(4 << 20))],
    ['headers that are not valid deflate data', control(1, uint32(1), Buffer.alloc(6), Buffer.from('nonsense'))],
    ['pings whose replies are not read', Buffer.alloc(100_000 * ping.length, ping)]
  ]
  for (const [what, bytes] of rows) {
    const wire = Object.assign(new Wire(), { isRead: false })
    const over = new Promise<string>(
      resolve =>
        new SpdySession(
          wire,
          () => resolve('opened'),
          () => resolve('closed')
        )
    )
    await wire.send(bytes, 1 << 16)
    t.equal(await over, 'closed', what)
  }
})

t.test('a WebSocket client cannot make the server buffer unlimited pongs or resize messages', async t => {
  const wire = new Wire()
  await overWebSocket(wire)
  wire.isRead = false
  const pair = all(message(0x89, 'ping'), message(0x82, '\x04{}'))
  await wire.send(Buffer.alloc(20_000 * pair.length, pair), 1 << 12)
  t.ok(wire.writableLength < 100, 'only one pong is buffered')
  t.ok(wire.readableLength > 0, 'the client is blocked')
  await closed(wire)
})
