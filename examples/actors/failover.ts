// A primary and a backup with a split-brain bug. Each continues alone when the other stops responding, so clients read
// stale values.
//
//   kabuki run failover.ts    passes
//   kabuki sim failover.ts    finds the bug; failover-mended.ts fixes it

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  doubt,
  type Flow,
  record,
  refuse,
  sleep,
  start
} from 'kabuki/actors'

const heartbeatMs = 100
const silenceMs = 400 // A server assumes that its peer is dead after this long without a message.
const clientTimeoutMs = 500

interface Server {
  put(body: { value: string }): void
  get(): string | null
  /** The primary's complete state. This message is also the heartbeat. */
  copy(body: { version: number; value: string | null }): void
}

interface State {
  role: 'primary' | 'backup' | 'alone'
  peer: Address<Server>
  version: number
  value: string | null
}

/** `mayGoAlone` decides whether a server continues without its unresponsive peer. The peer never rejoins. */
export function serverThat(
  mayGoAlone: (ctx: Context) => Flow<boolean>
): Actor<Server, Pick<State, 'role' | 'peer'>, State> {
  function* goAlone(ctx: Context, state: State): Flow<boolean> {
    if (!(yield* mayGoAlone(ctx))) return false
    if (state.role !== 'alone') ctx.log('goes on alone')
    state.role = 'alone'
    ctx.show({ role: state.role })
    return true
  }

  /** Returns true if any server that handles later requests has the current state. Reads wait for this too. */
  function* replicate(ctx: Context, state: State): Flow<boolean> {
    if (state.role === 'alone') return true
    const copied = yield* ask(state.peer, silenceMs, 'copy', { version: state.version, value: state.value })
    return copied.ok || (yield* goAlone(ctx, state))
  }

  return {
    init(ctx, { role, peer }) {
      ctx.show({ role })
      ctx.timer(role === 'primary' ? 'heartbeat' : 'silence', role === 'primary' ? heartbeatMs : 2 * silenceMs)
      return { role, peer, version: 0, value: null }
    },
    on: {
      *put(ctx, state, { value }) {
        if (state.role === 'backup') return refuse('not the primary')
        state.version++
        state.value = value
        return (yield* replicate(ctx, state)) ? undefined : doubt('no backup')
      },
      *get(ctx, state) {
        if (state.role === 'backup') return refuse('not the primary')
        const { value } = state
        return (yield* replicate(ctx, state)) ? value : refuse('no backup')
      },
      copy(ctx, state, copy) {
        if (state.role !== 'backup') return refuse('not a backup')
        if (copy.version > state.version) Object.assign(state, copy)
        return ctx.timer('silence', silenceMs)
      }
    },
    timers: {
      *heartbeat(ctx, state) {
        yield* replicate(ctx, state)
        if (state.role === 'primary') ctx.timer('heartbeat', heartbeatMs)
      },
      *silence(ctx, state) {
        if (state.role === 'backup' && !(yield* goAlone(ctx, state))) ctx.timer('silence', silenceMs)
      }
    }
  }
}

// The bug: an unresponsive peer is not necessarily dead.
// biome-ignore lint/correctness/useYield: this version sends no request
const server = serverThat(function* () {
  return true
})

// Each client reads and writes at a random server. `record` passes each call to the linearizability checker.

const client: Actor<object, string> = { init: (ctx, name) => ctx.run(call(ctx, name)), on: {} }

function* call(ctx: Context, name: string): Flow {
  for (let calls = 1, served = 0; ; calls++) {
    ctx.show({ served })
    yield* sleep(20 + ctx.random() * 100)
    const to: Address<Server> = ctx.random() < 0.5 ? 'east/server' : 'west/server'
    const value = `${name} ${calls}`
    const outcome =
      ctx.random() < 0.5
        ? yield* record({ read: 'x' }, ask(to, clientTimeoutMs, 'get'))
        : yield* record({ write: 'x', value }, ask(to, clientTimeoutMs, 'put', { value }))
    if (outcome.ok) served++
  }
}

export default defineSystem({
  machines: {
    east: { server: start(server, { role: 'primary', peer: 'west/server' }) },
    west: { server: start(server, { role: 'backup', peer: 'east/server' }) },
    ann: { client: start(client, 'ann') },
    bob: { client: start(client, 'bob') }
  },
  faults: ['cut', 'pause', 'lose', 'reorder'],
  eventually: {
    'both clients are served': (facts, atHealing) =>
      ['ann/client', 'bob/client'].every(at => Number(facts[at]?.served) > Number(atHealing[at]?.served) + 1)
  }
})
