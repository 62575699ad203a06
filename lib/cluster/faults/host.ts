// ClusterHost: adds the faults of Kubernetes to those that hit any actors on threads. Each act and each condition is a line that leads to its mechanism.

import type { Act, Hits, Topology, Wanted } from '../../faults/index.js'
import { type Cast, type Imposers, ThreadsHost } from '../../faults/threads/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { unreachable } from '../../runtime/std/index.js'
import type { Cluster } from '../cluster.js'
import { ApiRules } from './api-rules.js'
import { corrupt, imposeDisks } from './disk-faults.js'
import { setLinks } from './links.js'
import { NodeFaults } from './node-faults.js'
import { imposePods, killContainers } from './pod-faults.js'
import { Survey } from './survey.js'

export class ClusterHost extends ThreadsHost {
  readonly nodes: NodeFaults
  readonly #cluster: Cluster
  readonly #survey: Survey
  readonly #rules: ApiRules

  /** `released` is called when the host has let go of something by itself. */
  constructor(cluster: Cluster, released: () => void) {
    super(castOf(cluster, released))
    this.#cluster = cluster
    this.#rules = new ApiRules(cluster)
    this.nodes = new NodeFaults(cluster, this.chaos)
    this.#survey = new Survey(cluster, this.chaos, machine => this.nodes.isGone(machine))
  }

  override topology(wanted: Wanted): Promise<Topology> {
    return this.#survey.topology(wanted)
  }

  /** Of a name that a fault was aimed at. */
  isForeign(name: string): boolean {
    return this.#survey.foreign.has(name) && !this.#cluster.plan.machines.some(machine => machine.name === name)
  }

  protected override async refuse(act: Act): Promise<void> {
    const refusal = this.#nodeRefusal(act)
    if (refusal !== undefined) throw new Error(refusal)
    // A controller that has not started is started to be hit, so it need not run yet.
    if (act.act === 'kill' || act.act === 'pause') await super.refuse(act, this.#survey.canWake(act.target))
  }

  override async perform(act: Act, id: string): Promise<string> {
    const { chaos, nodes } = this
    switch (act.act) {
      case 'kill':
      case 'pause':
        if (act.act === 'pause' || (!act.stayDown && act.forMs === undefined)) await this.#survey.wake(act.target)
        return super.perform(act, id)
      case 'killPod':
        return killContainers(this.#cluster.runtime, act)
      case 'corrupt':
        return corrupt(this.#cluster.runtime, act.member)
      case 'letGo':
        return this.#rules.letGo(act.rule)
      case 'resume':
        if (act.target === undefined) return (await Promise.all([nodes.resumeAll(), chaos.resumeAll(machine => nodes.isGone(machine))]))[1]
        return (await Promise.all([nodes.resume(act.target), chaos.resume(act.target)]))[1]
      case 'shutdown':
        return nodes.shutDown(act.machine, act, id)
      case 'terminate':
        return nodes.terminate(act.machine, act.forMs, id)
      default:
        return unreachable(act)
    }
  }

  override holds(id: string): boolean {
    return super.holds(id) || this.nodes.holds(id)
  }

  override async release(id: string): Promise<void> {
    await Promise.all([this.nodes.release(id), super.release(id)])
  }

  protected override imposers(): Imposers {
    const cluster = this.#cluster
    return {
      ...super.imposers(),
      api: rules => this.#rules.enforce(rules),
      links: links => setLinks(cluster, links, this.#survey.foreign.hitBy(Object.keys(links))),
      disks: disks => imposeDisks(cluster.runtime, disks),
      pods: pods => imposePods(cluster, pods),
      exhausted: exhausted => this.nodes.exhaust(exhausted)
    }
  }

  override hits(): Hits {
    return this.#rules.hits
  }

  override stop(): void {
    super.stop()
    this.nodes.stop()
  }

  #nodeRefusal(act: Act): string | undefined {
    const name = 'machine' in act ? act.machine : 'target' in act ? act.target : undefined
    const machine = machineOf(name ?? '')
    if (this.nodes.isGone(machine) && !(act.act === 'resume' && name === machine))
      return `${machine} was terminated: \`kabuki chaos resume ${machine}\` starts a new instance`
    if (act.act === 'shutdown') return this.nodes.shutdownRefusal(act.machine)
    return act.act === 'terminate' ? this.nodes.terminationRefusal(act.machine) : undefined
  }
}

function castOf(cluster: Cluster, released: () => void): Cast {
  const planned = new WeakMap<Cluster['plan'], Cast['components']>()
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
    released,
    // It fails only as the cluster stops, or where no fault of a link can be imposed either.
    silenced: silent => cluster.runtime.kernel?.set({ silent }).catch(() => undefined)
  }
}
