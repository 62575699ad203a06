// Avoids the cost of an unused error. Node creates an `Error`, with a stack trace, for each HTTP/2 stream that closes
// before its last bytes are flushed, and never reports it. That is a quarter of the cost of a short response.

import type { ServerHttp2Stream } from 'node:http2'

const sharedCloseError = new Error('the stream is over')

/** Gives the stream a preallocated error when it is destroyed. Nothing may wait for the stream to finish. */
export function reuseCloseError(stream: ServerHttp2Stream): void {
  stream._destroy = destroyWithSharedError
}

function destroyWithSharedError(this: ServerHttp2Stream, error: Error | null, done: () => void): void {
  const { _writableState: state } = this as { readonly _writableState?: { errored?: unknown } }
  if (state?.errored === null) state.errored = sharedCloseError
  Object.getPrototypeOf(this)._destroy.call(this, error, done)
}
