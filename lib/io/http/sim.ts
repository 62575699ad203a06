// Implements the HTTP port for the simulator. Simulated clients are actors that send messages, so no HTTP request ever arrives.

import type { Actor, Refusal } from '../../runtime/actor/index.js'
import { refuse } from '../../runtime/actor/index.js'
import type { HttpProtocol } from './protocol.js'

/** Creates a port that accepts every `listen` and never delivers a request. */
export function httpPortOf(): Actor<HttpProtocol, void, null> {
  const nobody = (): void => undefined
  const absent = (): Refusal => refuse('not found', 'nobody asks over HTTP here')
  return {
    name: 'http',
    init: () => null,
    on: {
      listen: (_ctx, _state, { port }) => ({ port: port === 0 ? 1 : port }),
      closeListener: nobody,
      identify: nobody,
      respond: nobody,
      begin: nobody,
      write: nobody,
      end: nobody,
      abort: nobody,
      authenticated: nobody,
      resetConnection: nobody,
      dropConnection: nobody,
      relay: absent,
      converse: absent,
      hear: () => ({ kind: 'gone' }),
      say: absent,
      conclude: nobody,
      forward: absent
    }
  }
}
