// The nemesis injects random faults that are generated from the seed. A run starts with a safety phase, in which
// anything may break. In the liveness phase that follows, the system must recover, either with everything healed or
// with some machines left unavailable.
//
// Each run enables a random subset of the fault kinds and has its own fault rate. If every run mixed all kinds equally,
// no single kind would be exercised deeply enough.

import { forkSeed, type Random, seededRandom } from '../std/index.js'
import { healWorld, injectChange, type WorldChange } from './apply-and-heal-faults.js'
import { type FileLossKind, fileLossKinds } from './disk.js'
import { InjectionLog, pickStable } from './injected-fault-log.js'
import { rootMachine, type World } from './world.js'

/** The kinds of fault that the nemesis can inject. All except `jump`, `corrupt` and `loseFiles` are temporary. */
export const nemesisFaultKinds = [
  'crashActor',
  'crashThread',
  'crashMachine',
  'powerLoss',
  'pauseActor',
  'pauseThread',
  'pauseMachine',
  'isolate',
  'partition',
  'oneWay',
  'slow',
  'lose',
  'duplicate',
  'reorder',
  'drift',
  'jump',
  'skew',
  'slowDisk',
  'fullDisk',
  'failDisk',
  'corrupt',
  'loseFiles'
] as const
export type NemesisFaultKind = (typeof nemesisFaultKinds)[number]

/** Returns whether a kind of fault destroys data that was already synced to disk. */
export const isDiskDamage = (kind: string): boolean => kind === 'corrupt' || kind === 'loseFiles'

export interface NemesisOptions {
  readonly seed: number
  /**
   * The kinds of fault that may be enabled. The default is all except these:
   * - `corrupt` and `loseFiles`, which violate a disk's durability guarantee.
   * - `duplicate`, because kabuki's real links never duplicate. It would also make every failure indefinite, since a
   *   rejected copy of a request may follow one that was handled.
   */
  readonly faultKinds?: readonly NemesisFaultKind[]
  /** The minimum number of fault kinds to enable. The default is 1. */
  readonly kindsMin?: number
  /** The machines that faults may target. The default is all except `root`. */
  readonly machines?: () => readonly string[]
  /** Selects the actors that may be killed or paused individually. The default is all actors on the target machines. */
  readonly actors?: (address: string) => boolean
  /** The average interval between faults. Each run scales it by a random factor between 1/5 and 5. */
  readonly everyMs?: number
  /** The maximum duration of a fault. */
  readonly durationMsMax?: number
  /**
   * Returns a machine to prefer as the target, such as the leader's. It is used for the fraction `preferredTargetShare`
   * of single-machine faults.
   */
  readonly preferredTarget?: () => string | undefined
  readonly preferredTargetShare?: number
  /**
   * The machines whose disks may be corrupted or lose files. They must be a minority, or the loss of acknowledged
   * writes is to be expected.
   */
  readonly corruptible?: readonly string[]
  /** Numbers the injections and decides which of them are performed. */
  readonly log?: InjectionLog
}

/** The changes that start a fault, and the changes that end it. */
interface GeneratedFaults {
  readonly faults: readonly WorldChange[]
  readonly recoveries: readonly WorldChange[]
}

const noFaults: GeneratedFaults = { faults: [], recoveries: [] }
const singleFault = (fault: WorldChange, recovery?: WorldChange): GeneratedFaults => ({
  faults: [fault],
  recoveries: recovery === undefined ? [] : [recovery]
})
const enabledShare = 0.5 // The share of fault kinds that are enabled in a run.

export class Nemesis {
  readonly enabledKinds: readonly NemesisFaultKind[]
  readonly everyMs: number
  readonly log: InjectionLog
  readonly #world: World
  readonly #options: NemesisOptions
  readonly #random: Random
  readonly #strandRandom: Random
  #active = false

  constructor(world: World, options: NemesisOptions) {
    this.#world = world
    this.#options = options
    this.log = options.log ?? new InjectionLog()
    const random = seededRandom(options.seed)
    this.#random = random
    this.#strandRandom = seededRandom(forkSeed(random))
    const allowedKinds =
      options.faultKinds ?? nemesisFaultKinds.filter(kind => !isDiskDamage(kind) && kind !== 'duplicate')
    let enabledKinds = allowedKinds.filter(() => random() < enabledShare)
    while (enabledKinds.length < Math.min(options.kindsMin ?? 1, allowedKinds.length))
      enabledKinds = allowedKinds.filter(kind => enabledKinds.includes(kind) || random() < enabledShare)
    this.enabledKinds = enabledKinds
    this.everyMs = (options.everyMs ?? 2000) * 5 ** (2 * random() - 1)
  }

