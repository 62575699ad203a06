// A whole cluster in this process. It combines addresses, certificates, the clock, the topology and the supervisors.

import * as path from 'node:path'
import type { ControlRequest } from '../../io/control/node/index.js'
import {
  type ClusterConfig,
  type ClusterTopology,
  clusterSupervisor,
  isSharedCluster,
  type MachineSpec,
  metricsPortsOf,
  type NodeChanges,
  noNodeChanges,
  supervisorSpec
} from '../../kubernetes/topology/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { errorWithCode, waitTimeoutCode } from '../../runtime/std/index.js'
import {
  assembleCluster,
  type ClusterAssembly,
  historyAddress,
  portDefault,
  resolveClusterConfig
} from './assemble-cluster.js'
import { ClockSaver } from './clock-saver.js'
import { type ClusterOptions, describeExternalEtcd, etcdPortsOf } from './cluster-options.js'
import type { ClusterRuntime } from './cluster-runtime.js'
import { ActionLog } from './control/action-log.js'
import type { BackgroundAdvance } from './control/background-advance.js'
import type { ClockFollowers } from './control/clock-follower-coordinator.js'
import { CrashRecord } from './control/crash-record.js'
import type { ExperimentRunner } from './control/experiments.js'
import { type ControlledCluster, handleControlRequest } from './control/request-dispatcher.js'
import type { RequestHistory } from './control/request-history.js'
import type { ResetBaseline } from './control/reset-to-baseline.js'
import { runningStoreMembers } from './control/store-members.js'
import { makeDriverFolders } from './csi-dra-directories.js'
import { type ClusterFacts, writeFacts } from './data-dir.js'
import type { FaultDriver } from './faults/fault-injector-driver.js'
import type { KabukiApiGroup } from './kabuki-api-objects/api-group.js'
import type { Membership } from './members/membership.js'
import { clusterPid } from './namespaces/index.js'
import { kubeconfigFile } from './pki/kubeconfig.js'
import { type ClientIdentity, certifyServer, issueClientCertificate, type Pki, programToken } from './pki/pki.js'
import { type StoredCluster, storeAdvice } from './read-cluster-metadata.js'
import { releaseLeases } from './release-leases.js'
import { claimHostResources, type HostResources } from './reserve-directory-addresses-and-ports.js'
import { SleepDetector } from './sleep-detector.js'
import { NodeStartThrottle } from './start/node-start-throttle.js'
import { waitUntilReady } from './start/wait-until-ready.js'

/** The cluster was stopped before it became ready. */
export class ClusterStopped extends Error {
  constructor() {
    super('the cluster was stopped before it was ready')
  }
}

const readyTimeoutMs = 60_000

export class Cluster implements ControlledCluster {
  readonly id: string
  readonly dataDir: string
  readonly apiUrl: string
  readonly advertisedUrl: string | undefined
  readonly dashboardUrl: string | undefined
  readonly kubeconfig: string
  readonly keptIn: string
  readonly membership: Membership | undefined
  readonly member: number
  /** The error message if this process stopped by itself because it lost its membership in the cluster. */
  expulsionReason: string | undefined
  readonly runtime: ClusterRuntime
  readonly config: ClusterConfig
  topology: ClusterTopology
  readonly crashes = new CrashRecord()
  readonly actions = new ActionLog()
  /** The saved state that `reset` restores. */
  baseline: ResetBaseline | undefined
  /** This is set once the dashboard has started a chaos experiment. */
  experiments: ExperimentRunner | undefined
  backgroundAdvance: BackgroundAdvance | undefined
  /** Set once a program has been offered the cluster's clock. */
  followers: ClockFollowers | undefined
  readonly startedMs = performance.now()
  readonly #resources: HostResources
  readonly #pki: Pki | undefined
  readonly #signingKeyPem: string
  readonly #stopping: AbortController
  readonly #sleepDetector: SleepDetector
  readonly #clockSaver: ClockSaver
  readonly #startupOrder: NodeStartThrottle
  readonly #buildTopology: (nodes: NodeChanges) => ClusterTopology
  #changeQueue: Promise<unknown> = Promise.resolve()
  #stored: StoredCluster
  #faults: FaultDriver | undefined
  #objects: KabukiApiGroup | undefined
  #history: RequestHistory | undefined
  #stopped: Promise<void> | undefined
  readonly #end = Promise.withResolvers<void>()
  /** Resolves when the cluster has stopped, for whatever reason. */
  readonly ended = this.#end.promise

