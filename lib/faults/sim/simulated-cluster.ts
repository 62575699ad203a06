// A cluster of any size in virtual time, with an API client and all faults of the catalogue.
//
// The same actors, seed and timed calls always produce the same run. A fault that is rejected immediately does not
// change the run.

import { simulatedPodDisks } from '../../containers/runtime/index.js'
import { clusterPorts } from '../../io/simulated/index.js'
import { type SimulatedNetwork, SimulatedSockets } from '../../io/sockets/index.js'
import { ApiClient, type ApiRef } from '../../kubernetes/client/index.js'
import { createSimulatedRouterPort } from '../../kubernetes/network/index.js'
import { type AnyActor, type FaultSummary, type Flow, machineOf } from '../../runtime/actor/index.js'
import {
  type ClientContext,
  type PendingResult,
  rootMachine,
  type SimClient,
  World,
  type WorldObserver,
  type WorldOptions
} from '../../runtime/sim/index.js'
import type { HistoryRecord } from '../../runtime/trace/index.js'
import {
  awaitResult,
  type ComponentInfo,
  FaultError,
  type FaultList,
  type FaultRecord,
  type FaultSteps,
  type FaultTopology,
  type Injected,
  Injector,
  NoLeaderError
} from '../index.js'
import { AdvancedTime } from './advanced-time.js'
import { type PlannedChild, type PlannedMachine, type SimulatedClusterSpec, supervisorOf } from './cluster-spec.js'
import { SimulatedHost } from './injector-backend.js'
import { MemberPlacement } from './member-placement.js'
import { runSteps } from './virtual-time-generator-runner.js'

export interface SimulatedClusterOptions {
  readonly cast: SimulatedClusterSpec
  readonly seed: number
  /** Receives the trace. Each fault is reported to it before any of the fault's consequences. */
  readonly observer?: WorldObserver | undefined
  /** Receives the cluster's history, which is also part of the trace. */
  readonly onHistory?: ((record: HistoryRecord) => void) | undefined
  readonly onMessage?: WorldOptions['onMessage']
  readonly initialState?: InitialState | undefined
}

/** The past of a cluster that does not start empty. */
export interface InitialState {
  readonly clusterMs: number
  /** This is called before any actor starts. */
  writeDisks(world: World): void
}

/** The result of injecting a fault, with a description of what was done or why it was rejected. */
export type FaultOutcome =
  | ({ readonly ok: true; readonly text: string } & Omit<Injected, 'done'>)
  | { readonly ok: false; readonly text: string; readonly error: FaultError }

const clientAddress = 'root/you'
/** Messages are neither serialized nor checked for mutation by their sender. `kabuki sim` runs those checks. */
const messagePassing = { wireCopy: (body: unknown): unknown => body, wireCopyShare: 0, freezeShare: 0 }
/** The pages tell a removal from a failure by these words. */
const removalReason = 'it was removed from the cluster'
const apiTimeoutMs = 10_000
const electionPollMs = 20

export class SimulatedCluster {
  readonly world: World
  readonly injector: Injector
  readonly advancedTime: AdvancedTime
  readonly network: SimulatedNetwork
  readonly placement: MemberPlacement
  readonly #client: SimClient
  readonly #host: SimulatedHost
  readonly #apiOf: (ctx: ClientContext) => ApiClient
  readonly #spec: SimulatedClusterSpec
  #sentenceOverride: string | undefined
  #faultChangedAtMs = Number.NEGATIVE_INFINITY

