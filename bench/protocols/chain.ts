// Chain replication of one register, with a master, three replicas and two clients. Sections refer to van Renesse and
// Schneider, "Chain Replication for Supporting High Throughput and Availability" (2004). The paper assumes reliable
// links and a perfect failure detector. Here, replicas retransmit, each chain has an epoch, and the tail reads under a
// lease, which assumes that clocks run at the same rate.

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  doubt,
  type Flow,
  type Outcome,
  record,
  refuse,
  type System,
  sleep,
  start,
  until
} from 'kabuki/actors'
import type { BugOf } from './index.js'

type Bug = BugOf<'chain'>

const heartbeatMs = 50
const leaseMs = 250
const failedAfterMs = 300 // The master removes a replica only after its lease has expired.
const requestMs = 200
const updatesMax = 4_000 // The history is never compacted. This is enough for a run of four minutes.

interface Config {
  epoch: number
  chain: Address<Replica>[]
  /** A replica that is copying the tail's history. Meanwhile the tail neither reads nor commits. */
  joiner: Address<Replica> | null
}

interface Master {
  /** `copiedIn` is the epoch in which a joiner got the tail's history. */
  heartbeat(body: { copiedIn: number }): Config
  locate(): Config
}

interface Replica {
  write(body: { value: string }): void
  read(): string | null
  /** `updates` follow the first `after` updates of the history. */
  forward(body: { epoch: number; after: number; updates: string[] }): void
  acknowledge(body: { epoch: number; received: number; committed: number }): void
  copy(body: { epoch: number; history: string[] }): void
}

const masterAddress: Address<Master> = 'control/master'
const replicas: Address<Replica>[] = ['r1/replica', 'r2/replica', 'r3/replica']
const clients = ['ann/client', 'bob/client']

interface MasterState {
  config: Config
  heardMs: Record<string, number>
}

function reconfigure(
  ctx: Context<MasterState>,
  state: MasterState,
  chain: Config['chain'],
  joiner: Config['joiner']
): void {
  state.config = { epoch: state.config.epoch + 1, chain, joiner }
  ctx.save({ config: state.config })
  ctx.show({ ...state.config })
}

const master: Actor<Master, void, MasterState, 'check'> = {
  init(ctx, _args, saved) {
    const config = saved?.config ?? { epoch: 1, chain: replicas, joiner: null }
    ctx.show({ ...config })
    ctx.timer('check', heartbeatMs)
    return { config, heardMs: Object.fromEntries(replicas.map(address => [address, ctx.nowMs])) }
  },
  timers: {
    check(ctx, state) {
      const { chain, joiner } = state.config
      const hasFailed = (address: string): boolean => ctx.nowMs - (state.heardMs[address] ?? 0) > failedAfterMs
      const failed = chain.length > 1 ? chain.find(hasFailed) : undefined
      const others = chain.filter(address => address !== failed)
      if (failed !== undefined || (joiner !== null && hasFailed(joiner))) reconfigure(ctx, state, others, null)
      ctx.timer('check', heartbeatMs)
    }
  },
  on: {
    heartbeat(ctx, state, { copiedIn }) {
      const { epoch, chain, joiner } = state.config
      state.heardMs[ctx.from] = ctx.nowMs
      if (joiner === ctx.from && copiedIn === epoch) reconfigure(ctx, state, [...chain, joiner], null)
      else if (joiner === null && !chain.includes(ctx.from)) reconfigure(ctx, state, chain, ctx.from)
      return state.config
    },
    locate: (_ctx, state) => state.config
  }
}

interface State {
  bug: Bug | undefined
  /** Every value that was written. Values are unique, so they also identify the requests. */
  history: string[]
  config: Config
  leaseUntilMs: number
  copiedIn: number
  /**
   * `received` counts the updates that the successor is known to have, and `committed` counts those that the tail has.
   */
  received: number
  committed: number
}

type Ctx = Context<State>

function neighbour(ctx: Ctx, { config: { chain } }: State, offset: 1 | -1): Address<Replica> | undefined {
  return chain.includes(ctx.self) ? chain[chain.indexOf(ctx.self) + offset] : undefined
}

const isTail = (ctx: Ctx, { config }: State): boolean => config.chain.at(-1) === ctx.self && config.joiner === null

const publishFacts = (ctx: Ctx, { config, history, committed }: State): void =>
  ctx.show({ epoch: config.epoch, updates: history.length, committed, value: history.at(-1) })

function forward(ctx: Ctx, state: State): void {
  const { config, history, received } = state
  const successor = neighbour(ctx, state, 1)
  if (successor !== undefined && state.committed < history.length)
    ctx.tell(successor, 'forward', { epoch: config.epoch, after: received, updates: history.slice(received) })
}

function acknowledge(ctx: Ctx, state: State): void {
  if (isTail(ctx, state)) state.committed = state.history.length
  const predecessor = neighbour(ctx, state, -1)
  if (predecessor !== undefined)
    ctx.tell(predecessor, 'acknowledge', {
      epoch: state.config.epoch,
      received: state.history.length,
      committed: state.committed
    })
  publishFacts(ctx, state)
}

function append(ctx: Ctx, state: State, updates: string[]): void {
  state.history.push(...updates)
  // The update propagation invariant (section 3) says that a replica has every update that its successor has. With the
  // bug, the head forwards x and restarts before it saves. It stores y at the same index, and mistakes the
  // acknowledgement of x for that of y. The client bob reads x, writes y, and reads x again.
  if (state.bug === 'forward-before-save') forward(ctx, state)
  ctx.save({ history: state.history })
  if (state.bug !== 'forward-before-save') forward(ctx, state)
}

