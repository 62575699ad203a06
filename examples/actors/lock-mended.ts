// The fixed version of lock.ts, with fencing: the counter remembers the highest token that it has seen, and rejects
// lower ones.

import { type Actor, defineSystem, refuse, start } from 'kabuki/actors'
import system, { type Counter, counter } from './lock.js'

const fenced: Actor<Counter, void, { value: number; writes: number; fence: number }> = {
  init: () => ({ value: 0, writes: 0, fence: 0 }),
  on: {
    read(ctx, state, body) {
      if (body.fence < state.fence) return refuse('stale token')
      state.fence = body.fence // Earlier lock holders can no longer change the value that this one reads.
      return counter.on.read(ctx, state, body)
    },
    write(ctx, state, body) {
      if (body.fence < state.fence) return refuse('stale token')
      return counter.on.write(ctx, state, body)
    }
  }
}

export default defineSystem({ ...system, machines: { ...system.machines, storage: { counter: start(fenced) } } })
