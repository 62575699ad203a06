// Starts and stops the actors of the store's members in the simulator, as the cluster's supervisor does on threads. Its
// actor starts with the first change of the members, so runs without one are unaffected.

import { type Actor, type AnyActor, machineOf } from '../../runtime/actor/index.js'
import type { SimClient, World } from '../../runtime/sim/index.js'
import { type PlannedChild, type PlannedMachine, supervisorOf } from './cluster-spec.js'

/** The part of a supervisor's protocol that the members and the API servers use. */
interface PlacementProtocol {
  place(child: PlannedChild): void
  displace(child: { readonly address: string }): void
  placed(query: { readonly actor: string }): readonly string[]
}

export interface PlacementOptions {
  readonly world: World
  readonly client: SimClient
  readonly machines: readonly PlannedMachine[]
  readonly startMachine: (machine: PlannedMachine) => void
}

export class MemberPlacement {
  readonly #options: PlacementOptions
  readonly #removed = new Set<string>()
  #machines: readonly PlannedMachine[]

  constructor(options: PlacementOptions) {
    this.#options = options
    this.#machines = options.machines
  }

  /** The planned machines and the added ones. As on threads, a removed member stays in its machine's list. */
  get machines(): readonly PlannedMachine[] {
    return this.#machines
  }

  get removed(): ReadonlySet<string> {
    return this.#removed
  }

  /** Adds a machine to the list, or replaces the one of that name. This starts and stops nothing. */
  record(machine: PlannedMachine): void {
    const index = this.#machines.findIndex(({ name }) => name === machine.name)
    this.#machines = index < 0 ? [...this.#machines, machine] : this.#machines.with(index, machine)
  }

  forget(name: string): void {
    this.#machines = this.#machines.filter(machine => machine.name !== name)
  }

  addressesOf(actor: string): string[] {
    const children = this.#machines.flatMap(machine => machine.children).filter(child => child.actor === actor)
    return children.map(({ address }) => address).filter(address => !this.#removed.has(address))
  }

  /** Starts the actor at the address that the members know as their supervisor, unless it runs already. */
  start(address: string): void {
    const { world } = this.#options
    if (world.isRunning(address)) return
    const actor: Actor<PlacementProtocol, void, null> = {
      name: 'supervisor',
      init: () => null,
      on: {
        // An actor cannot start during the turn of another one.
        place: (_ctx, _state, child) => world.at(world.nowMs, () => this.#place(child)),
        displace: (_ctx, _state, child) => world.at(world.nowMs, () => this.#displace(child.address)),
        placed: (_ctx, _state, query) => this.addressesOf(query.actor)
      }
    }
    world.start(address, actor as unknown as AnyActor, undefined, 'root/main')
  }

  #place(child: PlannedChild): void {
    if (this.#removed.has(child.address)) return
    const name = machineOf(child.address)
    const machine = this.#machines.find(planned => planned.name === name)
    if (machine?.children.some(({ address }) => address === child.address) === true) return
    const changed = { ...machine, name, children: [...(machine?.children ?? []), child] }
    this.#machines = [...this.#machines.filter(other => other !== machine), changed]
    if (machine === undefined) this.#options.startMachine(changed)
    else this.#options.client.tell(supervisorOf(name), 'add', child)
  }

  #displace(address: string): void {
    if (this.#removed.has(address)) return
    this.#removed.add(address)
    this.#options.client.tell(supervisorOf(machineOf(address)), 'drop', { address })
  }
}
