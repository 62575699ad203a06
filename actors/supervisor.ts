// Supervisor: starts the components of one machine (or the machines of a cluster), in order, and restarts what dies.
//
// It runs in the main thread, addressed `root/<machine>`, and handles no API object. A child that is held stays down
// until it is released: that is how chaos keeps a component dead.

import type { ChildSpec } from '../lib/plan/index.js'
import {
  type Actor,
  type AnyActor,
  afterDeath,
  ask,
  type Context,
  type Deaths,
  type Flow,
  machineOf,
  noDeaths,
  type Outcome,
  type Ref,
  type RestartPolicy,
  restartPolicyDefault,
  sleep
} from '../lib/runtime/actor/index.js'

export interface SupervisorArgs {
  readonly children: readonly ChildSpec[] // In the order of their start; stopped in the reverse order.
  readonly policy?: Partial<RestartPolicy>
}

interface Held {
  /** Absent: all children. */
  readonly addresses?: readonly string[]
  /** They are children of that child, which is a `Keeper`. */
  readonly parent?: string
  /** Those children of the `Keeper` that run are not stopped. A supervisor never stops a child that it holds. */
  readonly mayRunOn?: true
}

/** A child with children of its own that chaos may keep down. Each life of it finds them in its arguments, as `keptDown`. */
export interface Keeper {
  /** From now on these, and no others, are not started. Those that run are stopped, unless they are in `runningOn`. */
  keepDown(held: { readonly addresses: readonly string[]; readonly runningOn?: readonly string[] }): Record<string, never>
}

/** A child that brings about faults itself. Each life of it finds those in force in its arguments, as `faults`. */
export interface Breakable<Faults = unknown> {
  /** From now on these are in force, and no others. */
  setFaults(inForce: { readonly faults: Faults | undefined }): Record<string, never>
}

/** A child that can take other arguments while it runs. */
export interface Revisable<Args> {
  revise(args: Args): Record<string, never>
}

/** How a machine comes back: with its disk, or as a new instance. */
export type Boot = 'restarted' | 'replaced'

export interface SupervisorProtocol {
  /** Those children are not restarted until released. */
  hold(held: Held): void
  release(held: Held): void
  /** For a child that is `Breakable`, in this life and all later ones. Undefined: it has none. */
  setFaults(of: { readonly address: string; readonly faults: unknown }): void
  /** The child's machine is about to go down. The child's next start gets `boot` in its arguments. */
  setBoot(of: { readonly address: string; readonly boot: Boot }): void
  children(): readonly ChildStatus[]
  /** Starts a child that is started on demand, if it was not yet. */
  need(child: { readonly address: string }): void
  /** One more child, unless it is there already. */
  add(child: ChildSpec): void
  /** That child has these arguments from now on. One that is not `Revisable` is restarted. */
  revise(child: Pick<ChildSpec, 'address' | 'args'>): void
  /** Ends a child for good. */
  drop(child: { readonly address: string }): void
  /** Asks the cluster's supervisor to run the actor on its machine, and to start that machine if necessary. */
  place(child: Omit<ChildSpec, 'onDemand'>): void
  displace(child: { readonly address: string }): void
  /** Where actors of that name were placed, but for those that were displaced. */
  placed(of: { readonly actor: string }): readonly string[]
}

export interface ChildStatus {
  readonly address: string
  readonly state: 'up' | 'down' | 'held' | 'given up'
  readonly restarts: number
  readonly lastDeath: string
}

interface Child {
  spec: ChildSpec
  state: 'up' | 'down' | 'given up'
  heldBelow: readonly string[]
  runningOnBelow: readonly string[]
  upSinceMs: number
  dueMs: number // When it is to be started, while down.
  deaths: Deaths
  restarts: number
  lastDeath: string
}

interface SupervisorState {
  readonly policy: RestartPolicy
  readonly children: Map<string, Child>
  readonly places: Map<string, string | null> // Which actor was placed, by address; null: displaced, and never placed again.
  readonly faults: Map<string, unknown> // By address: they also hold for a child that is dropped and added again.
  readonly boots: Map<string, Boot> // By address.
  readonly held: Set<string> // Addresses: these too stay held when they are dropped and added again.
  stopping: boolean
}

const unneeded = Number.POSITIVE_INFINITY
const childTimeoutMs = 10_000
const childRetryMs = 20
const placesMax = 10_000 // Addresses, those of removed members too.
const ownThread = 'root/main' // The thread that all supervisors share.
const supervisorAddress = (address: string): string => `root/${machineOf(address)}`

type SupervisorContext = Context<SupervisorProtocol, 'restart'>

