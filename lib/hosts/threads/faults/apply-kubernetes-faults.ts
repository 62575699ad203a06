// Adds Kubernetes faults to the generic faults of actors on threads. It maps each action and condition to the code that
// applies it.

import {
  type ActionReport,
  awaitResult,
  bootRequestFor,
  type FaultBase,
  type FaultConditions,
  FaultError,
  type FaultHitCounts,
  type FaultSteps,
  type FaultTopology,
  FloodControl,
  type HostAction,
  KubeletConditions,
  needsRunningTarget,
  type TopologyQuery,
  targetNamesOf,
  volumeConditionOf
} from '../../../faults/index.js'
import {
  type ConditionAppliers,
  runSteps,
  ThreadsHost,
  type ThreadsHostOptions
} from '../../../faults/threads/index.js'
import { stoppedNodesName } from '../../../io/network/index.js'
import type { MachineSpec } from '../../../kubernetes/topology/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { formatDuration, unreachable } from '../../../runtime/std/index.js'
import { wipeDisk } from '../data-dir.js'
import type { ClusterActors, ClusterInfo } from '../read-only-cluster-views.js'
import { ApiRules } from './api-rules.js'
import { publishMachineAddresses, setLinks, stoppedNodes } from './broadcast-link-faults.js'
import { applyDiskConditions, corruptMemberLog } from './disk-faults.js'
import { setTraffic } from './pod-traffic-faults.js'
import { TopologyDiscovery } from './topology-discovery.js'
import { corruptVolumes, cutVolumePower } from './volume-faults.js'

export class ClusterFaultHost extends ThreadsHost {
  readonly #cluster: ClusterInfo
  readonly #discovery: TopologyDiscovery
  readonly #rules: ApiRules
  readonly #kubelets: KubeletConditions
  readonly #floods = new FloodControl({ sharesThread: true })
  #stoppedNodes: readonly string[] = []

