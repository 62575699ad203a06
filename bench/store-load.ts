// The load actor sends requests to a store as fast as the store replies, with a fixed number in flight, and reports the
// rate.
//
// This module is also the actor catalog of the benchmark's runtime. It loads all other actors from kabuki's own
// catalog.

import {
  type Actor,
  type AnyActor,
  ask,
  type Context,
  type Flow,
  type Outcome,
  open,
  type Ref,
  sleep
} from '../lib/runtime/actor/index.js'
import type { StoreMemberProtocol } from '../lib/store/member/index.js'
import type { StoreRef } from '../lib/store/storage/index.js'
import { quantile } from './measurement-rounds.js'
import { keyOf, watchedKeyOf, watchedRange } from './store-keys.js'

export interface StoreLoadArgs {
  readonly members: readonly string[]
}

export interface LoadProtocol {
  measure(phase: LoadPhase): PhaseRate
  /** Measures how fast puts are delivered to the given number of watchers on one member. */
  watched(run: { readonly watchers: number; readonly puts: number; readonly inFlight: number }): WatchRate
  leader(): LeaderInfo
  /** Replies once a member other than the lost leader has acknowledged a write. */
  writtenWithout(lost: LeaderInfo): void
}

export interface LeaderInfo {
  readonly leader: string
}

export interface LoadPhase {
  readonly op: 'put' | 'read' | 'serializable'
  readonly inFlight: number
  readonly forMs: number
}

export interface PhaseRate {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly failed: number
  /** The total number of replies, including those during the warm-up. */
  readonly answered: number
}

export interface WatchRate {
  readonly deliveriesPerSecond: number
  readonly delivered: number
}

type LoadContext = Context<LoadProtocol>

const valueBytes = 256
const askTimeoutMs = 5_000
const warmUpMs = 300 // The warm-up precedes each phase and is not measured.
const sampleEvery = 16
const leaderPauseMs = 5
const attemptTimeoutMs = 50
const attemptPauseMs = 2
const pollMs = 10
const watchedTimeoutMs = 30_000
const watchWindow = 256

const value = new Uint8Array(valueBytes).fill(120)

const load: Actor<LoadProtocol, StoreLoadArgs, StoreLoadArgs> = {
  name: 'load',
  init: (_ctx, args) => args,
  on: {
    *measure(ctx, { members }, phase) {
      return yield* measure(ctx, yield* findLeader(members), phase)
    },
    *watched(ctx, { members }, run) {
      return yield* measureWatches(ctx, yield* findLeader(members), run)
    },
    *leader(_ctx, { members }) {
      return { leader: yield* findLeader(members) }
    },
    *writtenWithout(_ctx, { members }, { leader }) {
      yield* writeToAnyMember(members.filter(member => member !== leader))
    }
  }
}

/** Finds the member that reports itself as the leader, because the leader handles writes fastest. */
function* findLeader(members: readonly string[]): Flow<StoreRef> {
  for (;;) {
    for (const member of members) {
      const status = yield* ask(member as string as Ref<StoreMemberProtocol>, attemptTimeoutMs, 'status')
      if (status.ok && status.value.leader === member) return member as string as StoreRef
    }
    yield* sleep('monotonic', leaderPauseMs)
  }
}

/**
 * Tries the members in turn until one accepts a write. The timeout is short, as for a client that wants to fail over
 * quickly.
 */
function* writeToAnyMember(members: readonly string[]): Flow<void> {
  for (let tries = 0; ; tries++) {
    const store = members[tries % members.length] as string as StoreRef
    const reply = yield* ask(store, attemptTimeoutMs, 'txn', put(keyOf(tries)))
    if (reply.ok) return
    yield* sleep('monotonic', attemptPauseMs)
  }
}

const put = (key: string) => ({ compares: [], success: [{ type: 'put' as const, key, value }], failure: [] })

