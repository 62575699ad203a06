// Adapts a simulated cluster to the interface that experiments use.
//
// The same experiment and seed give the same run and the same report, with or without a trace.

import type { Fault, FaultList, FaultTopology, Injected, TopologyQuery } from '../../../faults/index.js'
import { type FaultOutcome, SimulatedCluster, type SimulatedClusterSpec } from '../../../faults/sim/index.js'
import {
  type ApiClient,
  type ApiResult,
  decodeWatchEvents,
  failed,
  ok,
  statusError,
  type WatchEvent
} from '../../../kubernetes/client/index.js'
import { versionedResourceName } from '../../../kubernetes/feature-gates/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import { dnsActor } from '../../../kubernetes/names/index.js'
import { dnsAddress } from '../../../kubernetes/network/index.js'
import { type ApiObject, parseSchemas, type Schemas } from '../../../kubernetes/object/index.js'
import {
  buildTopology,
  defaultClusterConfig,
  type NewController,
  type NodeChanges,
  type NodeRequest,
  networkedEnvironment,
  nodeCountOf,
  nodesError,
  noNodeChanges,
  type PoolState,
  proberArgsOf,
  withCloudDisks
} from '../../../kubernetes/topology/index.js'
import { ClusterHistory, ObjectRecorder } from '../../../observability/history/cluster/index.js'
import { answerQuestion, componentsInTrace, type Explanation } from '../../../observability/history/why/index.js'
import {
  type ActorFacts,
  type ActorInspection,
  type ActorScrape,
  type Flow,
  machineOf
} from '../../../runtime/actor/index.js'
import type { PendingResult as SimulatedResult, WorldObserver } from '../../../runtime/sim/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import type { HistoryRecord, TracedObject, TraceRecord } from '../../../runtime/trace/index.js'
import type { StoreOperation, StoreOperationResult } from '../../../store/operations/index.js'
import {
  type AdvanceResult,
  type ApiCall,
  type ContainerImage,
  durationMsMax,
  type Experiment,
  type ExperimentHost,
  type ExperimentReport,
  ExperimentRun,
  flattenSteps,
  type Imitation,
  isProberMessage,
  type PendingResult,
  type RecordedHistory,
  tickMs
} from '../../../tools/chaos/experiment/index.js'
import type { Probe, ProbeCallResult } from '../../../tools/chaos/probe/index.js'
import { startFromExport } from './exported-cluster.js'
import { NodeStates } from './node-states.js'
import { PodServers } from './pod-servers.js'
import { ProbeRelay } from './probe-relay.js'
import { ServerEvidence } from './server-evidence.js'
import { advanceSimulatedClock } from './simulated-advance.js'
import { SimulatedNodes } from './simulated-nodes.js'
import { SimulatedStoreOperations } from './store-operations.js'
import { StoredObjects } from './stored-objects.js'
import { type ControllerSupervisorLoader, planControllerMachine, startController } from './user-controllers.js'

export interface SimulateExperimentOptions {
  readonly cast: Omit<SimulatedClusterSpec, 'machines'>
  /** This is absent if no code may be loaded, as in a browser. */
  readonly loadControllerSupervisor?: ControllerSupervisorLoader
  readonly seed: number
  readonly record?: ((record: TraceRecord) => void) | undefined
  /** Receives only the cluster's history, which costs much less than a whole trace. */
  readonly onHistory?: ((record: HistoryRecord) => void) | undefined
  /** What an interactive run observes in addition to the trace. */
  readonly observing?: Pick<WorldObserver, 'wantsDetails' | 'onSend'>
  /** Takes the experiment's faults in place of `injectOwn`. */
  readonly injectFault?: (fault: Fault, path: string | undefined) => SimulatedResult<FaultOutcome>
}

type FactsListener = (address: string, facts: ActorFacts | undefined) => void

const startMsMax = 60_000
/** The store's first election can need several rounds, each of up to twice the election timeout. */
const startElectionTimeoutsMax = 10
/** The controller manager's rate limit lets it prepare only a few nodes a second. */
const startMsPerNode = 500
const faultOwner = 'experiment'
/** A step can wait for a duration and its jitter, and the rest of a run for its start and its final conditions. */
const stepMsMax = 3 * durationMsMax

