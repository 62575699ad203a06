// Generates Kubernetes-specific faults from the seed. Each selects its target by role, such as the store leader. They
// run alongside the nemesis of lib/runtime/sim, which knows machines and actors but not their roles, and they end when
// the nemesis heals the cluster.

import {
  type InjectionLog,
  injectChange,
  pickStable,
  type World,
  type WorldChange
} from '../../../../runtime/sim/index.js'
import { forkSeed, integerBelow, type Random, seededRandom, unreachable } from '../../../../runtime/std/index.js'
import type { ClusterRunConfig, ComponentFaultKind } from './run-config.js'

/** This exceeds the node grace period plus the pods' toleration time, so the pods get evicted. */
const longDownMs = { min: 17_000, max: 28_000 }
const shortDownMs = { min: 200, max: 6_000 }
const longOutageShare = 0.9

interface GeneratedFault {
  readonly faults: readonly WorldChange[]
  readonly recoveries: readonly WorldChange[]
  readonly lastsMs: number
}

const addressSuffixes: Partial<Record<ComponentFaultKind, string>> = {
  killApiserver: '/apiserver',
  killScheduler: '/scheduler',
  killControllerManager: '/controller-manager',
  killKubelet: '/kubelet'
}

export class ClusterFaults {
  /** The address of the store member that most recently became the leader. */
  leader: string | undefined
  readonly #world: World
  readonly #config: ClusterRunConfig
  readonly #random: Random
  readonly #log: InjectionLog
  #count = 0
  #active = true

  constructor(world: World, config: ClusterRunConfig, random: Random, log: InjectionLog) {
    this.#world = world
    this.#config = config
    this.#random = random
    this.#log = log
  }

  /**
   * Starts injecting faults. It cycles through the kinds in a random order, so that each kind comes early in some runs
   * and late in others.
   */
  start(): void {
    const { journeyEveryMs: componentFaultIntervalMs, journey, workerLostAtMs } = this.#config
    const kinds = this.#shuffled(journey.filter(kind => kind !== 'killWorker' || workerLostAtMs === undefined))
    const scheduleNext = (): void => {
      this.#world.at(this.#world.nowMs + componentFaultIntervalMs * 2 * this.#random(), () => {
        if (!this.#active) return
        this.#inject(kinds[this.#count++ % kinds.length] as ComponentFaultKind, seededRandom(forkSeed(this.#random)))
        scheduleNext()
      })
    }
    if (kinds.length > 0) scheduleNext()
    if (workerLostAtMs === undefined) return
    this.#world.at(this.#world.nowMs + workerLostAtMs, () => {
      if (this.#active) this.#inject('killWorker', seededRandom(forkSeed(this.#random)))
    })
  }

  stop(): void {
    this.#active = false
  }

  #inject(kind: ComponentFaultKind, random: Random): void {
    const world = this.#world
    const number = this.#log.next()
    if (!this.#log.isEnabled(number)) return
    const { faults, recoveries, lastsMs } = this.#generate(kind, random)
    if (faults.length === 0) return
    this.#log.add({ number, atMs: world.nowMs, kind, faults, lastsMs })
    for (const fault of faults) injectChange(world, fault)
    if (recoveries.length === 0) return
    world.at(world.nowMs + lastsMs, () => {
      if (this.#active) for (const recovery of recoveries) injectChange(world, recovery)
    })
  }

  #generate(kind: ComponentFaultKind, random: Random): GeneratedFault {
    switch (kind) {
      case 'killStoreLeader':
        return this.#kill(random, address => address === this.leader)
      case 'powerOffStoreLeader':
        return crash(random, this.leader?.split('/')[0], true, shortDownMs)
      case 'killApiserver':
      case 'killScheduler':
      case 'killControllerManager':
      case 'killKubelet':
        return this.#kill(random, address => address.endsWith(addressSuffixes[kind] as string))
      case 'killController':
        return this.#kill(random, address => address.startsWith('control-') && address.endsWith('-controller'))
      case 'killWorker':
        return crash(
          random,
          `worker-${1 + integerBelow(random, this.#config.shape.nodes)}`,
          random() < 0.5,
          this.#workerDownMs(random)
        )
      case 'killControlMachine':
        return crash(random, `control-${integerBelow(random, this.#config.shape.stores)}`, random() < 0.5, shortDownMs)
      default:
        return unreachable(kind)
    }
  }

  #workerDownMs(random: Random): typeof longDownMs {
    const { workerLostAtMs, forMs } = this.#config
    if (workerLostAtMs !== undefined) return { min: forMs, max: forMs }
    return random() < longOutageShare ? longDownMs : shortDownMs
  }

  #shuffled<V>(items: readonly V[]): V[] {
    const remaining = [...items]
    return items.map(() => remaining.splice(integerBelow(this.#random, remaining.length), 1)[0] as V)
  }

  /**
   * Crashes a random matching actor or its thread. No recovery is scheduled, because the actor's supervisor restarts
   * it.
   */
  #kill(random: Random, matches: (address: string) => boolean): GeneratedFault {
    const actor = pickStable(random, [...this.#world.addresses()].filter(matches))
    const fault: WorldChange[] =
      actor === undefined
        ? []
        : [random() < 0.5 ? { fault: 'crashActor', actor } : { fault: 'crashThread', thread: actor }]
    return { faults: fault, recoveries: [], lastsMs: Number.POSITIVE_INFINITY }
  }
}

function crash(
  random: Random,
  machine: string | undefined,
  power: boolean,
  downMs: { readonly min: number; readonly max: number }
): GeneratedFault {
  if (machine === undefined) return { faults: [], recoveries: [], lastsMs: 0 }
  const torn: WorldChange[] = power && random() < 0.5 ? [{ fault: 'tearDisk', machine }] : []
  return {
    faults: [...torn, { fault: 'crashMachine', machine, power }],
    recoveries: [{ fault: 'restartMachine', machine }],
    lastsMs: downMs.min + (downMs.max - downMs.min) * random()
  }
}
