// The interface that an experiment needs from a cluster, on threads (lib/tools/chaos/runner) or in the simulator
// (lib/hosts/simulator/node). The runner is a generator that the host resumes on every tick, so it needs no promises or
// clock, and is deterministic in virtual time.

import type { Fault, FaultList, FaultTopology, Injected, TopologyQuery } from '../../../faults/index.js'
import type { ApiResult, WatchEvent } from '../../../kubernetes/client/index.js'
import type { ApiObject, Schemas } from '../../../kubernetes/object/index.js'
import type { NewController, NodeRequest, PoolState, TimingName } from '../../../kubernetes/topology/index.js'
import type { ComponentState, Explanation } from '../../../observability/history/why/index.js'
import type { ActorFacts, ActorInspection, ActorScrape } from '../../../runtime/actor/index.js'
import type { CallsRecord, HistoryRecord, TracedObject } from '../../../runtime/trace/index.js'
import type { StoreOperation, StoreOperationResult } from '../../../store/operations/index.js'
import type { ClientBatch, ClientBatchResult } from '../clients/index.js'
import type { Probe, ProbeCallResult } from '../probe/index.js'

export interface ExperimentHost {
  readonly name: 'threads' | 'simulator'
  /** True if the user wants the report to quote what containers printed, which can hold Secrets. */
  readonly showsContainerOutput?: boolean | undefined
  readonly timing: TimingName
  /** Returns the host's time, which is real or virtual. `advanceClock` does not move it. */
  nowMs(): number
  /** Returns `nowMs` without the time that `passTime` let pass. This is present if `passTime` is. */
  waitedMs?(): number
  /** Reads the cluster's clock. This is absent if the cluster runs in another process. */
  readonly clusterMs?: (() => number) | undefined
  /** How much faster than the host's time the cluster's clock runs. The default is 1. */
  readonly timeScale?: number
  /** Sends an API request as the administrator. */
  request(call: ApiCall, timeoutMs: number): PendingResult<ApiResult<unknown>>
  /** Passes each event to the callback until the watch ends or times out. */
  watch(
    path: string,
    timeoutMs: number,
    onEvent: (event: WatchEvent<ApiObject>) => void
  ): PendingResult<ApiResult<unknown>>
  topology(query: TopologyQuery): PendingResult<FaultTopology>
  /**
   * Injects a fault that belongs to this run. A fault such as `heal` ends only those. `path` is that of the fault's
   * step. The repairs at the end of a run have none.
   */
  inject(fault: Fault, path?: string): PendingResult<Injected>
  /** Lists the faults of this run. */
  faults(): PendingResult<FaultList>
  /** Sends one request of `kabuki store`. The result says what is left to do. */
  operateStore(operation: StoreOperation): PendingResult<StoreOperationResult>
  /** Lists the pools with their boot times and their nodes. It needs no API. */
  pools(): PendingResult<readonly PoolState[]>
  /**
   * Starts a node's machine at once, and returns its name. Its kubelet then registers the Node. A generated name is one
   * that the cluster has never used.
   */
  addNode(request: NodeRequest): PendingResult<string>
  /** Stops a node's machine for good, and ends its faults. Its Node and its pods stay in the API. */
  removeNode(name: string): PendingResult<unknown>
  /** Starts a user's controller on its own machine. It is done once the controller has listed its kinds. */
  addController(controller: NewController): PendingResult<unknown>
  /** Lists the crashes of users' controllers by address. In the simulator, a crash ends the run. */
  controllerCrashes?(): PendingResult<Readonly<Record<string, ControllerCrash>> | undefined>
  /** Removes a controller and its RBAC objects. This is absent if no cluster of this host outlives a run. */
  removeController?(name: string): PendingResult<unknown>
  /** Lets time pass for the cluster, and skips as much of it as the cluster allows. */
  advanceClock(byMs: number): PendingResult<AdvanceResult>
  /** Lets the host's time pass, but not for the durations of faults. This is absent if the time is real. */
  passTime?(byMs: number): PendingResult<undefined>
  /** Answers as `kabuki why` does. It fails if the record has no change of the object. */
  why?(target: string, namespace: string): PendingResult<Explanation>
  history?(): PendingResult<RecordedHistory>
  /** Says how the cluster imitates each of these containers, or null if it runs their own program. */
  imitations(containers: readonly ContainerImage[]): PendingResult<readonly (Imitation | null)[]>
  /** Calls a Service once, from inside the cluster. */
  probe(probe: Probe): PendingResult<ProbeCallResult>
  /** Returns when an object of that kind last changed, if the host knows that and no fault can have hit the API. */
  revisionOf?(kind: string): number | undefined
  /** Returns when a recent revision was stored, on the host's clock. */
  storedAtMs?(revision: number): number | undefined
  /** Reports the facts of an actor when it publishes them, and undefined when it exits. Returns how to stop that. */
  followFacts?: FactsFollower | undefined
  /** Returns what an actor is doing, or undefined if it does not run. */
  inspect(address: string): PendingResult<ActorInspection | undefined>
  /** Reads the metrics of all components, without a message. Only the families with these names have samples. */
  scrape(names: readonly string[]): PendingResult<readonly ActorScrape[]>
  /** Returns the schemas of the built-in kinds, in the cluster's version of Kubernetes. */
  schemas(): Schemas
  /** Reads objects without the API. The result is undefined while the store cannot be read. */
  storedObjects(storagePrefix: string): PendingResult<readonly TracedObject[] | undefined>
  /** Like `storedObjects`, but only counts them. */
  countStored(storagePrefix: string): PendingResult<number | undefined>
  /** Returns the objects under a prefix, and reports each change at the moment when it is stored. */
  followStored?<T = TracedObject>(
    storagePrefix: string,
    listener: (object: T, isDeleted: boolean) => void
  ): readonly T[]
  /**
   * Adds a record to the run's trace, whose time is that of `nowMs`. This is absent if the host keeps no such trace.
   */
  readonly trace?: ((record: CallsRecord) => void) | undefined
  /** Starts a shell command. This is absent if no external program can reach the cluster. */
  run?(command: string): RunningCommand
  /**
   * Runs a command in a container, without using the API or the network. This is absent if containers run no programs.
   */
  exec?(command: ContainerCommand): PendingResult<ContainerCommandResult>
  /** Has a long-lived process in a container perform operations. This is present if `exec` is. */
  perform?(batch: ClientBatch): PendingResult<ClientBatchResult>
}

