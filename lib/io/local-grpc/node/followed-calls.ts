// FollowedCalls: calls of the local-grpc port whose answers go on.

import type { ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2'
import { constants } from 'node:http2'
import type { Refusal, Sink } from '../../../runtime/actor/index.js'
import { frameHeaderBytes } from '../../grpc/index.js'
import { localAnswerBytesMax, localMessagesMax } from '../index.js'
import { failed, refusalOf } from './status.js'

interface Followed {
  readonly sink: Sink<Uint8Array>
  readonly stream: ClientHttp2Stream
  waiting: Uint8Array[]
  end: { readonly reason: Refusal | undefined } | undefined
}

/** What sockets bring back, as messages of the port to itself. */
export interface FollowedEvents {
  received(event: { readonly call: Followed; readonly message: Uint8Array }): void
  finished(event: { readonly call: Followed; readonly reason: Refusal | undefined }): void
}

export class FollowedCalls {
  readonly #post: (type: string, body: unknown) => void
  readonly #calls = new Map<Sink<Uint8Array>, Followed>()

  constructor(post: (type: string, body: unknown) => void) {
    this.#post = post
  }

  begin(sink: Sink<Uint8Array>, stream: ClientHttp2Stream): void {
    const call: Followed = { sink, stream, waiting: [], end: undefined }
    this.#calls.set(sink, call)
    let status: IncomingHttpHeaders = {}
    let rest: Buffer = Buffer.alloc(0)
    let reason: Refusal | undefined
    stream.on('response', head => (status = head))
    stream.on('trailers', trailers => (status = trailers))
    stream.on('data', (piece: Buffer) => {
      rest = Buffer.concat([rest, piece])
      while (rest.length >= frameHeaderBytes) {
        const length = rest.readUInt32BE(1)
        if (length > localAnswerBytesMax) {
          reason = failed('resourceExhausted', `grpc: received message larger than max (${length} vs. ${localAnswerBytesMax})`)
          return stream.close(constants.NGHTTP2_CANCEL)
        }
        if (rest.length < frameHeaderBytes + length) return
        this.#post('received', { call, message: new Uint8Array(rest.subarray(frameHeaderBytes, frameHeaderBytes + length)) })
        rest = rest.subarray(frameHeaderBytes + length)
      }
    })
    stream.on('error', () => undefined)
    stream.on('close', () => this.#post('finished', { call, reason: reason ?? refusalOf(status) }))
  }

  received({ call, message }: Parameters<FollowedEvents['received']>[0]): void {
    if (call.waiting.length >= localMessagesMax) return call.stream.close(constants.NGHTTP2_CANCEL)
    call.waiting.push(message)
    this.#flush(call)
  }

  finished({ call, reason }: Parameters<FollowedEvents['finished']>[0]): void {
    call.end = { reason }
    this.#flush(call)
  }

  told(sink: Sink<unknown>, event: 'credit' | 'closed'): void {
    const call = this.#calls.get(sink as Sink<Uint8Array>)
    if (call === undefined) return
    if (event === 'credit') return this.#flush(call)
    this.#calls.delete(call.sink)
    call.stream.close(constants.NGHTTP2_CANCEL)
  }

  #flush(call: Followed): void {
    if (!this.#calls.has(call.sink)) return
    while (call.waiting.length > 0 && call.sink.push(call.waiting[0] as Uint8Array)) call.waiting.shift()
    if (call.waiting.length > 0 || call.end === undefined) return
    this.#calls.delete(call.sink)
    call.sink.end(call.end.reason)
  }
}
