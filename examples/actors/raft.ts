// Raft on three servers: they elect a leader, which replicates a client's values. It has one bug, which needs precise
// timing. See Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014).
//
//   kabuki run raft.ts    passes
//   kabuki sim raft.ts    searches for the bug; raft-fixed.ts fixes it

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  doubt,
  type Flow,
  refuse,
  sleep,
  start,
  until
} from 'kabuki/actors'

const heartbeatMs = 50
const electionMs = 150 // Each timeout is between this and twice this.
const requestMs = 300

interface Entry {
  term: number
  value: number
}

interface Server {
  requestVote(body: { term: number; lastIndex: number; lastTerm: number }): void
  vote(body: { term: number }): void
  append(body: { term: number; prevIndex: number; prevTerm: number; entries: Entry[]; commit: number }): void
  appended(body: { term: number; ok: boolean; index: number }): void
  propose(body: { value: number }): void
}

interface State {
  durable: (keyof State)[] // The fields that `save` writes.
  role: 'follower' | 'candidate' | 'leader'
  term: number
  votedFor: string | null
  log: Entry[] // The first entry has the index 1.
  commit: number
  prevIndex: Record<string, number> // For each follower, the leader sends the entries after this index.
}

type Ctx = Context<State>

const servers: Address<Server>[] = ['n1/raft', 'n2/raft', 'n3/raft']
const peersOf = (ctx: Ctx) => servers.filter(at => at !== ctx.self)
const termAt = (state: State, index: number) => state.log[index - 1]?.term ?? 0
const resetElection = (ctx: Ctx) => ctx.timer('election', electionMs * (1 + ctx.random()))
const save = (ctx: Ctx, state: State) => ctx.save(Object.fromEntries(state.durable.map(field => [field, state[field]])))

function show(ctx: Ctx, { role, term, votedFor, log, commit }: State): void {
  const lastValues = log.slice(Math.max(0, commit - 5), commit).map(entry => entry.value)
  ctx.show({ role, term, votedFor, commit, lastValues })
}

/** A server that sees a later term becomes a follower in that term. */
function observeTerm(ctx: Ctx, state: State, term: number): void {
  if (term <= state.term) return
  if (state.role === 'leader') resetElection(ctx)
  Object.assign(state, { role: 'follower', term, votedFor: null })
  save(ctx, state)
  show(ctx, state)
}

/** Sends each follower the entries that it lacks. An empty append is a heartbeat. */
function replicate(ctx: Ctx, state: State): void {
  if (state.role !== 'leader') return
  const { term, log, commit } = state
  for (const peer of peersOf(ctx)) {
    const prevIndex = state.prevIndex[peer] ?? 0
    ctx.tell(peer, 'append', {
      term,
      prevIndex,
      prevTerm: termAt(state, prevIndex),
      entries: log.slice(prevIndex),
      commit
    })
  }
  ctx.timer('replicate', heartbeatMs)
}

function election(ctx: Ctx, state: State): void {
  if (state.role === 'leader') return
  Object.assign(state, { role: 'candidate', term: state.term + 1, votedFor: ctx.self })
  save(ctx, state)
  show(ctx, state)
  const lastIndex = state.log.length
  for (const peer of peersOf(ctx))
    ctx.tell(peer, 'requestVote', { term: state.term, lastIndex, lastTerm: termAt(state, lastIndex) })
  resetElection(ctx)
}

