// Implements both ends of the subset of SPDY/3.1 that Kubernetes uses, which is bidirectional streams opened by the
// client.
//
// There is no flow control, because Kubernetes clients neither send nor honor window updates. An unread stream blocks
// its own connection only. The connection is closed if it exceeds the limits on frames, streams, compressed or
// decompressed headers, or unread replies.

import { Duplex } from 'node:stream'
import { createInflate, type Inflate } from 'node:zlib'

export type SpdyHeaders = ReadonlyMap<string, string>

const frameTypes = { synStream: 1, synReply: 2, reset: 3, ping: 6, goAway: 7, headers: 8 } as const
const finFlag = 1
const headBytes = 8
const frameBytesMax = 4 << 20
const chunksPerFrameMax = 1 << 16 // The limit on the number of chunks in which one frame may arrive.
const dataBytes = 64 << 10 // Payload size of outgoing frames.
const headerBytesMax = 8 << 10 // The size limit for a compressed header block.
const inflatedBytesMax = 64 << 10
/** Limit on buffered replies to frames, for a client that does not read them. */
const unreadBytesMax = 1 << 20
const streamsMax = 1024
const cancelled = 5 // The CANCEL status code of RST_STREAM.

// The header compression dictionary consists of length-prefixed words, followed by plain text (SPDY/3, 2.6.10.1).
const dictionaryWords =
  'options head post put delete trace accept accept-charset accept-encoding accept-language accept-ranges age allow authorization cache-control ' +
  'connection content-base content-encoding content-language content-length content-location content-md5 content-range content-type date etag ' +
  'expect expires from host if-match if-modified-since if-none-match if-range if-unmodified-since last-modified location max-forwards pragma ' +
  'proxy-authenticate proxy-authorization range referer retry-after server te trailer transfer-encoding upgrade user-agent vary via warning ' +
  'www-authenticate method get status 200|OK version HTTP/1.1 url public set-cookie keep-alive origin'
const dictionaryText =
  '100101201202205206300302303304305306307402405406407408409410411412413414415416417502504505203 Non-Authoritative Information204 No Content' +
  '301 Moved Permanently400 Bad Request401 Unauthorized403 Forbidden404 Not Found500 Internal Server Error501 Not Implemented' +
  '503 Service UnavailableJan Feb Mar Apr May Jun Jul Aug Sept Oct Nov Dec 00:00:00 Mon, Tue, Wed, Thu, Fri, Sat, Sun, GMT' +
  'chunked,text/html,image/png,image/jpg,image/gif,application/xml,application/xhtml+xml,text/plain,text/javascript,public' +
  'privatemax-age=gzip,deflate,sdchcharset=utf-8charset=iso-8859-1,utf-,*,enq=0.'
const dictionary = Buffer.concat([
  ...dictionaryWords.split(' ').flatMap(word => [uint32(word.length), Buffer.from(word.replace('|', ' '))]),
  Buffer.from(dictionaryText)
])

export class SpdyStream extends Duplex {
  readonly id: number
  readonly headers: SpdyHeaders
  readonly #session: SpdySession
  #resumeReading: (() => void) | undefined
  #hasEnded = false

  constructor(session: SpdySession, id: number, headers: SpdyHeaders) {
    super({ allowHalfOpen: true, readableHighWaterMark: 256 << 10 })
    this.#session = session
    this.id = id
    this.headers = headers
    this.on('error', () => undefined)
  }

  /** Delivers incoming data. If the buffer is then full, returns a promise that resolves when the reader wants more. */
  receive(bytes: Buffer | null): Promise<void> | undefined {
    if (this.destroyed || this.#hasEnded) return undefined
    this.#hasEnded = bytes === null
    if (this.push(bytes) || bytes === null) return undefined
    return new Promise(resolve => {
      this.#resumeReading = resolve
    })
  }

  override _read(): void {
    this.#resumeReading?.()
    this.#resumeReading = undefined
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#session.sendData(this.id, chunk, false, done)
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#session.sendData(this.id, Buffer.alloc(0), true, done)
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this._read()
    this.#session.removeStream(this, error !== null || !this.writableFinished)
    done(null)
  }
}

export class SpdySession {
  readonly #wire: Duplex
  readonly #opened: (stream: SpdyStream) => void
  readonly #streams = new Map<number, SpdyStream>()
  readonly #inflate: Inflate = createInflate({ dictionary })
  #headers: Buffer[] = []
  #headersBytes = 0
  #unreadBytes = 0
  #isFirstBlock = true
  /** Maps each stream that this end opened to a callback for when the peer accepts it. */
  readonly #locallyOpened = new Map<number, () => void>()
  #isClosed = false

