// Replies: how an answer leaves over HTTP: in the form its client takes, with its header fields.

import { type HttpRequest, type HttpResponse, httpPort } from '../../../io/http/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { concatBytes } from '../../../runtime/std/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { ServerContext } from '../context/context.js'
import type { Reply } from './call.js'
import { headersOf, type Marks } from './heads.js'
import { eachOf, type Piece, type Pieces } from './list-pieces.js'
import { type Form, isForPeople, isUpgrade, prefersProtobuf } from './negotiation.js'
import { indented, inProtobuf, statusReply } from './presentation.js'
import type { ProtobufForm } from './protobuf/protobuf.js'
import type { ResourceRequest } from './request-info.js'
import type { StreamedAnswer } from './streamed-answer.js'

const none = new Uint8Array(0)

export interface Answer {
  readonly reply: Reply
  readonly warnings: readonly string[]
  /** In which an object is wanted. Errors, and what is no stored object, go by what the client takes; what a proxy forwards stays as it is. */
  readonly form?: Form | 'forwarded' | undefined
  /** What was asked of a resource; absent if it was none. */
  readonly asked?: ResourceRequest | undefined
}

/** At once: a short answer, as errors are. */
export function respond(ctx: ServerContext, request: HttpRequest, answer: Answer, protobuf: ProtobufForm | undefined, marks?: Marks): void {
  const reply = formed(request, answer, protobuf)
  const response = responseOf(request, reply, answer.warnings, marks)
  const isWhole = reply.pieces === undefined || request.method === 'HEAD'
  ctx.tell(ctx.port(httpPort), 'respond', isWhole ? response : { ...response, body: [...eachOf(reply.pieces)].flat() })
}

/** Waits until the client has taken a large answer: who asks for many and reads slowly has no room for more meanwhile. */
export function* deliver(
  ctx: ServerContext,
  request: HttpRequest,
  answer: Answer,
  protobuf: ProtobufForm | undefined,
  marks: Marks,
  stream: StreamedAnswer
): Flow<void> {
  const { warnings } = answer
  const reply = formed(request, answer, protobuf)
  const response = responseOf(request, reply, warnings, marks)
  const first = request.method === 'HEAD' ? undefined : reply.pieces?.next()
  if (first?.done === false) {
    const mayCompress = takesGzip(request, answer)
    const begin = (bytes: number): void => stream.begin(reply, warnings, marks, mayCompress && bytes > largeBytes ? 'gzip' : undefined)
    return yield* deliverPieces(stream, reply.pieces as Pieces, first.value, mayCompress ? largeBytes : -1, begin)
  }
  const whole = first === undefined ? response : { ...response, body: first.value }
  if (bytesIn(first?.value ?? [reply.body]) <= largeBytes || request.method === 'HEAD') ctx.tell(ctx.port(httpPort), 'respond', whole)
  else yield* ask(ctx.port(httpPort), takenTimeoutMs, 'respond', takesGzip(request, answer) ? { ...whole, encoding: 'gzip' } : whole)
}

/**
 * As upstream (endpoints/handlers/responsewriters): objects are compressed for a client that names `gzip` without a weight. What is forwarded
 * stays as it is, and documents of OpenAPI have rules of their own.
 */
const takesGzip = ({ headers, path }: HttpRequest, { form }: Answer): boolean =>
  form !== 'forwarded' &&
  !path.startsWith('/openapi/') &&
  !isUpgrade(headers) &&
  (headers['accept-encoding'] ?? '').split(',').some(coding => coding.trim() === 'gzip')

/** Others have their turn after each. The head waits until more than `heldBytes` are there, or all. */
function* deliverPieces(
  stream: StreamedAnswer,
  pieces: Pieces,
  first: Piece,
  heldBytes: number,
  begin: (bytes: number) => void
): Flow<void> {
  let held = first
  let isAll = false
  while (!isAll && bytesIn(held) <= heldBytes) {
    yield* sleep('real', 0)
    const next = pieces.next()
    held = held.concat(next.value)
    isAll = next.done === true
  }
  begin(bytesIn(held))
  if (!(yield* delivered(stream, held))) return
  for (const piece of isAll ? [] : eachOf(pieces)) if (!(yield* delivered(stream, piece))) return
  stream.end()
}

function* delivered(stream: StreamedAnswer, piece: Piece): Flow<boolean> {
  if (bytesIn(piece) > 0) return yield* stream.send(concatBytes(piece))
  yield* sleep('real', 0)
  return true
}

function bytesIn(piece: Piece): number {
  let bytes = 0
  for (const part of piece) bytes += part.length
  return bytes
}

/** The whole answer: for who takes no pieces. */
export function* gathered(reply: Reply): Flow<Reply> {
  const { pieces, ...whole } = reply
  if (pieces === undefined) return reply
  const first = pieces.next()
  const parts = [...first.value]
  if (!first.done) {
    for (const piece of eachOf(pieces)) {
      for (const part of piece) parts.push(part)
      yield* sleep('real', 0)
    }
  }
  return { ...whole, body: concatBytes(parts) }
}

/** A socket takes less at once, and upstream compresses what is more. */
const largeBytes = 128 << 10
const takenTimeoutMs = 60_000

function responseOf(request: HttpRequest, reply: Reply, warnings: readonly string[], marks?: Marks): HttpResponse {
  const headers = headersOf(reply, warnings, marks)
  return { id: request.id, status: reply.status, headers, body: request.method === 'HEAD' ? none : reply.body }
}

function formed(request: HttpRequest, { reply, form }: Answer, protobuf: ProtobufForm | undefined): Reply {
  if (form === 'forwarded') return reply
  const isProtobuf = form === undefined ? prefersProtobuf(request.headers.accept) : form === 'protobuf'
  if (isProtobuf && protobuf !== undefined) return inProtobuf(reply, protobuf)
  return isForPeople(request) ? indented(reply) : reply
}

export function errorReply(ctx: ServerContext, error: unknown): Reply {
  if (error instanceof StatusError) {
    const retryAfter = error.status.details?.retryAfterSeconds
    const reply = statusReply(error.status)
    return retryAfter === undefined ? reply : { ...reply, headers: { 'retry-after': String(retryAfter) } }
  }
  ctx.log('request failed', { detail: error instanceof Error ? (error.stack ?? error.message) : String(error) })
  return statusReply(errors.internalError(error instanceof Error ? error.message : String(error)).status)
}
