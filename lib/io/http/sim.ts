// Implements the HTTP port for the simulator. Simulated clients are actors that send messages, so no HTTP request ever
// arrives.

import type { Actor, Rejection } from '../../runtime/actor/index.js'
import { reject } from '../../runtime/actor/index.js'
import type { HttpProtocol } from './protocol.js'

/** Creates a port that accepts every `listen` and never delivers a request. */
export function createSimulatedHttpPort(): Actor<HttpProtocol, void, null> {
  const ignore = (): void => undefined
  const rejectNotFound = (): Rejection => reject('not found', 'nobody asks over HTTP here')
  return {
    name: 'http',
    init: () => null,
    on: {
      listen: (_ctx, _state, { port }) => ({ port: port === 0 ? 1 : port }),
      closeListener: ignore,
      identify: ignore,
      drain: () => ({ connections: 0 }),
      respond: ignore,
      begin: ignore,
      write: ignore,
      end: ignore,
      abort: ignore,
      authenticated: ignore,
      resetConnection: ignore,
      dropConnection: ignore,
      relay: rejectNotFound,
      converse: rejectNotFound,
      hear: () => ({ kind: 'gone' }),
      say: rejectNotFound,
      conclude: ignore,
      forward: rejectNotFound
    }
  }
}
