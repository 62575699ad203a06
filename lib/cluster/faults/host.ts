// Adds Kubernetes faults to the generic faults of actors on threads. It maps each action and condition to the code that applies it.

import {
  type Act,
  bootAfter,
  type Conditions,
  type FaultBase,
  type Hits,
  KubeletConditions,
  namesIn,
  needsRunning,
  type Steps,
  type Topology,
  type Wanted
} from '../../faults/index.js'
import { type Cast, type Imposers, runSteps, ThreadsHost } from '../../faults/threads/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration, unreachable } from '../../runtime/std/index.js'
import type { MachinePlan } from '../../topology/index.js'
import type { ClusterActors, ClusterInfo } from '../cluster-info.js'
import { wipeDisk } from '../data-dir.js'
import { ApiRules } from './api-rules.js'
import { corrupt, imposeDisks } from './disk-faults.js'
import { placeMachines, setLinks, stoppedNodes } from './links.js'
import { actOnPod, imposePods } from './pod-faults.js'
import { Survey } from './survey.js'
import { setTraffic } from './traffic.js'

export class ClusterHost extends ThreadsHost {
  readonly #cluster: ClusterInfo
  readonly #survey: Survey
  readonly #rules: ApiRules
  readonly #kubelets: KubeletConditions

  /** `turnOff` is called when a node that is shutting down has ended its pods. */
  constructor(cluster: ClusterInfo, turnOff: (machine: string) => Steps<void>) {
    super(castOf(cluster))
    const { runtime } = cluster
    this.#cluster = cluster
    this.#rules = new ApiRules(cluster)
    this.#survey = new Survey(cluster, this.parts, machine => this.isGone(machine))
    this.#kubelets = new KubeletConditions({
      after: (delayMs, steps) => this.after(delayMs, steps),
      perform: work => runtime.perform(work),
      clusterMs: () => runtime.clock.nowMs(),
      turnOff
    })
  }

  override topology(wanted: Wanted): Promise<Topology> {
    return this.#survey.topology(wanted)
  }

  /**
   * Warns if a fault affects HTTPS clients in a cluster with several members, because it does not apply to the API
   * servers of other kabuki processes.
   */
  async warnings(fault: FaultBase): Promise<readonly string[]> {
    const { plan, membership } = this.#cluster
    const isForeign = (name: string): boolean => this.#survey.foreign.has(name) && !plan.machines.some(machine => machine.name === name)
    const hitsClients = fault.targets.length === 0 || namesIn(fault).some(isForeign)
    if (!hitsClients || ((await membership?.list())?.length ?? 0) < 2) return []
    return ["this applies only to this member's API: run it on the other members too, or clients can bypass it"]
  }

  protected override async refuse(act: Act): Promise<void> {
    if (act.act === 'terminate' && this.#planOf(act.machine)?.zone === undefined)
      throw new Error(`no cloud runs ${act.machine}: start the cluster with --zones`)
    // The target need not be running yet, because a controller that has not started is started just before the fault.
    if (act.act === 'kill' || act.act === 'pause') await super.refuse(act, this.#survey.canWake(act.target))
  }

  override async prepare(act: Act): Promise<void> {
    if (needsRunning(act)) await this.#survey.wake(act.target)
    await super.prepare(act)
  }

  override async impose(conditions: Conditions): Promise<void> {
    const inKernel = this.#cluster.runtime.kernel?.set({ stopped: stoppedNodes(this.#cluster, conditions) })
    await Promise.all([super.impose(conditions), inKernel, ...this.#kubelets.impose(conditions).map(runSteps)])
  }

  override async perform(act: Act): Promise<string> {
    const boot = bootAfter(act, this.#cluster.plan.machines)
    if (boot !== undefined) this.parts.tellSupervisor(machineOf(boot.address), 'setBoot', boot)
    switch (act.act) {
      case 'kill':
      case 'pause':
        return super.perform(act)
      case 'killPod':
      case 'pausePod':
        return actOnPod(this.#cluster.runtime, act)
      case 'corrupt':
        return corrupt(this.#cluster.runtime, act.member)
      case 'letGo':
        return this.#rules.letGo(act.rule)
      case 'terminate':
        return this.#terminate(act.machine, act.forMs)
      default:
        return unreachable(act)
    }
  }

  protected override imposers(): Imposers {
    const cluster = this.#cluster
    const foreign = this.#survey.foreign.hitBy(Object.keys(this.imposed.links))
    return {
      ...super.imposers(),
      api: rules => this.#rules.enforce(rules),
      links: links => setLinks(cluster, links, foreign),
      traffic: rules => Promise.all([placeMachines(cluster, foreign), setTraffic(cluster, rules)]),
      disks: disks => imposeDisks(cluster.runtime, disks),
      pods: pods => imposePods(cluster, pods),
      gone: (gone, before) => this.#startInstances(before.filter(machine => !gone.includes(machine)))
    }
  }

  override hits(): Hits {
    return this.#rules.hits
  }

  /** Terminates a cloud instance. Its disk is wiped, and the cloud provider stops listing it. */
  async #terminate(machine: string, forMs: number | undefined): Promise<string> {
    await this.parts.kill({ act: 'kill', target: machine, power: false, stayDown: true })
    if (!this.isGone(machine)) return `killed ${machine}; it was resumed before its instance was terminated`
    for (const { address } of this.#planOf(machine)?.children ?? []) this.parts.tellSupervisor(machine, 'drop', { address })
    wipeDisk(this.#cluster.runtime.dataDir, machine)
    const next =
      forMs === undefined ? `\`kabuki chaos resume ${machine}\` starts a new instance` : `a new instance starts in ${formatDuration(forMs)}`
    return `terminated ${machine}: its node is deleted once it counts as NotReady; ${next}`
  }

  #startInstances(machines: readonly string[]): void {
    for (const machine of machines)
      for (const child of this.#planOf(machine)?.children ?? []) this.parts.tellSupervisor(machine, 'add', child)
  }

  #planOf(machine: string): MachinePlan | undefined {
    return this.#cluster.plan.machines.find(({ name }) => name === machine)
  }
}

function castOf(cluster: ClusterActors): Cast {
  const planned = new WeakMap<ClusterActors['plan'], Cast['components']>()
  return {
    runtime: cluster.runtime,
    get machines() {
      return cluster.plan.machines.map(({ name }) => name)
    },
    get components() {
      const components = planned.get(cluster.plan) ?? cluster.plan.machines.flatMap(({ children }) => children)
      planned.set(cluster.plan, components)
      return components
    },
    supervisorOf: machine => `root/${machine}`,
    // Errors are ignored. This only fails while the cluster is stopping, or on a host where link faults cannot be applied either.
    silenced: silent => cluster.runtime.kernel?.set({ silent }).catch(() => undefined)
  }
}
