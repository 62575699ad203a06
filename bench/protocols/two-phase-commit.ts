// Two-phase commit with presumed abort, with one coordinator and two participants. Sections refer to Mohan, Lindsay and
// Obermarck, "Transaction Management in the R* Distributed Database Management System" (1986). The coordinator
// remembers a commit until both participants have acknowledged it, and replies "abort" to an inquiry about an unknown
// transaction.

import {
  type Actor,
  type Address,
  type Context,
  defineSystem,
  type Facts,
  type Flow,
  type System,
  sleep,
  start,
  until
} from 'kabuki/actors'
import type { BugOf } from './index.js'

type Bug = BugOf<'two-phase-commit'>

const votingMs = 200
const retryMs = 250
const noVoteProbability = 0.1
const transactionsMax = 2_000 // Participants keep every outcome. This is enough for a run of four minutes.

interface Coordinator {
  vote(body: { id: number; isYes: boolean }): void
  acknowledge(body: { id: number }): void
  inquire(body: { id: number }): void
}

interface Participant {
  prepare(body: { id: number }): void
  commit(body: { id: number }): void
  abort(body: { id: number }): void
}

const coordinatorAddress: Address<Coordinator> = 'tm/coordinator'
const participants: Address<Participant>[] = ['east/participant', 'west/participant']

interface CoordinatorState {
  bug: Bug | undefined
  lastId: number
  committing: { id: number; waitingFor: Address<Participant>[] }[]
  /** The votes for `lastId`, until it is decided. */
  votes: Record<string, boolean> | null
}

function saveCoordinator(ctx: Context<CoordinatorState>, { lastId, committing }: CoordinatorState): void {
  ctx.save({ lastId, committing })
  ctx.show({ lastId, committing: committing.map(({ id }) => id) })
}

function* transact(ctx: Context<CoordinatorState>, state: CoordinatorState): Flow {
  const id = ++state.lastId
  const votes: Record<string, boolean> = {}
  state.votes = votes
  saveCoordinator(ctx, state)
  const announce = (type: keyof Participant): void => {
    for (const to of participants) ctx.tell(to, type, { id })
  }
  announce('prepare')
  const isUnanimous = (): boolean => participants.every(address => votes[address] === true)
  yield* until(() => isUnanimous() || Object.values(votes).includes(false), votingMs)
  state.votes = null
  if (!isUnanimous()) return announce('abort')
  state.committing.push({ id, waitingFor: [...participants] })
  // The commit record must be forced to disk first (section 2.1). With the bug, only east gets the commit, and the
  // coordinator crashes before it saves. It then replies "abort" to west's inquiry.
  if (state.bug === 'commit-before-save') announce('commit')
  saveCoordinator(ctx, state)
  if (state.bug !== 'commit-before-save') announce('commit')
}

function* runTransactions(ctx: Context<CoordinatorState>, state: CoordinatorState): Flow {
  while (state.lastId < transactionsMax) {
    yield* sleep(100 + ctx.random() * 100)
    yield* transact(ctx, state)
  }
}

const coordinator: Actor<Coordinator, { bug: Bug | undefined }, CoordinatorState, 'retry'> = {
  init(ctx, { bug }, saved) {
    const state: CoordinatorState = { bug, lastId: 0, committing: [], votes: null, ...saved }
    ctx.run(runTransactions(ctx, state))
    ctx.timer('retry', 0)
    return state
  },
  timers: {
    retry(ctx, state) {
      for (const { id, waitingFor } of state.committing) for (const to of waitingFor) ctx.tell(to, 'commit', { id })
      ctx.timer('retry', retryMs)
    }
  },
  on: {
    vote(ctx, state, { id, isYes }) {
      if (id === state.lastId && state.votes !== null) state.votes[ctx.from] = isYes
    },
    acknowledge(ctx, state, { id }) {
      const transaction = state.committing.find(entry => entry.id === id)
      if (transaction === undefined) return
      transaction.waitingFor = transaction.waitingFor.filter(address => address !== ctx.from)
      if (transaction.waitingFor.length > 0) return
      state.committing = state.committing.filter(entry => entry !== transaction)
      saveCoordinator(ctx, state)
    },
    inquire(ctx, state, { id }) {
      // Abort is presumed only if the coordinator knows nothing of the transaction (section 2.2). With the bug, east
      // votes yes, restarts and inquires while west's vote is in flight. The coordinator tells east to abort, and then
      // commits.
      const isUndecided = state.bug !== 'abort-presumed-early' && id === state.lastId && state.votes !== null
      if (!isUndecided) ctx.tell(ctx.from, state.committing.some(entry => entry.id === id) ? 'commit' : 'abort', { id })
    }
  }
}

