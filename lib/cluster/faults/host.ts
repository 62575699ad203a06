// ThreadsHost: does to a cluster on threads what the injector asks for. Each act and each condition is a line that leads to its mechanism.

import type { Act, Conditions, FaultHost, Hits, Steps, Topology, Wanted } from '../../faults/index.js'
import { noConditions } from '../../faults/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import { unreachable } from '../../runtime/std/index.js'
import type { Cluster } from '../cluster.js'
import { ApiRules } from './api-rules.js'
import { Chaos } from './chaos.js'
import { corrupt, imposeDisks } from './disk-faults.js'
import { setLinks } from './links.js'
import { NodeFaults } from './node-faults.js'
import { imposePods, killContainers } from './pod-faults.js'
import { Survey } from './survey.js'
import type { Cast } from './targets.js'

interface Driver {
  run(steps: Steps<unknown>): Promise<unknown>
  /** The host has let go of something by itself. */
  released(): void
}

export class ThreadsHost implements FaultHost {
  readonly chaos: Chaos
  readonly nodes: NodeFaults
  readonly #cluster: Cluster
  readonly #driver: Driver
  readonly #survey: Survey
  readonly #rules: ApiRules
  readonly #timers = new Set<NodeJS.Timeout>()
  #imposed = noConditions()

  constructor(cluster: Cluster, driver: Driver) {
    this.#cluster = cluster
    this.#driver = driver
    this.#rules = new ApiRules(cluster)
    const planned = new WeakMap<Cluster['plan'], Cast['components']>()
    this.chaos = new Chaos({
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
      released: driver.released,
      // It fails only as the cluster stops, or where no fault of a link can be imposed either.
      silenced: silent => cluster.runtime.kernel?.set({ silent }).catch(() => undefined)
    })
    this.nodes = new NodeFaults(cluster, this.chaos)
    this.#survey = new Survey(cluster, this.chaos, machine => this.nodes.isGone(machine))
  }

  nowMs(): number {
    return Date.now()
  }

  after(delayMs: number, steps: () => Steps<unknown>): () => void {
    const cancel = (): void => {
      clearTimeout(timer)
      this.#timers.delete(timer)
    }
    // Nobody waits for the end of a fault, and all that can fail in it is a cluster that stops.
    const timer = setTimeout(() => void this.#driver.run(steps()).then(cancel, cancel), delayMs).unref()
    this.#timers.add(timer)
    return cancel
  }

  topology(wanted: Wanted): Promise<Topology> {
    return this.#survey.topology(wanted)
  }

  async refusalOf(act: Act): Promise<string | undefined> {
    const name = 'machine' in act ? act.machine : 'target' in act ? act.target : undefined
    const machine = machineOf(name ?? '')
    if (this.nodes.isGone(machine) && !(act.act === 'resume' && name === machine))
      return `${machine} was terminated: \`kabuki chaos resume ${machine}\` starts a new instance`
    try {
      if (act.act === 'kill' || act.act === 'pause') return await this.#refusalToHit(act)
      if (act.act === 'shutdown') return this.nodes.shutdownRefusal(act.machine)
      return act.act === 'terminate' ? this.nodes.terminationRefusal(act.machine) : undefined
    } catch (error) {
      return (error as Error).message
    }
  }

  async perform(act: Act, id: string): Promise<string> {
    const { chaos, nodes } = this
    switch (act.act) {
      case 'kill': {
        const { target, power, stayDown, forMs } = act
        if (!stayDown && forMs === undefined) await this.#survey.wake(target)
        return chaos.kill(target, { power, stayDown, ...(forMs !== undefined && { forMs }) }, id)
      }
      case 'killPod':
        return killContainers(this.#cluster.runtime, act)
      case 'corrupt':
        return corrupt(this.#cluster.runtime, act.member)
      case 'letGo':
        return this.#rules.letGo(act.rule)
      case 'pause':
        await this.#survey.wake(act.target)
        return chaos.pause(act.target, undefined, id)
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

  holds(id: string): boolean {
    return this.chaos.holds(id) || this.nodes.holds(id)
  }

  async release(id: string): Promise<void> {
    await Promise.all([this.nodes.release(id), this.chaos.release(id)])
  }

  async impose(conditions: Conditions): Promise<void> {
    const { runtime } = this.#cluster
    const before = this.#imposed
    this.#imposed = conditions
    /** Only what has changed is told. */
    const told = <Field extends keyof Conditions>(field: Field, tell: (value: Conditions[Field]) => unknown): unknown =>
      JSON.stringify(before[field]) === JSON.stringify(conditions[field]) ? undefined : tell(conditions[field])
    await Promise.all([
      told('api', rules => this.#rules.enforce(rules)),

      told('links', links => setLinks(this.#cluster, links)),
      told('clocks', clocks => runtime.setClocks(clocks)),

      told('disks', disks => imposeDisks(runtime, disks)),
      told('pods', pods => imposePods(this.#cluster, pods)),

      told('exhausted', exhausted => this.nodes.exhaust(exhausted))
    ])
  }

  hits(): Hits {
    return this.#rules.hits
  }

  stop(): void {
    for (const timer of this.#timers) clearTimeout(timer)
    this.chaos.stop()
    this.nodes.stop()
  }

  /** A controller that has not started is started to be hit, so it need not run yet. */
  async #refusalToHit(act: Extract<Act, { readonly act: 'kill' | 'pause' }>): Promise<undefined> {
    const isComing = this.#survey.canWake(act.target)
    if (act.act === 'pause') await this.chaos.toPause(act.target, isComing)
    else await this.chaos.toKill(act.target, act.stayDown || act.forMs !== undefined, act.power, isComing)
  }
}
