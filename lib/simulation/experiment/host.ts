// Adapts a simulated cluster to the interface that experiments use.
//
// The same experiment and seed give the same run and the same report, with or without a trace.

import {
  type ApiCall,
  type Experiment,
  ExperimentError,
  type ExperimentHost,
  ExperimentRun,
  type Later,
  type Report,
  tickMs
} from '../../chaos/experiment/index.js'
import { type Probe, type ProbeAnswer, SimulatedCalls, type SimulatedView } from '../../chaos/probe/index.js'
import { ObjectTeller } from '../../dashboard/cluster-history/index.js'
import type { Fault, FaultList, FaultRecord, Injected, Topology, Wanted } from '../../faults/index.js'
import { podInfoOf, routeBetween } from '../../faults/index.js'
import { type SimulatedCast, SimulatedCluster } from '../../faults/sim/index.js'
import { type ApiClient, failed, ok, type Result, statusError, type WatchEvent, watchEvents } from '../../kubernetes/client/index.js'
import { defaultVersion, resourceOf } from '../../kubernetes/gates/index.js'
import { healthOf } from '../../kubernetes/health/index.js'
import { PodFaults } from '../../kubernetes/kubelet/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import { type Flow, machineOf, outside } from '../../runtime/actor/index.js'
import { seededRandom } from '../../runtime/std/index.js'
import type { TracedObject, TraceRecord } from '../../runtime/trace/index.js'
import { defaultShape, plan, simulatedGround } from '../../topology/index.js'

export interface PlayOptions {
  readonly cast: Omit<SimulatedCast, 'machines'>
  readonly seed: number
  readonly record?: ((record: TraceRecord) => void) | undefined
}

const ticksPerYield = 100
const startMsMax = 60_000

const stops = ({ fault }: FaultRecord): boolean => ['kill', 'terminate', 'shutdown', 'pause'].includes(fault.action)

/** Yields the run after each virtual second, so that its caller can show it or interrupt it. */
export function* playExperiment(experiment: Experiment, options: PlayOptions): Generator<ExperimentRun, Report, void> {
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
  return { ...(run.report as Report), hash: world.trace.hash }
}

export class SimulatedHost implements ExperimentHost {
  readonly name = 'simulator'
  readonly cluster: SimulatedCluster
  readonly #nodes: readonly string[]
  /** The last stored version of each object, by key. */
  readonly #objects = new Map<string, TracedObject>()
  /** The nodes that were killed as a whole. Containers are simulated by their kubelet, but outlive a fault that hits it alone. */
  readonly #killed = new Set<string>()
  readonly #apiservers: number
  readonly #calls: SimulatedCalls
  #requests = 0

  constructor({ cluster: shape }: Experiment, { cast, seed, record }: PlayOptions) {
    if (!cast.resources.has(resourceOf(shape?.kubernetesVersion ?? defaultVersion, 'schemas.json')))
      throw new ExperimentError(`a browser simulates only Kubernetes ${defaultVersion}: run this experiment with \`kabuki sim\``)
    const machines = plan({ ...defaultShape, ...shape, runtime: 'simulated', unknownImages: 'simulate' }, simulatedGround).machines
    const { message } = new ObjectTeller(told => {
      if (told.object === null) this.#objects.delete(told.key)
      else this.#objects.set(told.key, told.object)
      record?.(told)
    })
    this.cluster = new SimulatedCluster({ cast: { ...cast, machines }, seed, onlooker: { record: told => record?.(told), message } })
    this.#calls = new SimulatedCalls({ ...defaultShape, ...shape }.proxyMode, seededRandom(seed))
    this.#apiservers = shape?.apiservers ?? defaultShape.apiservers
    this.#nodes = machines.filter(({ children }) => children.some(({ actor }) => actor === 'kubelet')).map(({ name }) => name)
    this.cluster.injector.listen(({ type, record }) => {
      if (type === 'began' && stops(record)) this.#noteStop(record)
    })
  }

