// Sends a response over HTTP, with its headers and in the format that the client accepts.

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
  /**
   * The negotiated format. If it is undefined, as for errors and objects that are not stored, the Accept header
   * decides. A forwarded response is sent unchanged.
   */
  readonly form?: Form | 'forwarded' | undefined
  /** The resource request that was served. It is absent for a non-resource request. */
  readonly asked?: ResourceRequest | undefined
}

/** Sends a short response, such as an error, without waiting for the client. */
export function respond(ctx: ServerContext, request: HttpRequest, answer: Answer, protobuf: ProtobufForm | undefined, marks?: Marks): void {
  const reply = formed(request, answer, protobuf)
  const response = responseOf(request, reply, answer.warnings, marks)
  const isWhole = reply.pieces === undefined || request.method === 'HEAD'
  ctx.tell(ctx.port(httpPort), 'respond', isWhole ? response : { ...response, body: [...eachOf(reply.pieces)].flat() })
}

/**
 * Sends a response, and waits until the client has read it if it is large. This stops a slow client from piling up many
 * large responses.
 */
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
 * As upstream (endpoints/handlers/responsewriters), objects are compressed if the client lists `gzip` without a weight.
 * Forwarded responses are left unchanged, and OpenAPI documents have their own rules.
 */
const takesGzip = ({ headers, path }: HttpRequest, { form }: Answer): boolean =>
  form !== 'forwarded' &&
  !path.startsWith('/openapi/') &&
  !isUpgrade(headers) &&
  (headers['accept-encoding'] ?? '').split(',').some(coding => coding.trim() === 'gzip')

/**
 * Sends the chunks and yields to other requests after each one. The headers are sent once more than `heldBytes` are
 * buffered or the body is complete.
 */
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

/** Joins a chunked body into one buffer, for consumers that cannot handle chunks. */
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

/** A smaller response fits in a socket's buffer, and upstream compresses larger ones. */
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
