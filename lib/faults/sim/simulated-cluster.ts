// A cluster of any size in virtual time, with an API client and all faults of the catalogue.
//
// The same actors, seed and timed calls always produce the same run. A fault that is rejected immediately does not
// change the run.

import { clusterPorts } from '../../io/simulated/index.js'
import { ApiClient, type ApiRef } from '../../kubernetes/client/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import { type Client, type ClientContext, type Onlooker, type Pending, World } from '../../runtime/sim/index.js'
import type { TraceRecord } from '../../runtime/trace/index.js'
import {
  answerOf,
  electionMsMax,
  FaultError,
  type FaultList,
  type FaultRecord,
  type Injected,
  Injector,
  kindOf,
  NobodyLeads,
  type PartInfo,
  type Steps,
  type Topology
} from '../index.js'
import type { SimulatedCast } from './cast.js'
import { SimulatedHost } from './host.js'
import { runSteps } from './virtual-steps.js'

export interface SimulatedClusterOptions {
  readonly cast: SimulatedCast
  readonly seed: number
  /** Receives the trace. Each fault is reported to it before any of the fault's consequences. */
  readonly onlooker?: Onlooker
}

/** The result of injecting a fault, with a description of what was done or why it was rejected. */
export type FaultOutcome =
  | ({ readonly ok: true; readonly text: string } & Omit<Injected, 'done'>)
  | { readonly ok: false; readonly text: string; readonly error: FaultError }

const somebody = 'root/you'
/** Messages are neither serialized nor checked for mutation by their sender. `kabuki sim` runs those checks. */
const handover = { wireCopy: (body: unknown): unknown => body, wireCopyShare: 0, freezeShare: 0 }
const answerTimeoutMs = 10_000
const lookMs = 20

export class SimulatedCluster {
  readonly world: World
  readonly injector: Injector
  readonly #client: Client
  readonly #host: SimulatedHost
  readonly #apiOf: (ctx: ClientContext) => ApiClient
  readonly #cast: SimulatedCast
  readonly #onlooker: Onlooker | undefined
  /** Trace records are buffered here during an injection, so that the observer learns of the fault before its consequences. */
  #consequences: TraceRecord[] | undefined
  #sentence: string | undefined

  constructor({ cast, seed, onlooker }: SimulatedClusterOptions) {
    const { machines, supervisor, resources, policy } = cast
    const record = (told: TraceRecord): void => void (this.#consequences?.push(told) ?? onlooker?.record(told))
    const world = new World({ seed, ports: clusterPorts(resources), handover, onlooker: onlooker && { ...onlooker, record } })
    for (const { name, children } of machines) world.start(`root/${name}`, supervisor, { children, ...(policy && { policy }) }, 'root/main')
    const children = machines.flatMap(machine => machine.children)
    const apiservers = children.filter(({ actor }) => actor === 'apiserver').map(({ address }) => address as string as ApiRef)
    this.world = world
    this.#cast = cast
    this.#onlooker = onlooker
    this.#client = world.newClient(somebody)
    this.#apiOf = ctx => new ApiClient(ctx, { apiservers, fieldManager: 'kabuki', timeoutMs: answerTimeoutMs })
    this.#host = new SimulatedHost({
      world,
      client: this.#client,
      cast,
      apiOf: this.#apiOf,
      turnOff: machine => this.injector.turnOff(machine)
    })
    this.injector = new Injector(this.#host)
    this.injector.listen(({ type, record: { fault, sentence, targets } }) => {
      const text = this.#sentence ?? sentence
      const isHarm = kindOf(fault).mends !== true
      if (type === 'began') onlooker?.record({ what: 'deed', atUs: world.timeline.nowUs, deed: fault.action, text, targets, isHarm })
    })
    cast.watch?.(world, this.injector)
  }

  /** Runs `work` as the administrator, on a machine that faults do not affect. */
  ask<R>(work: (api: ApiClient) => Flow<R>): Pending<R> {
    return this.#client.run(ctx => work(this.#apiOf(ctx)))
  }

  /** Delivers a message to an actor immediately. */
  hand(to: string, type: string): void {
    this.#client.hand(to, type)
  }

  /**
   * Injects a fault, given in any form that `readFault` accepts. It completes immediately unless it needs a request,
   * such as listing pods. `sentence` replaces the description that the observer receives.
   */
  inject(fault: unknown, sentence?: string): Pending<FaultOutcome> {
    const refusal = this.#cast.refusalOf?.(String((fault as { readonly action?: unknown } | undefined)?.action))
    if (refusal !== undefined) return { done: true, value: { ok: false, text: refusal, error: new FaultError(refusal) } }
    const pending: Pending<FaultOutcome> = { done: false, value: undefined }
    const untilMs = this.world.nowMs + electionMsMax
    const attempt = (): void => {
      this.#consequences = []
      this.#sentence = sentence
      runSteps(this.injector.inject(fault), outcome => {
        if (outcome instanceof NobodyLeads && this.world.nowMs < untilMs) return this.world.at(this.world.nowMs + lookMs, attempt)
        pending.done = true
        pending.value =
          outcome instanceof FaultError
            ? { ok: false, text: outcome.message, error: outcome }
            : {
                ok: true,
                text: outcome.done,
                id: outcome.id,
                targets: outcome.targets,
                ...(outcome.warnings && { warnings: outcome.warnings })
              }
      })
      const records = this.#consequences
      this.#consequences = undefined
      this.#sentence = undefined
      for (const record of records) this.#onlooker?.record(record)
    }
    attempt()
    return pending
  }

  get inForce(): readonly FaultRecord[] {
    return this.injector.inForce
  }

  /** Lists the active faults with their hit counts, and the faults that have ended. */
  list(): Pending<FaultList> {
    return pendingOf(this.injector.list())
  }

  parts(): readonly PartInfo[] {
    return this.#host.parts()
  }

  topology(wanted = { pods: false }): Pending<Topology> {
    return pendingOf(answerOf(this.#host.topology(wanted)))
  }
}

/** Runs the steps and returns their pending result. The steps must not throw a `FaultError`. */
function pendingOf<T>(steps: Steps<T>): Pending<T> {
  const pending: Pending<T> = { done: false, value: undefined }
  runSteps(steps, value => Object.assign(pending, { done: true, value }))
  return pending
}
