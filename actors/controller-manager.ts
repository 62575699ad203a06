// controller-manager: starts each controller when it is first needed, while it is the leader.
//
// Guarantee: controllers run only while this manager holds the Lease `kube-system/kube-controller-manager`; on its loss they are
// stopped, and it campaigns again once they are gone. Until a controller is needed it costs one metadata watch for each kind it
// names, shared with the others. A controller that dies is started again, after a back-off, unless chaos keeps it down.
// Where several processes are one cluster, the controllers that set up a process's own network need no Lease, and run all the time.
//
// By default the controllers run in their manager's thread. Most of them watch the same kinds, and a thread receives and parses each change
// only once (lib/runtime/threads/links/codec.ts). With `controllerThreads`, each runs in a thread that is named after its address.

import { cryptoPort } from '../lib/io/crypto/index.js'
import { ApiClient, type ApiRef, BackOff, Elector, electionDefaults, identityOf } from '../lib/kubernetes/client/index.js'
import {
  type ControllerDefinition,
  type ControllerOptions,
  controllerNamed,
  controllersOf,
  LazyStart
} from '../lib/kubernetes/controllers/index.js'
import { gatesOf } from '../lib/kubernetes/gates/index.js'
import { isOfOtherMember } from '../lib/kubernetes/names/index.js'
import type { Actor, Context } from '../lib/runtime/actor/index.js'
import { controller } from './controller.js'
import type { Keeper } from './supervisor.js'

/** All else is asked of it through the API. */
export interface ControllerManagerProtocol extends Keeper {
  /** The addresses of all that it would start. */
  controllers(): readonly string[]
  /** Starts one now, if it leads: a fault is to hit it. */
  need(controller: { readonly address: string }): void
}

export interface ControllerManagerArgs {
  readonly apiservers: readonly ApiRef[]
  readonly options?: Partial<ControllerOptions>
  /** Names, as `--controllers` has them. Default: all. */
  readonly controllers?: readonly string[]
  readonly controllerThreads?: 'each'
  /** Addresses of controllers; set by its supervisor. */
  readonly keptDown?: readonly string[]
  /** Identifies the process when several processes form one cluster. */
  readonly startId?: string
  readonly election?: { readonly leaseDurationMs: number; readonly renewDeadlineMs: number; readonly retryPeriodMs: number }
}

interface ManagerState {
  readonly args: ControllerManagerArgs
  readonly elector: Elector
  readonly lazyStart: LazyStart
  readonly selected: readonly ControllerDefinition[]
  /** Those of them that run whoever leads. */
  readonly unelected: readonly ControllerDefinition[]
  readonly children: Map<string, ControllerDefinition> // By address; there until its death is told.
  readonly restarts: Map<string, BackOff>
  readonly needed: Set<ControllerDefinition> // Since it leads.
  held: readonly string[] // Addresses.
  /** Who leads, if that is in another kabuki. */
  holder?: string | undefined
}

const restartLimits = { baseMs: 100, maxMs: 30_000 }

export const controllerManager: Actor<ControllerManagerProtocol, ControllerManagerArgs, ManagerState> = {
  name: 'controller-manager',
  ports: [cryptoPort], // Its controllers': they run in its thread, and a thread loads ports for who is started in it.
  init(ctx, args) {
    const client = new ApiClient(ctx, { apiservers: args.apiservers, fieldManager: 'kube-controller-manager' })
    const selection = controllersOf(args.controllers ?? ['*'])
    const gates = gatesOf(args.options?.gates)
    const isOpen = ({ gate }: Pick<ControllerDefinition, 'gate'>): boolean => gate === undefined || gates.has(gate)
    const selected = (selection.ok ? selection.selected : [])
      .filter(isOpen)
      .map(one => (one.interests.every(isOpen) ? one : { ...one, interests: one.interests.filter(isOpen) }))
    const hasOwnNetwork = args.options?.isShared === true && args.options.fabric !== undefined
    const unelected = selected.filter(({ isOfProcess }) => hasOwnNetwork && isOfProcess === true)
    const elected = selected.filter(definition => !unelected.includes(definition))
    const state: ManagerState = {
      args,
      selected,
      unelected,
      lazyStart: new LazyStart(ctx, client, elected, definition => start(ctx, state, definition)),
      elector: new Elector(ctx, client, {
        ...electionDefaults,
        ...args.election,
        namespace: 'kube-system',
        name: 'kube-controller-manager',
        identity: identityOf(ctx.self, args.startId),
        started: follows => lead(ctx, state, follows),
        stopped: reason => resign(ctx, state, reason),
        observed: holder => observe(ctx, state, holder)
      }),
      children: new Map(),
      restarts: new Map(),
      needed: new Set(),
      held: args.keptDown ?? []
    }
    // Whoever asked for what there is not is told, and waits for nothing.
    ctx.show(selection.ok ? { leader: false } : { leader: false, fatal: true, problem: selection.problem })
    if (selection.ok) state.elector.start()
    for (const definition of unelected) start(ctx, state, definition)
    return state
  },
  on: {
    controllers: (ctx, { selected }) => selected.map(definition => addressOf(ctx, definition)),
    need(ctx, state, { address }) {
      const definition = state.selected.find(one => addressOf(ctx, one) === address)
      if (definition === undefined || !state.elector.leading) return
      state.lazyStart.started(definition)
      start(ctx, state, definition)
    },
    keepDown(ctx, state, { addresses, runningOn = [] }) {
      const released = [...state.needed].filter(definition => state.held.includes(addressOf(ctx, definition)))
      state.held = addresses
      for (const address of addresses) if (state.children.has(address) && !runningOn.includes(address)) ctx.stopActor(address, 'killed')
      for (const definition of released) {
        state.restarts.delete(definition.name)
        start(ctx, state, definition)
      }
      show(ctx, state)
      return {}
    }
  },
  down(ctx, state, address, reason) {
    const definition = state.children.get(address)
    if (definition === undefined) return
    state.children.delete(address)
    // A notice from another thread may be about a controller of the previous manager. Ours would then run on, even without the Lease.
    if (state.args.controllerThreads === 'each') ctx.stopActor(address, reason)
    ctx.log('controller ended', { controller: definition.name, reason })
    show(ctx, state)
    if (mayRun(state, definition)) ctx.run(restart(ctx, state, definition))
    else if (ofLeader(state).length === 0) state.elector.start()
  },
  settled: (_, { lazyStart }) => lazyStart.settled(),
  delays: (_, { lazyStart }) => lazyStart.delays(),
  stopping(ctx, state, reason) {
    for (const address of state.children.keys()) ctx.stopActor(address, reason)
    state.elector.stop()
  }
}