  /** `closed` is called once, when the connection ends. */
  constructor(wire: Duplex, opened: (stream: SpdyStream) => void, closed: () => void) {
    this.#wire = wire
    this.#opened = opened
    wire.on('error', () => undefined)
    this.#inflate.on('error', () => wire.destroy())
    this.#inflate.on('data', (chunk: Buffer) => {
      this.#headersBytes += chunk.length
      if (this.#headersBytes > inflatedBytesMax) this.#inflate.destroy(new Error('headers too long'))
      else this.#headers.push(chunk)
    })
    void this.#read()
      .catch(() => undefined)
      .then(() => {
        wire.destroy()
        this.#inflate.close()
        this.#isClosed = true
        for (const id of [...this.#streams.keys()]) this.#endedByPeer(id)
        closed()
      })
  }

  /**
   * Opens a stream as a client. Resolves when the server accepts the stream or the stream ends. Go's server drops data
   * that is sent before it accepts.
   */
  open(headers: Readonly<Record<string, string>>): Promise<SpdyStream> {
    const id = 2 * this.#locallyOpened.size + 1
    const stream = new SpdyStream(this, id, new Map(Object.entries(headers)))
    this.#streams.set(id, stream)
    return new Promise(resolve => {
      this.#locallyOpened.set(id, () => resolve(stream))
      if (this.#isClosed) this.#endedByPeer(id)
      else
        this.#wire.write(
          controlFrame(frameTypes.synStream, 0, uint32(id), uint32(0), Buffer.alloc(2), this.#encodeHeaders(headers))
        )
    })
  }

  /** Closes the connection gracefully. Data that was already written is still delivered. */
  close(): void {
    if (!this.#wire.writable) return
    this.#wire.write(controlFrame(frameTypes.goAway, 0, uint32(0), uint32(0)))
    this.#wire.end()
  }

  sendData(id: number, bytes: Buffer, isLast: boolean, done: (error?: Error | null) => void): void {
    if (!this.#wire.writable) return done(new Error('the connection is closed'))
    this.#wire.cork()
    for (let offset = 0; offset === 0 || offset < bytes.length; offset += dataBytes) {
      const part = bytes.subarray(offset, offset + dataBytes)
      this.#wire.write(Buffer.concat([uint32(id), uint32(part.length)], headBytes).fill(isLast ? finFlag : 0, 4, 5))
      const isEnd = offset + dataBytes >= bytes.length
      this.#wire.write(part, isEnd ? done : undefined)
    }
    this.#wire.uncork()
  }

  /**
   * As a client we never reset a stream, because a kubelet that receives data while it closes the connection drops its
   * unsent output.
   */
  removeStream(stream: SpdyStream, isBroken: boolean): void {
    if (this.#streams.delete(stream.id) && isBroken && !this.#locallyOpened.has(stream.id) && this.#wire.writable)
      this.#sendControlReply(controlFrame(frameTypes.reset, 0, uint32(stream.id), uint32(cancelled)))
  }

  #sendControlReply(frame: Buffer): void {
    this.#unreadBytes += frame.length
    if (this.#unreadBytes > unreadBytesMax) this.#wire.destroy()
    else
      this.#wire.write(frame, () => {
        this.#unreadBytes -= frame.length
      })
  }

  async #read(): Promise<void> {
    let chunks: Buffer[] = []
    let bytes = 0
    let neededBytes = headBytes // Chunks are only concatenated once this many bytes have arrived.
    for await (const chunk of this.#wire) {
      chunks.push(chunk as Buffer)
      bytes += (chunk as Buffer).length
      if (chunks.length > chunksPerFrameMax) return
      if (bytes < neededBytes) continue
      let buffer = chunks.length === 1 ? (chunk as Buffer) : Buffer.concat(chunks)
      for (;;) {
        neededBytes = headBytes + (buffer.length < headBytes ? 0 : buffer.readUIntBE(5, 3))
        if (neededBytes > headBytes + frameBytesMax) return
        if (buffer.length < neededBytes) break
        await this.#handleFrame(buffer.subarray(0, headBytes), buffer.subarray(headBytes, neededBytes))
        buffer = buffer.subarray(neededBytes)
      }
      chunks = buffer.length === 0 ? [] : [buffer]
      bytes = buffer.length
    }
  }

  async #handleFrame(head: Buffer, body: Buffer): Promise<void> {
    const isLast = ((head[4] as number) & finFlag) !== 0
    if ((head[0] as number) < 0x80) return this.#handleData(head.readUInt32BE(0), body, isLast)
    switch (head.readUInt16BE(2)) {
      case frameTypes.synStream:
        return this.#acceptStream(body, isLast)
      case frameTypes.synReply:
        await this.#decodeHeaders(body.subarray(4))
        this.#locallyOpened.get(body.readUInt32BE(0))?.()
        return this.#handleData(body.readUInt32BE(0), Buffer.alloc(0), isLast)
      case frameTypes.reset:
        this.#endedByPeer(body.readUInt32BE(0))
        return
      case frameTypes.ping:
        if (body.length !== 4) throw new Error('a ping of another length')
        return this.#sendControlReply(controlFrame(frameTypes.ping, 0, body))
      case frameTypes.headers:
        // These headers are unused, but must be decoded because later ones share their compression state.
        await this.#decodeHeaders(body.subarray(4))
        return this.#handleData(body.readUInt32BE(0), Buffer.alloc(0), isLast)
      default: // Ignore SETTINGS, WINDOW_UPDATE and GOAWAY. After GOAWAY, the peer closes the connection anyway.
    }
  }

  /**
   * Ends a stream without sending a reset back. On streams that we opened, buffered data stays readable, because a
   * kubelet resets all streams right after its final status.
   */
  #endedByPeer(id: number): void {
    const stream = this.#streams.get(id)
    const accepted = this.#locallyOpened.get(id)
    this.#streams.delete(id)
    if (accepted === undefined) stream?.destroy()
    else stream?.receive(null)
    accepted?.()
  }

