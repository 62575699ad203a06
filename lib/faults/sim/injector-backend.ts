// The fault host for the simulator. It carries out the injector's requests, and ends faults in virtual time.

import { type ApiClient, resources } from '../../kubernetes/client/index.js'
import { ask, type Flow, machineOf, type Ref, sleep } from '../../runtime/actor/index.js'
import { type ClientContext, rootMachine, type SimClient, type World } from '../../runtime/sim/index.js'
import { unreachable } from '../../runtime/std/index.js'
import type { ActionEntry, FaultEntry } from '../../runtime/trace/index.js'
import {
  bootRequestFor,
  type ComponentInfo,
  emptyConditions,
  type FaultConditions,
  FaultError,
  type FaultHitCounts,
  type FaultHost,
  type FaultSteps,
  type FaultTopology,
  FloodControl,
  type HostAction,
  type HostResult,
  KubeletConditions,
  needsRunningTarget,
  podInfoOf,
  restartMsMax,
  type TopologyQuery
} from '../index.js'
import type { AdvancedTime } from './advanced-time.js'
import { SimulatedApiRules } from './api-rules.js'
import { type PlannedMachine, type SimulatedClusterSpec, supervisorOf } from './cluster-spec.js'
import { type KillAction, SimulatedComponentFaults } from './component-faults.js'
import { corruptMember, setDisks } from './disk-faults.js'
import { componentsOf, machinesOf } from './topology.js'
import { deferFlow, runSteps } from './virtual-time-generator-runner.js'

export type SimulatedHostSpec = Pick<
  SimulatedClusterSpec,
  'machines' | 'controllersOf' | 'sendsDatagrams' | 'rejectsLateKills'
>

export interface SimulatedHostOptions {
  readonly world: World
  readonly advancedTime: AdvancedTime
  /** The client through which the host sends messages. It runs on a machine that faults do not affect. */
  readonly client: SimClient
  readonly spec: SimulatedHostSpec
  /** The addresses of the members that the store has removed. */
  readonly removed?: ReadonlySet<string>
  /**
   * True for the host of a nemesis, which tests harder than a user can. A one-way cut lets the other direction pass,
   * corruption can hit any file of a store member, and a member is not told that its disk has become full.
   */
  readonly isNemesis?: true
  /** Returns the words in which the history tells the fault that is being injected, unless it uses the fault's own. */
  readonly sentence?: () => string | undefined
  /** Without it, faults cannot target pods. */
  readonly apiOf?: (ctx: ClientContext) => ApiClient
  /** Tells the injector that a node that is shutting down has terminated its pods. */
  readonly powerOff: (machine: string) => FaultSteps<void>
}

/** The part of a controller manager's protocol that is used here. */
interface Manager {
  need(controller: { readonly address: string }): void
}

/** The part of a supervisor's protocol that is used here. */
interface Supervisor {
  setBoot(request: NonNullable<ReturnType<typeof bootRequestFor>>): void
  shutDown(child: { readonly address: string }): void
  setFaults(request: { readonly address: string; readonly faults: unknown }): void
}

const replyTimeoutMs = 3_000
const pollMs = 10

/** Runs the steps when the timer fires. Returns a function that cancels that. */
function schedule(setTimer: (run: () => void) => void, steps: () => FaultSteps<unknown>): () => void {
  let isCancelled = false
  setTimer(() => void (isCancelled || runSteps(steps(), () => {})))
  return () => {
    isCancelled = true
  }
}

const isFreeShim = ({ actor, args }: PlannedMachine['children'][number]): boolean =>
  actor === 'simulated-shim' && (args as { readonly cpu: { readonly isFree?: boolean } }).cpu.isFree === true

export class SimulatedHost implements FaultHost {
  readonly #options: SimulatedHostOptions
  readonly #components: SimulatedComponentFaults
  readonly #kubelets: KubeletConditions
  readonly #rules: SimulatedApiRules
  readonly #floods = new FloodControl({ sharesThread: false })
  #applied = emptyConditions()

