// Raft on three servers, with elections, log replication and one client. Sections and figures refer to Ongaro and
// Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014). The state machine is the list of applied
// values, which is saved with the log.

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  doubt,
  type Facts,
  type Flow,
  refuse,
  type System,
  sleep,
  start,
  until
} from 'kabuki/actors'
import type { BugOf } from './index.js'

type Bug = BugOf<'raft'>

const heartbeatMs = 50
const electionMs = 150 // Each election timeout is between one and two times this value.
const requestMs = 300
const entriesMax = 2_000 // There are no snapshots. This is enough for a run of four minutes.

interface Entry {
  term: number
  value: number
}

interface Server {
  requestVote(body: { term: number; lastIndex: number; lastTerm: number }): void
  vote(body: { term: number }): void
  append(body: { term: number; prevIndex: number; prevTerm: number; entries: Entry[]; commit: number }): void
  /** `index` is the last entry that matches, or after a rejection the next `prevIndex` to try. */
  appended(body: { term: number; ok: boolean; index: number }): void
  propose(body: { value: number }): void
}

interface State {
  bug: Bug | undefined
  term: number
  votedFor: string | null
  log: Entry[]
  applied: number[]
  role: 'follower' | 'candidate' | 'leader'
  votes: string[]
  followers: Record<string, { prevIndex: number; matchIndex: number }>
}

type Ctx = Context<State, 'election' | 'heartbeat'>

const servers: Address<Server>[] = ['n1/raft', 'n2/raft', 'n3/raft']
const majority = 2
const peersOf = (ctx: Ctx): Address<Server>[] => servers.filter(address => address !== ctx.self)
const termAt = (state: State, index: number): number => state.log[index - 1]?.term ?? 0
const publishFacts = (ctx: Ctx, { role, term, log, applied }: State): void =>
  ctx.show({ role, term, entries: log.length, applied })
const resetElection = (ctx: Ctx): void => ctx.timer('election', electionMs * (1 + ctx.random()))

function save(ctx: Ctx, { bug, term, votedFor, log, applied }: State): void {
  // Figure 2 lists `votedFor` as persistent. With the bug, n1 and n3 are candidates in the same term, and n2 votes for
  // n1, restarts, and votes for n3.
  if (bug === 'vote-not-saved') ctx.save({ term, log, applied })
  else ctx.save({ term, votedFor, log, applied })
}

function observeTerm(ctx: Ctx, state: State, term: number): void {
  if (term <= state.term) return
  if (state.role === 'leader') resetElection(ctx)
  state.term = term
  state.votedFor = null
  state.role = 'follower'
  save(ctx, state)
  publishFacts(ctx, state)
}

function replicate(ctx: Ctx, state: State, to: Address<Server>): void {
  const prevIndex = state.followers[to]?.prevIndex ?? 0
  const entries = state.log.slice(prevIndex)
  ctx.tell(to, 'append', {
    term: state.term,
    prevIndex,
    prevTerm: termAt(state, prevIndex),
    entries,
    commit: state.applied.length
  })
}

function heartbeat(ctx: Ctx, state: State): void {
  if (state.role !== 'leader') return
  for (const peer of peersOf(ctx)) replicate(ctx, state, peer)
  ctx.timer('heartbeat', heartbeatMs)
}

/** Returns whether anything was applied. */
function applyUpTo(state: State, index: number): boolean {
  const entries = state.log.slice(state.applied.length, index)
  for (const { value } of entries) state.applied.push(value)
  return entries.length > 0
}

function advanceCommit(ctx: Ctx, state: State): void {
  // The leader and one follower are a majority.
  const index = Math.max(...Object.values(state.followers).map(({ matchIndex }) => matchIndex))
  // A leader may count replicas only for entries of its own term (section 5.4.2, figure 8). With the bug, n1 appends x
  // in term 1 and n3 appends y in term 2, but neither replicates it. n1 leads term 3, copies x to n2 and commits it.
  // Before an entry of term 3 reaches n2, n3 wins term 4 with n2's vote, and replaces x with y.
  const mayCommit = state.bug === 'old-term-commit' || termAt(state, index) === state.term
  if (!mayCommit || !applyUpTo(state, index)) return
  save(ctx, state)
  publishFacts(ctx, state)
}

/** Returns whether the log changed. */
function merge(state: State, prevIndex: number, entries: Entry[]): boolean {
  const firstNew = entries.findIndex(({ term }, offset) => termAt(state, prevIndex + offset + 1) !== term)
  // Only a conflict may remove entries (figure 2, AppendEntries, step 3). With the bug, n2 acknowledges x and n1
  // commits it. An earlier append then reaches n2 and removes x. n1 fails before it sends x again, and n3, which never
  // got x, commits another entry in its place.
  const truncates = state.bug === 'stale-append-truncates' && state.log.length > prevIndex + entries.length
  if (firstNew < 0 && !truncates) return false
  state.log = [...state.log.slice(0, prevIndex), ...entries]
  return true
}

