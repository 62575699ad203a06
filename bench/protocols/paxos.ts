// Paxos with three acceptors and two proposers, after Lamport, "Paxos Made Simple" (2001). The proposers fill a
// sequence of slots, each a separate instance of the algorithm. A proposer learns a slot's value by running the
// algorithm on it.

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

type Bug = BugOf<'paxos'>

const phaseMs = 150
const slotsMax = 2_000 // Slots are never discarded. This is enough for a run of four minutes.

interface Proposal {
  ballot: number
  value: number
}

interface Acceptor {
  prepare(body: { slot: number; ballot: number }): void
  accept(body: { slot: number; ballot: number; value: number }): void
}

interface Proposer {
  promise(body: { slot: number; ballot: number; accepted: Proposal | null }): void
  accepted(body: { slot: number; ballot: number }): void
  rejected(body: { slot: number; promised: number }): void
}

const acceptors: Address<Acceptor>[] = ['a1/acceptor', 'a2/acceptor', 'a3/acceptor']
const proposers: Address<Proposer>[] = ['p1/proposer', 'p2/proposer']
const majority = 2

interface Slot {
  promised: number
  accepted: Proposal | null
}

interface AcceptorState {
  bug: Bug | undefined
  slots: Slot[]
}

function slotAt({ slots }: AcceptorState, slot: number): Slot {
  while (slots.length <= slot) slots.push({ promised: 0, accepted: null })
  return slots[slot] as Slot
}

const acceptor: Actor<Acceptor, { bug: Bug | undefined }, AcceptorState> = {
  init: (_ctx, { bug }, saved) => ({ bug, slots: [], ...saved }),
  on: {
    prepare(ctx, state, { slot, ballot }) {
      const slotState = slotAt(state, slot)
      if (ballot < slotState.promised) return ctx.tell(ctx.from, 'rejected', { slot, promised: slotState.promised })
      slotState.promised = ballot
      // An acceptor must remember its promise across restarts (section 2.2). With the bug, a1 and a2 promise ballot 1
      // to p1, then a2 and a3 promise ballot 2 to p2. a2 restarts and accepts p1's value, as does a1. a2 and a3 then
      // accept p2's value.
      if (state.bug !== 'promise-not-saved') ctx.save({ slots: state.slots })
      ctx.show({ slot, ...slotState })
      ctx.tell(ctx.from, 'promise', { slot, ballot, accepted: slotState.accepted })
    },
    accept(ctx, state, { slot, ballot, value }) {
      const slotState = slotAt(state, slot)
      if (ballot < slotState.promised) return ctx.tell(ctx.from, 'rejected', { slot, promised: slotState.promised })
      // This bug is a known misreading of phase 2(b) in section 2.2. Suppose that a1 and a2 promise ballots 1 and 2. a2
      // and a3 accept p2's value, but a3 has missed the prepare, so it then accepts p1's value with ballot 1. p1
      // retries with a1 and a3, and finds only its own value.
      if (state.bug !== 'accept-keeps-promise') slotState.promised = ballot
      slotState.accepted = { ballot, value }
      ctx.save({ slots: state.slots })
      ctx.show({ slot, ...slotState })
      ctx.tell(ctx.from, 'accepted', { slot, ballot })
    }
  }
}

interface ProposerState {
  bug: Bug | undefined
  /** The value of each slot. The proposer works on the first slot after these. */
  chosen: number[]
  /** The proposer's last ballot in the current slot, and the highest ballot that an acceptor has reported. */
  ballot: number
  highest: number
  promises: { from: string; accepted: Proposal | null }[]
  accepts: string[]
}

function save(ctx: Context<ProposerState>, { bug, chosen, ballot }: ProposerState): void {
  // A proposer must keep its highest ballot in stable storage (section 2.5). With the bug, only a1 accepts x from p1.
  // p1 restarts, and a2 and a3 accept y with the same ballot. p2 gets promises from a1 and a2, cannot tell which
  // proposal is later, and picks x.
  if (bug === 'ballot-reused') ctx.save({ chosen })
  else ctx.save({ chosen, ballot })
}