type ManagerContext = Context<ControllerManagerProtocol>

function lead(ctx: ManagerContext, state: ManagerState, follows: boolean): void {
  ctx.log('started leading')
  show(ctx, state)
  state.lazyStart.start(follows)
}

function resign(ctx: ManagerContext, state: ManagerState, reason: string): void {
  ctx.log('stopped leading', { reason })
  state.lazyStart.stop()
  state.restarts.clear()
  for (const definition of state.needed) if (!state.unelected.includes(definition)) state.needed.delete(definition)
  show(ctx, state)
  for (const address of ofLeader(state)) ctx.stopActor(address, 'leadership lost')
  if (ofLeader(state).length === 0) state.elector.start()
}

function observe(ctx: ManagerContext, state: ManagerState, leader: string): void {
  const holder = isOfOtherMember(leader, ctx.self) ? leader : undefined
  if (holder === state.holder) return
  state.holder = holder
  show(ctx, state)
}

const mayRun = ({ elector, unelected }: ManagerState, definition: ControllerDefinition): boolean =>
  elector.leading || unelected.includes(definition)

/** The addresses of the running controllers that only a leader may have. */
const ofLeader = ({ children, unelected }: ManagerState): string[] =>
  [...children].flatMap(([address, definition]) => (unelected.includes(definition) ? [] : address))

/** `down`: the controllers that are kept down, or wait for their restart. */
function show(ctx: ManagerContext, { elector, children, needed, held, holder }: ManagerState): void {
  const wanted = new Set([...held, ...[...needed].map(definition => addressOf(ctx, definition))])
  const down = [...wanted].filter(address => !children.has(address)).join(' ')
  ctx.show({
    leader: elector.leading,
    ...(elector.leading && { controllers: children.size }),
    ...(down !== '' && { down }),
    ...(holder && { holder })
  })
}

/** Starts a controller and those it will need, unless they run. */
function start(ctx: ManagerContext, state: ManagerState, definition: ControllerDefinition): void {
  const { args, children } = state
  const address = addressOf(ctx, definition)
  if (!mayRun(state, definition) || children.has(address)) return
  state.needed.add(definition)
  if (state.held.includes(address)) return
  children.set(address, definition)
  const { apiservers, options } = args
  const place = args.controllerThreads === 'each' ? { thread: address } : undefined
  ctx.spawn(address, controller, { name: definition.name, apiservers, manager: ctx.self, ...(options && { options }) }, place)
  show(ctx, state)
  for (const name of definition.needs) {
    const needed = controllerNamed(name)
    if (needed !== undefined && state.selected.includes(needed)) {
      state.lazyStart.started(needed)
      start(ctx, state, needed)
    }
  }
}

function* restart(ctx: ManagerContext, state: ManagerState, definition: ControllerDefinition) {
  const backOff = state.restarts.get(definition.name) ?? new BackOff(restartLimits, ctx.random)
  state.restarts.set(definition.name, backOff)
  yield { step: 'sleep', clock: 'real', delayMs: backOff.nextMs() } as const
  start(ctx, state, definition)
}

const addressOf = (ctx: ManagerContext, { name }: ControllerDefinition): string => `${machineOf(ctx)}/${name}`

const machineOf = (ctx: ManagerContext): string => ctx.self.slice(0, ctx.self.indexOf('/'))
