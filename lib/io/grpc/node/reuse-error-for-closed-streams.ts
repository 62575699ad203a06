// Avoids the cost of an unused error. Node creates an `Error`, with a stack trace, for each HTTP/2 stream that closes
// before its last bytes are flushed, and never reports it. That is a quarter of the cost of a short response.

import type { ServerHttp2Stream } from 'node:http2'

const sharedCloseError = new Error('the stream is over')

/**
 * Gives a closed stream a preallocated error, so that Node does not create one. Call this only if nothing else waits
 * for the stream to finish.
 */
export function setSharedCloseError(stream: ServerHttp2Stream): void {
  const { _writableState: state } = stream as { readonly _writableState?: { errored?: unknown } }
  if (state?.errored === null) state.errored = sharedCloseError
}
