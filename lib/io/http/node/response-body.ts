// Sends a complete response body. A body of many chunks is sent in batches, each after the previous one has been
// flushed, because concatenating a list of several megabytes would take longer than sending it.

import type { Writable } from 'node:stream'
import type { HttpResponse } from '../index.js'

export type ResponseBody = HttpResponse['body']

/**
 * The socket concatenates the chunks of a write, and from 128 KB on, malloc maps new pages for that every time. That
 * would be a third of the cost of a large list.
 */
const batchBytesMax = 112 << 10

export const byteLengthOf = (body: ResponseBody): number =>
  body instanceof Uint8Array ? body.length : body.reduce((sum, chunk) => sum + chunk.length, 0)

/** Writes the body and ends the response. */
export function sendBody(response: Writable, body: ResponseBody): void {
  if (body instanceof Uint8Array) response.end(body)
  else sendBatch(response, body, 0)
}

function sendBatch(response: Writable, chunks: readonly Uint8Array[], start: number): void {
  let last = start
  let bytes = chunks[start]?.length ?? 0
  response.cork()
  for (; last + 1 < chunks.length; last++) {
    bytes += (chunks[last + 1] as Uint8Array).length
    if (bytes > batchBytesMax) break
    response.write(chunks[last])
  }
  const sendRest = (error: unknown): void => {
    if (!error && !response.destroyed) sendBatch(response, chunks, last + 1)
  }
  if (last + 1 < chunks.length) response.write(chunks[last], sendRest)
  else response.end(chunks[last])
  response.uncork()
}
