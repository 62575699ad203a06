// A whole cluster in this process. It combines addresses, certificates, the clock, the topology and the supervisors.

import * as path from 'node:path'
import type { ControlRequest } from '../io/control/node/index.js'
import { machineOf } from '../runtime/actor/index.js'
import {
  type ClusterPlan,
  type ClusterShape,
  clusterSupervisor,
  isShared,
  type NodeChanges,
  noNodeChanges,
  supervisorSpec
} from '../topology/index.js'
import { type ClusterOptions, etcdPortsOf, keptInOf } from './cluster-options.js'
import { answerControl, type ControlledCluster } from './control/control.js'
import type { Experiments } from './control/experiments.js'
import type { Followers } from './control/followers.js'
import type { History } from './control/history.js'
import { ActionLog } from './control/page.js'
import type { Remembered } from './control/reset.js'
import { storesOf } from './control/store-members.js'
import { type ClusterFacts, writeFacts } from './data-dir.js'
import { makeDriverFolders } from './driver-folders.js'
import type { FaultDriver } from './faults/driver.js'
import { claimGround, type Ground } from './ground.js'
import type { ClusterRuntime } from './host.js'
import { giveLeasesBack } from './leaving.js'
import type { Membership } from './members/membership.js'
import { clusterPid } from './namespaces/index.js'
import type { Objects } from './objects/objects.js'
import { historyAddress, type Parts, partsOf, portDefault, shapeOf } from './parts.js'
import { kubeconfigFile } from './pki/kubeconfig.js'
import { type ClientName, certifyClient, certifyServer, type Pki, programToken } from './pki/pki.js'
import { Entrance } from './start/entrance.js'
import { untilReady } from './start/until-ready.js'
import { type StoredCluster, storeAdvice } from './stored-cluster.js'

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
  readonly pageUrl: string | undefined
  readonly kubeconfig: string
  readonly keptIn: string
  readonly membership: Membership | undefined
  readonly member: number
  /** The error message if this process stopped by itself because it lost its membership in the cluster. */
  expelled: string | undefined
  readonly runtime: ClusterRuntime
  readonly shape: ClusterShape
  plan: ClusterPlan
  readonly actions = new ActionLog()
  /** The saved state that `reset` restores. */
  remembered: Remembered | undefined
  /** This is set once the dashboard has started a chaos experiment. */
  experiments: Experiments | undefined
  /** Set once a program has been offered the cluster's clock. */
  followers: Followers | undefined
  readonly startedMs = performance.now()
  readonly #ground: Ground
  readonly #pki: Pki | undefined
  readonly #signingKeyPem: string
  readonly #stopping: AbortController
  readonly #entrance: Entrance
  readonly #planOf: (nodes: NodeChanges) => ClusterPlan
  #changing: Promise<unknown> = Promise.resolve()
  #stored: StoredCluster
  #faults: FaultDriver | undefined
  #objects: Objects | undefined
  #history: History | undefined
  #stopped: Promise<void> | undefined
  #ended: () => void = () => undefined
  /** Resolves when the cluster has stopped, for whatever reason. */
  readonly ended = new Promise<void>(resolve => {
    this.#ended = resolve
  })

  private constructor(parts: Parts, stopping: AbortController) {
    const { dataDir, port, pagePort } = parts.ground
    this.id = parts.membership?.keys?.cluster ?? parts.stored.facts.id
    this.#stored = parts.stored
    this.dataDir = dataDir
    this.apiUrl = `https://127.0.0.1:${port}`
    this.advertisedUrl = parts.shape.advertiseAddress && `https://${parts.shape.advertiseAddress}:${port}`
    this.pageUrl = pagePort === undefined ? undefined : `http://127.0.0.1:${pagePort}/${parts.token}/`
    this.keptIn = keptInOf(parts.shape)
    this.membership = parts.membership
    this.member = parts.membership?.number ?? 0
    this.kubeconfig = path.join(dataDir, kubeconfigFile)
    this.runtime = parts.runtime
    this.shape = parts.shape
    this.plan = parts.plan
    this.#planOf = parts.planOf
    this.#ground = parts.ground
    this.#pki = parts.pki
    this.#signingKeyPem = parts.signingKeyPem
    this.#stopping = stopping
    this.#entrance = new Entrance(parts.runtime, parts.plan)
    stopping.signal.addEventListener('abort', () => void this.stop())
  }

  /** Loads the fault injection code on first use, so that it does not slow down startup. */
  async faults(): Promise<FaultDriver> {
    const [{ FaultDriver }, { Objects }] = await Promise.all([import('./faults/driver.js'), import('./objects/objects.js')])
    this.#faults ??= new FaultDriver(this)
    this.#objects ??= new Objects(this, this.#faults) // This is created here so that even the first fault is recorded in Events.
    return this.#faults
  }

  /** Returns the handler that exposes the cluster's actors and faults as API objects. */
  async objects(): Promise<Objects> {
    await this.faults()
    return this.#objects as Objects
  }

  get faultsIfAny(): FaultDriver | undefined {
    return this.#faults
  }

  get history(): History {
    if (this.#history === undefined) throw new Error('only a cluster from startCluster keeps a request history')
    return this.#history
  }

  get isStopping(): boolean {
    return this.#stopping.signal.aborted
  }

  /** The current endpoints of the etcd API, one per store member. The list is empty unless that API is enabled. */
  get etcdUrls(): readonly string[] {
    const endpoints = storesOf(this).map(store => this.runtime.facts.of(`${machineOf(store)}/etcd`)?.endpoint)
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
    const shape = shapeOf(options)
    let exists: (cluster: Cluster) => void = () => undefined
    const made = new Promise<Cluster>(resolve => {
      exists = resolve
    })
    let membership: Membership | undefined
    let ground: Ground | undefined
    let cluster: Cluster | undefined
    try {
      ground = await claimGround({
        dataDir: options.dataDir,
        port: options.port ?? portDefault,
        isPortFixed: options.isPortFixed === true,
        pagePort: options.pagePort,
        etcdPorts: etcdPortsOf(shape),
        answer: request => answerEarly(request, made, stop),
        async beforeWriting() {
          if (shape.etcd === undefined || options.isUnrecorded === true) return
          membership = await (await import('./members/membership.js')).Membership.apply(shape.etcd, shape, options, stopping.signal)
        }
      })
      cluster = new Cluster(await partsOf(ground, membership?.shape ?? shape, options, stopping.signal, membership), stopping)
      exists(cluster)
      if (options.keepsHistory === true) await cluster.#keepHistory()
      await cluster.#begin()
      options.onProgress?.(`${cluster.plan.machines.length - 1} machines ${cluster.#entrance.late.size > 0 ? 'start' : 'started'}`)
      return cluster
    } catch (error) {
      const isStopped = stopping.signal.aborted
      await (cluster === undefined ? Promise.all([membership?.leave(), ground?.release()]) : cluster.stop())
      throw isStopped ? new ClusterStopped() : error
    }
  }

  async #keepHistory(): Promise<void> {
    this.#history = new (await import('./control/history.js')).History(this)
    await this.runtime.startInMain(historyAddress, this.#history.actor)
  }

  async #begin(): Promise<void> {
    const { late } = this.#entrance
    const children = this.plan.machines.map(machine => ({ ...supervisorSpec(machine), ...(late.has(machine.name) && { onDemand: true }) }))
    // Save the metadata first, so that a store log never exists without its cluster's id.
    this.keepFacts({ kubernetesVersion: this.shape.kubernetesVersion })
    void this.membership?.stay().then(why => {
      this.expelled = why && `this kabuki has stopped: ${why}`
      return this.stop()
    })
    await this.#unlessStopped(this.runtime.startActor(clusterSupervisor, 'supervisor', { children }))
    this.#entrance.open()
  }

  /** Rejects as soon as the cluster is asked to stop. */
  #unlessStopped<V>(work: Promise<V>): Promise<V> {
    const { signal } = this.#stopping
    return new Promise((resolve, reject) => {
      const stopped = (): void => reject(new ClusterStopped())
      if (signal.aborted) stopped()
      signal.addEventListener('abort', stopped)
      void work.then(resolve, reject).finally(() => signal.removeEventListener('abort', stopped))
    })
  }

  /**
   * Resolves when the API serves, the controllers and the scheduler have leaders, and every node is Ready. Rejects
   * immediately if a component reports that it cannot start. The timeout only counts time without progress, because
   * clusters are merely slow when many start at once.
   */
  async ready(onProgress: (step: string) => void = () => undefined, timeoutMs = readyTimeoutMs): Promise<void> {
    const machines = this.plan.machines.filter(({ name }) => this.#faults?.host.isGone(name) !== true)
    const { knownMembers } = this.#stored
    const waiting = { board: this.runtime.facts, machines, knownMembers, stores: () => storesOf(this), onProgress, timeoutMs }
    const failure = await untilReady({ ...waiting, signal: this.#stopping.signal })
    if (this.isStopping) throw new ClusterStopped()
    if (failure === undefined) return this.#served()
    if (failure.kind === 'store') throw new Error(`${failure.text} ${storeAdvice(this.dataDir, this.#stored)}`)
    if (failure.kind === 'refused') throw new Error(failure.text)
    throw new Error(`${failure.text}; the logs are in ${this.#ground.keepLogs()}`)
  }

  /**
   * Records that the store has served. From then on, an initial member without files is treated as having lost its
   * data, not as new.
   */
  #served(): void {
    const { isNew, ...facts } = this.#stored.facts
    if (isNew !== true || facts.stores === 0) return
    this.#stored = { ...this.#stored, facts }
    // Defer the write, so that the caller does not wait for its fsync.
    setImmediate(() => void (this.isStopping || this.#tryToKeepFacts()))
  }

  /** Issues a client certificate or, without `client`, a serving certificate for a user's server, such as a webhook. */
  async certify(client?: ClientName): Promise<{ readonly cert: string; readonly key: string; readonly ca: string }> {
    if (this.#pki === undefined) throw new Error('this cluster has no CA of its own')
    const { certPem: cert, keyPem: key } = client ? certifyClient(this.#pki, client, Date.now()) : certifyServer(this.#pki, Date.now())
    return { cert, key, ca: this.#pki.caPem }
  }

  programToken(client: ClientName): string {
    return programToken(this.#signingKeyPem, client)
  }

  get nodeChanges(): NodeChanges {
    return this.#stored.facts.nodes ?? noNodeChanges
  }

  /** Saves the node changes for the next start, and returns the resulting topology. This does not start or stop any actor. */
  replan(nodes: NodeChanges): ClusterPlan {
    const made = this.#planOf(nodes)
    makeDriverFolders(made, this.shape.kubeletRoot)
    this.keepFacts({ nodes })
    for (const place of made.places) this.runtime.addresses.place(place)
    return made
  }

  /** Runs changes to the cluster, such as adding a node, one at a time. */
  inTurn<V>(change: () => Promise<V>): Promise<V> {
    const changed = this.#changing.then(change)
    this.#changing = changed.catch(() => undefined)
    return changed
  }

  /** Throws if other kabuki processes share this cluster, because they rely on the same time. */
  async beforeClockMoves(): Promise<void> {
    if (this.membership === undefined) return
    await this.membership.moveClock()
    this.keepFacts({ isClockMoved: true })
  }

  /**
   * Writes the cluster's metadata, including the offset between the cluster's clock and the machine's, so that the
   * offset survives restarts.
   */
  keepFacts(news: Partial<ClusterFacts> = {}): void {
    const facts = { ...this.#stored.facts, ...news }
    const clusterMs = this.runtime.clock.nowMs()
    writeFacts(this.dataDir, { ...facts, clockOffsetMs: clusterMs - Date.now(), clusterMs })
    this.#stored = { ...this.#stored, facts }
  }

  #tryToKeepFacts(): void {
    try {
      this.keepFacts()
    } catch {
      // The directory was removed, or its disk is full. The metadata written at startup is still valid.
    }
  }

  /** Stops the cluster cleanly, and removes the data directory if it is temporary. Repeated calls wait for the same shutdown. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    this.#stopping.abort()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    this.#faults?.host.stop()
    this.#entrance.close()
    this.followers?.close()
    this.#tryToKeepFacts()
    if (isShared(this.shape)) await giveLeasesBack(this)
    await this.runtime.stopActor(clusterSupervisor, 'the cluster stops')
    await this.runtime.stop()
    await this.membership?.leave()
    await this.#ground.release()
    this.#ended()
  }
}

/** While the cluster is being created, only `ping` and `down` are handled. All other requests wait until it exists. */
async function answerEarly(request: ControlRequest, made: Promise<Cluster>, stop: () => void): Promise<unknown> {
  const early = await Promise.race([made, undefined])
  if (early === undefined && request.method === 'down') setImmediate(stop)
  if (early === undefined && (request.method === 'down' || request.method === 'ping')) return { pid: clusterPid() }
  return answerControl(await made, request)
}
