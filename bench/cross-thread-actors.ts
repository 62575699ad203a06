// The wire benchmark has two actors. The driver sends asks and tells, and the peer replies to the asks and counts the
// tells.

import { type Actor, type AnyActor, ask, type DeferredReply, type Flow, type Ref } from '../lib/runtime/actor/index.js'
import { samplePod } from './sample-pod.js'

export interface PeerProtocol {
  range(query: { readonly n: number }): { readonly ok: number; readonly n: number }
  /** Counts a one-way message. After every `creditEvery` messages, the peer grants the sender more credit. */
  event(item: unknown): void
}

export interface DriverProtocol {
  /** Replies with the elapsed milliseconds once all asks have completed. */
  asks(run: { readonly to: string; readonly count: number; readonly inFlight: number }): number
  tells(run: { readonly to: string; readonly count: number; readonly as: 'bytes' | 'object' }): number
  more(): void
  credit(count: number): void
}

export const creditEvery = 4096
const creditWindow = 4 * creditEvery
const tellsPerTurn = 256
const askTimeoutMs = 5000

export const peer: Actor<PeerProtocol, void, { received: number }> = {
  name: 'peer',
  mailboxMax: 1 << 20,
  init: () => ({ received: 0 }),
  on: {
    range: (_ctx, _state, { n }) => ({ ok: 1, n: n + 1 }),
    event(ctx, state) {
      if (++state.received % creditEvery === 0) ctx.tell(ctx.from as Ref<DriverProtocol>, 'credit', creditEvery)
    }
  }
}

interface TellRun {
  readonly later: DeferredReply<number>
  readonly startMs: number
  readonly to: string
  readonly items: readonly unknown[]
  toSend: number
  credit: number
  unacknowledged: number
}

const items = {
  bytes: [new TextEncoder().encode(JSON.stringify(samplePod(0)))],
  object: Array.from({ length: 1024 }, (_, i) => samplePod(i))
}

export const driver: Actor<DriverProtocol, void, { run: TellRun | undefined }> = {
  name: 'driver',
  init: () => ({ run: undefined }),
  on: {
    asks(ctx, _state, { to, count, inFlight }) {
      const deferredReply = ctx.defer()
      const startMs = ctx.nowMs
      let started = 0
      let ended = 0
      function* sendAsks(): Flow<void> {
        while (started < count) {
          yield* ask(to as Ref<PeerProtocol>, askTimeoutMs, 'range', { n: started++ })
          if (++ended === count) ctx.reply(deferredReply, ctx.nowMs - startMs)
        }
      }
      for (let i = 0; i < inFlight; i++) ctx.run(sendAsks())
      return deferredReply
    },
    tells(ctx, state, { to, count, as }) {
      const deferredReply = ctx.defer()
      state.run = {
        later: deferredReply,
        startMs: ctx.nowMs,
        to,
        items: items[as],
        toSend: count,
        credit: creditWindow,
        unacknowledged: count
      }
      ctx.tell(ctx.self, 'more')
      return deferredReply
    },
    more(ctx, { run }) {
      if (run === undefined) return
      const batchSize = Math.min(tellsPerTurn, run.toSend, run.credit)
      for (let i = 0; i < batchSize; i++)
        ctx.tell(run.to as Ref<PeerProtocol>, 'event', run.items[(run.toSend - i) % run.items.length])
      run.toSend -= batchSize
      run.credit -= batchSize
      if (run.toSend > 0 && run.credit > 0) ctx.tell(ctx.self, 'more')
    },
    credit(ctx, state, count) {
      const { run } = state
      if (run === undefined) return
      const wasBlocked = run.credit === 0
      run.credit += count
      run.unacknowledged -= count
      if (run.unacknowledged === 0) ctx.reply(run.later, ctx.nowMs - run.startMs)
      else if (wasBlocked) ctx.tell(ctx.self, 'more')
    }
  }
}

export const load = async (name: string): Promise<AnyActor> => (name === 'peer' ? peer : driver) as unknown as AnyActor