  async #handleData(id: number, body: Buffer, isLast: boolean): Promise<void> {
    const stream = this.#streams.get(id)
    if (body.length > 0) await stream?.receive(Buffer.from(body))
    if (isLast) stream?.receive(null)
  }

  async #acceptStream(body: Buffer, isLast: boolean): Promise<void> {
    const id = body.readUInt32BE(0) & 0x7fffffff
    const headers = await this.#decodeHeaders(body.subarray(10))
    if (this.#streams.size >= streamsMax || this.#streams.has(id)) throw new Error('too many streams')
    const stream = new SpdyStream(this, id, headers)
    this.#streams.set(id, stream)
    this.#sendControlReply(controlFrame(frameTypes.synReply, 0, uint32(id), this.#encodeHeaders({})))
    this.#opened(stream)
    if (isLast) stream.receive(null)
  }

  async #decodeHeaders(block: Buffer): Promise<SpdyHeaders> {
    if (block.length > headerBytesMax || this.#inflate.destroyed) throw new Error('headers too long')
    await new Promise<void>((resolve, reject) => {
      this.#inflate.once('close', reject) // zlib never calls the write callback if the data is invalid.
      this.#inflate.write(block, error => {
        this.#inflate.off('close', reject)
        if (error || this.#inflate.destroyed) reject(error)
        else resolve()
      })
    })
    const text = Buffer.concat(this.#headers)
    this.#headers = []
    this.#headersBytes = 0
    const headers = new Map<string, string>()
    let offset = 4
    const next = (): string => {
      const length = text.readUInt32BE(offset)
      offset += 4 + length
      return text.toString('utf8', offset - length, offset)
    }
    for (let remaining = text.readUInt32BE(0); remaining > 0; remaining--) headers.set(next().toLowerCase(), next())
    return headers
  }

  /** Encodes headers without compressing them, as a stored deflate block followed by an empty block that flushes it. */
  #encodeHeaders(headers: Readonly<Record<string, string>>): Buffer {
    const start = this.#isFirstBlock ? [0x78, 0x01] : []
    this.#isFirstBlock = false
    const texts = Object.entries(headers).flat()
    const list = Buffer.concat([
      uint32(texts.length / 2),
      ...texts.flatMap(text => [uint32(Buffer.byteLength(text)), Buffer.from(text)])
    ])
    const [low, high] = [list.length & 0xff, list.length >> 8]
    return Buffer.from([...start, 0, low, high, low ^ 0xff, high ^ 0xff, ...list, 0, 0, 0, 0xff, 0xff])
  }
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}

function controlFrame(type: number, flags: number, ...chunks: readonly Buffer[]): Buffer {
  const body = Buffer.concat(chunks)
  const head = Buffer.from([0x80, 3, 0, type, flags, 0, 0, 0])
  head.writeUIntBE(body.length, 5, 3)
  return Buffer.concat([head, body])
}
