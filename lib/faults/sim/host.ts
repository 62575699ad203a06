// Simulated host: does in a world what the injector asks for. Faults end in virtual time.

import { type ApiClient, resources } from '../../kubernetes/client/index.js'
import { ask, type Flow, machineOf, type Ref } from '../../runtime/actor/index.js'
import { type Client, type ClientContext, rootMachine, setLinks, type World } from '../../runtime/sim/index.js'
import { unreachable } from '../../runtime/std/index.js'
import {
  type Act,
  type Answer,
  type Conditions,
  FaultError,
  type FaultHost,
  type Hits,
  killPod,
  type PartInfo,
  podInfoOf,
  type Steps,
  type Topology,
  type Wanted
} from '../index.js'
import { ApiRules } from './api-rules.js'
import type { PlannedMachine, SimulatedCast } from './cast.js'
import { corrupt, setDisks } from './disks.js'
import { Nodes } from './nodes.js'
import { Parts } from './parts.js'
import { machinesOf, partsOf } from './topology.js'
import { later, runSteps } from './virtual-steps.js'

export interface SimulatedHostOptions {
  readonly world: World
  /** Speaks for the host, from where no fault befalls it. */
  readonly client: Client
  readonly cast: SimulatedCast
  readonly apiOf: (ctx: ClientContext) => ApiClient
  /** Has the injector look at which faults have ended. */
  readonly review: () => void
}

/** The part of a controller manager's protocol that is used here. */
interface Manager {
  need(controller: { readonly address: string }): void
}

/** The part of a supervisor's protocol that is used here. */
interface Supervisor {
  setFaults(of: { readonly address: string; readonly faults: unknown }): void
}

const answerTimeoutMs = 3_000

export class SimulatedHost implements FaultHost {
  readonly #options: SimulatedHostOptions
  readonly #machines: readonly PlannedMachine[]
  readonly #parts: Parts
  readonly #nodes: Nodes
  readonly #rules: ApiRules
  #pods: Conditions['pods'] = []

  constructor(options: SimulatedHostOptions) {
    const { world, client, review } = options
    this.#options = options
    this.#machines = options.cast.machines.filter(({ name }) => name !== rootMachine)
    this.#parts = new Parts(world, client, () => this.parts())
    this.#rules = new ApiRules(world, client, this.#machines)
    this.#nodes = new Nodes({ world, client, machines: this.#machines, parts: this.#parts, ended: review })
  }

  nowMs(): number {
    return this.#options.world.nowMs
  }

  after(delayMs: number, steps: () => Steps<unknown>): () => void {
    let isCancelled = false
    this.#options.world.at(this.nowMs() + delayMs, () => void (isCancelled || runSteps(steps(), () => {})))
    return () => {
      isCancelled = true
    }
  }

  parts(): readonly PartInfo[] {
    return partsOf(this.#options.world, { ...this.#options.cast, machines: this.#machines })
  }

  topology({ pods }: Wanted): Answer<Topology> {
    const now = (): Topology => ({ machines: machinesOf(this.#machines, this.#nodes.isGone), parts: this.parts(), pods: [] })
    const { apiOf } = this.#options
    if (!pods) return now()
    return this.#later(function* (ctx): Flow<Topology> {
      const list = yield* apiOf(ctx).list(resources.pods, { timeoutMs: answerTimeoutMs })
      return list.ok ? { ...now(), pods: list.value.items.map(podInfoOf) } : { ...now(), podsProblem: list.error.message }
    })
  }

  refusalOf(act: Act): string | undefined {
    const name = 'machine' in act ? act.machine : 'target' in act ? act.target : undefined
    const machine = machineOf(name ?? '')
    if (this.#nodes.isGone(machine) && !(act.act === 'resume' && name === machine))
      return `${machine} was terminated: resume it to start a new instance`
    switch (act.act) {
      case 'kill':
        return this.#parts.refusalToKill(act)
      case 'pause':
        return this.#parts.refusalToPause(act.target)
      case 'shutdown':
        return this.#parts.refusalToPause(`${act.machine}/kubelet`)
      case 'terminate':
        return this.#machines.some(({ name, zone }) => name === act.machine && zone !== undefined)
          ? undefined
          : `no cloud runs ${act.machine}: that takes a cluster with zones`
      default:
        return undefined
    }
  }

  perform(act: Act, id: string): Answer<string> {
    switch (act.act) {
      case 'kill':
        return act.stayDown || act.forMs !== undefined
          ? this.#parts.kill(act, id)
          : this.#onceStarted(act.target, () => this.#parts.kill(act, id))
      case 'pause':
        return this.#onceStarted(act.target, () => this.#parts.pause(act.target, id))
      case 'resume':
        this.#nodes.resume(act.target)
        return this.#parts.resume(act.target, this.#nodes.isGone)
      case 'letGo':
        return this.#rules.letGo(act.rule)
      case 'shutdown':
        return this.#nodes.shutDown(act, id)
      case 'terminate':
        return this.#nodes.terminate(act.machine, id)
      case 'killPod':
        return this.#later(() => killPod(act))
      case 'corrupt':
        return corrupt(this.#options.world, act.member)
      default:
        return unreachable(act)
    }
  }

  holds(id: string): boolean {
    return this.#parts.holds(id) || this.#nodes.holds(id)
  }

  release(id: string): void {
    this.#nodes.release(id)
    this.#parts.release(id)
  }

  impose(conditions: Conditions): Answer<void> {
    const { world } = this.#options
    setLinks(world, conditions.links)
    world.setClocks(conditions.clocks)
    this.#nodes.exhaust(conditions.exhausted)
    setDisks(world, this.#options.client, conditions.disks, machine => !this.#machines.some(one => one.name === machine && one.hasDisk))
    this.#setPods(conditions.pods)
    return this.#rules.enforce(conditions.api)
  }

  hits(): Answer<Hits> {
    return this.#rules.hits
  }

  /** Supervisors keep them for each later life of their kubelets. */
  #setPods(pods: Conditions['pods']): void {
    if (JSON.stringify(pods) === JSON.stringify(this.#pods)) return
    this.#pods = pods
    const faults = pods.length === 0 ? undefined : pods
    for (const { address, actor } of this.#machines.flatMap(({ children }) => children))
      if (actor === 'kubelet')
        this.#options.client.tell(`${rootMachine}/${machineOf(address)}` as Ref<Supervisor>, 'setFaults', { address, faults })
  }

  #onceStarted(address: string, hit: () => string): Answer<string> {
    const { world, client } = this.#options
    const manager = this.#parts.managerToStart(address) as Ref<Manager> | undefined
    if (manager === undefined) return hit()
    const started = later(world, client, () => ask(manager, answerTimeoutMs, 'need', { address }))
    const refusal = new FaultError(`${address} cannot be started to be hit: ${manager} does not answer`, ['targets', 0])
    return { later: answer => started.later(({ ok }) => answer(ok ? hit() : (refusal as never))) }
  }

  #later<T>(work: (ctx: ClientContext) => Flow<T | FaultError>): Answer<T> {
    return later(this.#options.world, this.#options.client, work)
  }
}