function runOperation(store: StoreRef, op: LoadPhase['op'], number: number): Flow<Outcome<unknown>> {
  if (op === 'put') return ask(store, askTimeoutMs, 'txn', put(keyOf(number)))
  return ask(store, askTimeoutMs, 'range', {
    key: keyOf(number),
    ...(op === 'serializable' ? { serializable: true } : {})
  })
}

function* measure(ctx: LoadContext, store: StoreRef, { op, inFlight, forMs }: LoadPhase): Flow<PhaseRate> {
  const startMs = ctx.nowMs + warmUpMs
  const endMs = startMs + forMs
  const latencies: number[] = []
  let next = 0
  let done = 0
  let failed = 0
  let running = inFlight
  const runWorker = function* (): Flow<void> {
    for (let nowMs = ctx.nowMs; nowMs < endMs;) {
      const number = next++
      const sentMs = nowMs
      const reply = yield* runOperation(store, op, number)
      nowMs = ctx.nowMs
      if (!reply.ok) failed++
      else if (nowMs >= startMs && nowMs < endMs) {
        done++
        if (inFlight === 1 || number % sampleEvery === 0) latencies.push(nowMs - sentMs)
      }
    }
    running--
  }
  for (let index = 0; index < inFlight; index++) ctx.run(runWorker())
  while (running > 0) yield* sleep('monotonic', pollMs)
  return {
    perSecond: (done / forMs) * 1000,
    p50Ms: quantile(latencies, 0.5),
    p99Ms: quantile(latencies, 0.99),
    failed,
    answered: next
  }
}

function* measureWatches(
  ctx: LoadContext,
  store: StoreRef,
  { watchers, puts, inFlight }: { readonly watchers: number; readonly puts: number; readonly inFlight: number }
): Flow<WatchRate> {
  const counts = { delivered: 0, closing: false }
  const startRevision = (yield* revisionOf(store)) + 1
  for (let index = 0; index < watchers; index++) ctx.run(watcher(store, startRevision, counts))
  const startMs = ctx.nowMs
  let next = 0
  const runWorker = function* (): Flow<void> {
    while (next < puts) yield* ask(store, askTimeoutMs, 'txn', put(watchedKeyOf(next++)))
  }
  for (let index = 0; index < inFlight; index++) ctx.run(runWorker())
  while (counts.delivered < watchers * puts && ctx.nowMs < startMs + watchedTimeoutMs) yield* sleep('monotonic', 1)
  const tookMs = ctx.nowMs - startMs
  counts.closing = true
  // This put wakes the watchers, so that they notice the end of the run.
  yield* ask(store, askTimeoutMs, 'txn', put(watchedKeyOf(0)))
  return { deliveriesPerSecond: (counts.delivered / tookMs) * 1000, delivered: counts.delivered }
}

function* revisionOf(store: StoreRef): Flow<number> {
  const reply = yield* ask(store, askTimeoutMs, 'revision')
  return reply.ok ? reply.value.revision : 0
}

/** Counts watch events until the final put of the run wakes the watcher and it sees `closing`. */
function* watcher(
  store: StoreRef,
  startRevision: number,
  counts: { delivered: number; readonly closing: boolean }
): Flow<void> {
  const opened = yield* open(store, askTimeoutMs, 'watch', { ...watchedRange, startRevision }, watchWindow)
  if (!opened.ok) return
  for (;;) {
    const received = yield* opened.value.next(watchedTimeoutMs)
    if (received.kind !== 'items') return
    if (counts.closing) return opened.value.close()
    for (const { events } of received.items) counts.delivered += events.length
  }
}

export async function loadActor(name: string): Promise<AnyActor> {
  if (name === 'load') return load as unknown as AnyActor
  const productCatalog: { load(actor: string): Promise<AnyActor> } = await import(
    new URL('../bundle/catalog.js', import.meta.url).href
  )
  return productCatalog.load(name)
}
export { loadActor as load }
