// Sends a response over HTTP, with its headers and in the format that the client accepts.

import { type HttpRequest, type HttpResponse, httpPort } from '../../../io/http/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { concatBytes } from '../../../runtime/std/index.js'
import { errors, StatusError } from '../../object/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import { isUpgrade, prefersProtobuf, type WireFormat, wantsPrettyPrint } from './content-negotiation.js'
import { type BodyChunk, type BodyChunks, iterateChunks } from './list-chunks.js'
import type { ProtobufCodec } from './protobuf/codec.js'
import type { ResourceRequest } from './request-info.js'
import type { HttpReply } from './resource-request-and-response.js'
import { type FilterHeaders, responseHeadersOf } from './response-headers.js'
import type { ResponseStream } from './response-stream.js'
import { prettyPrintReply, statusReply, toProtobufReply } from './serializer.js'

const emptyBody = new Uint8Array(0)

export interface RequestResult {
  readonly reply: HttpReply
  readonly warnings: readonly string[]
  /**
   * The negotiated format. If it is undefined, as for errors and objects that are not stored, the Accept header
   * decides. A forwarded response is sent unchanged.
   */
  readonly form?: WireFormat | 'forwarded' | undefined
  /** The resource request that was served. It is absent for a non-resource request. */
  readonly resourceRequest?: ResourceRequest | undefined
  /** The error that the response reports, and the fault that injected it. */
  readonly error?: unknown
  readonly faultId?: string
}

/** Sends a short response, such as an error, without waiting for the client. */
export function sendResponseNow(
  ctx: ServerContext,
  request: HttpRequest,
  result: RequestResult,
  protobuf: ProtobufCodec | undefined,
  filterHeaders?: FilterHeaders
): void {
  const reply = encodeForClient(request, result, protobuf)
  const response = responseOf(request, reply, result.warnings, filterHeaders)
  const isWhole = reply.chunks === undefined || request.method === 'HEAD'
  ctx.tell(
    ctx.port(httpPort),
    'respond',
    isWhole ? response : { ...response, body: [...iterateChunks(reply.chunks)].flat() }
  )
}

/**
 * Sends a response, and waits until the client has read it if it is large. This stops a slow client from piling up many
 * large responses.
 */
export function* sendResponse(
  ctx: ServerContext,
  request: HttpRequest,
  result: RequestResult,
  protobuf: ProtobufCodec | undefined,
  filterHeaders: FilterHeaders,
  stream: ResponseStream
): Flow<void> {
  const { warnings } = result
  const reply = encodeForClient(request, result, protobuf)
  const response = responseOf(request, reply, warnings, filterHeaders)
  const first = request.method === 'HEAD' ? undefined : reply.chunks?.next()
  if (first?.done === false) {
    const mayCompress = acceptsGzip(request, result)
    const sendHeaders = (bytes: number): void =>
      stream.begin(reply, warnings, filterHeaders, mayCompress && bytes > largeResponseBytes ? 'gzip' : undefined)
    return yield* sendChunks(
      stream,
      reply.chunks as BodyChunks,
      first.value,
      mayCompress ? largeResponseBytes : -1,
      sendHeaders
    )
  }
  const whole = first === undefined ? response : { ...response, body: first.value }
  if (byteLengthOf(first?.value ?? [reply.body]) <= largeResponseBytes || request.method === 'HEAD')
    ctx.tell(ctx.port(httpPort), 'respond', whole)
  else
    yield* ask(
      ctx.port(httpPort),
      sendTimeoutMs,
      'respond',
      acceptsGzip(request, result) ? { ...whole, encoding: 'gzip' } : whole
    )
}

/**
 * As upstream (endpoints/handlers/responsewriters), objects are compressed if the client lists `gzip` without a weight.
 * Forwarded responses are left unchanged, and OpenAPI documents have their own rules.
 */
const acceptsGzip = ({ headers, path }: HttpRequest, { form }: RequestResult): boolean =>
  form !== 'forwarded' &&
  !path.startsWith('/openapi/') &&
  !isUpgrade(headers) &&
  (headers['accept-encoding'] ?? '').split(',').some(coding => coding.trim() === 'gzip')

/**
 * Sends the chunks and yields to other requests after each one. The headers are sent once more than `bufferBytes` are
 * buffered or the body is complete.
 */
function* sendChunks(
  stream: ResponseStream,
  chunks: BodyChunks,
  first: BodyChunk,
  bufferBytes: number,
  sendHeaders: (bytes: number) => void
): Flow<void> {
  let buffered = first
  let isComplete = false
  while (!isComplete && byteLengthOf(buffered) <= bufferBytes) {
    yield* sleep('monotonic', 0)
    const next = chunks.next()
    buffered = buffered.concat(next.value)
    isComplete = next.done === true
  }
  sendHeaders(byteLengthOf(buffered))
  if (!(yield* sendChunk(stream, buffered))) return
  for (const chunk of isComplete ? [] : iterateChunks(chunks)) if (!(yield* sendChunk(stream, chunk))) return
  stream.end()
}

function* sendChunk(stream: ResponseStream, chunk: BodyChunk): Flow<boolean> {
  if (byteLengthOf(chunk) > 0) return yield* stream.send(concatBytes(chunk))
  yield* sleep('monotonic', 0)
  return true
}

function byteLengthOf(chunk: BodyChunk): number {
  let bytes = 0
  for (const part of chunk) bytes += part.length
  return bytes
}

/** Joins a chunked body into one buffer, for consumers that cannot handle chunks. */
export function* joinChunks(reply: HttpReply): Flow<HttpReply> {
  const { chunks, ...whole } = reply
  if (chunks === undefined) return reply
  const first = chunks.next()
  const parts = [...first.value]
  if (!first.done) {
    for (const chunk of iterateChunks(chunks)) {
      for (const part of chunk) parts.push(part)
      yield* sleep('monotonic', 0)
    }
  }
  return { ...whole, body: concatBytes(parts) }
}

/** A smaller response fits in a socket's buffer, and upstream compresses larger ones. */
const largeResponseBytes = 128 << 10
const sendTimeoutMs = 60_000

function responseOf(
  request: HttpRequest,
  reply: HttpReply,
  warnings: readonly string[],
  filterHeaders?: FilterHeaders
): HttpResponse {
  const headers = responseHeadersOf(reply, warnings, filterHeaders)
  return { id: request.id, status: reply.status, headers, body: request.method === 'HEAD' ? emptyBody : reply.body }
}

function encodeForClient(
  request: HttpRequest,
  { reply, form }: RequestResult,
  protobuf: ProtobufCodec | undefined
): HttpReply {
  if (form === 'forwarded') return reply
  const isProtobuf = form === undefined ? prefersProtobuf(request.headers.accept) : form === 'protobuf'
  if (isProtobuf && protobuf !== undefined) return toProtobufReply(reply, protobuf)
  return wantsPrettyPrint(request) ? prettyPrintReply(reply) : reply
}

export function errorReply(ctx: ServerContext, error: unknown): HttpReply {
  if (error instanceof StatusError) {
    const retryAfter = error.status.details?.retryAfterSeconds
    const reply = statusReply(error.status)
    return retryAfter === undefined ? reply : { ...reply, headers: { 'retry-after': String(retryAfter) } }
  }
  ctx.log('request failed', { detail: error instanceof Error ? (error.stack ?? error.message) : String(error) })
  return statusReply(errors.internalError(error instanceof Error ? error.message : String(error)).status)
}