const server: Actor<Server, State['durable'], State> = {
  init(ctx, durable, saved) {
    const state: State = {
      durable,
      role: 'follower',
      term: 0,
      votedFor: null,
      log: [],
      commit: 0,
      prevIndex: {},
      ...saved
    }
    resetElection(ctx)
    show(ctx, state)
    return state
  },
  timers: { election, replicate },
  on: {
    requestVote(ctx, state, { term, lastIndex, lastTerm }) {
      observeTerm(ctx, state, term)
      const ownTerm = termAt(state, state.log.length)
      const isUpToDate = lastTerm > ownTerm || (lastTerm === ownTerm && lastIndex >= state.log.length)
      const isFree = state.votedFor === null || state.votedFor === ctx.from
      if (term < state.term || !isUpToDate || !isFree) return
      state.votedFor = ctx.from
      save(ctx, state)
      show(ctx, state)
      resetElection(ctx)
      ctx.tell(ctx.from, 'vote', { term })
    },
    vote(ctx, state, { term }) {
      if (state.role !== 'candidate' || term !== state.term) return
      state.role = 'leader' // With its own vote, it has two of three.
      for (const peer of peersOf(ctx)) state.prevIndex[peer] = state.log.length
      show(ctx, state)
      replicate(ctx, state)
    },
    append(ctx, state, { term, prevIndex, prevTerm, entries, commit }) {
      observeTerm(ctx, state, term)
      const respond = (ok: boolean, index: number) => ctx.tell(ctx.from, 'appended', { term: state.term, ok, index })
      if (term < state.term) return respond(false, 0)
      state.role = 'follower'
      resetElection(ctx)
      show(ctx, state)
      if (termAt(state, prevIndex) !== prevTerm) return respond(false, Math.min(state.commit, prevIndex - 1))
      if (entries.some((entry, at) => entry.term !== termAt(state, prevIndex + at + 1))) {
        state.log = [...state.log.slice(0, prevIndex), ...entries]
        save(ctx, state)
      }
      const index = prevIndex + entries.length
      state.commit = Math.max(state.commit, Math.min(commit, index))
      show(ctx, state)
      respond(true, index)
    },
    appended(ctx, state, { term, ok, index }) {
      observeTerm(ctx, state, term)
      if (state.role !== 'leader' || term !== state.term) return
      state.prevIndex[ctx.from] = index
      // The leader and one follower are a majority. An entry of an earlier term is only committed along with a later
      // one.
      if (ok && termAt(state, index) === term) state.commit = Math.max(state.commit, index)
      show(ctx, state)
    },
    *propose(ctx, state, { value }) {
      if (state.role !== 'leader') return refuse('not the leader')
      const { term } = state
      const index = state.log.push({ term, value })
      save(ctx, state)
      replicate(ctx, state)
      const isDecided = yield* until(() => state.commit >= index, requestMs)
      return isDecided && termAt(state, index) === term ? undefined : doubt('not committed')
    }
  }
}

// The client proposes random values, and tries the next server after a failure.

const client: Actor = { init: ctx => ctx.run(write(ctx)), on: {} }

function* write(ctx: Context): Flow {
  for (let at = 0; ;) {
    const outcome = yield* ask(servers[at] as Address<Server>, requestMs, 'propose', {
      value: Math.floor(ctx.random() * 1000)
    })
    if (!outcome.ok) at = (at + 1) % servers.length
    yield* sleep(outcome.ok ? 100 + ctx.random() * 100 : 20)
  }
}

export const machinesThatSave = (durable: State['durable']) => ({
  n1: { raft: start(server, durable) },
  n2: { raft: start(server, durable) },
  n3: { raft: start(server, durable) },
  app: { client: start(client) }
})

export default defineSystem({
  machines: machinesThatSave(['term', 'log']),
  always: {
    'a term has at most one leader': facts => {
      const terms = servers.filter(at => facts[at]?.role === 'leader').map(at => facts[at]?.term)
      return new Set(terms).size === terms.length
    },
    'servers commit the same values': facts => {
      const all = servers.map(at => facts[at] ?? {})
      return all.every(a => all.every(b => a.commit !== b.commit || String(a.lastValues) === String(b.lastValues)))
    }
  },
  eventually: {
    'every server commits new values': (facts, atHealing) =>
      servers.every(at => facts[at]?.commit > (atHealing[at]?.commit ?? 0))
  }
})
