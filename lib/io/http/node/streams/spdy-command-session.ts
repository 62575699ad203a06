// Runs a remote command session over SPDY/3.1. The client opens one SPDY stream for each of the command's streams.

import type { Duplex } from 'node:stream'
import { Inbox } from './client-input-queue.js'
import { type CommandSession, formatFinalStatus, parseResize, type RequestedStreams } from './command-session.js'
import { SpdySession, type SpdyStream } from './spdy.js'

const streamsTimeoutMs = 30_000 // This matches upstream's DefaultStreamCreationTimeout.

export class SpdyCommandSession implements CommandSession {
  readonly inbox = new Inbox()
  readonly #protocol: string
  readonly #session: SpdySession
  readonly #streams = new Map<string, SpdyStream>()
  readonly #ready = Promise.withResolvers<boolean>()
  /** Resolves to false if the client does not open its streams in time. */
  readonly opened = this.#ready.promise

  constructor(wire: Duplex, protocol: string, requested: RequestedStreams) {
    this.#protocol = protocol
    const expected = expectedStreamTypes(protocol, requested)
    const timer = setTimeout(() => this.#ready.resolve(false), streamsTimeoutMs)
    const open = (stream: SpdyStream): void => {
      const type = stream.headers.get('streamtype') ?? ''
      this.#streams.set(type, stream)
      if (type === 'stdin') void this.#readStdin(stream)
      else if (type === 'resize') void this.#readResizes(stream)
      else stream.resume()
      if (expected.every(name => this.#streams.has(name))) this.#ready.resolve(true)
    }
    this.#session = new SpdySession(wire, open, () => {
      clearTimeout(timer)
      this.#ready.resolve(false)
      this.inbox.close()
    })
    void this.opened.then(isReady => {
      clearTimeout(timer)
      if (!isReady) this.#session.close()
    })
  }

  writeOutput(name: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> {
    const stream = this.#streams.get(name)
    if (stream === undefined || !stream.writable) return Promise.resolve()
    return new Promise(resolve => stream.write(bytes, () => resolve()))
  }

  finish(status: object, text: string): void {
    const finalStatus = formatFinalStatus(this.#protocol, status, text)
    const error = this.#streams.get('error')
    if (finalStatus !== '' && error?.writable) error.write(finalStatus)
    const open = [...this.#streams.values()].filter(({ writable }) => writable)
    let remaining = open.length
    const ended = (): void => {
      if (--remaining <= 0) this.#session.close()
    }
    if (remaining === 0) ended()
    for (const stream of open) stream.end(ended)
  }

  async #readStdin(stream: SpdyStream): Promise<void> {
    try {
      for await (const chunk of stream.iterator({ destroyOnReturn: false }))
        await this.inbox.put({ kind: 'bytes', bytes: new Uint8Array(chunk as Buffer) })
    } catch {
      // The stream was reset, which also ends the input.
    }
    void this.inbox.put({ kind: 'end' })
  }

  async #readResizes(stream: SpdyStream): Promise<void> {
    try {
      for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
        // If several sizes arrive together, only the last one matters.
        const size = parseResize((chunk as Buffer).toString().trimEnd().split('\n').at(-1) ?? '')
        if (size !== undefined) await this.inbox.put(size)
      }
    } catch {
      // The stream was reset, so no more sizes will arrive.
    }
  }
}

/** Returns the types of the streams that the client will open. Protocol versions 1 and 2 have no resize stream. */
export function expectedStreamTypes(protocol: string, { stdin, stdout, stderr, tty }: RequestedStreams): string[] {
  const hasResize = tty && /^v[3-5]\./.test(protocol)
  const requested = { error: true, stdin, stdout, stderr: stderr && !tty, resize: hasResize }
  return Object.entries(requested).flatMap(([name, isRequested]) => (isRequested ? [name] : []))
}
