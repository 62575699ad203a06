// Sends one of the server's own writes, and retries it after a 5xx or 404 response, for at most `triesMax` attempts.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { LoopbackClient } from '../context/loopback.js'

const retryMs = 200
const triesMax = 150 // This allows for a store outage of 30 seconds. The next apiserver to start tries again.

export function* writeWithRetry(
  send: LoopbackClient,
  method: 'POST' | 'PATCH',
  path: string,
  object: object
): Flow<void> {
  for (let tries = 0; tries < triesMax; tries++) {
    const status = yield* send(method, path, object)
    // The write succeeded, the object already exists, or the rejection is permanent.
    if (status < 500 && status !== 404) return
    yield* sleep('monotonic', retryMs)
  }
}