const server: Actor<Server, { bug: Bug | undefined }, State, 'election' | 'heartbeat'> = {
  init(ctx, { bug }, saved) {
    const state: State = {
      bug,
      term: 0,
      votedFor: null,
      log: [],
      applied: [],
      role: 'follower',
      votes: [],
      followers: {},
      ...saved
    }
    resetElection(ctx)
    publishFacts(ctx, state)
    return state
  },
  timers: {
    heartbeat,
    election(ctx, state) {
      if (state.role === 'leader') return
      state.term++
      state.role = 'candidate'
      state.votedFor = ctx.self
      state.votes = [ctx.self]
      save(ctx, state)
      publishFacts(ctx, state)
      const lastIndex = state.log.length
      for (const peer of peersOf(ctx))
        ctx.tell(peer, 'requestVote', { term: state.term, lastIndex, lastTerm: termAt(state, lastIndex) })
      resetElection(ctx)
    }
  },
  on: {
    requestVote(ctx, state, { term, lastIndex, lastTerm }) {
      observeTerm(ctx, state, term)
      const ownTerm = termAt(state, state.log.length)
      const isUpToDate = lastTerm > ownTerm || (lastTerm === ownTerm && lastIndex >= state.log.length)
      if (term < state.term || !isUpToDate || (state.votedFor ?? ctx.from) !== ctx.from) return
      state.votedFor = ctx.from
      save(ctx, state)
      resetElection(ctx)
      ctx.tell(ctx.from, 'vote', { term })
    },
    vote(ctx, state, { term }) {
      // A message from an earlier term is stale (section 5.1). With the bug, n2's vote for n1 in term 1 is delayed. n1
      // and n3 are candidates in term 2, and n2 votes for n3. The old vote arrives, and n1 also becomes leader.
      const isCurrent = state.bug === 'stale-vote-counted' || term === state.term
      if (state.role !== 'candidate' || !isCurrent || state.votes.includes(ctx.from)) return
      if (state.votes.push(ctx.from) < majority) return
      state.role = 'leader'
      for (const peer of peersOf(ctx)) state.followers[peer] = { prevIndex: state.log.length, matchIndex: 0 }
      publishFacts(ctx, state)
      heartbeat(ctx, state)
    },
    append(ctx, state, { term, prevIndex, prevTerm, entries, commit }) {
      observeTerm(ctx, state, term)
      const respond = (ok: boolean, index: number): void =>
        ctx.tell(ctx.from, 'appended', { term: state.term, ok, index })
      if (term < state.term) return respond(false, state.log.length)
      state.role = 'follower'
      resetElection(ctx)
      if (termAt(state, prevIndex) !== prevTerm) respond(false, Math.min(prevIndex - 1, state.log.length))
      else {
        const index = prevIndex + entries.length
        const hasMerged = merge(state, prevIndex, entries)
        const hasApplied = applyUpTo(state, Math.min(commit, index))
        // State must be saved before responding (figure 2). With the bug, n2 acknowledges x and crashes before the
        // save, and n1 commits x. n1 fails before it sends x again, and n3, which never got x, commits another entry in
        // its place.
        if (state.bug === 'ack-before-save') respond(true, index)
        if (hasMerged || hasApplied) save(ctx, state)
        if (state.bug !== 'ack-before-save') respond(true, index)
      }
      publishFacts(ctx, state)
    },
    appended(ctx, state, { term, ok, index }) {
      observeTerm(ctx, state, term)
      const follower = state.followers[ctx.from]
      if (state.role !== 'leader' || term !== state.term || follower === undefined) return
      if (ok) {
        follower.matchIndex = Math.max(follower.matchIndex, index)
        follower.prevIndex = Math.max(follower.prevIndex, index)
        advanceCommit(ctx, state)
      } else if (index < follower.prevIndex) {
        follower.prevIndex = index
        replicate(ctx, state, ctx.from)
      }
    },
    *propose(ctx, state, { value }) {
      if (state.role !== 'leader') return refuse('not the leader')
      if (state.log.length >= entriesMax) return refuse('the log is full')
      const { term } = state
      const index = state.log.push({ term, value })
      save(ctx, state)
      publishFacts(ctx, state)
      for (const peer of peersOf(ctx)) replicate(ctx, state, peer)
      yield* until(() => state.applied.length >= index || state.term !== term, requestMs)
      return state.applied[index - 1] === value ? undefined : doubt('not committed')
    }
  }
}

function* write(ctx: Context): Flow {
  for (let serverIndex = 0; ;) {
    const value = Math.floor(ctx.random() * 1e6)
    const outcome = yield* ask(servers[serverIndex] as Address<Server>, requestMs, 'propose', { value })
    if (!outcome.ok) serverIndex = (serverIndex + 1) % servers.length
    yield* sleep(outcome.ok ? 100 + ctx.random() * 100 : 20)
  }
}

const client: Actor = { init: ctx => ctx.run(write(ctx)), on: {} }

const appliedIn = (facts: Facts): number[][] => servers.map(address => facts[address]?.applied ?? [])

export const systemOf = (bug?: Bug): System =>
  defineSystem({
    machines: {
      n1: { raft: start(server, { bug }) },
      n2: { raft: start(server, { bug }) },
      n3: { raft: start(server, { bug }) },
      app: { client: start(client) }
    },
    always: {
      'a term has at most one leader': facts => {
        const terms = servers.filter(at => facts[at]?.role === 'leader').map(at => facts[at]?.term)
        return new Set(terms).size === terms.length
      },
      'all servers apply the same values': facts => {
        const all = appliedIn(facts)
        const longest = all.reduce((a, b) => (b.length > a.length ? b : a))
        return all.every(values => values === longest || values.every((value, at) => value === longest[at]))
      }
    },
    eventually: {
      'every server applies new values': (facts, atHealing) => {
        const before = Math.max(...appliedIn(atHealing).map(({ length }) => length))
        return appliedIn(facts).every(({ length }) => length > before)
      }
    }
  })