  /** Uses the same criteria as `kabuki up`: leaders are elected, and every node accepts pods. */
  get isReady(): boolean {
    const nodes = this.#stored('minions/').filter(node => healthOf(node).level === 'good' && (node.spec?.taints ?? []).length === 0)
    if (nodes.length < this.#nodes.length || !this.#objects.has('serviceaccounts/default/default')) return false
    return this.cluster.parts().some(({ role, leads }) => role === 'scheduler' && leads === true)
  }

  nowMs(): number {
    return this.cluster.world.nowMs
  }

  request({ method, path, body, contentType }: ApiCall, timeoutMs: number): Later<Result<unknown>> {
    return this.#ask(api => api.call(method, path, body, { timeoutMs, ...(contentType !== undefined && { contentType }) }))
  }

  watch(path: string, timeoutMs: number, told: (event: WatchEvent<ApiObject>) => void): Later<Result<unknown>> {
    return this.#ask(api => watchFlow(api, path, timeoutMs, told))
  }

  topology(wanted: Wanted): Later<Topology> {
    return this.cluster.topology(wanted)
  }

  inject(fault: Fault): Later<Injected> {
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

  faults(): Later<FaultList> {
    return this.cluster.list()
  }

  advanceClock(byMs: number): Later<unknown> {
    const { world } = this.cluster
    const advanced = { done: false, value: undefined }
    world.advanceCluster(byMs)
    // The world takes a millisecond for each second that it moves the clock.
    world.at(world.nowMs + Math.ceil(byMs / 1000), () => Object.assign(advanced, { done: true }))
    return advanced
  }

  probe(probe: Probe): Later<ProbeAnswer> {
    if (probe.command === undefined) return { done: true, value: this.#calls.call(probe, this.#view()) }
    return { done: true, value: undefined, error: 'simulated containers run no command: remove --sim, or call a Service' }
  }

  #noteStop({ id, fault, targets }: FaultRecord): void {
    const stopped = this.cluster.injector.inForce.filter(other => other.id !== id && stops(other)).flatMap(other => other.targets)
    for (const node of this.#nodes) {
      const includes = (names: readonly string[]): boolean => names.includes(node) || names.includes(`${node}/kubelet`)
      if (targets.includes(node) && fault.action !== 'pause') this.#killed.add(node)
      // Unless another fault kept it down, the node has recovered from any earlier kill.
      else if (includes(targets) && !includes(stopped)) this.#killed.delete(node)
    }
  }

  /** The state of a node's containers. After a kill, they are down until the kubelet is back. */
  #stateOf(node: string, kubeletState: string | undefined): string | undefined {
    if (kubeletState === 'running' || this.#killed.has(node)) return kubeletState
    const isPaused = this.cluster.injector.inForce.some(({ fault, targets }) => fault.action === 'pause' && targets.includes(node))
    return isPaused ? 'paused' : 'running'
  }

  #view(): SimulatedView {
    const { conditions } = this.cluster.injector
    const { links, unpowered } = conditions
    const parts = this.cluster.parts()
    const apiMachines = parts
      .filter(({ role, state }) => role === 'apiserver' && state === 'running')
      .map(({ address }) => machineOf(address))
    const isOpen = (way: string): boolean => links[way]?.cut !== true && links[way]?.loss !== 1
    const nodes = this.#nodes.map(name => {
      const state = this.#stateOf(name, parts.find(({ address }) => address === `${name}/kubelet`)?.state)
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
      objects: prefix => this.#stored(prefix),
      nodes,
      faultyLinks: Object.keys(links),
      nowMs: this.nowMs(),
      route: (node, to) => routeBetween(conditions, node, peerOf(to)),
      isPaused: (pod, container) => podFaults.pauses(pod, container)
    }
  }

  /** Picks the first apiserver to try in round-robin order, as the load balancer of a real cluster does. */
  #ask<R>(work: (api: ApiClient) => Flow<R>): Later<R> {
    const skipped = this.#requests++ % this.#apiservers
    return this.cluster.ask(api => {
      for (let count = 0; count < skipped; count++) api.failedAt(api.apiserver)
      return work(api)
    })
  }

  #stored(prefix: string): TracedObject[] {
    return [...this.#objects].filter(([key]) => key.startsWith(prefix)).map(([, object]) => object)
  }
}

function* watchFlow(api: ApiClient, path: string, timeoutMs: number, told: (event: WatchEvent<ApiObject>) => void): Flow<Result<unknown>> {
  const opened = yield* api.watchAt(path, timeoutMs)
  if (!opened.ok) return opened
  const { source } = opened.value
  for (;;) {
    const batch = yield* source.next(timeoutMs)
    if (batch.kind === 'end') return ok(undefined)
    if (batch.kind !== 'items') {
      source.close()
      return failed(statusError(0, 'the watch broke'))
    }
    for (const piece of batch.items) for (const event of watchEvents(piece)) told(event)
  }
}

function peerOf(to: Parameters<SimulatedView['route']>[1]): Parameters<typeof routeBetween>[2] {
  if (to === 'dns') return outside
  const pod = podInfoOf(to)
  return pod.hostNetwork === true ? pod.node : pod
}