/** Actors are named in its arguments; `find` knows them. */
export const supervisorOf = (find: (name: string) => AnyActor): Actor<SupervisorProtocol, SupervisorArgs, SupervisorState, 'restart'> => {
  const start = (ctx: SupervisorContext, state: SupervisorState, child: Child): void => {
    child.state = 'up'
    child.upSinceMs = ctx.nowMs
    const { address, actor, thread } = child.spec
    ctx.spawn(address, find(actor) as never, argsOf(child, state), { thread })
    state.boots.delete(address)
  }

  const startDue = (ctx: SupervisorContext, state: SupervisorState): void => {
    for (const child of state.children.values()) {
      if (child.state === 'down' && !state.held.has(child.spec.address) && child.dueMs <= ctx.nowMs) start(ctx, state, child)
    }
    schedule(ctx, state)
  }

  return {
    name: 'supervisor',
    init(ctx, args) {
      const state = newState(args)
      for (const child of state.children.values()) if (child.spec.onDemand !== true) start(ctx, state, child)
      return state
    },
    on: {
      hold,
      setFaults,
      setBoot: (_ctx, { boots }, { address, boot }) => void boots.set(address, boot),
      release(ctx, state, held) {
        release(ctx, state, held)
        startDue(ctx, state)
      },
      need(ctx, state, { address }) {
        const child = state.children.get(address)
        if (child?.state !== 'down' || child.dueMs !== unneeded) return
        child.dueMs = ctx.nowMs
        startDue(ctx, state)
      },
      ...growing(start),
      children: (_ctx, state) =>
        [...state.children.values()].map(child => ({
          address: child.spec.address,
          state: state.held.has(child.spec.address) && child.state === 'down' ? 'held' : child.state,
          restarts: child.restarts,
          lastDeath: child.lastDeath
        }))
    },
    timers: { restart: startDue },
    down(ctx, state, address, reason) {
      const child = state.children.get(address)
      if (child === undefined || child.state !== 'up' || state.stopping) return
      ctx.log('child died', { address, reason })
      const restarts = died(ctx, state.policy, child, reason)
      if (restarts && state.policy.strategy === 'one-for-all') {
        for (const other of state.children.values()) if (other.state === 'up') ctx.stopActor(other.spec.address, `${address} died`)
      }
      schedule(ctx, state)
    },
    stopping(ctx, state, reason) {
      state.stopping = true
      for (const child of [...state.children.values()].reverse()) ctx.stopActor(child.spec.address, reason)
    }
  }
}

const newState = ({ children, policy }: SupervisorArgs): SupervisorState => ({
  policy: { ...restartPolicyDefault, ...policy },
  children: new Map(children.map(spec => [spec.address, newChild(spec)])),
  places: new Map(),
  faults: new Map(),
  boots: new Map(),
  held: new Set(),
  stopping: false
})

/** Children that come and go while it runs. */
const growing = (start: (ctx: SupervisorContext, state: SupervisorState, child: Child) => void) => ({
  placed: (_ctx: SupervisorContext, { places }: SupervisorState, { actor }: { readonly actor: string }): readonly string[] =>
    [...places].flatMap(([address, name]) => (name === actor ? [address] : [])),
  add(ctx: SupervisorContext, state: SupervisorState, spec: ChildSpec): void {
    if (state.stopping || state.children.has(spec.address)) return
    const child = newChild(spec)
    state.children.set(spec.address, child)
    if (spec.onDemand !== true && !state.held.has(spec.address)) start(ctx, state, child)
  },
  revise(ctx: SupervisorContext, state: SupervisorState, { address, args }: Pick<ChildSpec, 'address' | 'args'>): void {
    const child = state.children.get(address)
    if (child === undefined) return
    child.spec = { ...child.spec, args }
    ctx.run(tellArgs(ctx, state, child))
  },
  drop(ctx: SupervisorContext, state: SupervisorState, { address }: { readonly address: string }): void {
    const child = state.children.get(address)
    if (child === undefined) return
    state.children.delete(address)
    if (child.state === 'up') ctx.stopActor(address, 'no longer wanted')
    child.state = 'down' // Nobody goes on telling it.
  },
  place(ctx: SupervisorContext, state: SupervisorState, spec: ChildSpec): void {
    const { address } = spec
    if (state.stopping || state.places.get(address) === null) return
    state.places.set(address, spec.actor)
    const machine = supervisorAddress(address)
    if (state.children.has(machine)) return ctx.tell(machine as Ref<SupervisorProtocol>, 'add', spec)
    const child = newChild({ address: machine, actor: 'supervisor', args: { children: [spec] }, thread: ownThread })
    state.children.set(machine, child)
    start(ctx, state, child)
  },
  displace(ctx: SupervisorContext, state: SupervisorState, { address }: { readonly address: string }): void {
    const machine = supervisorAddress(address)
    if (state.places.size < placesMax || state.places.has(address)) state.places.set(address, null)
    if (state.children.has(machine)) ctx.tell(machine as Ref<SupervisorProtocol>, 'drop', { address })
  }
})

