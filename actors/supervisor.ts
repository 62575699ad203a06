// The supervisor actor starts its children in order and restarts those that die. Each machine has a supervisor for its
// components, at `root/<machine>`, and the cluster's supervisor supervises those. All of them run in the main thread,
// and none uses the Kubernetes API.
//
// The launcher and other actors ask it to add and remove children. Fault injection keeps a component dead by asking it
// to hold that child. The logic is in lib/runtime/supervisor.

import { type Actor, type AnyActor, type RestartPolicy, restartPolicyDefault } from '../lib/runtime/actor/index.js'
import {
  type BootMode,
  type ChildSpec,
  type ChildStatus,
  type HoldTarget,
  Placements,
  SupervisedChildren
} from '../lib/runtime/supervisor/index.js'

export type {
  BootMode,
  FaultInjectable,
  GracefullyStoppable,
  NestedSupervisor,
  Revisable
} from '../lib/runtime/supervisor/index.js'

export interface SupervisorProtocol {
  children(): readonly ChildStatus[]
  /** Starts an on-demand child, unless it has already been started. */
  need(child: { readonly address: string }): void
  /** Adds a child, unless one with the same address exists. */
  add(child: ChildSpec): void
  /** Replaces a child's arguments. A child that is not `Revisable` is restarted. */
  revise(child: Pick<ChildSpec, 'address' | 'args'>): void
  /** Stops a child and removes it, so that it is not restarted. */
  drop(child: { readonly address: string }): void

  /** Prevents the selected children from being restarted until they are released. */
  hold(target: HoldTarget): void
  release(target: HoldTarget): void
  /** Shuts a held child down gracefully, and replies once that has begun. A release cuts the shutdown short. */
  shutDown(child: { readonly address: string }): void
  /** Sets the faults of a `FaultInjectable` child, for its current and later incarnations. Undefined clears them. */
  setFaults(child: { readonly address: string; readonly faults: unknown }): void
  /** Announces that the child's machine is about to go down. The next incarnation gets `boot` in its arguments. */
  setBoot(child: { readonly address: string; readonly boot: BootMode }): void

  /** Asks the cluster's supervisor to run an actor on the machine in its address, starting the machine if necessary. */
  place(child: Omit<ChildSpec, 'onDemand'>): void
  /** Asks the cluster's supervisor to remove an actor from its machine permanently. */
  displace(child: { readonly address: string }): void
  /** Returns the addresses of the actors with this name that were placed and have not been removed. */
  placed(query: { readonly actor: string }): readonly string[]
}

export interface SupervisorArgs {
  /** The children start in this order, and stop in the reverse order. */
  readonly children: readonly ChildSpec[]
  readonly policy?: Partial<RestartPolicy>
}

interface SupervisorState {
  readonly children: SupervisedChildren
  readonly placements: Placements
}

/** Creates the supervisor's definition. `findActor` returns the definition for the actor name in a `ChildSpec`. */
export const supervisorOf = (
  findActor: (name: string) => AnyActor
): Actor<SupervisorProtocol, SupervisorArgs, SupervisorState, 'restart'> => ({
  name: 'supervisor',
  init(ctx, args) {
    const children = new SupervisedChildren(ctx, args.children, { ...restartPolicyDefault, ...args.policy }, findActor)
    children.start()
    return { children, placements: new Placements(ctx, children) }
  },
  on: {
    children: (_ctx, { children }) => children.statuses(),
    need: (_ctx, { children }, { address }) => children.startOnDemand(address),
    add: (_ctx, { children }, spec) => children.add(spec),
    revise: (_ctx, { children }, { address, args }) => children.setArgs(address, args),
    drop: (_ctx, { children }, { address }) => children.remove(address),

    hold: (_ctx, { children }, target) => children.hold(target),
    release: (_ctx, { children }, target) => children.release(target),
    shutDown(ctx, { children }, { address }) {
      const reply = ctx.defer()
      children.shutDown(address, reply)
      return reply
    },
    setFaults: (_ctx, { children }, { address, faults }) => children.setFaults(address, faults),
    setBoot: (_ctx, { children }, { address, boot }) => children.setNextBoot(address, boot),

    place: (_ctx, { placements }, spec) => placements.place(spec),
    displace: (_ctx, { placements }, { address }) => placements.remove(address),
    placed: (_ctx, { placements }, { actor }) => placements.addressesOf(actor)
  },
  timers: { restart: (_ctx, { children }) => children.startDue() },
  delays: (_ctx, { children }) => children.delays(),
  down: (_ctx, { children }, address, reason) => children.handleDeath(address, reason),
  stopping: (_ctx, { children }, reason) => children.stop(reason)
})