/** Runs both phases once. Returns the slot's value, or undefined if the ballot failed. */
function* runBallot(ctx: Context<ProposerState>, state: ProposerState, ownValue: number): Flow<number | undefined> {
  const slot = state.chosen.length
  const round = Math.ceil(Math.max(state.ballot, state.highest) / proposers.length)
  const ballot = round * proposers.length + proposers.indexOf(ctx.self) + 1
  Object.assign(state, { ballot, promises: [], accepts: [] })
  save(ctx, state)
  ctx.show({ ballot, chosen: state.chosen })
  for (const to of acceptors) ctx.tell(to, 'prepare', { slot, ballot })
  yield* until(() => state.promises.length >= majority || state.highest > ballot, phaseMs)
  if (state.promises.length < majority) return undefined
  const [latest] = state.promises.flatMap(({ accepted }) => accepted ?? []).sort((a, b) => b.ballot - a.ballot)
  const value = latest?.value ?? ownValue
  for (const to of acceptors) ctx.tell(to, 'accept', { slot, ballot, value })
  yield* until(() => state.accepts.length >= majority || state.highest > ballot, phaseMs)
  return state.accepts.length >= majority ? value : undefined
}

function* propose(ctx: Context<ProposerState>, state: ProposerState): Flow {
  while (state.chosen.length < slotsMax) {
    yield* sleep(200 + ctx.random() * 200)
    const ownValue = Math.floor(ctx.random() * 1e6)
    for (let value: number | undefined; value !== ownValue;) {
      value = yield* runBallot(ctx, state, ownValue)
      if (value === undefined) yield* sleep(10 + ctx.random() * 40)
      else {
        state.chosen.push(value)
        Object.assign(state, { ballot: 0, highest: 0 })
        save(ctx, state)
        ctx.show({ ballot: 0, chosen: state.chosen })
      }
    }
  }
}

const proposer: Actor<Proposer, { bug: Bug | undefined }, ProposerState> = {
  init(ctx, { bug }, saved) {
    const state: ProposerState = { bug, chosen: [], ballot: 0, highest: 0, promises: [], accepts: [], ...saved }
    ctx.show({ ballot: state.ballot, chosen: state.chosen })
    ctx.run(propose(ctx, state))
    return state
  },
  on: {
    promise(ctx, state, { slot, ballot, accepted }) {
      // The promises must be for the current ballot (section 2.2, phase 2(a)). With the bug, a2's promise for ballot 1
      // is delayed while a2 and a3 accept p2's value. p1 retries with ballot 3, counts the old promise and a new one
      // from a1, and proposes its own value.
      const isCurrent = state.bug === 'stale-promise-counted' || ballot === state.ballot
      // Messages can be duplicated (section 2.1). With the bug, a2 and a3 accept p2's value, a1's promise reaches p1
      // twice, and p1 proposes its own value.
      const isNew = state.bug === 'duplicate-promise-counted' || state.promises.every(({ from }) => from !== ctx.from)
      if (slot === state.chosen.length && isCurrent && isNew) state.promises.push({ from: ctx.from, accepted })
    },
    accepted(ctx, state, { slot, ballot }) {
      if (slot === state.chosen.length && ballot === state.ballot && !state.accepts.includes(ctx.from))
        state.accepts.push(ctx.from)
    },
    rejected(_ctx, state, { slot, promised }) {
      if (slot === state.chosen.length) state.highest = Math.max(state.highest, promised)
    }
  }
}

const chosenIn = (facts: Facts): number[][] => proposers.map(address => facts[address]?.chosen ?? [])

export const systemOf = (bug?: Bug): System =>
  defineSystem({
    machines: {
      a1: { acceptor: start(acceptor, { bug }) },
      a2: { acceptor: start(acceptor, { bug }) },
      a3: { acceptor: start(acceptor, { bug }) },
      p1: { proposer: start(proposer, { bug }) },
      p2: { proposer: start(proposer, { bug }) }
    },
    always: {
      'a slot has one value': facts => {
        const [first = [], second = []] = chosenIn(facts)
        return first.every((value, slot) => slot >= second.length || value === second[slot])
      }
    },
    eventually: {
      'both proposers fill new slots': (facts, atHealing) => {
        const before = Math.max(...chosenIn(atHealing).map(({ length }) => length))
        return chosenIn(facts).every(({ length }) => length > before)
      }
    }
  })
