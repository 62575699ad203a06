// Nodes: what befalls a machine of a world and only its kubelet or its cloud can deal with: a resource runs out, it is shut down or terminated.

import type { ShutdownGrace, StarvedResource } from '../../kubernetes/kubelet/index.js'
import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import type { Client, World } from '../../runtime/sim/index.js'
import type { Act, Conditions } from '../index.js'
import { type PlannedMachine, supervisorOf } from './cast.js'
import type { Parts } from './parts.js'

/** The part of a kubelet's protocol that is used here. */
interface Kubelet {
  exhaust(what: { readonly resources: readonly StarvedResource[] }): Record<string, never>
  shutDown(how: { readonly graces: readonly ShutdownGrace[] | undefined }): boolean
}

type Shutdown = Extract<Act, { readonly act: 'shutdown' }>

interface Surroundings {
  readonly world: World
  readonly client: Client
  readonly machines: readonly PlannedMachine[]
  readonly parts: Parts
  /** A fault has ended by the time that is counted here. */
  readonly ended: () => void
}

const tellMs = 1_000
const lookMs = 100
const marginMs = 5_000 // Beyond the time of its pods: then a machine goes off whatever its kubelet says.

const kubeletOf = (machine: string): Ref<Kubelet> => `${machine}/kubelet` as string as Ref<Kubelet>

export class Nodes {
  readonly #around: Surroundings
  readonly #exhausted = new Map<string, readonly StarvedResource[]>() // Until the kubelet has heard that nothing is.
  readonly #leaving = new Map<string, string>() // Machines, each with the id of its fault.
  readonly #gone = new Map<string, string>()

  constructor(around: Surroundings) {
    this.#around = around
  }

  readonly isGone = (machine: string): boolean => this.#gone.has(machine)

  exhaust(exhausted: Conditions['exhausted']): void {
    for (const machine of new Set([...this.#exhausted.keys(), ...Object.keys(exhausted)])) {
      const resources = exhausted[machine] ?? []
      if (String(resources) === String(this.#exhausted.get(machine))) continue
      this.#exhausted.set(machine, resources)
      this.#around.client.run(() => this.#tell(machine, resources))
    }
  }

  shutDown(act: Shutdown, id: string): string {
    const { machine, graces, forMs } = act
    const seconds = graces.reduce((sum, grace) => sum + grace.seconds, 0)
    this.#leaving.set(machine, id)
    this.#around.client.run(ctx => {
      const untilMs = ctx.clusterMs + seconds * 1000 + marginMs
      return this.#endPods(act, id, () => ctx.clusterMs > untilMs)
    })
    const back = forMs === undefined ? 'until you let it go on' : `for ${forMs / 1000} s`
    return `${machine} shuts down: its pods have ${seconds} s to end, then it stays down ${back}`
  }

  terminate(machine: string, id: string): string {
    const { client, parts } = this.#around
    parts.kill({ target: machine, power: false, stayDown: true }, id)
    for (const { address } of this.#childrenOf(machine)) client.tell(supervisorOf(machine), 'drop', { address })
    this.#leaving.delete(machine)
    this.#gone.set(machine, id)
    return `${machine} is terminated: its node is deleted once it counts as NotReady`
  }

  holds(id: string): boolean {
    return [...this.#leaving.values(), ...this.#gone.values()].includes(id)
  }

  release(id: string): void {
    for (const [machine, its] of [...this.#leaving, ...this.#gone]) if (its === id) this.resume(machine)
  }

  /** A machine that is being shut down stays on after all; one that is gone has another in its place. Without a name, none that is gone. */
  resume(name: string | undefined): void {
    const { client } = this.#around
    if (name !== undefined && this.#gone.delete(name))
      for (const child of this.#childrenOf(name)) client.tell(supervisorOf(name), 'add', child)
    for (const machine of name === undefined ? [...this.#leaving.keys()] : [name])
      if (this.#leaving.delete(machine)) client.ask(kubeletOf(machine), tellMs, 'shutDown', { graces: undefined })
  }

  #childrenOf(machine: string): PlannedMachine['children'] {
    return this.#around.machines.find(({ name }) => name === machine)?.children ?? []
  }

  /** Again and again: a kubelet that starts meanwhile learns of it, too. */
  *#tell(machine: string, resources: readonly StarvedResource[]): Flow<void> {
    const isCurrent = (): boolean => this.#exhausted.get(machine) === resources
    while (isCurrent()) {
      const { ok } = yield* ask(kubeletOf(machine), tellMs, 'exhaust', { resources })
      if (ok && resources.length === 0 && isCurrent()) this.#exhausted.delete(machine)
      yield* sleep('real', tellMs)
    }
  }

  *#endPods(act: Shutdown, id: string, isLate: () => boolean): Flow<void> {
    const { world } = this.#around
    while (this.#leaving.get(act.machine) === id) {
      const ended = yield* ask(kubeletOf(act.machine), tellMs, 'shutDown', { graces: act.graces })
      if ((ended.ok && ended.value) || isLate()) return world.at(world.nowMs, () => this.#turnOff(act, id))
      yield* sleep('real', lookMs)
    }
  }

  #turnOff({ machine, forMs }: Shutdown, id: string): void {
    const { world, parts, ended } = this.#around
    if (this.#leaving.get(machine) !== id) return
    this.#leaving.delete(machine)
    parts.kill({ target: machine, power: false, stayDown: true }, id)
    ended()
    if (forMs === undefined) return
    world.at(world.nowMs + forMs, () => {
      parts.release(id, machine)
      ended()
    })
  }
}
