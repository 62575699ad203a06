// A register that three clients cache under leases. Sections refer to Gray and Cheriton, "Leases: An Efficient
// Fault-Tolerant Mechanism for Distributed File Cache Consistency" (1989). The server delays a write until every lease
// is released or has expired. Leases assume that clocks run at the same rate, so the clock faults are left out.

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  type Flow,
  type Outcome,
  record,
  type System,
  sleep,
  start,
  until
} from 'kabuki/actors'
import type { BugOf } from './index.js'

type Bug = BugOf<'leases'>

const leaseMs = 500
const marginMs = 10 // A client stops using its lease this long before it expires.
const recallMs = 50
const requestMs = 200
const writeShare = 0.1

interface Server {
  /** Grants no lease while a write is waiting. Lease IDs increase. */
  read(): { value: string | null; lease: number | null }
  /** `sequence` counts the writes of one client, so that a retry is applied only once. */
  write(body: { sequence: number; value: string }): void
  release(body: { lease: number }): void
}

interface Client {
  recall(body: { lease: number }): void
}

const serverAddress: Address<Server> = 'storage/server'

interface ServerState {
  bug: Bug | undefined
  value: string | null
  sequences: Record<string, number>
  lastLease: number
  leases: { holder: Address<Client>; id: number; untilMs: number }[]
  /** Leases granted before a restart may be valid until this time. */
  recoveredMs: number
  waitingWrites: number
}

const save = (ctx: Context<ServerState>, { value, sequences, lastLease }: ServerState): void =>
  ctx.save({ value, sequences, lastLease })
const publishFacts = (ctx: Context<ServerState>, { value, leases }: ServerState): void =>
  ctx.show({ value, holders: leases.map(({ holder }) => holder) })

function* recallLeases(ctx: Context<ServerState>, state: ServerState): Flow {
  if (ctx.nowMs < state.recoveredMs) yield* sleep(state.recoveredMs - ctx.nowMs)
  for (;;) {
    state.leases = state.leases.filter(({ untilMs }) => untilMs > ctx.nowMs)
    if (state.leases.length === 0) return
    for (const { holder, id } of state.leases) ctx.tell(holder, 'recall', { lease: id })
    yield* until(() => state.leases.length === 0, recallMs)
  }
}

const server: Actor<Server, { bug: Bug | undefined }, ServerState> = {
  init(ctx, { bug }, saved) {
    // After a crash, the server must delay writes for the longest term that it has granted (section 2). With the bug,
    // ann gets a lease and the server restarts. bob writes at once, and ann reads a stale value from her cache.
    const recoveredMs = ctx.nowMs + (saved === undefined || bug === 'restart-forgets-leases' ? 0 : leaseMs)
    const state: ServerState = {
      bug,
      value: null,
      sequences: {},
      lastLease: 0,
      leases: [],
      recoveredMs,
      waitingWrites: 0,
      ...saved
    }
    publishFacts(ctx, state)
    return state
  },
  on: {
    read(ctx, state) {
      if (state.waitingWrites > 0) return { value: state.value, lease: null }
      const lease = { holder: ctx.from, id: ++state.lastLease, untilMs: ctx.nowMs + leaseMs }
      state.leases = [...state.leases.filter(({ holder }) => holder !== ctx.from), lease]
      save(ctx, state)
      publishFacts(ctx, state)
      return { value: state.value, lease: lease.id }
    },
    *write(ctx, state, { sequence, value }) {
      state.waitingWrites++
      yield* recallLeases(ctx, state)
      state.waitingWrites--
      if (sequence <= (state.sequences[ctx.from] ?? 0)) return
      state.sequences[ctx.from] = sequence
      state.value = value
      save(ctx, state)
      publishFacts(ctx, state)
    },
    release(ctx, state, { lease }) {
      // A release must name its lease, as an unlock must name its lock's token. With the bug, ann's delayed release
      // ends her next lease. bob then writes without a recall, and ann reads a stale value from her cache.
      const matchesAnyLease = state.bug === 'late-release'
      state.leases = state.leases.filter(({ holder, id }) => holder !== ctx.from || !(matchesAnyLease || id === lease))
      publishFacts(ctx, state)
    }
  }
}

interface ClientState {
  bug: Bug | undefined
  writes: number
  cache: { value: string | null; lease: number; untilMs: number } | null
  /** The newest lease that was recalled. */
  recalled: number
}

function* read(ctx: Context<ClientState>, state: ClientState): Flow<Outcome<string | null>> {
  if (state.cache !== null && ctx.nowMs < state.cache.untilMs) return { ok: true, value: state.cache.value }
  const sentMs = ctx.nowMs
  const outcome = yield* ask(serverAddress, requestMs, 'read')
  if (!outcome.ok) return outcome
  const { value, lease } = outcome.value
  // The time that a grant takes to arrive must shorten the term (section 3.1). With the bug, ann's grant is delayed and
  // the recalls do not reach her. The lease expires at the server, bob writes, and ann reads a stale value from her
  // cache.
  const fromMs = state.bug === 'term-from-response' ? ctx.nowMs : sentMs
  // This is the race between a callback and a fetch in AFS and NFSv4.1 (RFC 8881, section 2.10.6.3). With the bug, the
  // recall overtakes the grant, and ann releases the lease. The grant then arrives, bob's write completes, and ann
  // reads a stale value from her cache.
  const isValid = lease !== null && (state.bug === 'recall-overtakes-grant' || lease > state.recalled)
  state.cache = isValid ? { value, lease, untilMs: fromMs + leaseMs - marginMs } : null
  return { ok: true, value }
}

function* write(sequence: number, value: string): Flow<Outcome<void>> {
  for (;;) {
    const outcome = yield* ask(serverAddress, leaseMs + requestMs, 'write', { sequence, value })
    if (outcome.ok) return outcome
    yield* sleep(recallMs)
  }
}

function* runClient(ctx: Context<ClientState>, state: ClientState): Flow {
  for (;;) {
    ctx.show({ writes: state.writes, lease: state.cache?.lease, value: state.cache?.value })
    yield* sleep(30 + ctx.random() * 60)
    if (ctx.random() < writeShare) {
      const value = `${ctx.self.split('/')[0]}-${++state.writes}`
      ctx.save({ writes: state.writes })
      yield* record({ write: 'x', value }, write(state.writes, value))
    } else yield* record({ read: 'x' }, read(ctx, state))
  }
}

const client: Actor<Client, { bug: Bug | undefined }, ClientState> = {
  init(ctx, { bug }, saved) {
    const state: ClientState = { bug, writes: 0, cache: null, recalled: 0, ...saved }
    ctx.run(runClient(ctx, state))
    return state
  },
  on: {
    recall(ctx, state, { lease }) {
      state.recalled = Math.max(state.recalled, lease)
      if (state.cache !== null && state.cache.lease <= lease) state.cache = null
      ctx.tell(serverAddress, 'release', { lease })
    }
  }
}

export const systemOf = (bug?: Bug): System =>
  defineSystem({
    machines: {
      storage: { server: start(server, { bug }) },
      ann: { client: start(client, { bug }) },
      bob: { client: start(client, { bug }) },
      cat: { client: start(client, { bug }) }
    },
    faults: ['kill', 'pause', 'cut', 'slow', 'lose', 'duplicate', 'reorder', 'slow-disk', 'fill-disk', 'fail-disk'],
    eventually: {
      'writes complete again': (facts, atHealing) => facts[serverAddress]?.value !== atHealing[serverAddress]?.value
    }
  })