type Stage = 'prepared' | 'committed' | 'aborted'
const stages: Stage[] = ['prepared', 'committed', 'aborted']

interface ParticipantState {
  bug: Bug | undefined
  /** The transactions in each stage. */
  ids: Record<Stage, number[]>
  /** The transactions that were already prepared at the last inquiry or at startup. */
  overdue: number[]
}

const stageOf = ({ ids }: ParticipantState, id: number): Stage | undefined =>
  stages.find(stage => ids[stage].includes(id))

function enterStage(ctx: Context<ParticipantState>, { ids }: ParticipantState, id: number, stage: Stage): void {
  for (const other of stages) ids[other] = ids[other].filter(entry => entry !== id)
  ids[stage].push(id)
  ctx.save({ ids })
  ctx.show(ids)
}

const participant: Actor<Participant, { bug: Bug | undefined }, ParticipantState, 'inquire'> = {
  init(ctx, { bug }, saved) {
    const state: ParticipantState = { bug, ids: { prepared: [], committed: [], aborted: [] }, overdue: [], ...saved }
    state.overdue = [...state.ids.prepared]
    ctx.show(state.ids)
    ctx.timer('inquire', 0)
    return state
  },
  timers: {
    inquire(ctx, state) {
      for (const id of state.overdue)
        if (stageOf(state, id) === 'prepared') ctx.tell(coordinatorAddress, 'inquire', { id })
      state.overdue = [...state.ids.prepared]
      ctx.timer('inquire', retryMs)
    }
  },
  on: {
    prepare(ctx, state, { id }) {
      const stage = stageOf(state, id)
      // A decision is final (section 2.1). With the bug, a duplicate prepare reaches east after the commit, and east
      // prepares again. The coordinator has forgotten the transaction, so it replies "abort" to east's inquiry.
      const isNew = stage === undefined || (state.bug === 'late-prepare' && stage === 'committed')
      const isYes = isNew ? stage !== undefined || ctx.random() >= noVoteProbability : stage !== 'aborted'
      // The prepare record must be forced to disk first (section 2.1). With the bug, east votes yes and crashes before
      // it saves. It mistakes the commit for a duplicate of an old one and acknowledges it, so only west has committed.
      if (state.bug === 'vote-before-save') ctx.tell(coordinatorAddress, 'vote', { id, isYes })
      if (isNew) enterStage(ctx, state, id, isYes ? 'prepared' : 'aborted')
      if (state.bug !== 'vote-before-save') ctx.tell(coordinatorAddress, 'vote', { id, isYes })
    },
    commit(ctx, state, { id }) {
      if (stageOf(state, id) === 'prepared') enterStage(ctx, state, id, 'committed')
      ctx.tell(coordinatorAddress, 'acknowledge', { id })
    },
    abort(ctx, state, { id }) {
      if ((stageOf(state, id) ?? 'prepared') === 'prepared') enterStage(ctx, state, id, 'aborted')
    }
  }
}

const idsIn = (facts: Facts, stage: Stage): number[][] => participants.map(address => facts[address]?.[stage] ?? [])

export const systemOf = (bug?: Bug): System =>
  defineSystem({
    machines: {
      tm: { coordinator: start(coordinator, { bug }) },
      east: { participant: start(participant, { bug }) },
      west: { participant: start(participant, { bug }) }
    },
    always: {
      'no transaction is both committed and aborted': facts => {
        const committed = idsIn(facts, 'committed')
        return idsIn(facts, 'aborted').every(aborted => aborted.every(id => committed.every(ids => !ids.includes(id))))
      }
    },
    eventually: {
      'both participants commit the same transactions': facts => {
        const [east = [], west = []] = idsIn(facts, 'committed')
        return east.length === west.length && east.every(id => west.includes(id))
      },
      'no transaction stays in doubt': facts => idsIn(facts, 'prepared').every(ids => ids.length === 0),
      'new transactions commit': (facts, atHealing) => {
        const before = Math.max(...idsIn(atHealing, 'committed').map(({ length }) => length))
        return idsIn(facts, 'committed').every(({ length }) => length > before)
      }
    }
  })
