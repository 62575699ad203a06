// The trace benchmark uses the actors of the wire benchmark, plus a watcher that reads their trace.

import { tracePort } from '../lib/io/trace/index.js'
import { type Actor, type AnyActor, ask, type Flow, sleep } from '../lib/runtime/actor/index.js'
import { load as loadWire } from './cross-thread-actors.js'

export interface WatcherProtocol {
  /** Starts polling the trace, and continues until the actor exits. */
  watch(): void
}

const pollMs = 150 // The dashboard's server polls at the same interval.
const recordsMax = 10_000
const timeoutMs = 5_000

const watcher: Actor<WatcherProtocol, void, null> = {
  name: 'watcher',
  ports: [tracePort],
  init: () => null,
  on: {
    watch(ctx) {
      const trace = ctx.port(tracePort)
      ctx.tell(trace, 'watch', { isWatched: true })
      function* pollTrace(): Flow<void> {
        for (;;) {
          yield* ask(trace, timeoutMs, 'next', { recordsMax })
          yield* sleep('monotonic', pollMs)
        }
      }
      ctx.run(pollTrace())
    }
  }
}

export const load = async (name: string): Promise<AnyActor> =>
  name === 'watcher' ? (watcher as unknown as AnyActor) : loadWire(name)
