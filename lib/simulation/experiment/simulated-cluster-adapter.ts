// Adapts a simulated cluster to the interface that experiments use.
//
// The same experiment and seed give the same run and the same report, with or without a trace.

import {
  type ApiCall,
  type Experiment,
  ExperimentError,
  type ExperimentHost,
  type ExperimentReport,
  ExperimentRun,
  type PendingResult,
  tickMs
} from '../../chaos/experiment/index.js'
import { type Probe, type ProbeCallResult, SimulatedCalls, type SimulatedView } from '../../chaos/probe/index.js'
import { ObjectRecorder } from '../../dashboard/cluster-history/index.js'
import type { Fault, FaultList, FaultRecord, FaultTopology, Injected, TopologyQuery } from '../../faults/index.js'
import { podInfoOf, routeBetween } from '../../faults/index.js'
import { SimulatedCluster, type SimulatedClusterSpec } from '../../faults/sim/index.js'
import {
  type ApiClient,
  type ApiResult,
  decodeWatchEvents,
  failed,
  ok,
  statusError,
  type WatchEvent
} from '../../kubernetes/client/index.js'
import { defaultVersion, versionedResourceName } from '../../kubernetes/feature-gates/index.js'
import { healthOf } from '../../kubernetes/health/index.js'
import { PodFaults } from '../../kubernetes/kubelet/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import { type Flow, machineOf, outside } from '../../runtime/actor/index.js'
import { seededRandom } from '../../runtime/std/index.js'
import type { TracedObject, TraceRecord } from '../../runtime/trace/index.js'
import { buildTopology, defaultClusterConfig, simulatedEnvironment } from '../../topology/index.js'

export interface SimulateExperimentOptions {
  readonly cast: Omit<SimulatedClusterSpec, 'machines'>
  readonly seed: number
  readonly record?: ((record: TraceRecord) => void) | undefined
}

const ticksPerYield = 100
const startMsMax = 60_000

const stopsTarget = ({ fault }: FaultRecord): boolean => ['kill', 'terminate', 'shutdown', 'pause'].includes(fault.action)

/** Yields the run after each virtual second, so that its caller can show it or interrupt it. */
export function* simulateExperiment(
  experiment: Experiment,
  options: SimulateExperimentOptions
): Generator<ExperimentRun, ExperimentReport, void> {
  const host = new SimulatedHost(experiment, options)
  const { world } = host.cluster
  const run = new ExperimentRun(experiment, host, options.seed)
  while (!host.isReady) {
    if (world.nowMs > startMsMax) throw new Error(`the simulated cluster is not ready after ${startMsMax / 1000} s`)
    world.run(world.nowMs + tickMs)
  }
  for (let ticks = 1; run.tick(); ticks++) {
    world.run(world.nowMs + tickMs)
    if (ticks % ticksPerYield === 0) yield run
  }
  return { ...(run.report as ExperimentReport), hash: world.trace.hash }
}

export class SimulatedHost implements ExperimentHost {
  readonly name = 'simulator'
  readonly cluster: SimulatedCluster
  readonly #nodes: readonly string[]
  /** The last stored version of each object, by key. */
  readonly #objects = new Map<string, TracedObject>()
  /**
   * The nodes that were killed as a whole. A kubelet simulates its containers, but they count as running if only the
   * kubelet was stopped.
   */
  readonly #killedNodes = new Set<string>()
  readonly #apiserverCount: number
  readonly #calls: SimulatedCalls
  #requestCount = 0

  constructor({ cluster: clusterConfig }: Experiment, { cast, seed, record }: SimulateExperimentOptions) {
    if (!cast.resources.has(versionedResourceName(clusterConfig?.kubernetesVersion ?? defaultVersion, 'schemas.json')))
      throw new ExperimentError(`a browser simulates only Kubernetes ${defaultVersion}: run this experiment with \`kabuki sim\``)
    const machines = buildTopology(
      { ...defaultClusterConfig, ...clusterConfig, runtime: 'simulated', unknownImages: 'simulate' },
      simulatedEnvironment
    ).machines
    const { handleMessage } = new ObjectRecorder(traceRecord => {
      if (traceRecord.object === null) this.#objects.delete(traceRecord.key)
      else this.#objects.set(traceRecord.key, traceRecord.object)
      record?.(traceRecord)
    })
    this.cluster = new SimulatedCluster({
      cast: { ...cast, machines },
      seed,
      observer: { record: traceRecord => record?.(traceRecord), message: handleMessage }
    })
    this.#calls = new SimulatedCalls({ ...defaultClusterConfig, ...clusterConfig }.proxyMode, seededRandom(seed))
    this.#apiserverCount = clusterConfig?.apiservers ?? defaultClusterConfig.apiservers
    this.#nodes = machines.filter(({ children }) => children.some(({ actor }) => actor === 'kubelet')).map(({ name }) => name)
    this.cluster.injector.listen(({ type, record }) => {
      if (type === 'began' && stopsTarget(record)) this.#trackKilledNodes(record)
    })
  }

  /** Uses the same criteria as `kabuki up`: leaders are elected, and every node accepts pods. */
  get isReady(): boolean {
    const nodes = this.#objectsWithPrefix('minions/').filter(
      node => healthOf(node).level === 'good' && (node.spec?.taints ?? []).length === 0
    )
    if (nodes.length < this.#nodes.length || !this.#objects.has('serviceaccounts/default/default')) return false
    return this.cluster.parts().some(({ role, leads }) => role === 'scheduler' && leads === true)
  }