  constructor({ cast: spec, seed, observer, onHistory, onMessage, initialState }: SimulatedClusterOptions) {
    const { machines, supervisor, resources } = spec
    const sockets = new SimulatedSockets()
    const world = new World({
      seed,
      ports: {
        ...clusterPorts(resources, sockets),
        'pod-disk': simulatedPodDisks(),
        router: (_owner, _post, { isAlive }) => createSimulatedRouterPort(sockets.network, isAlive)
      },
      messagePassing,
      onHistory,
      onMessage,
      observer,
      ...(initialState && { clusterStartMs: initialState.clusterMs })
    })
    initialState?.writeDisks(world)
    this.world = world
    this.#spec = spec
    for (const machine of machines) if (machine.startsLater !== true) this.startMachine(machine, supervisor)
    const children = machines.flatMap(machine => machine.children)
    const apiservers = children
      .filter(({ actor }) => actor === 'apiserver')
      .map(({ address }) => address as string as ApiRef)
    this.network = sockets.network
    this.#client = world.newClient(clientAddress)
    this.#apiOf = ctx =>
      new ApiClient(ctx, { apiservers, failsOver: true, fieldManager: 'kabuki', timeoutMs: apiTimeoutMs })
    this.advancedTime = new AdvancedTime(world)
    const placement = new MemberPlacement({
      world,
      client: this.#client,
      machines,
      startMachine: machine => this.startMachine(machine, supervisor)
    })
    this.placement = placement
    this.#host = new SimulatedHost({
      world,
      advancedTime: this.advancedTime,
      client: this.#client,
      spec: {
        ...spec,
        get machines() {
          return placement.machines
        }
      },
      removed: placement.removed,
      apiOf: this.#apiOf,
      sentence: () => this.#sentenceOverride,
      powerOff: machine => this.injector.powerOff(machine)
    })
    this.injector = new Injector(this.#host)
    this.injector.listen(() => {
      this.#faultChangedAtMs = world.clusterMs
    })
    spec.watch?.(world, this.injector)
  }

  get faultSummary(): FaultSummary {
    return { isAnyActive: this.injector.activeFaults.length > 0, changedAtMs: this.#faultChangedAtMs }
  }

  /** Starts a machine of the specification. Its actors' arguments may differ from the planned ones. */
  startMachine({ name, children }: PlannedMachine, supervisor: AnyActor): void {
    const { policy } = this.#spec
    this.world.start(`root/${name}`, supervisor, { children, ...(policy && { policy }) }, 'root/main')
  }

  /** Starts a machine that is not in the specification. It may have the name of a removed one. */
  addMachine(machine: PlannedMachine): void {
    const { name, children } = machine
    this.placement.record(machine)
    if (this.world.isRunning(supervisorOf(name))) {
      this.world.restartMachine(name)
      for (const child of children) this.tellSupervisor('add', child)
    } else this.startMachine(machine, this.#spec.supervisor)
    this.#host.handleMachineAdded(machine)
  }

  /** Stops a machine for good. Its faults end, so that a later machine of the same name starts healthy. */
  removeMachine(machine: PlannedMachine): PendingResult<void> {
    // A fault can only be healed while its machine is listed, and must find nothing there to start again.
    this.placement.record({ ...machine, children: [] })
    for (const child of machine.children) this.tellSupervisor('drop', child)
    this.world.killMachine(machine.name, false, removalReason)
    for (const { address } of machine.children) this.world.observerFeed?.retired(address, removalReason)
    return pendingOf(this.#forgetMachine(machine.name))
  }

  *#forgetMachine(name: string): FaultSteps<void> {
    for (const action of ['resume', 'heal']) {
      if (!this.activeFaults.some(({ targets }) => targets.some(target => machineOf(target) === name))) break
      try {
        yield* this.injector.inject({ action, targets: [name] })
      } catch (error) {
        if (!(error instanceof FaultError)) throw error // The machine may have only faults that the other action ends.
      }
    }
    this.placement.forget(name)
  }

  tellSupervisor(type: 'add' | 'revise' | 'drop', child: PlannedChild): void {
    this.#client.tell(supervisorOf(machineOf(child.address)), type, child)
  }

  /** Runs `work` as the administrator, on a machine that faults do not affect. */
  ask<R>(work: (api: ApiClient) => Flow<R>): PendingResult<R> {
    return this.#client.run(ctx => work(this.#apiOf(ctx)))
  }

  /** Delivers a message to an actor immediately. */
  deliverNow(to: string, type: string): void {
    this.#client.deliverDirectly(to, type)
  }

  /**
   * Injects a fault, given in any form that `readFault` accepts. It completes immediately unless it needs a request,
   * such as listing pods. `sentence` replaces the description that the history gets.
   */
  inject(fault: unknown, sentence?: string, owner?: string): PendingResult<FaultOutcome> {
    const rejection = this.#spec.rejectionOf?.(String((fault as { readonly action?: unknown } | undefined)?.action))
    if (rejection !== undefined)
      return { done: true, value: { ok: false, text: rejection, error: new FaultError(rejection) } }
    const pending: PendingResult<FaultOutcome> = { done: false, value: undefined }
    const startedMs = this.world.nowMs
    const attempt = (): void => {
      this.#sentenceOverride = sentence
      runSteps(this.injector.inject(fault, owner), outcome => {
        if (outcome instanceof NoLeaderError && this.world.nowMs < startedMs + outcome.waitMs)
          return this.world.at(this.world.nowMs + electionPollMs, attempt)
        pending.done = true
        pending.value =
          outcome instanceof FaultError
            ? { ok: false, text: outcome.message, error: outcome }
            : {
                ok: true,
                text: outcome.done,
                id: outcome.id,
                targets: outcome.targets,
                ...(outcome.misses && { misses: outcome.misses }),
                ...(outcome.warnings && { warnings: outcome.warnings })
              }
      })
      this.#sentenceOverride = undefined
    }
    attempt()
    return pending
  }

  get activeFaults(): readonly FaultRecord[] {
    return this.injector.activeFaults
  }

  /** Lists the active faults with their hit counts, and the faults that have ended. */
  list(owner?: string): PendingResult<FaultList> {
    return pendingOf(this.injector.list(owner))
  }

  parts(): readonly ComponentInfo[] {
    return this.#host.parts()
  }

  /** Leaves out the nodes, which can be thousands. */
  controlPlaneParts(): readonly ComponentInfo[] {
    return this.#host.parts(rootMachine)
  }

  topology(query = { pods: false }): PendingResult<FaultTopology> {
    return pendingOf(awaitResult(this.#host.topology(query)))
  }
}

/** Runs the steps and returns their pending result. The steps must not throw a `FaultError`. */
function pendingOf<T>(steps: FaultSteps<T>): PendingResult<T> {
  const pending: PendingResult<T> = { done: false, value: undefined }
  runSteps(steps, value => Object.assign(pending, { done: true, value }))
  return pending
}
