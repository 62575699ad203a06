// Lets promise-based code send requests to the actors of a runtime. The client is itself an actor in the main thread,
// so its messages are delivered, fail and time out like any others.

import type { Actor, AnyActor, Dispatcher, Envelope, Flow } from '../../actor/index.js'

export const clientAddress = 'root/client'

interface ClientProtocol {
  perform(flow: () => Flow<void>): void
}

const client: Actor<ClientProtocol, void, null> = {
  name: 'client',
  init: () => null,
  guarded: true,
  keepsRealTime: true,
  on: {
    perform: (ctx, _state, flow) => void ctx.run(flow())
  }
}

/**
 * Returns an envelope that makes the client run a flow, and a promise for the flow's result. The flow must not throw.
 */
export function prepareClientFlow<V>(
  dispatcher: Dispatcher,
  work: () => Flow<V>
): { envelope: Envelope; outcome: Promise<V> } {
  if (!dispatcher.isRunning(clientAddress))
    dispatcher.start(clientAddress, client as unknown as AnyActor, undefined, undefined)
  const { promise: outcome, resolve: settle } = Promise.withResolvers<V>()
  function* flow(): Flow<void> {
    settle(yield* work())
  }
  const self = { from: clientAddress, to: clientAddress }
  return {
    envelope: { kind: 'tell', ...self, incarnation: 0, id: 0, type: 'perform', body: flow, count: 0, stamp: 0 },
    outcome
  }
}
