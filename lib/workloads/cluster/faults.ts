// Generates Kubernetes-specific faults from the seed. Each selects its target by role, such as the store leader. They
// run alongside the nemesis of lib/runtime/sim, which knows machines and actors but not their roles, and they end when
// the nemesis heals the cluster.

import { chosen, type InjectionLog, inject, type World, type WorldChange } from '../../runtime/sim/index.js'
import { forkSeed, integerBelow, type Random, seededRandom, unreachable } from '../../runtime/std/index.js'
import type { ClusterRunPlan, JourneyTrouble } from './plan.js'

/** This exceeds the node grace period plus the pods' toleration time, so the pods get evicted. */
const longDownMs = { min: 17_000, max: 28_000 }
const shortDownMs = { min: 200, max: 6_000 }
const longShare = 0.9

interface DrawnFaults {
  readonly faults: readonly WorldChange[]
  readonly ends: readonly WorldChange[]
  readonly lastsMs: number
}

const endsOf: Partial<Record<JourneyTrouble, string>> = {
  killApiserver: '/apiserver',
  killScheduler: '/scheduler',
  killControllerManager: '/controller-manager',
  killKubelet: '/kubelet'
}

export class ClusterFaults {
  /** The address of the store member that most recently became the leader. */
  leader: string | undefined
  readonly #world: World
  readonly #plan: ClusterRunPlan
  readonly #random: Random
  readonly #log: InjectionLog
  #count = 0
  #active = true

  constructor(world: World, plan: ClusterRunPlan, random: Random, log: InjectionLog) {
    this.#world = world
    this.#plan = plan
    this.#random = random
    this.#log = log
  }

  /**
   * Starts injecting faults. It cycles through the kinds in a random order, so that each kind comes early in some runs
   * and late in others.
   */
  start(): void {
    const { journeyEveryMs } = this.#plan
    const kinds = this.#shuffled(this.#plan.journey)
    const next = (): void => {
      this.#world.at(this.#world.nowMs + journeyEveryMs * 2 * this.#random(), () => {
        if (!this.#active) return
        this.#inject(kinds[this.#count++ % kinds.length] as JourneyTrouble, seededRandom(forkSeed(this.#random)))
        next()
      })
    }
    if (kinds.length > 0) next()
  }

  stop(): void {
    this.#active = false
  }

  #inject(kind: JourneyTrouble, random: Random): void {
    const world = this.#world
    const number = this.#log.next()
    if (!this.#log.isChosen(number)) return
    const { faults, ends, lastsMs } = this.#draw(kind, random)
    if (faults.length === 0) return
    this.#log.add({ number, atMs: world.nowMs, kind, faults, lastsMs })
    for (const fault of faults) inject(world, fault)
    if (ends.length === 0) return
    world.at(world.nowMs + lastsMs, () => {
      if (this.#active) for (const end of ends) inject(world, end)
    })
  }

  #draw(kind: JourneyTrouble, random: Random): DrawnFaults {
    switch (kind) {
      case 'killStoreLeader':
        return this.#kill(random, address => address === this.leader)
      case 'powerOffStoreLeader':
        return crash(random, this.leader?.split('/')[0], true, shortDownMs)
      case 'killApiserver':
      case 'killScheduler':
      case 'killControllerManager':
      case 'killKubelet':
        return this.#kill(random, address => address.endsWith(endsOf[kind] as string))
      case 'killController':
        return this.#kill(random, address => address.startsWith('control-') && address.endsWith('-controller'))
      case 'killWorker':
        return crash(
          random,
          `worker-${1 + integerBelow(random, this.#plan.shape.nodes)}`,
          random() < 0.5,
          random() < longShare ? longDownMs : shortDownMs
        )
      case 'killControlMachine':
        return crash(random, `control-${integerBelow(random, this.#plan.shape.stores)}`, random() < 0.5, shortDownMs)
      default:
        return unreachable(kind)
    }
  }

  #shuffled<V>(of: readonly V[]): V[] {
    const left = [...of]
    return of.map(() => left.splice(integerBelow(this.#random, left.length), 1)[0] as V)
  }

  /** Crashes a random matching actor or its thread. No recovery is scheduled, because the actor's supervisor restarts it. */
  #kill(random: Random, is: (address: string) => boolean): DrawnFaults {
    const actor = chosen(random, [...this.#world.addresses()].filter(is))
    const fault: WorldChange[] =
      actor === undefined ? [] : [random() < 0.5 ? { fault: 'crashActor', actor } : { fault: 'crashThread', thread: actor }]
    return { faults: fault, ends: [], lastsMs: Number.POSITIVE_INFINITY }
  }
}

function crash(
  random: Random,
  machine: string | undefined,
  power: boolean,
  downMs: { readonly min: number; readonly max: number }
): DrawnFaults {
  if (machine === undefined) return { faults: [], ends: [], lastsMs: 0 }
  const torn: WorldChange[] = power && random() < 0.5 ? [{ fault: 'tearDisk', machine }] : []
  return {
    faults: [...torn, { fault: 'crashMachine', machine, power }],
    ends: [{ fault: 'restartMachine', machine }],
    lastsMs: downMs.min + (downMs.max - downMs.min) * random()
  }
}
