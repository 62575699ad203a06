// Client: asks the actors of a runtime from outside, by promise. It is itself an actor of the main thread, so that its
// messages travel, fail and time out as everyone's do.

import type { Actor, AnyActor, Dispatcher, Envelope, Flow } from '../../actor/index.js'

export const clientAddress = 'root/client'

interface ClientProtocol {
  perform(flow: () => Flow<void>): void
}

const client: Actor<ClientProtocol, void, null> = {
  name: 'client',
  init: () => null,
  guarded: true,
  on: {
    perform: (ctx, _state, flow) => void ctx.run(flow())
  }
}

/** What lets the client perform a flow, which must not throw; and what that will come to. */
export function performing<V>(dispatcher: Dispatcher, work: () => Flow<V>): { envelope: Envelope; outcome: Promise<V> } {
  if (!dispatcher.lives(clientAddress)) dispatcher.start(clientAddress, client as unknown as AnyActor, undefined, undefined)
  let settle: (value: V) => void
  const outcome = new Promise<V>(resolve => {
    settle = resolve
  })
  function* flow(): Flow<void> {
    settle(yield* work())
  }
  const self = { from: clientAddress, to: clientAddress }
  return { envelope: { kind: 'tell', ...self, life: 0, id: 0, type: 'perform', body: flow, count: 0, stamp: 0 }, outcome }
}
