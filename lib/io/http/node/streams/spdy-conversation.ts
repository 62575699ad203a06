// Runs a remote command session over SPDY/3.1. The client opens one SPDY stream for each of the command's streams.

import type { Duplex } from 'node:stream'
import { type Conversation, lastWord, resized, type WantedStreams } from './conversation.js'
import { Inbox } from './inbox.js'
import { SpdySession, type SpdyStream } from './spdy.js'

const streamsTimeoutMs = 30_000 // This matches upstream's DefaultStreamCreationTimeout.

export class SpdyConversation implements Conversation {
  readonly inbox = new Inbox()
  readonly #protocol: string
  readonly #session: SpdySession
  readonly #streams = new Map<string, SpdyStream>()
  #ready: (isReady: boolean) => void = () => undefined
  /** Resolves to false if the client does not open its streams in time. */
  readonly opened = new Promise<boolean>(resolve => {
    this.#ready = resolve
  })

  constructor(wire: Duplex, protocol: string, wanted: WantedStreams) {
    this.#protocol = protocol
    const expected = wantedTypes(protocol, wanted)
    const timer = setTimeout(() => this.#ready(false), streamsTimeoutMs)
    const open = (stream: SpdyStream): void => {
      const type = stream.headers.get('streamtype') ?? ''
      this.#streams.set(type, stream)
      if (type === 'stdin') void this.#hear(stream)
      else if (type === 'resize') void this.#hearSizes(stream)
      else stream.resume()
      if (expected.every(name => this.#streams.has(name))) this.#ready(true)
    }
    this.#session = new SpdySession(wire, open, () => {
      clearTimeout(timer)
      this.#ready(false)
      this.inbox.leave()
    })
    void this.opened.then(isReady => {
      clearTimeout(timer)
      if (!isReady) this.#session.close()
    })
  }

  say(name: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> {
    const stream = this.#streams.get(name)
    if (stream === undefined || !stream.writable) return Promise.resolve()
    return new Promise(resolve => stream.write(bytes, () => resolve()))
  }

  conclude(status: object, text: string): void {
    const word = lastWord(this.#protocol, status, text)
    const error = this.#streams.get('error')
    if (word !== '' && error?.writable) error.write(word)
    const open = [...this.#streams.values()].filter(({ writable }) => writable)
    let left = open.length
    const ended = (): void => {
      if (--left <= 0) this.#session.close()
    }
    if (left === 0) ended()
    for (const stream of open) stream.end(ended)
  }

  async #hear(stream: SpdyStream): Promise<void> {
    try {
      for await (const chunk of stream.iterator({ destroyOnReturn: false }))
        await this.inbox.put({ kind: 'bytes', bytes: new Uint8Array(chunk as Buffer) })
    } catch {
      // The stream was reset, which also ends the input.
    }
    void this.inbox.put({ kind: 'end' })
  }

  async #hearSizes(stream: SpdyStream): Promise<void> {
    try {
      for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
        // If several sizes arrive together, only the last one matters.
        const size = resized((chunk as Buffer).toString().trimEnd().split('\n').at(-1) ?? '')
        if (size !== undefined) await this.inbox.put(size)
      }
    } catch {
      // The stream was reset, so no more sizes will arrive.
    }
  }
}

/** Returns the types of the streams that the client will open. Protocol versions 1 and 2 have no resize stream. */
export function wantedTypes(protocol: string, { stdin, stdout, stderr, tty }: WantedStreams): string[] {
  const hasResize = tty && /^v[3-5]\./.test(protocol)
  const wanted = { error: true, stdin, stdout, stderr: stderr && !tty, resize: hasResize }
  return Object.entries(wanted).flatMap(([name, isWanted]) => (isWanted ? [name] : []))
}