  nowMs(): number {
    return this.cluster.world.nowMs
  }

  request({ method, path, body, contentType }: ApiCall, timeoutMs: number): PendingResult<ApiResult<unknown>> {
    return this.#callApi(api => api.call(method, path, body, { timeoutMs, ...(contentType !== undefined && { contentType }) }))
  }

  watch(path: string, timeoutMs: number, onEvent: (event: WatchEvent<ApiObject>) => void): PendingResult<ApiResult<unknown>> {
    return this.#callApi(api => watchFlow(api, path, timeoutMs, onEvent))
  }

  topology(query: TopologyQuery): PendingResult<FaultTopology> {
    return this.cluster.topology(query)
  }

  inject(fault: Fault): PendingResult<Injected> {
    const pending = this.cluster.inject(fault)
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
    return this.cluster.list()
  }

  advanceClock(byMs: number): PendingResult<unknown> {
    const { world } = this.cluster
    const advanced = { done: false, value: undefined }
    world.advanceCluster(byMs)
    // The world takes a millisecond for each second that it moves the clock.
    world.at(world.nowMs + Math.ceil(byMs / 1000), () => Object.assign(advanced, { done: true }))
    return advanced
  }

  probe(probe: Probe): PendingResult<ProbeCallResult> {
    if (probe.command === undefined) return { done: true, value: this.#calls.call(probe, this.#view()) }
    return { done: true, value: undefined, error: 'simulated containers run no command: remove --sim, or call a Service' }
  }

  #trackKilledNodes({ id, fault, targets }: FaultRecord): void {
    const stopped = this.cluster.injector.activeFaults
      .filter(other => other.id !== id && stopsTarget(other))
      .flatMap(other => other.targets)
    for (const node of this.#nodes) {
      const includes = (names: readonly string[]): boolean => names.includes(node) || names.includes(`${node}/kubelet`)
      if (targets.includes(node) && fault.action !== 'pause') this.#killedNodes.add(node)
      // Unless another fault kept it down, the node has recovered from any earlier kill.
      else if (includes(targets) && !includes(stopped)) this.#killedNodes.delete(node)
    }
  }

  /** The state of a node's containers. After a kill, they are down until the kubelet is back. */
  #containerStateOf(node: string, kubeletState: string | undefined): string | undefined {
    if (kubeletState === 'running' || this.#killedNodes.has(node)) return kubeletState
    const isPaused = this.cluster.injector.activeFaults.some(({ fault, targets }) => fault.action === 'pause' && targets.includes(node))
    return isPaused ? 'paused' : 'running'
  }

  #view(): SimulatedView {
    const { conditions } = this.cluster.injector
    const { links, unpowered } = conditions
    const components = this.cluster.parts()
    const apiMachines = components
      .filter(({ role, state }) => role === 'apiserver' && state === 'running')
      .map(({ address }) => machineOf(address))
    const isOpen = (link: string): boolean => links[link]?.cut !== true && links[link]?.loss !== 1
    const nodes = this.#nodes.map(name => {
      const state = this.#containerStateOf(name, components.find(({ address }) => address === `${name}/kubelet`)?.state)
      return {
        name,
        isRunning: state === 'running',
        isSilent: state === 'paused' || unpowered.includes(name),
        reachesApi: apiMachines.some(machine => isOpen(`${name}>${machine}`) && isOpen(`${machine}>${name}`)),
        zone: (this.#objects.get(`minions/${name}`) as ApiObject | undefined)?.metadata.labels?.['topology.kubernetes.io/zone']
      }
    })
    const podFaults = new PodFaults(conditions.pods)
    return {
      objects: prefix => this.#objectsWithPrefix(prefix),
      nodes,
      faultyLinks: Object.keys(links),
      nowMs: this.nowMs(),
      route: (node, to) => routeBetween(conditions, node, peerOf(to)),
      isPaused: (pod, container) => podFaults.pauses(pod, container)
    }
  }

  /** Picks the first apiserver to try in round-robin order, as the load balancer of a real cluster does. */
  #callApi<R>(work: (api: ApiClient) => Flow<R>): PendingResult<R> {
    const skipped = this.#requestCount++ % this.#apiserverCount
    return this.cluster.ask(api => {
      for (let count = 0; count < skipped; count++) api.reportFailure(api.apiserver)
      return work(api)
    })
  }

  #objectsWithPrefix(prefix: string): TracedObject[] {
    return [...this.#objects].filter(([key]) => key.startsWith(prefix)).map(([, object]) => object)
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
  for (;;) {
    const batch = yield* source.next(timeoutMs)
    if (batch.kind === 'end') return ok(undefined)
    if (batch.kind !== 'items') {
      source.close()
      return failed(statusError(0, 'the watch broke'))
    }
    for (const chunk of batch.items) for (const event of decodeWatchEvents(chunk)) onEvent(event)
  }
}

function peerOf(to: Parameters<SimulatedView['route']>[1]): Parameters<typeof routeBetween>[2] {
  if (to === 'dns') return outside
  const pod = podInfoOf(to)
  return pod.hostNetwork === true ? pod.node : pod
}
