// A primary and a backup with a split brain. Each goes on alone when the other is silent, and clients read what was long overwritten.
//
//   kabuki run failover.ts    passes
//   kabuki sim failover.ts    finds the bug; failover-mended.ts mends it

import { type Actor, type Address, ask, type Context, defineSystem, doubt, type Flow, record, refuse, sleep, start } from 'kabuki/actors'

const heartbeatMs = 100
const silenceMs = 400 // After so long without a word, a server takes the other for dead.
const clientTimeoutMs = 500

interface Server {
  put(body: { value: string }): void
  get(): string | null
  /** From the primary: all that it has. It is the heartbeat, too. */
  copy(body: { version: number; value: string | null }): void
}

interface State {
  role: 'primary' | 'backup' | 'alone'
  peer: Address<Server>
  version: number
  value: string | null
}

/** `mayGoAlone` decides whether a server goes on without its silent peer. The peer never joins again. */
export function serverThat(mayGoAlone: (ctx: Context) => Flow<boolean>): Actor<Server, Pick<State, 'role' | 'peer'>, State> {
  function* goAlone(ctx: Context, state: State): Flow<boolean> {
    if (!(yield* mayGoAlone(ctx))) return false
    if (state.role !== 'alone') ctx.log('goes on alone')
    state.role = 'alone'
    ctx.show({ role: state.role })
    return true
  }

  /** True: whoever serves from now on has what this server had when it was called. Reads wait for that too. */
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

// The bug: a peer that is silent need not be dead.
// biome-ignore lint/correctness/useYield: it asks nobody
const server = serverThat(function* () {
  return true
})

// A client writes or reads, at either server. `record` hands each call to the checker of linearizability.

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
