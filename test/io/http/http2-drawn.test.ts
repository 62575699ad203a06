// Sends random frames to our HTTP/2 server and to Node's. Both must parse the same requests, and reject the same
// protocol violation with the same code.

import * as http2 from 'node:http2'
import * as net from 'node:net'
import t from 'tap'
import { FieldDecoder } from '../../../lib/io/http/node/http2/field-decoder.js'
import { codes, flags, frames, numberFrame, settingsFrame } from '../../../lib/io/http/node/http2/frames.js'
import { crc32c, type Random, seededRandom } from '../../../lib/runtime/std/index.js'
import { isLong } from '../../long.js'
import { cut, field, frame, framesOf, integer, preface, serveOn, text } from './http2-frames.js'

const seeds = isLong ? 1500 : 60
const { endHeaders, endStream, padded, priority } = flags

const summary = (method: string, path: string, headers: object, body: Uint8Array): string =>
  JSON.stringify([method, path, Object.entries(headers).filter(([name]) => name.startsWith('x-')), body.length, crc32c(body)])

const ours = net.createServer({ noDelay: true }, socket =>
  serveOn(
    socket.on('error', () => undefined),
    (exchange, body) => {
      const { method, path, headers } = exchange.asked
      exchange.respond(200, {}, Buffer.from(summary(method, path, headers, body)))
    }
  )
)
const nodes = http2.createServer().on('stream', (stream, headers) => {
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
for (const server of [ours, nodes]) await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
t.teardown(() => [ours.close(), nodes.close()])

/** A client that makes a random choice wherever the protocol allows one. */
class Client {
  readonly sent: Buffer[] = [preface, settingsFrame([])]
  /** The streams on which a response is expected. */
  readonly asked: number[] = []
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
      this.sent.push(numberFrame(frames.reset, id, 8))
    } else
      this.sent.push(
        this.pick([
          frame(frames.ping, 0, 0, Buffer.alloc(8)),
          frame(frames.priority, 0, id + 2 * this.below(9), Buffer.of(0, 0, 0, 0, this.below(256))),
          frame(32 + this.below(200), this.below(256), this.below(9), Buffer.alloc(this.below(20))),
          numberFrame(frames.window, this.pick([0, id]), 1 + this.below(1000)),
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
    const own = Array.from(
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
    this.#headers(this.lastId, [...first, ...own, ...expects], isLast)
    ;(isLast ? this.asked : this.#open).push(this.lastId)
  }

  #finish(id: number): void {
    this.#open.splice(this.#open.indexOf(id), 1)
    this.asked.push(id)
    if (this.below(3) === 0) this.#headers(id, [['x-trailer', this.#word(2)]], true)
    else this.#data(id, endStream)
  }

  #data(id: number, flag: number): void {
    const bytes = Buffer.alloc(Math.min(Math.max(0, this.#bodyBytesLeft >> 1), this.pick([0, 1, 100, 16_000])), this.below(256))
    this.#bodyBytesLeft -= bytes.length + 20
    this.sent.push(this.#padded(frames.data, flag, id, bytes))
  }

  #padded(type: number, flag: number, id: number, ...body: readonly Buffer[]): Buffer {
    const padding = this.below(20)
    return this.below(3) > 0
      ? frame(type, flag, id, ...body)
      : frame(type, flag | padded, id, Buffer.of(padding), ...body, Buffer.alloc(padding))
  }

  #headers(id: number, fields: readonly (readonly [string, string])[], isLast: boolean): void {
    const resized = this.below(8) === 0 ? [this.#resize(this.pick([0, 100, 500, 4096]))] : []
    const block = Buffer.concat([...resized, ...fields.map(one => this.#field(one))])
    const flag = isLast ? endStream : 0
    const how = this.below(3)
    if (how === 0) this.sent.push(cut(id, block, flag, Math.ceil(block.length / (1 + this.below(5)))))
    else if (how === 1) this.sent.push(this.#padded(frames.headers, flag | endHeaders, id, block))
    else this.sent.push(this.#padded(frames.headers, flag | endHeaders | priority, id, Buffer.of(0, 0, 0, 0, 7), block))
  }

  #field([name, value]: readonly [string, string]): Buffer {
    const same = this.#table.findIndex(one => one[0] === name && one[1] === value)
    if (same >= 0 && this.below(4) > 0) return integer(0x80, 7, 62 + same)
    const named = this.#table.findIndex(one => one[0] === name)
    const lead = this.pick([0x40, 0x40, 0, 0x10])
    if (lead === 0x40) this.#table.unshift([name, value])
    this.#resize(this.#tableBytes)
    return named < 0 ? field(name, value, lead) : Buffer.concat([integer(lead, lead === 0x40 ? 6 : 4, 62 + named), text(value)])
  }

  #resize(bytes: number): Buffer {
    this.#tableBytes = bytes
    while (this.#table.reduce((sum, [name, value]) => sum + name.length + value.length + 32, 0) > bytes) this.#table.pop()
    return integer(0x20, 5, bytes)
  }
}

/** Returns byte sequences that each violate the protocol. `id` must be a stream that has not been opened. */
function faultsAt(id: number): readonly Buffer[] {
  const fields = Buffer.concat([Buffer.of(0x82, 0x87, 0x84), field(':authority', 'a')])
  const request = (flag: number, ...more: readonly Buffer[]): Buffer => cut(id, Buffer.concat([fields, ...more]), flag)
  const within = (fault: Buffer, ...more: readonly Buffer[]): Buffer => Buffer.concat([request(0, ...more), fault])
  return [
    ...[frames.data, frames.headers, frames.continuation].map(type => frame(type, 0, 0, Buffer.alloc(1))),
    ...[frames.ping, frames.goaway].map(type => frame(type, 0, id, Buffer.alloc(8))),
    ...[frames.ping, frames.goaway, frames.settings, frames.window].map(type => frame(type, 0, 0, Buffer.alloc(7))),
    numberFrame(frames.window, 0, 0),
    ...[frames.reset, frames.window].map(type => numberFrame(type, id, 1)),
    ...(
      [
        [2, 2],
        [4, 2 ** 31],
        [5, 1]
      ] as const
    ).map(value => settingsFrame([value])),
    ...[Buffer.of(0x80), Buffer.of(0xff, 0x7f), Buffer.of(0x20), Buffer.of(0, 1, 97, 0x81, 0x18)].map(bytes => request(endStream, bytes)),
    ...[field('A', 'b'), field('connection', 'a'), field('te', 'a'), field(':a', 'b'), Buffer.of(0x82)].map(one => request(endStream, one)),
    ...['1', 'x'].map(length => request(endStream, field('content-length', length))),
    cut(id + 1, fields),
    cut(id, fields.subarray(1)),
    within(frame(frames.data, endStream, id, Buffer.alloc(2)), field('content-length', '1')),
    within(frame(frames.data, padded, id, Buffer.of(9))),
    within(cut(id, field('a', 'b'), 0)),
    within(cut(id, Buffer.of(0x82))),
    Buffer.concat([frame(frames.headers, 0, id, fields), frame(frames.ping, 0, 0, Buffer.alloc(8))])
  ]
}

interface Heard {
  /** The statuses and the body received on each stream. */
  readonly answers: Record<number, string>
  readonly ended: readonly number[]
  /** The code of the first RST_STREAM or GOAWAY. nghttp2 closes the connection for some stream errors, as RFC 9113, 5.4.1 allows. */
  readonly code: number | undefined
}

function heardIn(bytes: Buffer, asked: readonly number[]): Heard {
  const decoder = new FieldDecoder()
  const answers: Record<number, string> = {}
  const ended: number[] = []
  let code: number | undefined
  for (const { type, flag, id, body } of framesOf(bytes)) {
    let said = type === frames.data ? body.toString() : ''
    if (type === frames.headers)
      decoder.decode(body, (name, value) => {
        if (name === ':status') said = `${value} `
      })
    if (type === frames.reset || type === frames.goaway) code ??= body.readUInt32BE(body.length < 8 ? 0 : 4)
    if (type > frames.headers || !asked.includes(id)) continue
    answers[id] = (answers[id] ?? '') + said
    if ((flag & endStream) !== 0) ended.push(id)
  }
  return { answers, ended: ended.sort((a, b) => a - b), code }
}

/** Sends the client's frames, and then the violation once all responses have arrived. */
function play(server: net.Server, { sent, asked }: Client, fault: Buffer): Promise<Heard> {
  return new Promise(resolve => {
    const socket = net.connect({ host: '127.0.0.1', port: (server.address() as net.AddressInfo).port, noDelay: true })
    let came = Buffer.alloc(0)
    let isFaultSent = false
    socket.setTimeout(60_000, () => socket.destroy())
    socket.on('error', () => undefined).on('close', () => resolve(heardIn(came, asked)))
    socket.on('data', bytes => {
      came = Buffer.concat([came, bytes])
      const { ended, code } = heardIn(came, asked)
      if (code !== undefined) socket.destroy()
      else if (ended.length === asked.length && !isFaultSent) {
        isFaultSent = true
        socket.write(fault)
      }
    })
    socket.write(Buffer.concat([...sent, numberFrame(frames.window, 0, 1 << 20)]))
  })
}

t.test(`our HTTP/2 server behaves like Node's on ${seeds} random connections`, async t => {
  for (let seed = 1; seed <= seeds; seed++) {
    const client = new Client(seed)
    const faults = faultsAt(client.lastId + 2)
    const fault = faults[seed % faults.length] as Buffer
    const [own, other] = await Promise.all([ours, nodes].map(server => play(server, client, fault)))
    const ended = [...client.asked].sort((a, b) => a - b)
    // Node reports INTERNAL_ERROR for many violations, whatever nghttp2 found. `http2.test.ts` checks those codes against the RFC.
    const code = (other?.code === codes.internal ? own?.code : other?.code) ?? 'some code'
    t.strictSame(own, { answers: other?.answers, ended, code }, `both servers agree for seed ${seed} followed by ${fault.toString('hex')}`)
  }
})
