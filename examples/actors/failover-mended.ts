// The fixed version of failover.ts: a server continues alone only if a witness on a third machine agrees.
// The witness agrees only to the first server that asks.

import { type Actor, type Address, ask, defineSystem, start } from 'kabuki/actors'
import system, { serverThat } from './failover.js'

interface Witness {
  claim(): boolean
}

const witness: Actor<Witness, void, { winner?: string }> = {
  init: () => ({}),
  on: {
    claim(ctx, state) {
      state.winner ??= ctx.from
      return state.winner === ctx.from
    }
  }
}

const witnessAt: Address<Witness> = 'north/witness'

const server = serverThat(function* () {
  const claimed = yield* ask(witnessAt, 200, 'claim')
  return claimed.ok && claimed.value
})

export default defineSystem({
  ...system,
  machines: {
    ...system.machines,
    east: { server: start(server, { role: 'primary', peer: 'west/server' }) },
    west: { server: start(server, { role: 'backup', peer: 'east/server' }) },
    north: { witness: start(witness) }
  }
})