/** Yields the run after each tick, so that its caller can show it or interrupt it. */
export function* simulateExperiment(
  experiment: Experiment,
  options: SimulateExperimentOptions
): Generator<ExperimentRun, ExperimentReport, void> {
  // The history is kept only for a listener, because it takes time.
  const needsHistory =
    experiment.recordsHistory === true ||
    experiment.diagnose ||
    flattenSteps(experiment.steps).some(({ verb }) => verb === 'why')
  const host = new SimulatedHost(
    experiment,
    needsHistory ? { ...options, onHistory: options.onHistory ?? (() => undefined) } : options
  )
  const run = new ExperimentRun(experiment, host, options.seed)
  for (; !host.checkStart(); yield run) host.tick()
  for (; run.tick(); yield run) {
    const limitMs = (run.startedStepCount + 1) * stepMsMax
    if (host.nowMs() > limitMs)
      throw new Error(
        `the run has not ended after ${formatDuration(limitMs)} of simulated time, at "${run.activity}": report this as a bug of kabuki`
      )
    host.tick()
  }
  return host.reportOf(run)
}

export class SimulatedHost implements ExperimentHost {
  readonly name = 'simulator'
  readonly timing: ExperimentHost['timing']
  readonly trace: SimulateExperimentOptions['record']
  readonly cluster: SimulatedCluster
  readonly objectRecorder: ObjectRecorder
  readonly #injectFault: NonNullable<SimulateExperimentOptions['injectFault']>
  readonly #objects = new StoredObjects()
  readonly #history = new ClusterHistory()
  readonly #storeOperations: SimulatedStoreOperations
  readonly #schemaBytes: Uint8Array
  readonly #nodes: SimulatedNodes
  readonly #startMsMax: number
  readonly #apiservers: readonly string[]
  readonly #loadControllerSupervisor: ControllerSupervisorLoader | undefined
  /** This returns undefined while the cluster has no nodes. */
  readonly #startRelay: () => ProbeRelay | undefined
  #relay: ProbeRelay | undefined
  readonly #factsListeners = new Set<FactsListener>()
  #requestCount = 0
  #isApiFaulty = false
  #faults: PendingResult<FaultList> | undefined

