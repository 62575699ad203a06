// Places actors, such as new store members, on the machines of a running cluster. The cluster's supervisor passes each
// actor to the supervisor of the actor's machine, and first starts that supervisor if the machine is new.

import { machineOf, type Ref } from '../actor/index.js'
import type { SupervisorContext } from './child.js'
import type { ChildSpec } from './child-protocols.js'
import type { SupervisedChildren } from './children.js'

/** The messages that the cluster's supervisor sends to a machine's supervisor. */
interface MachineSupervisor {
  add(child: ChildSpec): void
  drop(child: { readonly address: string }): void
}

/** Once this many addresses are recorded, including removed ones, the removal of an unknown address is not recorded. */
const addressesMax = 10_000
const supervisorsThread = 'root/main'

const machineSupervisorOf = (address: string): Ref<MachineSupervisor> =>
  `root/${machineOf(address)}` as Ref<MachineSupervisor>

export class Placements {
  readonly #ctx: SupervisorContext
  readonly #machines: SupervisedChildren
  /** The name of the actor at each address. Null marks a removed actor, whose address cannot be used again. */
  readonly #actorNames = new Map<string, string | null>()

  constructor(ctx: SupervisorContext, machines: SupervisedChildren) {
    this.#ctx = ctx
    this.#machines = machines
  }

  place(spec: ChildSpec): void {
    if (this.#machines.isStopping || this.#actorNames.get(spec.address) === null) return
    this.#actorNames.set(spec.address, spec.actor)
    const supervisor = machineSupervisorOf(spec.address)
    if (this.#machines.has(supervisor)) return this.#ctx.tell(supervisor, 'add', spec)
    const machine = { address: supervisor, actor: 'supervisor', args: { children: [spec] }, thread: supervisorsThread }
    this.#machines.add(machine, { ignoresHold: true })
  }

  remove(address: string): void {
    const supervisor = machineSupervisorOf(address)
    if (this.#actorNames.size < addressesMax || this.#actorNames.has(address)) this.#actorNames.set(address, null)
    if (this.#machines.has(supervisor)) this.#ctx.tell(supervisor, 'drop', { address })
  }

  addressesOf(actorName: string): readonly string[] {
    return [...this.#actorNames].flatMap(([address, name]) => (name === actorName ? [address] : []))
  }
}