  /** Runs the safety phase, heals all faults, and runs the liveness phase. */
  run(safetyMs: number, livenessMs: number): void {
    this.runFaultPhase(safetyMs)
    this.heal()
    this.#world.run(this.#world.nowMs + livenessMs)
  }

  /** Runs the safety phase, in which faults are injected. */
  runFaultPhase(durationMs: number): void {
    const world = this.#world
    this.#active = true
    this.#scheduleNext()
    world.run(world.nowMs + durationMs)
    this.#active = false
  }

  /**
   * Heals all faults except on the given machines, each of which is permanently paused, isolated or crashed. Returns
   * the machines that were actually left unavailable.
   */
  heal(machinesToStrand: readonly string[] = []): readonly string[] {
    const stranded = machinesToStrand.filter(machine => this.#strand(machine))
    healWorld(this.#world, stranded)
    return stranded
  }

  #strand(machine: string): boolean {
    const log = this.log
    const number = log.next()
    const random = seededRandom(forkSeed(this.#strandRandom))
    if (!log.isEnabled(number)) return false
    const roll = random()
    const others = [...this.#world.machines.keys()].filter(name => name !== rootMachine && name !== machine)
    const cuts = others.flatMap(name => [
      { fault: 'cut', from: machine, to: name } as const,
      { fault: 'cut', from: name, to: machine } as const
    ])
    const faults: readonly WorldChange[] =
      roll < 0.3
        ? [{ fault: 'pauseMachine', machine }]
        : roll < 0.6
          ? cuts
          : [{ fault: 'crashMachine', machine, power: roll < 0.8 }]
    for (const fault of faults) injectChange(this.#world, fault)
    log.add({ number, atMs: this.#world.nowMs, kind: 'strand', faults, lastsMs: Number.POSITIVE_INFINITY })
    return true
  }

  #scheduleNext(): void {
    const world = this.#world
    if (this.enabledKinds.length === 0) return
    world.at(world.nowMs + this.everyMs * 2 * this.#random(), () => {
      if (!this.#active) return
      this.#inject(seededRandom(forkSeed(this.#random)))
      this.#scheduleNext()
    })
  }

  #inject(random: Random): void {
    const { log } = this
    const world = this.#world
    const number = log.next()
    const kind = pickStable(random, this.enabledKinds) as NemesisFaultKind
    const lastsMs = (this.#options.durationMsMax ?? 10_000) * random() ** 2 // Squaring makes most faults short.
    if (!log.isEnabled(number)) return
    const { faults, recoveries } = this.#generate(kind, random)
    if (faults.length === 0) return
    log.add({
      number,
      atMs: world.nowMs,
      kind,
      faults,
      lastsMs: recoveries.length === 0 ? Number.POSITIVE_INFINITY : lastsMs
    })
    for (const fault of faults) injectChange(world, fault)
    world.at(world.nowMs + lastsMs, () => {
      if (this.#active) for (const recovery of recoveries) injectChange(world, recovery)
    })
  }

  #machines(): readonly string[] {
    return this.#options.machines?.() ?? [...this.#world.machines.keys()].filter(name => name !== rootMachine)
  }

  #pickMachine(random: Random): string | undefined {
    const { preferredTarget, preferredTargetShare = 0 } = this.#options
    const preferred = preferredTargetShare > 0 && random() < preferredTargetShare ? preferredTarget?.() : undefined
    return preferred ?? pickStable(random, this.#machines())
  }

  #pickActor(random: Random): string | undefined {
    const machines = new Set(this.#machines())
    const isEligible = this.#options.actors ?? (() => true)
    return pickStable(
      random,
      [...this.#world.addresses()].filter(
        address => machines.has(address.split('/')[0] as string) && isEligible(address)
      )
    )
  }

  #pickThread(random: Random): string | undefined {
    const running = this.#machines().flatMap(name => [...this.#world.machine(name).threads.values()])
    return pickStable(
      random,
      running.filter(thread => thread.dispatcher !== undefined).map(({ name }) => name)
    )
  }

  #generate(kind: NemesisFaultKind, random: Random): GeneratedFaults {
    switch (kind) {
      case 'crashActor':
      case 'pauseActor': {
        const actor = this.#pickActor(random)
        if (actor === undefined) return noFaults
        return singleFault(
          { fault: kind, actor },
          { fault: kind === 'crashActor' ? 'restartActor' : 'resumeActor', actor }
        )
      }
      case 'crashThread':
      case 'pauseThread': {
        const thread = this.#pickThread(random)
        if (thread === undefined) return noFaults
        return singleFault(
          { fault: kind, thread },
          { fault: kind === 'crashThread' ? 'restartThread' : 'resumeThread', thread }
        )
      }
      case 'isolate':
      case 'partition':
      case 'oneWay':
        return this.#generatePartition(kind, random)
      case 'slow':
      case 'lose':
      case 'duplicate':
      case 'reorder':
        return this.#generateLinkFault(kind, random)
      default:
        return this.#generateMachineFault(kind, random)
    }
  }

  #generatePartition(kind: 'isolate' | 'partition' | 'oneWay', random: Random): GeneratedFaults {
    const machines = this.#machines()
    const left =
      kind === 'partition'
        ? machines.filter(() => random() < 0.5)
        : [this.#pickMachine(random)].filter(machine => machine !== undefined)
    const right = kind === 'oneWay' ? [pickStable(random, machines)].filter(machine => machine !== undefined) : machines
    const directions = left.flatMap(a => right.filter(b => !left.includes(b)).map(b => ({ from: a, to: b })))
    const cuts =
      kind === 'oneWay'
        ? directions
        : directions.flatMap(({ from, to }) => [
            { from, to },
            { from: to, to: from }
          ])
    return {
      faults: cuts.map(direction => ({ fault: 'cut', ...direction })),
      recoveries: cuts.map(direction => ({ fault: 'heal', ...direction }))
    }
  }

  #generateLinkFault(kind: 'slow' | 'lose' | 'duplicate' | 'reorder', random: Random): GeneratedFaults {
    const everywhere = random() < 0.5
    const from = everywhere ? '*' : pickStable(random, this.#machines())
    const to = everywhere ? '*' : pickStable(random, this.#machines())
    if (from === undefined || to === undefined) return noFaults
    if (kind === 'slow') {
      const factor = 10 ** (1 + 2 * random())
      return singleFault({ fault: 'slow', from, to, factor }, { fault: 'slow', from, to, factor: 1 })
    }
    const share = random() ** 2 * 0.5
    return singleFault({ fault: kind, from, to, share }, { fault: kind, from, to, share: 0 })
  }

  #generateMachineFault(kind: NemesisFaultKind, random: Random): GeneratedFaults {
    const machine = isDiskDamage(kind) ? pickStable(random, this.#options.corruptible ?? []) : this.#pickMachine(random)
    if (machine === undefined) return noFaults
    const roll = random()
    switch (kind) {
      case 'crashMachine':
        return singleFault({ fault: 'crashMachine', machine, power: false }, { fault: 'restartMachine', machine })
      case 'powerLoss':
        return {
          faults: [
            ...(roll < 0.5 ? [{ fault: 'tearDisk', machine } as const] : []),
            { fault: 'crashMachine', machine, power: true }
          ],
          recoveries: [{ fault: 'restartMachine', machine }]
        }
      case 'pauseMachine':
        return singleFault({ fault: 'pauseMachine', machine }, { fault: 'resumeMachine', machine })
      // The clock is either off by up to 20% or up to ten times slower, which makes leases and timeouts unreliable.
      case 'drift':
        return singleFault(
          { fault: 'drift', machine, rate: roll < 0.5 ? 0.8 + 0.8 * roll : 0.1 ** (2 * roll - 1) },
          { fault: 'drift', machine, rate: 1 }
        )
      case 'jump':
        return singleFault({ fault: 'jump', machine, byMs: Math.ceil(5000 * roll ** 2) })
      case 'skew':
        return singleFault(
          { fault: 'skew', machine, byMs: Math.ceil(60_000 * (roll - 0.5)) },
          { fault: 'skew', machine, byMs: 0 }
        )
      case 'slowDisk':
        return singleFault(
          { fault: 'slowDisk', machine, factor: 10 ** (3 * roll) },
          { fault: 'slowDisk', machine, factor: 1 }
        )
      case 'fullDisk':
        return singleFault({ fault: 'fullDisk', machine, full: true }, { fault: 'fullDisk', machine, full: false })
      case 'failDisk':
        return singleFault({ fault: 'failDisk', machine, share: roll ** 2 }, { fault: 'failDisk', machine, share: 0 })
      case 'loseFiles': {
        const lose = {
          fault: 'loseFiles',
          machine,
          loss: fileLossKinds[Math.floor(roll * fileLossKinds.length)] as FileLossKind
        } as const
        return {
          faults: [{ fault: 'crashMachine', machine, power: false }, lose],
          recoveries: [{ fault: 'restartMachine', machine }]
        }
      }
      default: {
        // Corruption is only noticed when the disk is read. Usually crash the machine to force that, but sometimes let
        // it run on first.
        const corruption = { fault: 'corruptDisk', machine } as const
        if (roll < 0.3) return singleFault(corruption)
        return {
          faults: [corruption, { fault: 'crashMachine', machine, power: roll < 0.6 }],
          recoveries: [{ fault: 'restartMachine', machine }]
        }
      }
    }
  }
}
