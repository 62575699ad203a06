// Tracks a port's streaming gRPC calls, and forwards the responses of each call to a stream that the port's owner
// reads. If the owner does not read, backpressure blocks the server.

import type { Rejection, Sink } from '../../../runtime/actor/index.js'
import { grpcStreamMessagesMax } from '../index.js'
import type { CallRequest, CallResult, ClientCall } from './call.js'
import type { Channel } from './channel.js'

interface OpenStream {
  readonly sink: Sink<Uint8Array>
  readonly call: ClientCall
  /** The id that the owner gave the stream, if any. */
  readonly id: number | undefined
  /** Received messages that the owner has not consumed yet. */
  readonly buffered: Uint8Array[]
  result?: CallResult
}

/** A sink may only be written during a turn of the port, so the port sends itself a message when data arrives. */
export interface ResponseStreamEvents {
  received(event: { readonly sink: Sink<Uint8Array> }): void
}

export class ResponseStreams {
  readonly #post: (type: string, body: unknown) => void
  readonly #toRejection: (result: CallResult) => Rejection | undefined
  readonly #streamsBySink = new Map<Sink<unknown>, OpenStream>()

  constructor(post: (type: string, body: unknown) => void, toRejection: (result: CallResult) => Rejection | undefined) {
    this.#post = post
    this.#toRejection = toRejection
  }

  get all(): readonly OpenStream[] {
    return [...this.#streamsBySink.values()]
  }

  start(sink: Sink<Uint8Array>, channel: Channel, request: CallRequest, id?: number): Sink<Uint8Array> {
    const call = channel.call(request, {
      message: message => {
        if (stream.buffered.push(message) === 1) this.#post('received', { sink })
        if (stream.buffered.length >= grpcStreamMessagesMax) call.setReading(false)
      },
      ended: result => {
        stream.result = result
        this.#post('received', { sink })
      }
    })
    const stream: OpenStream = { sink, call, id, buffered: [] }
    this.#streamsBySink.set(sink, stream)
    return sink
  }

  /** Forwards as many messages as the owner has credit for, and resumes reading once the buffer is empty. */
  flush(sink: Sink<unknown>): void {
    const stream = this.#streamsBySink.get(sink)
    if (stream === undefined) return
    let count = 0
    while (count < stream.buffered.length && stream.sink.push(stream.buffered[count] as Uint8Array)) count++
    stream.buffered.splice(0, count)
    if (stream.buffered.length > 0) return
    if (stream.result === undefined) return stream.call.setReading(true)
    this.#streamsBySink.delete(sink)
    stream.sink.end(this.#toRejection(stream.result))
  }

  handleSinkEvent(sink: Sink<unknown>, event: 'credit' | 'closed'): void {
    if (event === 'credit') return this.flush(sink)
    this.#streamsBySink.get(sink)?.call.cancel()
    this.#streamsBySink.delete(sink)
  }
}
