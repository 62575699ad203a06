// Spared error: Node makes one, with its stack, for each HTTP/2 stream that closes before its last bytes have left, and shows it to nobody. That is a
// quarter of what a short answer costs.

import type { ServerHttp2Stream } from 'node:http2'

const over = new Error('the stream is over')

/** To be called when a stream has closed, if nobody else waits for its end: Node makes no error where there is one. */
export function spareError(stream: ServerHttp2Stream): void {
  const { _writableState: state } = stream as { readonly _writableState?: { errored?: unknown } }
  if (state?.errored === null) state.errored = over
}