/** Whether it is to be started again. */
function died(ctx: SupervisorContext, policy: RestartPolicy, child: Child, reason: string): boolean {
  const { deaths, verdict } = afterDeath(policy, child.deaths, child.upSinceMs, ctx.nowMs, ctx.random())
  child.deaths = deaths
  child.lastDeath = reason
  child.restarts++
  child.state = verdict.action === 'restart' ? 'down' : 'given up'
  if (verdict.action === 'restart') child.dueMs = ctx.nowMs + verdict.delayMs
  else ctx.log('gave up', { address: child.spec.address, deaths: deaths.atMs.length, withinMs: policy.withinMs })
  return verdict.action === 'restart'
}

function schedule(ctx: SupervisorContext, state: SupervisorState): void {
  const waiting = [...state.children.values()].filter(
    child => child.state === 'down' && !state.held.has(child.spec.address) && child.dueMs !== unneeded
  )
  const dues = waiting.map(child => child.dueMs)
  if (dues.length > 0) ctx.timer('restart', 'real', Math.min(...dues) - ctx.nowMs)
}

const newChild = (spec: ChildSpec): Child => ({
  spec,
  state: 'down',
  heldBelow: [],
  runningOnBelow: [],
  upSinceMs: 0,
  dueMs: spec.onDemand === true ? unneeded : 0,
  deaths: noDeaths,
  restarts: 0,
  lastDeath: ''
})

function argsOf({ spec: { address, args }, heldBelow: keptDown }: Child, state: SupervisorState): unknown {
  const [faults, boot] = [state.faults.get(address), state.boots.get(address)]
  if (keptDown.length === 0 && faults === undefined && boot === undefined) return args
  return { ...(args as object), ...(keptDown.length > 0 && { keptDown }), ...(faults !== undefined && { faults }), ...(boot && { boot }) }
}

function chosen(state: SupervisorState, addresses: readonly string[] | undefined): Child[] {
  return [...state.children.values()].filter(child => addresses === undefined || addresses.includes(child.spec.address))
}

function hold(ctx: SupervisorContext, state: SupervisorState, { addresses, parent, mayRunOn }: Held): void {
  if (parent === undefined) {
    for (const address of addresses ?? state.children.keys()) state.held.add(address)
    return
  }
  const named = addresses ?? []
  for (const child of chosen(state, [parent])) {
    child.runningOnBelow = [...child.runningOnBelow.filter(address => !named.includes(address)), ...(mayRunOn === true ? named : [])]
    keepDown(ctx, child, [...new Set([...child.heldBelow, ...named])])
  }
}

function release(ctx: SupervisorContext, state: SupervisorState, { addresses, parent }: Held): void {
  const stays = (address: string): boolean => addresses?.includes(address) === false
  if (parent !== undefined) {
    for (const child of chosen(state, [parent])) keepDown(ctx, child, child.heldBelow.filter(stays))
    return
  }
  for (const address of addresses ?? [...state.held]) state.held.delete(address)
  for (const child of chosen(state, addresses)) {
    if (child.dueMs !== unneeded) child.dueMs = ctx.nowMs
    if (child.state === 'given up') child.state = 'down'
    child.deaths = noDeaths // What chaos did says nothing of whether a restart helps.
  }
}

function keepDown(ctx: SupervisorContext, child: Child, addresses: readonly string[]): void {
  child.heldBelow = addresses
  const keeper = child.spec.address as Ref<Keeper>
  ctx.run(untilHeard(child, () => ask(keeper, childTimeoutMs, 'keepDown', { addresses: child.heldBelow, runningOn: child.runningOnBelow })))
}

function setFaults(ctx: SupervisorContext, state: SupervisorState, of: { readonly address: string; readonly faults: unknown }): void {
  const { address, faults } = of
  if (faults === undefined) state.faults.delete(address)
  else state.faults.set(address, faults)
  const tell = () => ask(address as Ref<Breakable>, childTimeoutMs, 'setFaults', { faults: state.faults.get(address) })
  for (const child of chosen(state, [address])) ctx.run(untilHeard(child, tell))
}

/** The child may be starting, or paused. */
function* untilHeard(child: Child, tell: () => Flow<Outcome<unknown>>): Flow<void> {
  while (child.state === 'up' && !(yield* tell()).ok) yield* sleep('real', childRetryMs)
}

/** Until it has heard, or has ended: its next life starts with them. */
function* tellArgs(ctx: SupervisorContext, { children }: SupervisorState, child: Child): Flow<void> {
  const { address, args } = child.spec
  while (children.get(address) === child && child.state === 'up' && child.spec.args === args) {
    const told = yield* ask(address as Ref<Revisable<object>>, childTimeoutMs, 'revise', args as object)
    if (told.ok) return
    if (told.error.code === 'unknown message') return ctx.stopActor(address, 'its arguments have changed')
    yield* sleep('real', childRetryMs)
  }
}
