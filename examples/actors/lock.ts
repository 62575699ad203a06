// A lease-based lock without fencing. Two workers take the lock before they increment a counter, but an increment can
// still be lost.
//
//   kabuki run lock.ts    passes
//   kabuki sim lock.ts    finds the bug; lock-mended.ts fixes it

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  type Flow,
  refuse,
  sleep,
  start
} from 'kabuki/actors'

const leaseMs = 300
const workMs = 200
const timeoutMs = 200

// The lock expires, so that a dead worker cannot hold it forever. Each grant returns an increasing number, the fencing
// token `fence`.

interface Lock {
  acquire(): number
  release(body: { fence: number }): void
}

const lock: Actor<Lock, void, { fence: number; untilMs: number }> = {
  init: ctx => ({ fence: 0, untilMs: ctx.nowMs }),
  on: {
    acquire(ctx, state) {
      if (ctx.nowMs < state.untilMs) return refuse('taken')
      state.untilMs = ctx.nowMs + leaseMs
      return ++state.fence
    },
    release(ctx, state, { fence }) {
      if (fence === state.fence) state.untilMs = ctx.nowMs
    }
  }
}

// The bug: the counter accepts every request and never checks the token.

export interface Counter {
  read(body: { fence: number }): number
  write(body: { fence: number; value: number }): void
}

export const counter: Actor<Counter, void, { value: number; writes: number }> = {
  init: () => ({ value: 0, writes: 0 }),
  on: {
    read: (_ctx, state) => state.value,
    write(ctx, state, { value }) {
      state.value = value
      state.writes++
      ctx.show({ value, writes: state.writes })
    }
  }
}

// A worker acquires the lock, reads the counter, works for a moment, writes the new value and releases the lock.

const lockAt: Address<Lock> = 'service/lock'
const counterAt: Address<Counter> = 'storage/counter'

const worker: Actor = { init: ctx => ctx.run(work(ctx)), on: {} }

function* work(ctx: Context): Flow {
  for (let added = 0; ;) {
    ctx.show({ added })
    yield* sleep(50 + ctx.random() * 100)
    if (yield* addOne(ctx)) added++
  }
}

function* addOne(ctx: Context): Flow<boolean> {
  const granted = yield* ask(lockAt, timeoutMs, 'acquire')
  if (!granted.ok) return false
  const fence = granted.value
  const read = yield* ask(counterAt, timeoutMs, 'read', { fence })
  if (!read.ok) return false
  yield* sleep(workMs)
  const written = yield* ask(counterAt, timeoutMs, 'write', { fence, value: read.value + 1 })
  ctx.tell(lockAt, 'release', { fence })
  return written.ok
}

export default defineSystem({
  machines: {
    service: { lock: start(lock) },
    storage: { counter: start(counter) },
    ann: { worker: start(worker) },
    bob: { worker: start(worker) }
  },
  faults: ['pause', 'cut'],
  always: {
    'every write adds one': facts => facts[counterAt]?.value === facts[counterAt]?.writes
  },
  eventually: {
    'both workers go on': (facts, atHealing) =>
      ['ann/worker', 'bob/worker'].every(at => Number(facts[at]?.added) > Number(atHealing[at]?.added) + 1)
  }
})