function adoptConfig(ctx: Ctx, state: State, config: Config): void {
  state.config = config
  // Section 3, "Failure of Other Servers", requires that a new successor gets the updates that the tail has not
  // acknowledged. With the bug, r2 receives x and fails before x reaches r3. r1 sends r3 only the updates after x, so
  // r3 waits for x forever.
  if (state.bug !== 'pending-not-resent') state.received = state.committed
  acknowledge(ctx, state)
}

function* sendHeartbeats(ctx: Ctx, state: State): Flow {
  for (;;) {
    const sentMs = ctx.nowMs
    const outcome = yield* ask(masterAddress, requestMs, 'heartbeat', { copiedIn: state.copiedIn })
    if (outcome.ok) {
      state.leaseUntilMs = sentMs + leaseMs
      if (outcome.value.epoch > state.config.epoch) adoptConfig(ctx, state, outcome.value)
    }
    const { epoch, chain, joiner } = state.config
    if (joiner !== null && chain.at(-1) === ctx.self) ctx.tell(joiner, 'copy', { epoch, history: state.history })
    forward(ctx, state)
    yield* sleep(heartbeatMs)
  }
}

const replica: Actor<Replica, { bug: Bug | undefined }, State> = {
  init(ctx, { bug }, saved) {
    const config = { epoch: 0, chain: [], joiner: null }
    const state: State = {
      bug,
      history: [],
      config,
      leaseUntilMs: ctx.nowMs,
      copiedIn: 0,
      received: 0,
      committed: 0,
      ...saved
    }
    ctx.run(sendHeartbeats(ctx, state))
    return state
  },
  on: {
    *write(ctx, state, { value }) {
      if (state.config.chain[0] !== ctx.self) return refuse('not the head')
      if (state.history.length >= updatesMax) return refuse('the history is full')
      // An update is not idempotent (section 2), so a retry must not repeat it. With the bug, the response to ann's
      // write of x is lost, bob reads x and writes y, and ann's retry then writes x again.
      if (state.bug === 'retry-applied-twice' || !state.history.includes(value)) append(ctx, state, [value])
      if (isTail(ctx, state)) state.committed = state.history.length
      publishFacts(ctx, state)
      const index = state.history.lastIndexOf(value)
      yield* until(() => state.committed > index, requestMs)
      return state.committed > index && state.history[index] === value ? undefined : doubt('not committed')
    },
    read(ctx, state) {
      // Section 3 assumes that a removed server has stopped. With the bug, r3 is cut off from the master, which makes
      // r2 the tail. The client ann writes x, and bob then reads the earlier value from r3.
      const hasLease = state.bug === 'removed-tail-reads' || ctx.nowMs < state.leaseUntilMs
      return isTail(ctx, state) && hasLease ? (state.history.at(-1) ?? null) : refuse('not the tail')
    },
    forward(ctx, state, { epoch, after, updates }) {
      if (epoch !== state.config.epoch || after > state.history.length) return
      const fresh = updates.slice(state.history.length - after)
      if (fresh.length > 0) append(ctx, state, fresh)
      acknowledge(ctx, state)
    },
    acknowledge(ctx, state, { epoch, received, committed }) {
      if (epoch !== state.config.epoch) return
      state.received = Math.max(state.received, received)
      if (committed <= state.committed) return
      state.committed = committed
      acknowledge(ctx, state)
    },
    copy(ctx, state, { epoch, history }) {
      if (epoch !== state.config.epoch || state.copiedIn === epoch) return
      Object.assign(state, { history, copiedIn: epoch, received: state.committed })
      ctx.save({ history })
      publishFacts(ctx, state)
    }
  }
}

interface ClientState {
  writes: number
  chain: Address<Replica>[]
}

/** Repeats a request until it succeeds, and asks the master for the chain after each failure. */
function* withRetries<Value>(
  state: ClientState,
  end: 0 | -1,
  request: (to: Address<Replica>) => Flow<Outcome<Value>>
): Flow<Outcome<Value>> {
  for (;;) {
    const outcome = yield* request(state.chain.at(end) as Address<Replica>)
    if (outcome.ok) return outcome
    yield* sleep(heartbeatMs)
    const located = yield* ask(masterAddress, requestMs, 'locate')
    if (located.ok) state.chain = located.value.chain
  }
}

function* runClient(ctx: Context<ClientState>, state: ClientState): Flow {
  for (;;) {
    ctx.show({ writes: state.writes })
    yield* sleep(50 + ctx.random() * 100)
    if (ctx.random() < 0.5) {
      const read = withRetries(state, -1, tail => ask(tail, requestMs, 'read'))
      yield* record({ read: 'x' }, read)
    } else {
      const value = `${ctx.self.split('/')[0]}-${++state.writes}`
      ctx.save({ writes: state.writes })
      const write = withRetries(state, 0, head => ask(head, requestMs, 'write', { value }))
      yield* record({ write: 'x', value }, write)
    }
  }
}

const client: Actor<object, void, ClientState> = {
  init(ctx, _args, saved) {
    const state = { writes: 0, chain: replicas, ...saved }
    ctx.run(runClient(ctx, state))
    return state
  },
  on: {}
}

export const systemOf = (bug?: Bug): System =>
  defineSystem({
    machines: {
      control: { master: start(master) },
      r1: { replica: start(replica, { bug }) },
      r2: { replica: start(replica, { bug }) },
      r3: { replica: start(replica, { bug }) },
      ann: { client: start(client) },
      bob: { client: start(client) }
    },
    faults: ['kill', 'pause', 'cut', 'slow', 'lose', 'duplicate', 'reorder', 'slow-disk', 'fill-disk', 'fail-disk'],
    eventually: {
      'both clients write again': (facts, atHealing) =>
        clients.every(address => facts[address]?.writes > (atHealing[address]?.writes ?? 0) + 1)
    }
  })