  /** `powerOff` is called when a node that is shutting down has ended its pods. */
  constructor(cluster: ClusterInfo, powerOff: (machine: string) => FaultSteps<void>) {
    super(describeActors(cluster))
    const { runtime } = cluster
    this.#cluster = cluster
    this.#rules = new ApiRules(cluster)
    this.#discovery = new TopologyDiscovery(cluster, this.components, machine => this.isTerminated(machine))
    this.#kubelets = new KubeletConditions({
      after: (delayMs, steps) => this.after(delayMs, steps, runtime.scheduler),
      perform: work => runtime.perform(work),
      clusterMs: () => runtime.clock.nowMs(),
      powerOff: machine => awaitResult(runtime.holdClockDuring(runSteps(powerOff(machine))))
    })
  }

  override topology(wanted: TopologyQuery): Promise<FaultTopology> {
    return this.#discovery.topology(wanted)
  }

  /**
   * In a cluster with several members, a fault on HTTPS clients does not apply to the API servers of other kabuki
   * processes.
   */
  async misses(fault: FaultBase): Promise<readonly string[]> {
    const { topology, membership } = this.#cluster
    const isExternal = (name: string): boolean =>
      this.#discovery.externalNodes.has(name) && !topology.machines.some(machine => machine.name === name)
    const affectsClients = fault.targets.length === 0 || targetNamesOf(fault).some(isExternal)
    if (!affectsClients || ((await membership?.list())?.length ?? 0) < 2) return []
    return ["this applies only to this member's API: run it on the other members too, or clients can bypass it"]
  }

  protected override async checkAction(act: HostAction): Promise<void> {
    if (act.act === 'terminate' && this.#planOf(act.machine)?.isCloudInstance !== true)
      throw new Error(`no cloud runs ${act.machine}: start the cluster with --zones`)
    // The target need not be running yet, because a controller that has not started is started just before the fault.
    if (act.act === 'kill' || act.act === 'pause')
      await super.checkAction(act, this.#discovery.canStartOnDemand(act.target))
  }

  override async prepare(act: HostAction): Promise<void> {
    if (needsRunningTarget(act)) await this.#discovery.startOnDemand(act.target)
    await super.prepare(act)
  }

  override async applyConditions(conditions: FaultConditions): Promise<void> {
    const networkUpdate = this.#setStoppedNodes(conditions)
    const floodChange = this.#floods.enforce(conditions)
    await Promise.all([
      floodChange && this.#cluster.runtime.perform(() => floodChange),
      super.applyConditions(conditions),
      networkUpdate,
      ...this.#kubelets.applyConditions(conditions).map(runSteps)
    ])
  }

  /**
   * A node's Service rules stay in the fabric and the kernel, so both must know when the node cannot forward
   * connections.
   */
  async #setStoppedNodes(conditions: FaultConditions): Promise<void> {
    const { runtime } = this.#cluster
    const stopped = stoppedNodes(this.#cluster, conditions)
    const [before, names] = [this.#stoppedNodes, Object.keys(stopped)]
    this.#stoppedNodes = names
    await Promise.all([
      runtime.kernel?.set({ stopped }),
      names.join() !== before.join() && runtime.publish(stoppedNodesName, names)
    ])
  }

  override async perform(act: HostAction, faultId: string): Promise<string | ActionReport> {
    const boot = bootRequestFor(act, this.#cluster.topology.machines)
    if (boot !== undefined) this.components.tellSupervisor(machineOf(boot.address), 'setBoot', boot)
    switch (act.act) {
      case 'kill':
        return this.#kill(act)
      case 'stop':
      case 'pause':
        return super.perform(act, faultId)
      case 'corrupt':
        return corruptMemberLog(this.#cluster.runtime, act.member)
      case 'corruptFiles':
        return corruptVolumes(this.#cluster.runtime.faultyVolumes, act)
      case 'letGo':
        return this.#rules.release(act.rule)
      case 'run': {
        const outcome = await this.#cluster.runtime.perform(() => act.flow(faultId, () => this.appliedConditions))
        if (outcome instanceof FaultError) throw outcome
        return outcome
      }
      case 'terminate':
        return this.#terminate(act.machine, act.forMs)
      default:
        return unreachable(act)
    }
  }

  protected override appliers(): ConditionAppliers {
    const cluster = this.#cluster
    const externalNodes = this.#discovery.externalNodes.markAffected(Object.keys(this.appliedConditions.links))
    return {
      ...super.appliers(),
      api: rules => this.#rules.enforce(rules),
      links: () => setLinks(cluster, this.appliedConditions, externalNodes),
      unpowered: () => setLinks(cluster, this.appliedConditions, externalNodes),
      traffic: rules => Promise.all([publishMachineAddresses(cluster, externalNodes), setTraffic(cluster, rules)]),
      disks: disks => applyDiskConditions(cluster.runtime, disks),
      volumes: faults => cluster.runtime.faultyVolumes.setConditions(pods => volumeConditionOf(faults, pods)),
      pods: pods => this.setPodFaults(pods),
      gone: (gone, before) => this.#startInstances(before.filter(machine => !gone.includes(machine)))
    }
  }

  override async hitCounts(): Promise<FaultHitCounts> {
    const inspection = await this.#cluster.runtime.inspect(this.#floods.address)
    return { ...this.#floods.hitCountsOf(inspection), ...this.#rules.hits }
  }

  /** Sends the pod faults to the supervisors, which keep them for later incarnations of their kubelets. */
  setPodFaults(pods: FaultConditions['pods']): void {
    const faults = pods.length === 0 ? undefined : pods
    for (const { address, actor } of this.#cluster.topology.machines.flatMap(({ children }) => children))
      if (actor === 'kubelet') this.components.tellSupervisor(machineOf(address), 'setFaults', { address, faults })
  }

  /** Volumes lose power after their containers have frozen, so that no program sees its data disappear. */
  async #kill(act: Extract<HostAction, { readonly act: 'kill' }>): Promise<string | ActionReport> {
    const runc = act.power
      ? this.components.targets.named(act.target).parts.find(({ actor }) => actor === 'runc')
      : undefined
    const killed = await this.components.kill(act)
    return runc === undefined
      ? killed
      : cutVolumePower(this.#cluster.runtime.faultyVolumes, machineOf(runc.address), killed)
  }

  /** Terminates a cloud instance. Its disk is wiped, and the cloud provider stops listing it. */
  async #terminate(machine: string, forMs: number | undefined): Promise<string> {
    await this.components.kill({ act: 'kill', target: machine, power: false, stayDown: true })
    if (!this.isTerminated(machine)) return `killed ${machine}; it was resumed before its instance was terminated`
    for (const { address } of this.#planOf(machine)?.children ?? [])
      this.components.tellSupervisor(machine, 'drop', { address })
    wipeDisk(this.#cluster.runtime.dataDir, machine)
    const next =
      forMs === undefined
        ? `\`kabuki chaos resume ${machine}\` starts a new instance`
        : `a new instance starts in ${formatDuration(forMs)}`
    return `terminated ${machine}: its node is deleted once it counts as NotReady; ${next}`
  }

  #startInstances(machines: readonly string[]): void {
    for (const machine of machines)
      for (const child of this.#planOf(machine)?.children ?? []) this.components.tellSupervisor(machine, 'add', child)
  }

  #planOf(machine: string): MachineSpec | undefined {
    return this.#cluster.topology.machines.find(({ name }) => name === machine)
  }
}

function describeActors(cluster: ClusterActors): ThreadsHostOptions {
  const componentsCache = new WeakMap<ClusterActors['topology'], ThreadsHostOptions['components']>()
  return {
    runtime: cluster.runtime,
    get machines() {
      return cluster.topology.machines.map(({ name }) => name)
    },
    get components() {
      return componentsCache.getOrInsertComputed(cluster.topology, () =>
        cluster.topology.machines.flatMap(({ children }) => children)
      )
    },
    supervisorOf: machine => `root/${machine}`,
    // Errors are ignored. This only fails while the cluster is stopping, or on a host where link faults cannot be
    // applied either.
    silenced: silent => cluster.runtime.kernel?.set({ silent }).catch(() => undefined)
  }
}
