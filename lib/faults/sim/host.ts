// The fault host for the simulator. It carries out the injector's requests, and ends faults in virtual time.

import { type ApiClient, resources } from '../../kubernetes/client/index.js'
import { ask, type Flow, machineOf, type Ref } from '../../runtime/actor/index.js'
import { type Client, type ClientContext, rootMachine, setLinks, type World } from '../../runtime/sim/index.js'
import { unreachable } from '../../runtime/std/index.js'
import {
  type Act,
  type Answer,
  bootAfter,
  type Conditions,
  FaultError,
  type FaultHost,
  type Hits,
  KubeletConditions,
  needsRunning,
  noConditions,
  type PartInfo,
  performOnPod,
  podInfoOf,
  type Steps,
  type Topology,
  type Wanted
} from '../index.js'
import { ApiRules } from './api-rules.js'
import { type PlannedMachine, type SimulatedCast, supervisorOf } from './cast.js'
import { corrupt, setDisks } from './disks.js'
import { Parts } from './parts.js'
import { machinesOf, partsOf } from './topology.js'
import { later, runSteps } from './virtual-steps.js'

export interface SimulatedHostOptions {
  readonly world: World
  /** The client through which the host sends messages. It runs on a machine that faults do not affect. */
  readonly client: Client
  readonly cast: SimulatedCast
  readonly apiOf: (ctx: ClientContext) => ApiClient
  /** Tells the injector that a node that is shutting down has terminated its pods. */
  readonly turnOff: (machine: string) => Steps<void>
}

/** The part of a controller manager's protocol that is used here. */
interface Manager {
  need(controller: { readonly address: string }): void
}

/** The part of a supervisor's protocol that is used here. */
interface Supervisor {
  setBoot(of: NonNullable<ReturnType<typeof bootAfter>>): void
  setFaults(of: { readonly address: string; readonly faults: unknown }): void
}

const answerTimeoutMs = 3_000

export class SimulatedHost implements FaultHost {
  readonly #options: SimulatedHostOptions
  readonly #machines: readonly PlannedMachine[]
  readonly #parts: Parts
  readonly #kubelets: KubeletConditions
  readonly #rules: ApiRules
  #imposed = noConditions()

  constructor(options: SimulatedHostOptions) {
    const { world, client, turnOff } = options
    this.#options = options
    this.#machines = options.cast.machines.filter(({ name }) => name !== rootMachine)
    this.#parts = new Parts(world, client, () => partsOf(world, { ...options.cast, machines: this.#machines }))
    this.#rules = new ApiRules(world, client, this.#machines)
    this.#kubelets = new KubeletConditions({
      after: (delayMs, steps) => this.after(delayMs, steps),
      perform: work => this.#later(work),
      clusterMs: () => world.cluster.at(world.timeline.nowUs),
      turnOff
    })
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
    return this.#parts.all()
  }

  topology({ pods }: Wanted): Answer<Topology> {
    const now = (): Topology => ({
      machines: machinesOf(this.#machines, name => this.#imposed.gone.includes(name)),
      parts: this.parts(),
      runtimes: ['simulated'],
      pods: []
    })
    const { apiOf } = this.#options
    if (!pods) return now()
    return this.#later(function* (ctx): Flow<Topology> {
      const list = yield* apiOf(ctx).list(resources.pods, { timeoutMs: answerTimeoutMs })
      return list.ok ? { ...now(), pods: list.value.items.map(podInfoOf) } : { ...now(), podsProblem: list.error.message }
    })
  }

  refusalOf(act: Act): string | undefined {
    if (act.act === 'kill') return this.#parts.refusalToKill(act)
    if (act.act !== 'terminate' || this.#machines.some(({ name, zone }) => name === act.machine && zone !== undefined)) return undefined
    return `${act.machine} is not a cloud instance: use a cluster with zones`
  }

  prepare(act: Act): Answer<void> {
    if (!needsRunning(act)) return undefined
    const address = act.target
    const manager = this.#parts.managerToStart(address) as Ref<Manager> | undefined
    if (manager === undefined) return undefined
    return this.#later(function* () {
      const { ok } = yield* ask(manager, answerTimeoutMs, 'need', { address })
      return ok ? undefined : new FaultError(`${address} cannot be started for the fault: ${manager} does not respond`, ['targets', 0])
    })
  }

  impose(conditions: Conditions): Answer<void> {
    const { world, client } = this.#options
    const before = this.#imposed
    this.#imposed = conditions
    for (const machine of before.gone.filter(name => !conditions.gone.includes(name)))
      for (const child of this.#childrenOf(machine)) client.tell(supervisorOf(machine), 'add', child)
    this.#parts.impose(conditions)
    setLinks(world, conditions.links)
    world.setClocks(conditions.clocks)
    for (const steps of this.#kubelets.impose(conditions)) runSteps(steps, () => {})
    setDisks(world, client, conditions.disks, machine => !this.#machines.some(one => one.name === machine && one.hasDisk))
    if (JSON.stringify(conditions.pods) !== JSON.stringify(before.pods)) this.#setPods(conditions.pods)
    return this.#rules.enforce(conditions.api)
  }

  perform(act: Act): Answer<string> {
    const boot = bootAfter(act, this.#machines)
    if (boot !== undefined) this.#options.client.tell(`${rootMachine}/${machineOf(boot.address)}` as Ref<Supervisor>, 'setBoot', boot)
    switch (act.act) {
      case 'kill':
        return this.#parts.kill(act)
      case 'pause':
        return `${act.target} is paused`
      case 'letGo':
        return this.#rules.letGo(act.rule)
      case 'terminate':
        return this.#terminate(act.machine)
      case 'killPod':
      case 'pausePod':
        return this.#later(() => performOnPod(act))
      case 'corrupt':
        return corrupt(this.#options.world, act.member)
      default:
        return unreachable(act)
    }
  }

  hits(): Answer<Hits> {
    return this.#rules.hits
  }

  /** Sends the pod faults to the supervisors, which keep them for later incarnations of their kubelets. */
  #setPods(pods: Conditions['pods']): void {
    const faults = pods.length === 0 ? undefined : pods
    for (const { address, actor } of this.#machines.flatMap(({ children }) => children))
      if (actor === 'kubelet')
        this.#options.client.tell(`${rootMachine}/${machineOf(address)}` as Ref<Supervisor>, 'setFaults', { address, faults })
  }

  #terminate(machine: string): string {
    this.#parts.kill({ act: 'kill', target: machine, power: false, stayDown: true })
    for (const { address } of this.#childrenOf(machine)) this.#options.client.tell(supervisorOf(machine), 'drop', { address })
    return `${machine} is terminated: its node is deleted once it counts as NotReady`
  }

  #childrenOf(machine: string): PlannedMachine['children'] {
    return this.#machines.find(({ name }) => name === machine)?.children ?? []
  }

  #later<T>(work: (ctx: ClientContext) => Flow<T | FaultError>): Answer<T> {
    return later(this.#options.world, this.#options.client, work)
  }
}