export type Imitation = 'stand-in' | 'simulated'

export interface ContainerImage {
  readonly image: string
  readonly runtimeClassName: string | undefined
}

export type FactsFollower = (listener: (address: string, facts: ActorFacts | undefined) => void) => () => void

export interface ControllerCrash {
  /** How often the controller has crashed. */
  readonly count: number
  /** The last cause, such as `ran out of memory`. */
  readonly cause: string
}

export interface RecordedHistory {
  readonly records: readonly HistoryRecord[]
  readonly components: readonly ComponentState[]
  /** The time on the cluster's clock. */
  readonly nowMs: number
  /** This is false if the cluster has dropped old records. */
  readonly isComplete: boolean
}

export interface AdvanceResult {
  /** How far the cluster's clock has moved ahead of the host's time. */
  readonly skippedMs: number
}

export interface ContainerCommand {
  readonly node: string
  readonly namespace: string
  readonly pod: string
  readonly container: string
  readonly argv: readonly string[]
  readonly timeoutMs: number
}

/** After an `error`, the command may or may not have run. */
export type ContainerCommandResult =
  | {
      readonly code: number
      readonly stdout: string
      readonly stderr: string
      readonly timedOut: boolean
      readonly isTruncated: boolean
    }
  | { readonly error: string }

export interface ApiCall {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: object
  readonly contentType?: string
}

/**
 * The result of an asynchronous call, which the caller polls. Once `done` is true, it holds either `value` or `error`.
 */
export interface PendingResult<V> {
  readonly done: boolean
  readonly value: V | undefined
  readonly error?: string | undefined
  /** When the value arrived, on the host's clock. The caller notices that up to a tick later. */
  readonly doneAtMs?: number | undefined
}

export interface RunningCommand {
  readonly exitCode: PendingResult<number>
  /** Returns the tail of the command's output. */
  output(): string
  /** Kills the command and all its child processes. */
  stop(): void
}

/** Work that spans ticks: each `yield` waits for the next one. */
export type Task<R> = Generator<void, R, void>

/**
 * Thrown if a call to the host is rejected or fails, or if the experiment refers to something that the cluster lacks.
 * The run then has no verdict.
 */
export class ExperimentRunError extends Error {
  readonly path: string | undefined

  constructor(message: string, path?: string) {
    super(message)
    this.path = path
  }
}

export function* awaitResult<V>(pending: PendingResult<V>, path?: string): Task<V> {
  while (!pending.done) yield
  if (pending.error !== undefined) throw new ExperimentRunError(pending.error, path)
  return pending.value as V
}

export function* sleep(host: Pick<ExperimentHost, 'nowMs'>, forMs: number): Task<void> {
  for (const deadlineMs = host.nowMs() + forMs; host.nowMs() < deadlineMs;) yield
}

/** Returns a test of whether a duration from the experiment file is over. A `clock` step does not shorten it. */
export function startDeadline(host: Pick<ExperimentHost, 'nowMs' | 'waitedMs'>, forMs: number): () => boolean {
  const waitedMs = (): number => host.waitedMs?.() ?? host.nowMs()
  const deadlineMs = waitedMs() + forMs
  return () => waitedMs() >= deadlineMs
}

/** Runs a task until it ends, or cancels it once `isOver`. */
export function* runUntil(task: Task<unknown>, isOver: () => boolean): Task<boolean> {
  try {
    while (!isOver() && task.next().done !== true) yield
    return true
  } finally {
    task.return(undefined)
  }
}

/**
 * Runs tasks concurrently. If one returns false or throws, the others are cancelled, which runs their `finally` blocks.
 */
export function* runConcurrently(tasks: readonly Task<boolean>[]): Task<boolean> {
  const running = new Set(tasks)
  try {
    for (;;) {
      for (const task of running) {
        const { done, value } = task.next()
        if (done === true && !value) return false
        if (done === true) running.delete(task)
      }
      if (running.size === 0) return true
      yield
    }
  } finally {
    for (const task of running) task.return(false)
  }
}
