// An operation-based observed-remove set on three replicas. It follows Shapiro, Preguiça, Baquero and Zawirski, "A
// comprehensive study of Convergent and Commutative Replicated Data Types" (2011), specification 15. Each replica makes
// random updates, and retransmits them until they are acknowledged. Vector clocks ensure that each operation is applied
// once, and after those that it depends on.

import { type Actor, type Address, type Context, defineSystem, type Facts, type System, start } from 'kabuki/actors'
import type { BugOf } from './index.js'

type Bug = BugOf<'crdt'>

const retransmitMs = 100
const outboxMax = 100 // A replica stops updating while this many operations are unacknowledged.
const elements = ['apple', 'bread', 'eggs', 'milk', 'rice']

/**
 * `clock` counts, for each replica, the operations that the origin had applied, including this one. An add carries one
 * new tag.
 */
interface Operation {
  kind: 'add' | 'remove'
  element: string
  tags: string[]
  clock: number[]
}

interface Replica {
  deliver(body: { operations: Operation[] }): void
  acknowledge(body: { count: number }): void
}

interface State {
  bug: Bug | undefined
  /** An element is in the set while it has a tag. */
  tags: Record<string, string[]>
  clock: number[]
  outbox: Operation[]
  /** The operations in each peer's last message that could not be applied. */
  inbox: Record<string, Operation[]>
  /** How many of this replica's operations each peer has. */
  acknowledged: Record<string, number>
}

type Ctx = Context<State, 'update' | 'retransmit'>

const replicas: Address<Replica>[] = ['r1/set', 'r2/set', 'r3/set']
const countOf = (clock: number[], replica: string): number => clock[replicas.indexOf(replica)] ?? 0
const peersOf = (ctx: Ctx): Address<Replica>[] => replicas.filter(address => address !== ctx.self)
const save = (ctx: Ctx, { tags, clock, outbox }: State): void => ctx.save({ tags, clock, outbox })
const publishFacts = (ctx: Ctx, { tags, clock }: State): void =>
  ctx.show({ clock, elements: elements.filter(element => tags[element]?.length) })
const scheduleUpdate = (ctx: Ctx): void => ctx.timer('update', 100 + ctx.random() * 200)

function apply(state: State, origin: string, { kind, element, tags, clock }: Operation): void {
  const others = (state.tags[element] ?? []).filter(tag => !tags.includes(tag))
  state.tags[element] = kind === 'add' ? [...others, ...tags] : others
  state.clock[replicas.indexOf(origin)] = Math.max(countOf(state.clock, origin), countOf(clock, origin))
}

function isDeliverable(state: State, origin: string, { clock }: Operation): boolean {
  const next = countOf(state.clock, origin) + 1
  // Section 2.2.2 requires that an operation is delivered once. With the bug, r2 applies r1's add and removes the
  // element, and a retransmission then adds it again.
  const isNext = state.bug === 'applied-twice' ? countOf(clock, origin) <= next : countOf(clock, origin) === next
  // Specification 15 requires causal delivery, so per-sender order is not enough. With the bug, r2 removes an element
  // that r1 added. r3 gets the remove before the add, and keeps the element.
  if (state.bug === 'remove-overtakes-add') return isNext
  return (
    isNext && replicas.every(address => address === origin || countOf(clock, address) <= countOf(state.clock, address))
  )
}

/** Returns whether anything was applied. */
function applyInbox(state: State): boolean {
  let hasApplied = false
  for (const [origin, operations] of Object.entries(state.inbox)) {
    const waiting: Operation[] = []
    for (const operation of operations) {
      if (isDeliverable(state, origin, operation)) apply(state, origin, operation)
      else waiting.push(operation)
    }
    state.inbox[origin] = waiting
    hasApplied ||= waiting.length < operations.length
  }
  if (hasApplied) applyInbox(state)
  return hasApplied
}

function send(ctx: Ctx, state: State): void {
  for (const peer of peersOf(ctx)) {
    const operations = state.outbox.filter(({ clock }) => countOf(clock, ctx.self) > (state.acknowledged[peer] ?? 0))
    if (operations.length > 0) ctx.tell(peer, 'deliver', { operations })
  }
}

function update(ctx: Ctx, state: State): void {
  scheduleUpdate(ctx)
  if (state.outbox.length >= outboxMax) return
  const element = elements[Math.floor(ctx.random() * elements.length)] as string
  const observed = state.tags[element] ?? []
  const clock = replicas.map(address => countOf(state.clock, address) + (address === ctx.self ? 1 : 0))
  const operation: Operation =
    observed.length > 0
      ? { kind: 'remove', element, tags: observed, clock }
      : { kind: 'add', element, tags: [`${ctx.self}#${countOf(clock, ctx.self)}`], clock }
  apply(state, ctx.self, operation)
  state.outbox.push(operation)
  // Specification 15 requires unique tags. With the bug, r1 sends an add and restarts before it saves its counter. Its
  // next operation has the same number, so the other replicas ignore it.
  if (state.bug === 'tag-reused') send(ctx, state)
  save(ctx, state)
  publishFacts(ctx, state)
  if (state.bug !== 'tag-reused') send(ctx, state)
}

const replica: Actor<Replica, { bug: Bug | undefined }, State, 'update' | 'retransmit'> = {
  init(ctx, { bug }, saved) {
    const state: State = {
      bug,
      tags: {},
      clock: replicas.map(() => 0),
      outbox: [],
      inbox: {},
      acknowledged: {},
      ...saved
    }
    publishFacts(ctx, state)
    scheduleUpdate(ctx)
    ctx.timer('retransmit', retransmitMs)
    return state
  },
  timers: {
    update,
    retransmit(ctx, state) {
      send(ctx, state)
      ctx.timer('retransmit', retransmitMs)
    }
  },
  on: {
    deliver(ctx, state, { operations }) {
      state.inbox[ctx.from] = operations
      if (applyInbox(state)) save(ctx, state)
      publishFacts(ctx, state)
      ctx.tell(ctx.from, 'acknowledge', { count: countOf(state.clock, ctx.from) })
    },
    acknowledge(ctx, state, { count }) {
      state.acknowledged[ctx.from] = Math.max(state.acknowledged[ctx.from] ?? 0, count)
      const acknowledgedByAll = Math.min(...peersOf(ctx).map(peer => state.acknowledged[peer] ?? 0))
      state.outbox = state.outbox.filter(({ clock }) => countOf(clock, ctx.self) > acknowledgedByAll)
    }
  }
}

const clockIn = (facts: Facts, address: string): number[] => facts[address]?.clock ?? []

export const systemOf = (bug?: Bug): System =>
  defineSystem({
    machines: {
      r1: { set: start(replica, { bug }) },
      r2: { set: start(replica, { bug }) },
      r3: { set: start(replica, { bug }) }
    },
    always: {
      'replicas that have applied the same operations have the same elements': facts => {
        const published = replicas.map(address => ({
          clock: String(facts[address]?.clock),
          elements: String(facts[address]?.elements)
        }))
        return published.every(a => published.every(b => a.clock !== b.clock || a.elements === b.elements))
      }
    },
    eventually: {
      'new operations reach every replica': (facts, atHealing) =>
        replicas.every(origin =>
          replicas.every(
            address => countOf(clockIn(facts, address), origin) > countOf(clockIn(atHealing, origin), origin)
          )
        )
    }
  })
