// Makes the addresses of this host's nodes and pods reachable from other hosts.

import { type ExposureStatus, socketsPort } from '../../io/sockets/index.js'
import { ask, type Context, type Flow, sleep } from '../../runtime/actor/index.js'
import { portTimeoutMs } from './timeouts-and-failure-limits.js'

const intervalMs = 500

/** Repeats forever, because an administrator may add the route for the range at any time. */
export function* exposeRange(
  ctx: Context<unknown>,
  range: string,
  onResult: (exposure: ExposureStatus) => void
): Flow<void> {
  for (;;) {
    const reply = yield* ask(ctx.port(socketsPort), portTimeoutMs, 'expose', { range })
    if (reply.ok) onResult(reply.value)
    yield* sleep('monotonic', intervalMs)
  }
}
