// Answer streams: the calls of a port whose answers go on, each into a stream of its owner. An owner that does not read makes the server wait.

import type { Refusal, Sink } from '../../../runtime/actor/index.js'
import { grpcStreamMessagesMax } from '../index.js'
import type { Call, CallRequest, Ending } from './call.js'
import type { Channel } from './channel.js'

interface Open {
  readonly sink: Sink<Uint8Array>
  readonly call: Call
  /** The owner's name for it, if it has one. */
  readonly id: number | undefined
  /** Received, and not yet taken by the owner. */
  readonly waiting: Uint8Array[]
  ending?: Ending
}

/** Only a turn of the port may write to a sink: so what connections bring is announced by a message of the port to itself. */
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

  /** Hands over what the owner has credit for, and lets the server go on once nothing is left. */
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