  constructor(
    {
      cluster,
      simulator,
      export: exported,
      controllers: ownControllers = []
    }: Pick<Experiment, 'cluster' | 'simulator' | 'export'> & Partial<Pick<Experiment, 'controllers'>>,
    { cast, loadControllerSupervisor, seed, record, onHistory, observing, injectFault }: SimulateExperimentOptions
  ) {
    this.trace = record
    this.#injectFault = injectFault ?? (fault => this.injectOwn(fault))
    this.#loadControllerSupervisor = loadControllerSupervisor
    const config = {
      ...defaultClusterConfig,
      ...cluster,
      exportedNodes: exported?.nodes,
      runtime: 'simulated',
      unknownImages: 'simulate'
    } as const
    const poolsError = nodesError(config)
    if (poolsError !== undefined) throw new Error(poolsError)
    this.timing = config.timing
    this.#schemaBytes = cast.resources.get(
      versionedResourceName(config.kubernetesVersion, 'schemas.json')
    ) as Uint8Array
    const { listenAfterMs = 0, hasCloudDisks = false } = simulator ?? {}
    const controllers =
      hasCloudDisks || exported !== undefined ? withCloudDisks(config.controllers) : config.controllers
    const planMachines = (nodeChanges: NodeChanges) =>
      buildTopology({ ...config, controllers }, { ...networkedEnvironment, listenAfterMs, nodeChanges }).machines
    const machines = planMachines(noNodeChanges)
    const restored = exported && startFromExport(exported, config, this.schemas(), machines)
    this.objectRecorder = new ObjectRecorder(traceRecord => {
      this.#objects.record(traceRecord)
      record?.(traceRecord)
    })
    const { handleMessage } = this.objectRecorder
    const handleRecord = (traceRecord: TraceRecord): void => {
      if (traceRecord.what === 'history' || traceRecord.what === 'actor') this.#history.add([traceRecord])
      if (record !== undefined && !isProberMessage(traceRecord)) record(traceRecord)
    }
    const isObserved = record !== undefined || onHistory !== undefined
    const controllerMachines = ownControllers.map(({ definition }) => planControllerMachine(definition.name))
    this.cluster = new SimulatedCluster({
      cast: { ...cast, machines: [...(restored?.machines ?? machines), ...controllerMachines] },
      seed,
      initialState: restored?.initialState,
      onHistory,
      ...(isObserved
        ? { observer: { ...observing, record: handleRecord, message: handleMessage } }
        : { onMessage: handleMessage })
    })
    this.#storeOperations = new SimulatedStoreOperations(this.cluster, this.objectRecorder)
    this.#nodes = new SimulatedNodes(this.cluster, config, machines, planMachines)
    const nodes = new NodeStates(this.cluster, this.#nodes)
    const addresses = { ranges: this.#nodes, dnsAddress: dnsAddress(networkedEnvironment, config.serviceCidr) }
    const evidence = (): ServerEvidence => new ServerEvidence(this.#objects.list<Pod>('pods'), simulator)
    const servers = new PodServers(this.cluster, this.#objects, nodes, addresses)
    this.cluster.network.peers = servers
    this.#startRelay = () => {
      const proberArgs = proberArgsOf(this.#nodes.machines)
      return proberArgs && new ProbeRelay(this.cluster.world, nodes, servers, evidence(), proberArgs)
    }
    const electionsMs = startElectionTimeoutsMax * (config.electionTimeoutMs ?? 0)
    this.#startMsMax = startMsMax + electionsMs + startMsPerNode * nodeCountOf(config)
    this.#apiservers = machines
      .flatMap(({ children }) => children)
      .filter(({ actor }) => actor === 'apiserver')
      .map(({ address }) => address)
    this.cluster.injector.listen(({ record: { targets } }) => {
      this.#faults = undefined
      this.#isApiFaulty ||= targets.some(target => this.#mayAffectApi(target))
    })
  }

  #mayAffectApi(target: string): boolean {
    return !(target.startsWith('pod/') || target === dnsActor || this.#nodes.podPrefixes.has(machineOf(target)))
  }

  /**
   * Uses the same criteria as `kabuki up`: leaders are elected, and every node accepts pods. It waits for no work of a
   * component that the cluster lacks.
   */
  get isReady(): boolean {
    if (!this.#nodes.areReady(this.#objects) || this.#objects.get('namespaces', 'default') === undefined) return false
    const parts = this.cluster.controlPlaneParts()
    const has = (role: string): boolean => parts.some(part => part.role === role)
    const hasLeader = (role: string): boolean => parts.some(part => part.role === role && part.leads === true)
    if (has('node-lifecycle-controller') && this.#nodes.areInitializing(this.#objects)) return false
    if (has('serviceaccount-controller') && this.#objects.get('serviceaccounts', 'default/default') === undefined)
      return false
    return ['controller-manager', 'scheduler'].filter(has).every(hasLeader)
  }

  start(): void {
    while (!this.checkStart()) this.tick()
  }

  /** Returns whether the cluster is ready. It throws if the start has taken too long. */
  checkStart(): boolean {
    if (this.isReady) return true
    if (this.nowMs() > this.#startMsMax)
      throw new Error(
        `the simulated cluster is not ready after ${this.#startMsMax / 1000} s: check the options in \`cluster\``
      )
    return false
  }

  /** Call this right after the run's last tick. */
  reportOf(run: ExperimentRun): ExperimentReport {
    return { ...(run.report as ExperimentReport), hash: this.cluster.world.trace.hash, startedMs: run.startedMs }
  }

  tick(): void {
    this.cluster.world.run(this.nowMs() + tickMs)
  }

  revisionOf(kind: string): number | undefined {
    return this.#isApiFaulty ? undefined : this.#objects.revisionOf(kind)
  }

  storedAtMs(revision: number): number | undefined {
    return this.#objects.storedAtMs(revision)
  }

  followFacts(listener: FactsListener): () => void {
    const { world } = this.cluster
    // The listeners run after the turn, when the world has taken in the change.
    const notify: FactsListener = (address, facts) =>
      world.at(world.nowMs, () => {
        for (const notified of this.#factsListeners) notified(address, facts)
      })
    world.trace.actorListener = { onFactsPublished: notify, onActorExited: address => notify(address, undefined) }
    this.#factsListeners.add(listener)
    return () => this.#factsListeners.delete(listener)
  }

  inspect(address: string): PendingResult<ActorInspection | undefined> {
    return { done: true, value: this.cluster.world.threadOf(address)?.inspect(address) }
  }

  scrape(names: readonly string[]): PendingResult<ActorScrape[]> {
    const threads = [...this.cluster.world.machines.values()].flatMap(machine => [...machine.threads.values()])
    return { done: true, value: threads.flatMap(thread => thread.scrape(names)) }
  }

  schemas(): Schemas {
    return parseSchemas(this.#schemaBytes)
  }

  storedObjects(storagePrefix: string): PendingResult<TracedObject[]> {
    return { done: true, value: this.#objects.listUnder(storagePrefix) }
  }

  countStored(storagePrefix: string): PendingResult<number> {
    return { done: true, value: this.#objects.listUnder(storagePrefix).length }
  }

  readonly clusterMs = (): number => this.cluster.world.cluster.readAt(this.cluster.world.timeline.nowUs)

  followStored<T>(storagePrefix: string, listener: (object: T, isDeleted: boolean) => void): readonly T[] {
    this.#objects.listen(storagePrefix, listener)
    return this.#objects.listUnder(storagePrefix) as T[]
  }

  nowMs(): number {
    return this.cluster.world.nowMs
  }

  request({ method, path, body, contentType }: ApiCall, timeoutMs: number): PendingResult<ApiResult<unknown>> {
    const { world } = this.cluster
    const pending: PendingResult<ApiResult<unknown>> = this.#callApi(function* (api) {
      const result = yield* api.call(method, path, body, {
        timeoutMs,
        ...(contentType !== undefined && { contentType })
      })
      Object.assign(pending, { doneAtMs: world.nowMs })
      return result
    })
    return pending
  }

  watch(
    path: string,
    timeoutMs: number,
    onEvent: (event: WatchEvent<ApiObject>) => void
  ): PendingResult<ApiResult<unknown>> {
    return this.#callApi(api => watchFlow(api, path, timeoutMs, onEvent))
  }

  topology(query: TopologyQuery): PendingResult<FaultTopology> {
    return this.cluster.topology(query)
  }

  /** Without an owner, the fault is that of a user, and can end those of the experiment. */
  injectNow(fault: Fault, owner?: string): SimulatedResult<FaultOutcome> {
    this.#relay?.finishCalls()
    return this.cluster.inject(fault, undefined, owner)
  }

  injectOwn(fault: Fault): SimulatedResult<FaultOutcome> {
    return this.injectNow(fault, faultOwner)
  }

  inject(fault: Fault, path?: string): PendingResult<Injected> {
    const pending = this.#injectFault(fault, path)
    return {
      get done() {
        return pending.done
      },
      get value() {
        return pending.value?.ok === true ? { ...pending.value, done: pending.value.text } : undefined
      },
      get error() {
        return pending.value?.ok === false ? pending.value.text : undefined
      }
    }
  }

  faults(): PendingResult<FaultList> {
    // Only the hits of an active API rule change, and the results of a flood.
    const { faults = [], ended = [] } = this.#faults?.value ?? {}
    const mayChange = faults.some(({ hits }) => hits !== undefined) || ended.some(({ flood }) => flood !== undefined)
    if (this.#faults?.value === undefined || mayChange) this.#faults = this.cluster.list(faultOwner)
    return this.#faults
  }

  operateStore(operation: StoreOperation): PendingResult<StoreOperationResult> {
    this.#isApiFaulty = true
    return this.#storeOperations.perform(operation)
  }

  pools(): PendingResult<PoolState[]> {
    return { done: true, value: this.#nodes.pools() }
  }

  addNode(request: NodeRequest): PendingResult<string> {
    return this.#nodes.add(request)
  }

  removeNode(name: string): PendingResult<unknown> {
    this.#relay?.finishCalls()
    return this.#nodes.remove(name)
  }

  addController(controller: NewController): PendingResult<undefined> {
    const supervisor = this.#loadControllerSupervisor?.(controller.module)
    if (supervisor === undefined)
      return { done: true, value: undefined, error: 'this simulator cannot load code: use `kabuki chaos run --sim`' }
    return startController(this.cluster, controller, { supervisor, apiservers: this.#apiservers })
  }

  why(target: string, namespace: string): PendingResult<Explanation> {
    const { cluster, timeline } = this.cluster.world
    const components = componentsInTrace(this.#history.actorsAt(this.#history.untilUs))
    const options = { components, nowMs: cluster.readAt(timeline.nowUs) }
    const result = answerQuestion(this.#history.causes.at(), { target, namespace }, options)
    return result.ok ? { done: true, value: result.answer } : { done: true, value: undefined, error: result.error }
  }

  history(): PendingResult<RecordedHistory> {
    const { records, isComplete } = this.#history.causes
    const components = componentsInTrace(this.#history.actorsAt(this.#history.untilUs))
    return { done: true, value: { records: [...records], components, nowMs: this.clusterMs(), isComplete } }
  }

  waitedMs(): number {
    return this.cluster.advancedTime.waitedMs
  }

  passTime(byMs: number): PendingResult<undefined> {
    const passed = { done: false, value: undefined }
    this.cluster.advancedTime.advance(byMs, () => Object.assign(passed, { done: true }))
    return passed
  }

  advanceClock(byMs: number): PendingResult<AdvanceResult> {
    const advanced = { done: false, value: undefined }
    const finish = (skippedMs: number): void => void Object.assign(advanced, { done: true, value: { skippedMs } })
    advanceSimulatedClock(this.cluster, this.#objects, byMs, finish)
    return advanced
  }

  imitations(containers: readonly ContainerImage[]): PendingResult<Imitation[]> {
    return { done: true, value: containers.map(() => 'simulated') }
  }

  probe(probe: Probe): PendingResult<ProbeCallResult> {
    if (probe.command !== undefined)
      return {
        done: true,
        value: undefined,
        error: 'simulated containers run no command: remove --sim, or call a Service'
      }
    this.#relay ??= this.#startRelay()
    return (
      this.#relay?.call(probe) ?? {
        done: true,
        value: undefined,
        error: 'the cluster has no node from which to call a Service'
      }
    )
  }

  /** Picks the first apiserver to try in round-robin order, as the load balancer of a real cluster does. */
  #callApi<R>(work: (api: ApiClient) => Flow<R>): PendingResult<R> {
    const skipped = this.#requestCount++ % this.#apiservers.length
    return this.cluster.ask(api => {
      for (let count = 0; count < skipped; count++) api.connection.leave(api.connection.apiserver)
      return work(api)
    })
  }
}

function* watchFlow(
  api: ApiClient,
  path: string,
  timeoutMs: number,
  onEvent: (event: WatchEvent<ApiObject>) => void
): Flow<ApiResult<unknown>> {
  const opened = yield* api.watchPath(path, timeoutMs)
  if (!opened.ok) return opened
  const { source } = opened.value
  try {
    for (;;) {
      const batch = yield* source.next(timeoutMs)
      if (batch.kind === 'end') return ok(undefined)
      if (batch.kind !== 'items') return failed(statusError(0, 'the watch broke'))
      for (const chunk of batch.items) for (const event of decodeWatchEvents(chunk)) onEvent(event)
    }
  } finally {
    source.close()
  }
}
