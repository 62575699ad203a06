// Tracks a port's streaming gRPC calls, and forwards the responses of each call to a stream that the port's owner
// reads. If the owner does not read, backpressure blocks the server.

import type { Refusal, Sink } from '../../../runtime/actor/index.js'
import { grpcStreamMessagesMax } from '../index.js'
import type { Call, CallRequest, Ending } from './call.js'
import type { Channel } from './channel.js'

interface Open {
  readonly sink: Sink<Uint8Array>
  readonly call: Call
  /** The id that the owner gave the stream, if any. */
  readonly id: number | undefined
  /** Received messages that the owner has not consumed yet. */
  readonly waiting: Uint8Array[]
  ending?: Ending
}

/** A sink may only be written during a turn of the port, so the port sends itself a message when data arrives. */
export interface AnswerNotices {
  received(notice: { readonly sink: Sink<Uint8Array> }): void
}

export class AnswerStreams {
  readonly #post: (type: string, body: unknown) => void
  readonly #refusalOf: (ending: Ending) => Refusal | undefined
  readonly #open = new Map<Sink<unknown>, Open>()

  constructor(post: (type: string, body: unknown) => void, refusalOf: (ending: Ending) => Refusal | undefined) {
    this.#post = post
    this.#refusalOf = refusalOf
  }

  get all(): readonly Open[] {
    return [...this.#open.values()]
  }

  begin(sink: Sink<Uint8Array>, channel: Channel, request: CallRequest, id?: number): Sink<Uint8Array> {
    const call = channel.call(request, {
      message: message => {
        if (open.waiting.push(message) === 1) this.#post('received', { sink })
        if (open.waiting.length >= grpcStreamMessagesMax) call.setReading(false)
      },
      ended: ending => {
        open.ending = ending
        this.#post('received', { sink })
      }
    })
    const open: Open = { sink, call, id, waiting: [] }
    this.#open.set(sink, open)
    return sink
  }

  /** Forwards as many messages as the owner has credit for, and resumes reading once the buffer is empty. */
  flush(sink: Sink<unknown>): void {
    const open = this.#open.get(sink)
    if (open === undefined) return
    let count = 0
    while (count < open.waiting.length && open.sink.push(open.waiting[count] as Uint8Array)) count++
    open.waiting.splice(0, count)
    if (open.waiting.length > 0) return
    if (open.ending === undefined) return open.call.setReading(true)
    this.#open.delete(sink)
    open.sink.end(this.#refusalOf(open.ending))
  }

  told(sink: Sink<unknown>, event: 'credit' | 'closed'): void {
    if (event === 'credit') return this.flush(sink)
    this.#open.get(sink)?.call.cancel()
    this.#open.delete(sink)
  }
}