  private constructor(assembly: ClusterAssembly, stopping: AbortController) {
    const { dataDir, port, pagePort } = assembly.resources
    this.id = assembly.membership?.keys?.cluster ?? assembly.stored.facts.id
    this.#stored = assembly.stored
    this.dataDir = dataDir
    this.apiUrl = `https://127.0.0.1:${port}`
    this.advertisedUrl = assembly.config.advertiseAddress && `https://${assembly.config.advertiseAddress}:${port}`
    this.dashboardUrl = pagePort === undefined ? undefined : `http://127.0.0.1:${pagePort}/${assembly.token}/`
    this.keptIn = describeExternalEtcd(assembly.config)
    this.membership = assembly.membership
    this.member = assembly.membership?.number ?? 0
    this.kubeconfig = path.join(dataDir, kubeconfigFile)
    this.runtime = assembly.runtime
    this.config = assembly.config
    this.topology = assembly.topology
    this.#buildTopology = assembly.buildTopology
    this.#resources = assembly.resources
    this.#pki = assembly.pki
    this.#signingKeyPem = assembly.signingKeyPem
    this.#stopping = stopping
    this.#sleepDetector = new SleepDetector(assembly.runtime)
    this.#clockSaver = new ClockSaver({
      now: () => ({ clockOffsetMs: this.clockOffsetMs, clusterMs: this.runtime.clock.nowMs() }),
      plan: () => this.runtime.clockPlan,
      write: clock => writeFacts(dataDir, { ...this.#stored.facts, ...clock })
    })
    assembly.runtime.beforeClockChange(plan => this.#clockSaver.cover(plan))
    this.#startupOrder = new NodeStartThrottle(assembly.runtime, assembly.topology)
    assembly.runtime.facts.listenToEnds((address, reason) => this.crashes.handleExit(address, reason))
    stopping.signal.addEventListener('abort', () => void this.stop())
  }

  /** Loads the fault injection code on first use, so that it does not slow down startup. */
  async faults(): Promise<FaultDriver> {
    const [{ FaultDriver }, { KabukiApiGroup }] = await Promise.all([
      import('./faults/fault-injector-driver.js'),
      import('./kabuki-api-objects/api-group.js')
    ])
    this.#faults ??= new FaultDriver(this)
    // This is created here so that even the first fault is recorded in Events.
    this.#objects ??= new KabukiApiGroup(this, this.#faults)
    return this.#faults
  }

  /** Returns the handler that exposes the cluster's actors and faults as API objects. */
  async objects(): Promise<KabukiApiGroup> {
    await this.faults()
    return this.#objects as KabukiApiGroup
  }

  get loadedFaults(): FaultDriver | undefined {
    return this.#faults
  }

  get history(): RequestHistory {
    if (this.#history === undefined) throw new Error('only a cluster from startCluster keeps a request history')
    return this.#history
  }

  get clockOffsetMs(): number {
    return this.#sleepDetector.clockOffsetMs
  }

  get isStopping(): boolean {
    return this.#stopping.signal.aborted
  }

  /** The current endpoints of the etcd API, one per store member. The list is empty unless that API is enabled. */
  get etcdUrls(): readonly string[] {
    const endpoints = runningStoreMembers(this).map(
      store => this.runtime.facts.of(`${machineOf(store)}/etcd`)?.endpoint
    )
    return endpoints.filter(endpoint => typeof endpoint === 'string')
  }

  /**
   * Starts the cluster. Use `ready` to wait until it serves. On failure, this cleans up and throws an error with advice
   * for the user.
   */
  static async start(options: ClusterOptions): Promise<Cluster> {
    const stopping = new AbortController()
    const stop = (): void => stopping.abort()
    if (options.signal?.aborted === true) stop()
    options.signal?.addEventListener('abort', stop, { once: true })
    const config = resolveClusterConfig(options)
    const { promise: created, resolve: resolveCreated } = Promise.withResolvers<Cluster>()
    let membership: Membership | undefined
    let resources: HostResources | undefined
    let cluster: Cluster | undefined
    try {
      resources = await claimHostResources({
        dataDir: options.dataDir,
        skipsSyncs: options.skipsSyncs === true,
        cleansUpAfterKill: options.cleansUpAfterKill === true,
        port: options.port ?? portDefault,
        isPortFixed: options.isPortFixed === true,
        pagePort: options.pagePort,
        etcdPorts: etcdPortsOf(config),
        metricsPorts: metricsPortsOf(config),
        handleControl: request => handleControlDuringStartup(request, created, stop),
        async beforeWriting() {
          if (config.etcd === undefined || options.isUnrecorded === true) return
          membership = await (await import('./members/membership.js')).Membership.prepareJoin(
            config.etcd,
            config,
            options,
            stopping.signal
          )
        }
      })
      const assembly = await assembleCluster(
        resources,
        membership?.shape ?? config,
        options,
        stopping.signal,
        membership
      )
      cluster = new Cluster(assembly, stopping)
      resolveCreated(cluster)
      if (options.keepsHistory === true) await cluster.#startHistory()
      await cluster.#startActors(assembly.initialMachines)
      options.onProgress?.(
        `${cluster.topology.machines.length - 1} machines ${cluster.#startupOrder.deferredNodes.size > 0 ? 'start' : 'started'}`
      )
      return cluster
    } catch (error) {
      const isStopped = stopping.signal.aborted
      await (cluster === undefined ? Promise.all([membership?.leave(), resources?.release()]) : cluster.stop())
      throw isStopped ? new ClusterStopped() : error
    }
  }

  async #startHistory(): Promise<void> {
    this.#history = new (await import('./control/request-history.js')).RequestHistory(this)
    await this.runtime.startInMain(historyAddress, this.#history.actor)
  }

  async #startActors(machines: readonly MachineSpec[]): Promise<void> {
    const { deferredNodes } = this.#startupOrder
    const children = machines.map(machine => ({
      ...supervisorSpec(machine),
      ...(deferredNodes.has(machine.name) && { onDemand: true })
    }))
    // Save the metadata first, so that a store log never exists without its cluster's id.
    this.saveMetadata({ kubernetesVersion: this.config.kubernetesVersion })
    void this.membership?.keepAlive().then(reason => {
      this.expulsionReason = reason && `this kabuki has stopped: ${reason}`
      return this.stop()
    })
    await this.#unlessStopped(this.runtime.startActor(clusterSupervisor, 'supervisor', { children }))
    this.#startupOrder.open()
  }

  /** Rejects as soon as the cluster is asked to stop. */
  #unlessStopped<V>(work: Promise<V>): Promise<V> {
    const { signal } = this.#stopping
    return new Promise((resolve, reject) => {
      const onStop = (): void => reject(new ClusterStopped())
      if (signal.aborted) onStop()
      signal.addEventListener('abort', onStop)
      void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onStop))
    })
  }

  /**
   * Resolves when the API serves, the controllers and the scheduler have leaders, and every node is Ready. Rejects
   * immediately if a component reports that it cannot start. The timeout only counts time without progress, because
   * clusters are merely slow when many start at once. It also resolves if the API serves, but a webhook blocks the
   * rest.
   */
  async ready(onProgress: (step: string) => void = () => undefined, timeoutMs = readyTimeoutMs): Promise<void> {
    const machines = this.topology.machines.filter(({ name }) => this.#faults?.host.isTerminated(name) !== true)
    const { knownMembers } = this.#stored
    const waiting = {
      board: this.runtime.facts,
      machines,
      knownMembers,
      stores: () => runningStoreMembers(this),
      onProgress,
      timeoutMs
    }
    const failure = await waitUntilReady({ ...waiting, signal: this.#stopping.signal })
    if (this.isStopping) throw new ClusterStopped()
    if (failure === undefined) return this.#markServed()
    if (failure.kind === 'store') throw new Error(`${failure.text} ${storeAdvice(this.dataDir, this.#stored)}`)
    if (failure.kind === 'refused') throw new Error(failure.text)
    throw errorWithCode(
      `${failure.text}; the logs are in ${this.#resources.keepLogs()}`,
      failure.kind === 'late' ? waitTimeoutCode : undefined
    )
  }

  /**
   * Records that the store has served. From then on, an initial member without files is treated as having lost its
   * data, not as new.
   */
  #markServed(): void {
    const { isNew, ...facts } = this.#stored.facts
    if (isNew !== true || facts.stores === 0) return
    this.#stored = { ...this.#stored, facts }
    // Defer the write, so that the caller does not wait for its fsync.
    setImmediate(() => void (this.isStopping || this.#trySaveMetadata()))
  }

  /** Issues a client certificate or, without `client`, a serving certificate for a user's server, such as a webhook. */
  async certify(
    client?: ClientIdentity
  ): Promise<{ readonly cert: string; readonly key: string; readonly ca: string }> {
    if (this.#pki === undefined) throw new Error('this cluster has no CA of its own')
    const { certPem: cert, keyPem: key } = client
      ? issueClientCertificate(this.#pki, client, Date.now())
      : certifyServer(this.#pki, Date.now())
    return { cert, key, ca: this.#pki.caPem }
  }

  programToken(client: ClientIdentity): string {
    return programToken(this.#signingKeyPem, client)
  }

  get nodeChanges(): NodeChanges {
    return this.#stored.facts.nodes ?? noNodeChanges
  }

  /**
   * Saves the node changes for the next start, and returns the resulting topology. This does not start or stop any
   * actor.
   */
  updateTopology(nodes: NodeChanges): ClusterTopology {
    const topology = this.#buildTopology(nodes)
    makeDriverFolders(topology, this.config.kubeletRoot)
    this.saveMetadata({ nodes })
    for (const place of topology.addressRanges) this.runtime.addresses.place(place)
    return topology
  }

  /** Runs changes to the cluster, such as adding a node, one at a time. */
  enqueueChange<V>(change: () => Promise<V>): Promise<V> {
    const changed = this.#changeQueue.then(change)
    this.#changeQueue = changed.catch(() => undefined)
    return changed
  }

  /** Throws if other kabuki processes share this cluster, because they rely on the same time. */
  async beforeClockMoves(): Promise<void> {
    if (this.membership === undefined) return
    await this.membership.recordClockChange()
    this.saveMetadata({ isClockMoved: true })
  }

  /**
   * Writes the cluster's metadata, including the offset between the cluster's clock and the machine's, so that the
   * offset survives restarts.
   */
  saveMetadata(updates: Partial<ClusterFacts> = {}): void {
    const facts = { ...this.#stored.facts, ...updates }
    this.#clockSaver.save(clock => writeFacts(this.dataDir, { ...facts, ...clock }))
    this.#stored = { ...this.#stored, facts }
  }

  #trySaveMetadata(): void {
    try {
      this.saveMetadata()
    } catch {
      // The directory was removed, or its disk is full. The metadata written at startup is still valid.
    }
  }

  /**
   * Stops the cluster cleanly, and removes the data directory if it is temporary. Repeated calls wait for the same
   * shutdown.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    this.#stopping.abort()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    this.#faults?.host.stop()
    this.#startupOrder.close()
    this.#sleepDetector.stop()
    this.followers?.close()
    if (isSharedCluster(this.config)) await releaseLeases(this)
    await this.runtime.stopActor(clusterSupervisor, 'the cluster stops')
    await this.runtime.stop()
    this.#clockSaver.stop()
    await this.membership?.leave()
    await this.#resources.release()
    this.#end.resolve()
  }
}

/** While the cluster is being created, only `ping` and `down` are handled. All other requests wait until it exists. */
async function handleControlDuringStartup(
  request: ControlRequest,
  created: Promise<Cluster>,
  stop: () => void
): Promise<unknown> {
  const existing = await Promise.race([created, undefined])
  if (existing === undefined && request.method === 'down') setImmediate(stop)
  if (existing === undefined && (request.method === 'down' || request.method === 'ping')) return { pid: clusterPid() }
  return handleControlRequest(await created, request)
}