  constructor(options: SimulatedHostOptions) {
    const { world, client, powerOff } = options
    this.#options = options
    this.#components = new SimulatedComponentFaults(world, client, machine =>
      componentsOf(world, options.spec, machine)
    )
    this.#rules = new SimulatedApiRules(world, client, this.#machines)
    this.#kubelets = new KubeletConditions({
      // A node's shutdown belongs to the cluster, so it continues during an advance.
      after: (delayMs, steps) => schedule(run => world.at(world.nowMs + delayMs, run), steps),
      perform: work => this.#runFlow(work),
      clusterMs: () => world.cluster.readAt(world.timeline.nowUs),
      powerOff
    })
  }

  get #machines(): readonly PlannedMachine[] {
    return this.#options.spec.machines.filter(({ name }) => name !== rootMachine)
  }

  nowMs(): number {
    return this.#options.world.nowMs
  }

  after(delayMs: number, steps: () => FaultSteps<unknown>): () => void {
    return schedule(run => this.#options.advancedTime.after(delayMs, run), steps)
  }

  record(entry: FaultEntry | ActionEntry): void {
    const { world, isNemesis, sentence } = this.#options
    const text = sentence?.() ?? entry.text
    world.record(isNemesis === true ? 'nemesis' : `${rootMachine}/main`, { ...entry, text })
  }

  parts(onlyNode?: string): readonly ComponentInfo[] {
    const { removed } = this.#options
    return this.#components
      .all(onlyNode)
      .map(part => (removed?.has(part.address) ? { ...part, standing: 'removed' } : part))
  }

  topology({ pods }: TopologyQuery): HostResult<FaultTopology> {
    const { apiOf, isNemesis } = this.#options
    const snapshot = (): FaultTopology => ({
      machines: machinesOf(this.#machines, name => this.#applied.gone.includes(name)),
      parts: this.parts(),
      runtimes: ['simulated'],
      areCallsFree: this.#machines.some(({ children }) => children.some(isFreeShim)),
      pods: [],
      ...(isNemesis && { corruptsAnyStoreFile: true })
    })
    if (!pods || apiOf === undefined) return snapshot()
    return this.#runFlow(function* (ctx): Flow<FaultTopology> {
      const list = yield* apiOf(ctx).list(resources.pods, { timeoutMs: replyTimeoutMs })
      return list.ok
        ? { ...snapshot(), pods: list.value.items.map(podInfoOf) }
        : { ...snapshot(), podsProblem: list.error.message }
    })
  }

  rejectionOf(action: HostAction): HostResult<string | undefined> {
    if (action.act === 'kill') return this.#killRejection(action)
    if (
      action.act !== 'terminate' ||
      this.#machines.some(({ name, isCloudInstance }) => name === action.machine && isCloudInstance === true)
    )
      return undefined
    return `${action.machine} is not a cloud instance: use a cluster with zones`
  }

  prepare(action: HostAction): HostResult<void> {
    if (!needsRunningTarget(action)) return undefined
    const address = action.target
    const manager = this.#components.managerToStart(address) as Ref<Manager> | undefined
    if (manager === undefined) return undefined
    return this.#runFlow(function* () {
      const { ok } = yield* ask(manager, replyTimeoutMs, 'need', { address })
      return ok
        ? undefined
        : new FaultError(`${address} cannot be started for the fault: ${manager} does not respond`, ['targets', 0])
    })
  }

  applyConditions(conditions: FaultConditions): HostResult<void> {
    const { world, client, spec, isNemesis } = this.#options
    const before = this.#applied
    this.#applied = conditions
    for (const machine of before.gone.filter(name => !conditions.gone.includes(name)))
      for (const child of this.#childrenOf(machine)) client.tell(supervisorOf(machine), 'add', child)
    this.#components.applyConditions(conditions)
    world.network.setConditions(conditions.links, spec.sendsDatagrams === true ? 'datagrams' : 'connections')
    world.setClocks(conditions.clocks)
    for (const steps of this.#kubelets.applyConditions(conditions)) runSteps(steps, () => {})
    const hasMember = (machine: string): boolean =>
      !this.#machines.some(({ name, hasDisk }) => name === machine && hasDisk)
    setDisks(world, client, conditions.disks, machine => isNemesis !== true && hasMember(machine))
    if (JSON.stringify(conditions.pods) !== JSON.stringify(before.pods)) this.#setPodFaults(conditions.pods)
    const floodChange = this.#floods.enforce(conditions)
    if (floodChange !== undefined) client.run(() => floodChange)
    return this.#rules.enforce(conditions.api)
  }

  perform(action: HostAction, faultId: string): HostResult<string> {
    const boot = bootRequestFor(action, this.#machines)
    if (boot !== undefined)
      this.#options.client.tell(`${rootMachine}/${machineOf(boot.address)}` as Ref<Supervisor>, 'setBoot', boot)
    switch (action.act) {
      case 'kill':
        return this.#components.kill(action)
      case 'stop':
        return this.#stop(action.target)
      case 'pause':
        return `${action.target} is paused`
      case 'letGo':
        return this.#rules.release(action.rule)
      case 'run':
        return this.#runFlow(() => action.flow(faultId, () => this.#applied))
      case 'terminate':
        return this.#terminate(action.machine)
      case 'corruptFiles':
        throw new Error('the simulator has no faulty volumes: use --runtime runc')
      case 'corrupt':
        return corruptMember(this.#options.world, action)
      default:
        return unreachable(action)
    }
  }

  hitCounts(): HostResult<FaultHitCounts> {
    const { address } = this.#floods
    const inspection = this.#options.world.threadOf(address)?.inspect(address)
    return { ...this.#floods.hitCountsOf(inspection), ...this.#rules.hits }
  }

  /** A new node gets the active faults of pods, but no others. */
  handleMachineAdded(machine: PlannedMachine): void {
    if (this.#applied.pods.length > 0) this.#setPodFaults(this.#applied.pods, [machine])
  }

  /** Sends the pod faults to the supervisors, which keep them for later incarnations of their kubelets. */
  #setPodFaults(pods: FaultConditions['pods'], machines = this.#machines): void {
    const faults = pods.length === 0 ? undefined : pods
    for (const { address, actor } of machines.flatMap(({ children }) => children))
      if (actor === 'kubelet')
        this.#options.client.tell(`${rootMachine}/${machineOf(address)}` as Ref<Supervisor>, 'setFaults', {
          address,
          faults
        })
  }

  #stop(target: string): HostResult<string> {
    const addresses = this.#components.componentsIn(target)
    return this.#runFlow(function* () {
      for (const address of addresses)
        yield* ask(`${rootMachine}/${machineOf(address)}` as Ref<Supervisor>, replyTimeoutMs, 'shutDown', { address })
      return `${target} is stopping`
    })
  }

  /** A kill waits for a target that is restarting. That of a nemesis does not, or it could land after the heal. */
  #killRejection(action: KillAction): HostResult<string | undefined> {
    const components = this.#components
    const { isNemesis, spec } = this.#options
    const canWait = isNemesis !== true && spec.rejectsLateKills !== true && needsRunningTarget(action)
    if (!canWait || !components.isRestarting(action.target)) return components.killRejection(action)
    return this.#runFlow(function* () {
      for (let waitedMs = 0; waitedMs < restartMsMax && components.isRestarting(action.target); waitedMs += pollMs)
        yield* sleep('monotonic', pollMs)
      return components.killRejection(action)
    })
  }

  #terminate(machine: string): string {
    this.#components.kill({ act: 'kill', target: machine, power: false, stayDown: true })
    for (const { address } of this.#childrenOf(machine))
      this.#options.client.tell(supervisorOf(machine), 'drop', { address })
    return `${machine} is terminated: its node is deleted once it counts as NotReady`
  }

  #childrenOf(machine: string): PlannedMachine['children'] {
    const children = this.#machines.find(({ name }) => name === machine)?.children ?? []
    return children.filter(({ address }) => this.#options.removed?.has(address) !== true)
  }

  #runFlow<T>(work: (ctx: ClientContext) => Flow<T | FaultError>): HostResult<T> {
    return deferFlow(this.#options.world, this.#options.client, work)
  }
}
