// Sends random frames to our HTTP/2 server and to Node's. Both must parse the same requests, and reject the same
// protocol violation with the same code.

import * as http2 from 'node:http2'
import * as net from 'node:net'
import t from 'tap'
import { errorCodes, flags, frameTypes, settingsFrame, uint32Frame } from '../../../../lib/io/http/node/http2/frames.js'
import { HpackDecoder } from '../../../../lib/io/http/node/http2/hpack-decoder.js'
import { crc32c, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'
import { isLong } from '../../../support/long.js'
import { field, frame, headerFrames, integer, parseFrames, preface, serveOn, text } from './http2-frames.js'

const seeds = isLong ? 1500 : 60
const { endHeaders, endStream, padded, priority } = flags

const summary = (method: string, path: string, headers: object, body: Uint8Array): string =>
  JSON.stringify([
    method,
    path,
    Object.entries(headers).filter(([name]) => name.startsWith('x-')),
    body.length,
    crc32c(body)
  ])

const ourServer = net.createServer({ noDelay: true }, socket =>
  serveOn(
    socket.on('error', () => undefined),
    (exchange, body) => {
      const { method, path, headers } = exchange.metadata
      exchange.respond(200, {}, Buffer.from(summary(method, path, headers, body)))
    }
  )
)
const nodeServer = http2.createServer().on('stream', (stream, headers) => {
  const chunks: Buffer[] = []
  stream.on('error', () => undefined).on('data', (chunk: Buffer) => chunks.push(chunk))
  if (headers.expect !== undefined && !stream.endAfterHeaders) stream.additionalHeaders({ ':status': 100 })
  stream.on('end', () => {
    if (stream.closed) return
    stream.respond({ ':status': 200 })
    if (headers[':method'] !== 'HEAD')
      stream.end(summary(String(headers[':method']), String(headers[':path']), headers, Buffer.concat(chunks)))
  })
})
for (const server of [ourServer, nodeServer]) await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
t.teardown(() => [ourServer.close(), nodeServer.close()])

/** A client that makes a random choice wherever the protocol allows one. */
class RandomClient {
  readonly sent: Buffer[] = [preface, settingsFrame([])]
  /** The streams on which a response is expected. */
  readonly requestIds: number[] = []
  lastId = -1
  readonly #random: Random
  readonly #open: number[] = []
  readonly #table: (readonly [name: string, value: string])[] = [] // The newest entry is first.
  #tableBytes = 4096
  #bodyBytesLeft = 60_000 // Fits the initial window, so the client never has to wait.

  constructor(seed: number) {
    this.#random = seededRandom(seed)
    if (this.below(3) === 0) this.sent.push(settingsFrame([[1, this.pick([0, 100, 4096, 65_536])]]))
    for (let steps = 3 + this.below(30); steps > 0; steps--) this.#step()
    for (const id of [...this.#open]) this.#finish(id)
  }

  below = (count: number): number => Math.floor(this.#random() * count)
  pick = <T>(values: readonly T[]): T => values[this.below(values.length)] as T
  #word = (length: number): string => Array.from({ length }, () => this.pick([...'abcxyz019-_.'])).join('')

  #step(): void {
    const id = this.pick(this.#open)
    const kind = this.below(10)
    if (kind < 3 || id === undefined) this.#request()
    else if (kind < 6) this.#data(id, 0)
    else if (kind < 7) this.#finish(id)
    else if (kind < 8) {
      this.#open.splice(this.#open.indexOf(id), 1)
      this.sent.push(uint32Frame(frameTypes.reset, id, 8))
    } else
      this.sent.push(
        this.pick([
          frame(frameTypes.ping, 0, 0, Buffer.alloc(8)),
          frame(frameTypes.priority, 0, id + 2 * this.below(9), Buffer.of(0, 0, 0, 0, this.below(256))),
          frame(32 + this.below(200), this.below(256), this.below(9), Buffer.alloc(this.below(20))),
          uint32Frame(frameTypes.window, this.pick([0, id]), 1 + this.below(1000)),
          settingsFrame([
            [5, 16_384 + this.below(9999)],
            [4, 20_000 + this.below(99_999)],
            [100 + this.below(99), 1]
          ])
        ])
      )
  }

  #request(): void {
    this.lastId += 2 + 2 * this.below(3)
    const isLast = this.below(2) === 0
    const customFields = Array.from(
      { length: this.below(5) },
      () => [`x-${this.below(4)}`, this.#word(this.pick([0, 1, 1, 126, 127, 300]))] as const
    )
    const method = this.pick(isLast ? ['GET', 'HEAD', 'DELETE'] : ['POST', 'PUT'])
    const first = [
      [':method', method],
      [':scheme', 'https'],
      [':authority', 'a'],
      [':path', `/${this.#word(this.below(3))}`]
    ] as const
    const expects = this.below(4) === 0 ? [['expect', '100-continue'] as const] : []
    this.#headers(this.lastId, [...first, ...customFields, ...expects], isLast)
    ;(isLast ? this.requestIds : this.#open).push(this.lastId)
  }

  #finish(id: number): void {
    this.#open.splice(this.#open.indexOf(id), 1)
    this.requestIds.push(id)
    if (this.below(3) === 0) this.#headers(id, [['x-trailer', this.#word(2)]], true)
    else this.#data(id, endStream)
  }

  #data(id: number, flag: number): void {
    const bytes = Buffer.alloc(
      Math.min(Math.max(0, this.#bodyBytesLeft >> 1), this.pick([0, 1, 100, 16_000])),
      this.below(256)
    )
    this.#bodyBytesLeft -= bytes.length + 20
    this.sent.push(this.#padded(frameTypes.data, flag, id, bytes))
  }

  #padded(type: number, flag: number, id: number, ...body: readonly Buffer[]): Buffer {
    const padding = this.below(20)
    return this.below(3) > 0
      ? frame(type, flag, id, ...body)
      : frame(type, flag | padded, id, Buffer.of(padding), ...body, Buffer.alloc(padding))
  }

  #headers(id: number, fields: readonly (readonly [string, string])[], isLast: boolean): void {
    const resized = this.below(8) === 0 ? [this.#resize(this.pick([0, 100, 500, 4096]))] : []
    const block = Buffer.concat([...resized, ...fields.map(entry => this.#field(entry))])
    const flag = isLast ? endStream : 0
    const variant = this.below(3)
    if (variant === 0) this.sent.push(headerFrames(id, block, flag, Math.ceil(block.length / (1 + this.below(5)))))
    else if (variant === 1) this.sent.push(this.#padded(frameTypes.headers, flag | endHeaders, id, block))
    else
      this.sent.push(
        this.#padded(frameTypes.headers, flag | endHeaders | priority, id, Buffer.of(0, 0, 0, 0, 7), block)
      )
  }

  #field([name, value]: readonly [string, string]): Buffer {
    const same = this.#table.findIndex(entry => entry[0] === name && entry[1] === value)
    if (same >= 0 && this.below(4) > 0) return integer(0x80, 7, 62 + same)
    const nameIndex = this.#table.findIndex(entry => entry[0] === name)
    const lead = this.pick([0x40, 0x40, 0, 0x10])
    if (lead === 0x40) this.#table.unshift([name, value])
    this.#resize(this.#tableBytes)
    return nameIndex < 0
      ? field(name, value, lead)
      : Buffer.concat([integer(lead, lead === 0x40 ? 6 : 4, 62 + nameIndex), text(value)])
  }

  #resize(bytes: number): Buffer {
    this.#tableBytes = bytes
    while (this.#table.reduce((sum, [name, value]) => sum + name.length + value.length + 32, 0) > bytes)
      this.#table.pop()
    return integer(0x20, 5, bytes)
  }
}

/** Returns byte sequences that each violate the protocol. `id` must be a stream that has not been opened. */
function violationsAt(id: number): readonly Buffer[] {
  const fields = Buffer.concat([Buffer.of(0x82, 0x87, 0x84), field(':authority', 'a')])
  const request = (flag: number, ...extra: readonly Buffer[]): Buffer =>
    headerFrames(id, Buffer.concat([fields, ...extra]), flag)
  const afterHeaders = (violation: Buffer, ...extra: readonly Buffer[]): Buffer =>
    Buffer.concat([request(0, ...extra), violation])
  return [
    ...[frameTypes.data, frameTypes.headers, frameTypes.continuation].map(type => frame(type, 0, 0, Buffer.alloc(1))),
    ...[frameTypes.ping, frameTypes.goaway].map(type => frame(type, 0, id, Buffer.alloc(8))),
    ...[frameTypes.ping, frameTypes.goaway, frameTypes.settings, frameTypes.window].map(type =>
      frame(type, 0, 0, Buffer.alloc(7))
    ),
    uint32Frame(frameTypes.window, 0, 0),
    ...[frameTypes.reset, frameTypes.window].map(type => uint32Frame(type, id, 1)),
    ...(
      [
        [2, 2],
        [4, 2 ** 31],
        [5, 1]
      ] as const
    ).map(value => settingsFrame([value])),
    ...[Buffer.of(0x80), Buffer.of(0xff, 0x7f), Buffer.of(0x20), Buffer.of(0, 1, 97, 0x81, 0x18)].map(bytes =>
      request(endStream, bytes)
    ),
    ...[field('A', 'b'), field('connection', 'a'), field('te', 'a'), field(':a', 'b'), Buffer.of(0x82)].map(entry =>
      request(endStream, entry)
    ),
    ...['1', 'x'].map(length => request(endStream, field('content-length', length))),
    headerFrames(id + 1, fields),
    headerFrames(id, fields.subarray(1)),
    afterHeaders(frame(frameTypes.data, endStream, id, Buffer.alloc(2)), field('content-length', '1')),
    afterHeaders(frame(frameTypes.data, padded, id, Buffer.of(9))),
    afterHeaders(headerFrames(id, field('a', 'b'), 0)),
    afterHeaders(headerFrames(id, Buffer.of(0x82))),
    Buffer.concat([frame(frameTypes.headers, 0, id, fields), frame(frameTypes.ping, 0, 0, Buffer.alloc(8))])
  ]
}

interface ServerOutput {
  /** The statuses and the body received on each stream. */
  readonly answers: Record<number, string>
  readonly ended: readonly number[]
  /**
   * The code of the first RST_STREAM or GOAWAY. nghttp2 closes the connection for some stream errors, as RFC 9113,
   * 5.4.1 allows.
   */
  readonly code: number | undefined
}

function parseOutput(bytes: Buffer, requestIds: readonly number[]): ServerOutput {
  const decoder = new HpackDecoder()
  const responses: Record<number, string> = {}
  const ended: number[] = []
  let code: number | undefined
  for (const { type, flag, id, body } of parseFrames(bytes)) {
    let content = type === frameTypes.data ? body.toString() : ''
    if (type === frameTypes.headers)
      decoder.decode(body, (name, value) => {
        if (name === ':status') content = `${value} `
      })
    if (type === frameTypes.reset || type === frameTypes.goaway) code ??= body.readUInt32BE(body.length < 8 ? 0 : 4)
    if (type > frameTypes.headers || !requestIds.includes(id)) continue
    responses[id] = (responses[id] ?? '') + content
    if ((flag & endStream) !== 0) ended.push(id)
  }
  return { answers: responses, ended: ended.sort((a, b) => a - b), code }
}

/** Sends the client's frames, and then the violation once all responses have arrived. */
function replay(server: net.Server, { sent, requestIds }: RandomClient, violation: Buffer): Promise<ServerOutput> {
  return new Promise(resolve => {
    const socket = net.connect({ host: '127.0.0.1', port: (server.address() as net.AddressInfo).port, noDelay: true })
    let received = Buffer.alloc(0)
    let isViolationSent = false
    socket.setTimeout(60_000, () => socket.destroy())
    socket.on('error', () => undefined).on('close', () => resolve(parseOutput(received, requestIds)))
    socket.on('data', bytes => {
      received = Buffer.concat([received, bytes])
      const { ended, code } = parseOutput(received, requestIds)
      if (code !== undefined) socket.destroy()
      else if (ended.length === requestIds.length && !isViolationSent) {
        isViolationSent = true
        socket.write(violation)
      }
    })
    socket.write(Buffer.concat([...sent, uint32Frame(frameTypes.window, 0, 1 << 20)]))
  })
}

t.test(`our HTTP/2 server behaves like Node's on ${seeds} random connections`, async t => {
  for (let seed = 1; seed <= seeds; seed++) {
    const client = new RandomClient(seed)
    const violations = violationsAt(client.lastId + 2)
    const violation = violations[seed % violations.length] as Buffer
    const [ourResult, nodeResult] = await Promise.all(
      [ourServer, nodeServer].map(server => replay(server, client, violation))
    )
    const ended = [...client.requestIds].sort((a, b) => a - b)
    // Node reports INTERNAL_ERROR for many violations, whatever nghttp2 found. `http2.slow.test.ts` checks those codes
    // against the RFC.
    const code = (nodeResult?.code === errorCodes.internal ? ourResult?.code : nodeResult?.code) ?? 'some code'
    t.strictSame(
      ourResult,
      { answers: nodeResult?.answers, ended, code },
      `both servers agree for seed ${seed} followed by ${violation.toString('hex')}`
    )
  }
})
